//! The model of an Avro schema. It has only what determines a payload's meaning, so two definitions that differ in their
//! documentation, defaults or aliases are equal.

use std::sync::Arc;

/// A type where it is used.
#[derive(PartialEq, Eq)]
pub(super) enum Type {
    Null,
    Boolean,
    Int(Option<Temporal>),
    Long(Option<Temporal>),
    Float,
    Double,
    String,
    Bytes(Binary),
    Array(Box<Self>),
    Map(Box<Self>),
    Union(Vec<Self>),
    /// A record, an enum or a fixed type, by its index.
    Named(usize),
    /// The short name of this enclosing record, which a type without a namespace has too. Java 1.12 takes that type, and
    /// other writers take the record.
    Ambiguous(Arc<str>),
}

/// The logical type of a number, with its unit in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Temporal {
    Date,
    Time(i128),
    Timestamp(i128),
    LocalTimestamp(i128),
}

/// The logical type of bytes or of a fixed type.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Binary {
    Plain,
    Decimal { scale: i32 },
    BigDecimal,
    Uuid,
    Duration,
}

/// The definition of a named type.
#[derive(PartialEq, Eq)]
pub(super) enum Named {
    /// The names and types of its fields.
    Record(Vec<(String, Type)>),
    Enum(Vec<String>),
    /// Its size in bytes.
    Fixed(usize, Binary),
    /// Another name for the type with this index, which is no alias.
    Alias(usize),
    /// The sources with these descriptions define it in different ways. Clients disagree on which definition applies, so the
    /// writer's is unknown.
    Conflict {
        name: Arc<str>,
        sources: [Arc<str>; 2],
    },
}
