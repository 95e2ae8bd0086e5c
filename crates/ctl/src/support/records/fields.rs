//! Applies `--field` and `--undecodable` to the records that the nodes send, and counts those that cannot be compared.
//!
//! Nodes know no schemas, and only `=`. They drop the JSON values that fail such a condition, and send all others.
//!
//! Must never: drop a record that was not compared without counting it.

use std::sync::Arc;

use chronik_admin_types::v1::{JsonField, RecordView, SearchFilter};
use chronik_log::search::{MAX_CONDITIONS, conditions};
use chronik_schema::Decoder;
use chronik_schema::search::{self, Condition, NotCompared, Query};
use chronik_util::units::count;
use serde::Serialize;

/// How many different reasons are counted separately.
const MAX_REASONS: usize = 10;
const OTHER_REASONS: &str = "other reasons";

/// Records that were not compared for the same reason, and the first of them.
#[derive(Debug, Serialize)]
pub(super) struct Uncompared {
    pub records: u64,
    partition: i32,
    offset: i64,
    reason: String,
}

impl Uncompared {
    pub(super) fn line(&self) -> String {
        let Self { records, partition, offset, reason } = self;
        format!("Not compared: {}, first at {partition}:{offset}: {reason}.", count(*records, "record"))
    }
}

pub(super) struct FieldSearch {
    query: Query,
    decoder: Option<Arc<Decoder>>,
    /// The [presence](Condition::presence) of each path that no examined record has had.
    absent: Vec<Condition>,
    /// The records that are known to lack all of `absent`.
    examined: u64,
}

impl FieldSearch {
    pub(super) fn new(query: Query, decoder: Option<Arc<Decoder>>) -> Self {
        let absent = query.fields.iter().map(Condition::presence).collect();
        Self { query, decoder, absent, examined: 0 }
    }

    /// Notes which of the paths a record has.
    pub(super) async fn examine(&mut self, topic: &str, record: &RecordView) {
        let (decoder, value) = (self.decoder.as_deref(), record.value.as_deref());
        let mut is_compared = value.is_some();
        for path in std::mem::take(&mut self.absent) {
            let found =
                search::matches(std::slice::from_ref(&path), decoder, topic, value, &record.headers).await;
            is_compared &= found.is_ok();
            self.absent.extend((found != Ok(true)).then_some(path));
        }
        self.examined += u64::from(is_compared);
    }

    /// Returns a hint for each condition whose path no examined record has.
    pub(super) fn hints(&self) -> impl Iterator<Item = String> {
        self.absent.iter().filter(|_| self.examined > 0).map(|condition| {
            format!(
                "No value at the path of {:?} in {}; check its spelling with topic consume.",
                condition.to_string(),
                count(self.examined, "examined record")
            )
        })
    }

    /// Returns the conditions with `=`.
    pub(super) fn equalities(&self) -> Vec<JsonField> {
        self.query.fields.iter().filter_map(Condition::for_nodes).collect()
    }

    /// Adds as many conditions with `=` to the filter of the nodes as these accept.
    pub(super) fn add_equalities_to(&self, filter: &mut SearchFilter) {
        let accepted = MAX_CONDITIONS.saturating_sub(conditions(filter));
        filter.fields.extend(self.equalities().into_iter().take(accepted));
    }

    /// Whether every record that the nodes send is a match.
    pub(super) fn is_empty(&self) -> bool {
        self.query.is_empty()
    }

    /// Whether a record meets the conditions.
    pub(super) async fn evaluate(&self, topic: &str, record: &RecordView) -> Result<bool, NotCompared> {
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        self.query.matches(self.decoder.as_deref(), topic, key, value, &record.headers).await
    }

    /// Like [`Self::evaluate`]. If the outcome is unknown, the record is counted in `uncompared`.
    pub(super) async fn matches(
        &mut self,
        topic: &str,
        record: &RecordView,
        uncompared: &mut Vec<Uncompared>,
    ) -> bool {
        if self.is_empty() {
            return true;
        }
        self.examine(topic, record).await;
        let mut reason = match self.evaluate(topic, record).await {
            Ok(is_match) => return is_match,
            Err(why) => why.to_string(),
        };
        if uncompared.len() >= MAX_REASONS && uncompared.iter().all(|known| known.reason != reason) {
            OTHER_REASONS.clone_into(&mut reason);
        }
        match uncompared.iter_mut().find(|known| known.reason == reason) {
            Some(known) => known.records += 1,
            None => uncompared.push(Uncompared {
                records: 1,
                partition: record.partition,
                offset: record.offset,
                reason,
            }),
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn records_that_are_not_compared_are_counted_by_reason() {
        for (condition, values, lines) in [
            ("a=1", &["x", "y"][..], &["2 records, first at 0:1: the value is not JSON"][..]),
            ("a>0", &["x", r#"{"a":"b"}"#, "y"], &["2 records", "1 record, first at 0:2: a>0: the field"]),
            ("a>0", &[r#"{"a":0}"#], &[]),
        ] {
            let query = Query { fields: vec![condition.parse().unwrap()], undecodable: false };
            let (mut search, mut uncompared) = (FieldSearch::new(query, None), Vec::new());
            for (offset, value) in (0..).zip([r#"{"a":1}"#].iter().chain(values)) {
                let record = RecordView { offset, value: Some((*value).into()), ..RecordView::default() };
                assert_eq!(search.matches("t", &record, &mut uncompared).await, offset == 0);
            }
            assert_eq!(uncompared.len(), lines.len());
            for (found, expected) in uncompared.iter().zip(lines) {
                assert!(found.line().contains(expected), "{}", found.line());
            }
        }
    }
}
