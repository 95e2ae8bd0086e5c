//! The conditions of a search, prepared for many records.
//!
//! A [`Comparison`] tests one field: `document` follows its path, and `operand` compares numbers, times and strings.
//! Leaders apply it to stored JSON (`json_field`), and `chronikctl` also to decoded values.

mod comparison;
mod document;
mod json_field;
mod operand;

use crate::SearchFilter;
use memchr::memmem::Finder;

use crate::Record;
use crate::records::headers;
pub use comparison::{Comparison, Dialect, Incomparable, without_prefix};
use json_field::FieldMatcher;
pub use operand::{Symbol, is_invalid_time};

/// The most conditions of a search. Each costs a pass over the records.
pub const MAX_CONDITIONS: usize = 16;

/// The number of conditions in a search.
pub fn conditions(filter: &SearchFilter) -> usize {
    usize::from(filter.key.is_some()) + filter.text.len() + filter.headers.len() + filter.fields.len()
}

/// Selects the records that meet all conditions of a search.
pub struct Filter {
    key: Option<Finder<'static>>,
    text: Vec<Finder<'static>>,
    headers: Vec<(Finder<'static>, Option<Finder<'static>>)>,
    fields: Vec<FieldMatcher>,
    includes_uncompared: bool,
}

impl Filter {
    /// Prepares the conditions. With `includes_uncompared`, a value that cannot be compared meets those on fields.
    pub fn new(filter: &SearchFilter, includes_uncompared: bool) -> Self {
        let finder = |bytes: &[u8]| Finder::new(bytes).into_owned();
        let headers = filter.headers.iter().map(|one| (finder(&one.key), one.value.as_deref().map(finder)));
        Self {
            key: filter.key.as_deref().map(finder),
            text: filter.text.iter().map(|text| finder(text)).collect(),
            headers: headers.collect(),
            fields: filter.fields.iter().map(FieldMatcher::new).collect(),
            includes_uncompared,
        }
    }

    /// Returns false if none of the encoded records in `bytes` can match.
    pub fn may_match(&self, bytes: &[u8]) -> bool {
        let in_headers = self.headers.iter().flat_map(|(key, value)| value.iter().chain([key]));
        self.key.iter().chain(&self.text).chain(in_headers).all(|finder| finder.find(bytes).is_some())
            && (self.includes_uncompared || self.fields.iter().all(|field| field.may_match(bytes)))
    }

    /// Whether a record, whose encoding is `bytes`, meets all conditions.
    pub fn matches(&self, record: &Record<'_>, bytes: &[u8]) -> bool {
        let has_text = |text: &Finder<'_>| {
            let contains = |part: Option<&[u8]>| part.is_some_and(|part| text.find(part).is_some());
            contains(record.value) || contains(record.key) || headers(bytes).any(|(_, value)| contains(value))
        };
        let has_header = |(key, value): &(Finder<'_>, Option<Finder<'_>>)| {
            headers(bytes).any(|header| {
                header.0 == key.needle()
                    && value.as_ref().is_none_or(|value| header.1 == Some(value.needle()))
            })
        };
        let has_field = |field: &FieldMatcher| match record.value {
            Some(value) if self.includes_uncompared => field.compare(value) != Some(false),
            Some(value) => field.matches(value),
            None => false,
        };
        self.key.as_ref().is_none_or(|key| record.key == Some(key.needle()))
            && self.text.iter().all(has_text)
            && self.headers.iter().all(has_header)
            && self.fields.iter().all(has_field)
    }
}
