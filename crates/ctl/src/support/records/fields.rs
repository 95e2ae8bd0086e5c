//! Applies `--field` and `--undecodable` to the records that the nodes send, and counts those that cannot be compared.
//!
//! Nodes know no schemas. They drop the JSON values that fail a condition, and send all others.
//!
//! Must never: drop a record that was not compared without counting it.

use std::sync::Arc;

use chronik_admin_types::v1::{FieldOperator, JsonField, RecordView, SearchFilter};
use chronik_log::search::{MAX_CONDITIONS, conditions};
use chronik_schema::search::{self, Condition, Query};
use chronik_schema::{Decoder, Page};
use chronik_util::units::count;
use serde::Serialize;

use super::decode;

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

    /// Notes which of the paths some records have.
    pub(super) async fn examine(&mut self, topic: &str, records: &[RecordView]) {
        let (decoder, before) = (self.decoder.clone(), std::mem::take(&mut self.examined));
        let mut page = decode::page(decoder.as_deref(), topic, records);
        for (index, record) in records.iter().enumerate() {
            self.examine_record(&mut page, index, record).await;
        }
        // The search may have examined the same records.
        self.examined = self.examined.max(before);
    }

    async fn examine_record(&mut self, page: &mut Page<'_>, index: usize, record: &RecordView) {
        let mut is_compared = record.value.is_some();
        for path in std::mem::take(&mut self.absent) {
            let found = search::matches(std::slice::from_ref(&path), page, index).await;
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
        self.for_nodes().filter(|field| field.operator == FieldOperator::Equal).collect()
    }

    /// Adds as many conditions to the filter of the nodes as these accept.
    pub(super) fn add_conditions_to(&self, filter: &mut SearchFilter) {
        let accepted = MAX_CONDITIONS.saturating_sub(conditions(filter));
        filter.fields.extend(self.for_nodes().take(accepted));
    }

    fn for_nodes(&self) -> impl Iterator<Item = JsonField> {
        self.query.fields.iter().map(Condition::for_nodes).cloned()
    }

    /// Whether every record that the nodes send is a match.
    pub(super) fn is_empty(&self) -> bool {
        self.query.is_empty()
    }

    /// Whether any record meets the conditions, or cannot be compared.
    pub(super) async fn may_have_match(&self, topic: &str, records: &[RecordView]) -> bool {
        let mut page = decode::page(self.decoder.as_deref(), topic, records);
        for index in 0..records.len() {
            if self.query.matches(&mut page, index).await != Ok(false) {
                return true;
            }
        }
        false
    }

    /// Keeps up to `limit` records that meet the conditions, and counts in `uncompared` those whose outcome is unknown.
    /// Returns the offset of the first record that was left out because of the limit.
    pub(super) async fn keep_matches(
        &mut self,
        topic: &str,
        records: &mut Vec<RecordView>,
        limit: Option<u64>,
        uncompared: &mut Vec<Uncompared>,
    ) -> Option<i64> {
        let decoder = self.decoder.clone();
        let mut page = decode::page(decoder.as_deref(), topic, records);
        let (mut outcomes, mut matches) = (Vec::with_capacity(records.len()), 0);
        for (index, record) in records.iter().enumerate() {
            if limit == Some(matches) {
                break;
            }
            self.examine_record(&mut page, index, record).await;
            let is_match = self.query.matches(&mut page, index).await.unwrap_or_else(|why| {
                count_uncompared(uncompared, record, why.to_string());
                false
            });
            matches += u64::from(is_match);
            outcomes.push(is_match);
        }
        let first_left_out = records.get(outcomes.len()).map(|record| record.offset);
        let mut outcomes = outcomes.into_iter();
        records.retain(|_| outcomes.next() == Some(true));
        first_left_out
    }
}

fn count_uncompared(uncompared: &mut Vec<Uncompared>, record: &RecordView, mut reason: String) {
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
            let record = |(offset, value): (i64, &&str)| RecordView {
                offset,
                value: Some((*value).into()),
                ..RecordView::default()
            };
            let mut records = (0..).zip([r#"{"a":1}"#].iter().chain(values)).map(record).collect();
            assert_eq!(search.keep_matches("t", &mut records, None, &mut uncompared).await, None);
            assert!(matches!(records[..], [RecordView { offset: 0, .. }]));
            assert_eq!(uncompared.len(), lines.len());
            for (found, expected) in uncompared.iter().zip(lines) {
                assert!(found.line().contains(expected), "{}", found.line());
            }
        }
    }
}
