//! Decides what a redelivery does with the letters of one share partition. Pure.
//!
//! Must never: call a letter sent back unless its own list proves that, republish into a compacted topic, or republish a
//! letter without a broker's mark unless that was requested.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{LetterCounts, NewRecord, RedeliverLettersRequest};
use chronik_log::Author;
use chronik_log::share::{Archiving, ShareState};

use super::letter::Letter;

/// What the log has at the offset of a letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AtOffset {
    /// The letter's record, as far as the letter can show that.
    Record,
    /// Another record, or the log ends before it.
    Other,
    /// The log starts after it.
    Deleted,
    /// A gap, such as compaction leaves.
    Gap,
}

/// The changes for the letters of a share partition, by ascending offset.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// The offsets that are delivered again.
    pub redelivered: Vec<i64>,
    pub(crate) republished: Vec<Republication>,
    /// The outcomes of the other letters.
    pub others: LetterCounts,
}

/// The copy of a deleted record, which is to be written.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Republication {
    pub offset: i64,
    /// Whether the offset leaves the list afterwards.
    pub is_listed: bool,
    pub record: NewRecord,
}

/// A share partition, and the request that concerns it.
pub(crate) struct Judge<'a> {
    state: &'a ShareState,
    trimmed: &'a [i64],
    request: &'a RedeliverLettersRequest,
    is_compacted: bool,
    /// The end and the time of each listed range, by its start.
    listed: BTreeMap<i64, (i64, i64)>,
    archiving: Vec<Archiving>,
}

impl<'a> Judge<'a> {
    /// `state` must have a start offset. `trimmed` has the ascending offsets that are unfinished in it, but that the leader
    /// lists because their records are deleted.
    pub(crate) fn new(
        state: &'a ShareState,
        trimmed: &'a [i64],
        request: &'a RedeliverLettersRequest,
        is_compacted: bool,
    ) -> Self {
        let listed = state.discarded().map(|it| (it.offsets.start, (it.offsets.end, it.at_ms))).collect();
        Self { state, trimmed, request, is_compacted, listed, archiving: state.archiving().collect() }
    }

    /// Plans for letters that are in the order of their topic.
    pub(crate) fn plan(&self, mut letters: Vec<(Letter, AtOffset)>) -> Plan {
        letters.sort_by_key(|(it, _)| {
            (it.offset, !self.is_of_list(it), it.author, it.list_id, it.copy.is_none())
        });
        letters.dedup();
        let (mut plan, mut identified) = (Plan::default(), None);
        for (letter, found) in letters {
            let is_current = self.is_of_list(&letter) && found != AtOffset::Other;
            if identified == Some(letter.offset)
                && (is_current || letter.author == Author::Client || found == AtOffset::Record)
            {
                plan.others.ignored += 1;
                continue;
            }
            if is_current {
                identified = Some(letter.offset);
            }
            self.add(letter, found, &mut plan);
        }
        plan
    }

    /// Whether the letter was written for the present list of discarded records.
    fn is_of_list(&self, letter: &Letter) -> bool {
        letter.list_id.is_some() && letter.list_id == self.state.list_id()
    }

    /// The time at which a listed offset was discarded.
    fn listed_at(&self, offset: i64) -> Option<i64> {
        if self.is_trimmed(offset) {
            return Some(i64::MAX);
        }
        let (_, (end, at_ms)) = self.listed.range(..=offset).next_back()?;
        (offset < *end).then_some(*at_ms)
    }

    fn is_trimmed(&self, offset: i64) -> bool {
        self.trimmed.binary_search(&offset).is_ok()
    }

    fn is_archiving(&self, offset: i64) -> bool {
        let at = self.archiving.partition_point(|range| range.offsets.end <= offset);
        self.archiving.get(at).is_some_and(|range| range.offsets.contains(&offset))
    }

    fn add(&self, letter: Letter, found: AtOffset, plan: &mut Plan) {
        let (offset, is_of_list) = (letter.offset, self.is_of_list(&letter));
        // Whether the state of the offset is about the letter's record.
        let is_own = match found {
            AtOffset::Record => true,
            AtOffset::Other => false,
            AtOffset::Deleted | AtOffset::Gap => is_of_list || letter.list_id.is_none(),
        };
        let listed_at = self.listed_at(offset).filter(|_| is_own);
        if is_own && !self.is_trimmed(offset) && self.state.unfinished(offset..offset + 1).next().is_some() {
            if found == AtOffset::Deleted || self.is_archiving(offset) {
                // A member holds the record, or it is about to be listed.
                plan.others.deferred += 1;
            } else if found == AtOffset::Gap {
                self.republish(letter, found, None, plan);
            } else {
                plan.others.unfinished += 1;
            }
        } else if listed_at.is_none() && !self.request.include_unlisted {
            if found == AtOffset::Other {
                plan.others.replaced += 1;
            } else if is_of_list && self.state.unlisted() == 0 {
                plan.others.sent_back += 1;
            } else {
                plan.others.unknown += 1;
            }
        } else if found != AtOffset::Record {
            self.republish(letter, found, listed_at, plan);
        } else if plan.redelivered.last() == Some(&offset) {
            plan.others.unfinished += 1;
        } else {
            plan.redelivered.push(offset);
        }
    }

    fn republish(&self, letter: Letter, found: AtOffset, listed_at: Option<i64>, plan: &mut Plan) {
        let Letter { offset, author, copy, .. } = letter;
        let Some(record) = copy.filter(|_| self.request.republish) else {
            plan.others.deleted += 1;
            return;
        };
        // A record that was discarded after the list got its id has a broker's letter, if it has any.
        let needs_identity = listed_at.zip(self.state.list_id()).is_some_and(|(at_ms, id)| at_ms >= id);
        let is_verified = author == Author::Broker;
        if self.is_compacted || found == AtOffset::Gap {
            // The absence of the key proves nothing: compaction also removes tombstones.
            plan.others.compacted += 1;
        } else if is_verified || self.request.include_unverified {
            // The broker's letter may follow in a later page, and would count as sent back if the offset left the list.
            let is_listed = listed_at.is_some() && (is_verified || !needs_identity);
            plan.republished.push(Republication { offset, is_listed, record });
        } else {
            plan.others.unverified += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use chronik_admin_types::v1::DiscardCause;
    use chronik_log::share::{Now, SharePartition};

    use super::AtOffset::{Deleted, Gap, Other, Record};
    use super::*;

    const LIST: i64 = 20;
    const FINISHED: i64 = 0;
    const LISTED_EARLY: i64 = 1;
    const LISTED: i64 = 2;
    const UNFINISHED: i64 = 3;
    const TRIMMED: i64 = 4;

    fn state() -> ShareState {
        let at = |wall_ms| Now { instant: Instant::now(), wall_ms };
        let mut share = SharePartition::new(ShareState::from_batches(LISTED_EARLY, &[]));
        // The first discard gives the list its id.
        share.skip(LISTED..UNFINISHED, at(LIST));
        share.skip(LISTED_EARLY..LISTED, at(LIST - 1));
        share.into_view(0..9, at(LIST)).state
    }

    fn letter(offset: i64, author: Author, list_id: Option<i64>, value: &str) -> Letter {
        let copy = Some(NewRecord { value: Some(value.into()), ..NewRecord::default() });
        let (topic, cause) = ("jobs".into(), DiscardCause::Rejected);
        Letter { topic, partition: 0, offset, cause, author, list_id, timestamp_ms: None, copy }
    }

    fn own(offset: i64) -> Letter {
        letter(offset, Author::Broker, Some(LIST), "job")
    }

    fn earlier(offset: i64) -> Letter {
        letter(offset, Author::Broker, Some(LIST - 5), "earlier")
    }

    fn unmarked(offset: i64) -> Letter {
        letter(offset, Author::Unknown, None, "unmarked")
    }

    fn forged(offset: i64) -> Letter {
        letter(offset, Author::Client, None, "forged")
    }

    /// The changes and the outcomes in words, for a request that republishes and has these further options.
    fn outcome(letters: Vec<(Letter, AtOffset)>, options: &str) -> String {
        let request = RedeliverLettersRequest {
            republish: true,
            include_unlisted: options.contains("unlisted"),
            include_unverified: options.contains("unverified"),
            ..RedeliverLettersRequest::default()
        };
        let plan = Judge::new(&state(), &[TRIMMED], &request, options.contains("compacted")).plan(letters);
        let writes = plan.republished.iter().map(|it| {
            let value = it.record.value.as_ref().unwrap().as_text().unwrap();
            format!("writes {value}{}", if it.is_listed { " and unlists" } else { "" })
        });
        let counts = serde_json::to_value(plan.others).unwrap();
        let counts = counts
            .as_object()
            .unwrap()
            .iter()
            .filter(|(_, count)| **count != 0)
            .map(|(name, _)| name.clone());
        let words = plan.redelivered.iter().map(|_| "redelivers".to_owned()).chain(writes).chain(counts);
        words.collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn each_letter_gets_the_outcome_that_its_evidence_allows() {
        for (letter, found, options, expected) in [
            (own(LISTED), Record, "", "redelivers"),
            (forged(LISTED), Record, "", "redelivers"),
            (own(UNFINISHED), Record, "unlisted", "unfinished"),
            (own(UNFINISHED), Deleted, "", "deferred"),
            (own(UNFINISHED), Gap, "", "compacted"),
            (own(TRIMMED), Deleted, "", "writes job and unlists"),
            (own(FINISHED), Record, "", "sent_back"),
            (earlier(FINISHED), Record, "", "unknown"),
            (unmarked(FINISHED), Record, "", "unknown"),
            (earlier(FINISHED), Record, "unlisted", "redelivers"),
            (earlier(LISTED), Other, "", "replaced"),
            (own(FINISHED), Other, "", "replaced"),
            (earlier(LISTED), Other, "unlisted", "writes earlier"),
            (earlier(LISTED), Deleted, "", "unknown"),
            (own(LISTED), Deleted, "", "writes job and unlists"),
            (own(LISTED), Deleted, "compacted unlisted unverified", "compacted"),
            (own(LISTED), Gap, "", "compacted"),
            (unmarked(LISTED_EARLY), Deleted, "", "unverified"),
            (unmarked(FINISHED), Deleted, "unlisted", "unverified"),
            (unmarked(LISTED_EARLY), Deleted, "unverified", "writes unmarked and unlists"),
            (unmarked(LISTED), Deleted, "", "unverified"),
            (forged(LISTED_EARLY), Deleted, "unlisted", "unverified"),
            (forged(FINISHED), Other, "unlisted", "unverified"),
            (forged(LISTED), Deleted, "unverified", "writes forged"),
            (forged(LISTED_EARLY), Deleted, "unverified", "writes forged and unlists"),
        ] {
            let case = format!("{letter:?} {found:?} {options}");
            assert_eq!(outcome(vec![(letter, found)], options), expected, "{case}");
        }
    }

    #[test]
    fn an_offset_with_several_letters_is_sent_back_once() {
        let letters = |found| [forged(LISTED), own(LISTED), own(LISTED)].map(|it| (it, found)).to_vec();
        assert_eq!(outcome(letters(Deleted), "unverified"), "writes job and unlists, ignored");
        assert_eq!(outcome(letters(Record), ""), "redelivers, ignored");
        let again = Letter { cause: DiscardCause::DeliveryLimit, ..own(LISTED) };
        let rounds = [Letter { copy: None, ..own(LISTED) }, own(LISTED), again];
        assert_eq!(outcome(rounds.map(|it| (it, Deleted)).to_vec(), ""), "writes job and unlists, ignored");
    }
}
