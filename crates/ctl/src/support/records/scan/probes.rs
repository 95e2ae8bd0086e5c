//! The reads that follow a scan and print nothing. They find out whether open transactions have kept records from its
//! result, and whether a search has a misspelt path.

use std::ops::Range;

use chronik_admin_types::v1::IsolationLevel;

use super::Scan;
use super::source::Source;
use crate::support::records::summary::OPEN_TRANSACTION;

/// How many records are read to find out whether values have the paths of a search.
const SAMPLE: u64 = 20;

impl Scan<'_> {
    /// The result is incomplete if an open transaction holds back a record that may belong to it. Otherwise it is the
    /// same however the transaction ends.
    pub(super) async fn examine_held_back(&mut self) {
        // Like any consumer, `topic consume` ends at the last stable offset unless it is given an end.
        if self.filter.is_none() && self.range.until().is_none() && self.range.until_offset.is_none() {
            return;
        }
        let source = Source { isolation: IsolationLevel::ReadUncommitted, ..self.source.clone() };
        let mut remaining = Vec::new();
        for entry in &self.summary.not_read {
            if let (OPEN_TRANSACTION, Some(start), Some(end)) =
                (entry.code.as_str(), entry.offset, entry.end_offset)
            {
                if !self.may_have_match(&source, entry.partition, start..end).await {
                    continue;
                }
                self.is_incomplete = true;
            }
            remaining.push(entry.clone());
        }
        self.summary.not_read = remaining;
    }

    async fn may_have_match(&self, source: &Source, partition: i32, mut offsets: Range<i64>) -> bool {
        let limit = self.fields.is_empty().then_some(1);
        while !offsets.is_empty() {
            let page = source.page(partition, offsets.clone(), limit, self.filter.as_ref()).await;
            let Some(page) = page.ok().filter(|page| page.skipped.is_empty()) else { return true };
            if self.fields.may_have_match(&source.topic, &page.records).await {
                return true;
            }
            offsets.start = page.next_offset;
        }
        false
    }

    /// Examines some records if the leaders have found none with the fields, so that a misspelt path gets a hint.
    pub(super) async fn examine_sample(&mut self) {
        // Programs read standard error as a single summary.
        if self.is_structured
            || self.summary.records > 0
            || self.filter.as_ref().is_none_or(|filter| filter.fields.is_empty())
        {
            return;
        }
        let Some((partition, read)) = self.cursors.iter().find(|(_, at)| at.start < at.next) else { return };
        let Ok(page) = self.source.page(*partition, read.start..read.next, Some(SAMPLE), None).await else {
            return;
        };
        self.fields.examine(&self.source.topic, &page.records).await;
    }
}
