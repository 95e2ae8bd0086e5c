//! Decides from the registry's subjects whether bytes that start like a schema id have one. Pure.
//!
//! A 64-bit integer between 2^24 and 2^55 starts with a zero and a positive id, and its last three bytes often fit a schema.
//!
//! Must never: accept such bytes as a payload merely because they can be decoded.

use std::collections::HashSet;

use crate::window::Window;
use crate::wire::{Field, SchemaId};

/// The lowest id that is more probably part of a hash or a binary UUID than a schema that the registry has lost.
const IMPROBABLE_ID: i32 = 1 << 24;

/// Whether Kafka's serializers of numbers can have written the bytes. A key may also have a window.
pub(crate) fn may_be_number(field: Field, bytes: &[u8]) -> bool {
    bytes.len() == 8
        || (field == Field::Key && Window::candidates(bytes).any(|(length, _)| matches!(length, 2 | 4 | 8)))
}

/// Whether an id that the registry does not have is probably the start of random bytes.
pub(crate) fn is_improbable(id: SchemaId) -> bool {
    !matches!(id, SchemaId::Number(..IMPROBABLE_ID))
}

/// The subjects under which a schema is registered, without their context. Empty if they are unknown.
#[derive(Default)]
pub(crate) struct Subjects(pub Vec<String>);

impl Subjects {
    /// Whether one is the subject of this topic's keys or values under the default naming strategy.
    pub fn include(&self, topic: &str, field: Field) -> bool {
        self.0.iter().any(|subject| field.topic_of(subject) == Some(topic))
    }

    /// Whether one is named `TOPIC-RECORD`, or after the topic that this one mirrors as `CLUSTER.TOPIC`.
    fn are_related_to(&self, topic: &str, field: Field) -> bool {
        self.0.iter().any(|subject| {
            let cluster = field.topic_of(subject).and_then(|source| topic.strip_suffix(source));
            let record = subject.strip_prefix(topic).and_then(|rest| rest.strip_prefix('-'));
            cluster.is_some_and(|cluster| cluster.ends_with('.'))
                || record.is_some_and(|record| !record.contains('-') && !is_named_after_topic(subject))
        })
    }

    /// Whether these subjects of a key and those of its value form a pair, such as `orders-key` and `orders-value`, or
    /// `shop.OrderKey` and `shop.Order`.
    pub fn pair_with(&self, of_value: &Self) -> bool {
        let stems =
            self.0.iter().filter_map(|key| key.strip_suffix("-key").or_else(|| key.strip_suffix("Key")));
        let stems: HashSet<_> = stems.collect();
        of_value.0.iter().any(|value| {
            ["-value", "Value", "Envelope", ""]
                .into_iter()
                .any(|suffix| value.strip_suffix(suffix).is_some_and(|stem| stems.contains(stem)))
        })
    }

    /// Whether they are known, and all named after topics. A subject that is named after a record can serve any topic.
    fn are_named_after_topics(&self) -> bool {
        !self.0.is_empty() && self.0.iter().all(|subject| is_named_after_topic(subject))
    }
}

fn is_named_after_topic(subject: &str) -> bool {
    Field::Key.topic_of(subject).or_else(|| Field::Value.topic_of(subject)).is_some()
}

/// What is known about a key or value whose schema is not registered under its topic's subject.
pub(crate) struct Evidence<'a> {
    pub topic: &'a str,
    pub field: Field,
    pub id: SchemaId,
    /// Those of the schema that the bytes seem to name.
    pub subjects: &'a Subjects,
    /// Whether the topic has a subject for this field; `None` if that is unknown.
    pub has_subject: Option<bool>,
    /// The same for the record's other field.
    pub has_other_subject: Option<bool>,
}

/// What bytes are that may be a number.
pub(crate) enum Verdict {
    /// A schema id and a payload.
    Framed,
    /// The output of a serializer without schemas.
    Plain,
    /// Either, for this reason.
    Unknown(String),
}

impl Evidence<'_> {
    /// For bytes that may be a number, and that the schema can decode. `is_paired` is [`Subjects::pair_with`].
    pub fn verdict(&self, is_paired: bool) -> Verdict {
        let Self { topic, field, id, subjects, .. } = *self;
        if self.has_subject == Some(true) || subjects.are_related_to(topic, field) {
            return Verdict::Framed;
        }
        // A topic with a subject of its own is no copy, and a schema of values is not one of keys.
        let is_for_other_field = subjects.0.iter().all(|subject| field.other().topic_of(subject).is_some());
        if self.has_subject == Some(false)
            && subjects.are_named_after_topics()
            && (self.has_other_subject == Some(true) || is_for_other_field)
        {
            return Verdict::Plain;
        }
        if is_paired {
            return Verdict::Framed;
        }
        Verdict::Unknown(format!(
            "the bytes may be a plain number, because the registry does not show that this topic uses schema {id}; if it \
             does, pass --schema-registry-trust-ids"
        ))
    }

    /// For bytes that may be plain, and that cannot be decoded. Plain keys are common, and plain values are rare.
    pub fn excuses_failure(&self) -> bool {
        self.has_subject == Some(false) && (self.field == Field::Key || self.has_other_subject == Some(true))
    }

    /// Returns a warning if the topic has schemas of its own, and this one belongs to other topics.
    pub fn warning(&self) -> Option<String> {
        let Self { topic, field, id, subjects, .. } = *self;
        let is_foreign = self.has_subject == Some(true)
            && subjects.are_named_after_topics()
            && !subjects.are_related_to(topic, field);
        let (other, own) = (subjects.0.first().filter(|_| is_foreign)?, field.subject(topic));
        Some(format!(
            "schema {id} is registered under {other}, not under {own}; if the producer uses another registry, the fields \
             are wrong"
        ))
    }
}
