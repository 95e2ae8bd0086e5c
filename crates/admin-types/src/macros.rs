//! Struct literals for types that can gain fields.

/// Builds a `#[non_exhaustive]` struct with the syntax of a literal, which Rust allows only in the struct's own
/// crate. The other fields come from `..base`, or have their defaults.
#[macro_export]
macro_rules! build {
    ($name:ident { $($field:ident $(: $value:expr)?),+ $(,)? }) => {
        $crate::build!($name { $($field $(: $value)?,)+ ..$name::default() })
    };
    ($name:ident { $($field:ident $(: $value:expr)?,)+ ..$base:expr }) => {{
        let mut built: $name = $base;
        $(built.$field = $crate::build!(@value $field $($value)?);)+
        built
    }};
    (@value $field:ident) => { $field };
    (@value $field:ident $value:expr) => { $value };
}
