//! The offsets that consumer groups had committed, from the archived log of `__consumer_offsets`.
//!
//! Must never: apply the offsets of a transaction whose marker may be missing from the archive.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use chronik_archive::search::{ArchivedLog, Copies, Search};
use chronik_archive::settings::{Settings, TopicSettings};
use chronik_archive::transactions::MAX_LAG_MS;
use chronik_archive::{Store, StoreError};
use chronik_coordinator::records::{CommittedOffset, Key};
use chronik_coordinator::{Logged, StateRecord, is_copy};
use chronik_link::shown;
use chronik_log::Outcome;
use chronik_metadata::{AbortedAfter, CONSUMER_OFFSETS};
use chronik_util::retry::{Backoff, retry};
use tokio::time::Instant;
use tracing::warn;

use crate::Archive;
use crate::transactions::{Plan, is_aborted};
use chronik_node::coordinators::state_topic::visit_batch;

/// How long a coordinator may take to be elected, and to learn of a restored topic.
const STORED_WITHIN: Duration = Duration::from_secs(10);
/// The most offsets that a warning lists.
const MAX_LISTED: usize = 100;
const INCOMPLETE: &str = "a part of __consumer_offsets is missing or corrupt in the archive, so consumer groups may have \
    wrong offsets or none; check them with chronikctl group describe before their consumers start";
const REWRITTEN: &str = "a group coordinator had just rewritten its log, so groups may keep the offsets of an aborted \
    transaction; compare them with the output before their consumers start";

/// The offsets of each group.
pub(crate) type Committed = BTreeMap<String, GroupOffsets>;
/// By topic and partition: the offset, its metadata string, and whether a link had copied it.
type GroupOffsets = BTreeMap<(String, i32), (i64, String, bool)>;

/// Whether a link had copied all of these offsets.
pub(crate) fn are_copies(offsets: &GroupOffsets) -> bool {
    offsets.values().all(|(.., is_copy)| *is_copy)
}

impl Archive {
    /// The warning for a group that does not get these offsets.
    pub(crate) async fn offsets_warning(
        &self,
        group: &str,
        offsets: &[(String, i32, i64, String)],
    ) -> String {
        let cause = match self.consumer_groups.has_members(group).await {
            Ok(true) => "it has members; stop its consumers",
            Ok(false) => "its coordinator did not store them; see chronikctl health",
            Err(_) => "its coordinator is not responding; see chronikctl health",
        };
        let listed = offsets.iter().take(MAX_LISTED);
        let mut listed: Vec<_> =
            listed.map(|(topic, index, offset, _)| format!("{topic}-{index} to {offset}")).collect();
        listed
            .extend((offsets.len() > MAX_LISTED).then(|| format!("and {} more", offsets.len() - MAX_LISTED)));
        format!(
            "group {} does not get its offsets, because {cause}, and reset {}",
            shown(group),
            listed.join(", ")
        )
    }

    /// Stores restored offsets, and returns whether that succeeded. Copies stay copies, because a link leaves
    /// a group alone that has any other offset.
    pub(crate) async fn put_offsets(
        &self,
        group: &str,
        offsets: Vec<(String, i32, i64, String)>,
        are_copies: bool,
        replaces: bool,
    ) -> bool {
        if are_copies {
            let store = || self.consumer_groups.store_linked_offsets(group, offsets.clone(), false);
            match retry(Instant::now() + STORED_WITHIN, Backoff::POLL, store).await {
                Ok(true) => return true,
                // The group has begun here.
                Ok(false) => {}
                Err(error) => {
                    warn!(group, "cannot set its offsets: {}", error.message);
                    return false;
                }
            }
        }
        self.consumer_groups.put_offsets(group, offsets, replaces).await
    }
}

/// Finds the records that take effect in one partition of `__consumer_offsets`.
#[derive(Default)]
struct Replay {
    /// The records of open transactions, by producer id.
    pending: HashMap<i64, Vec<StateRecord>>,
    /// The records of the transactions that the restore aborts. The coordinator repeats committed records outside
    /// of transactions when it rewrites its log.
    revoked: HashSet<StateRecord>,
    /// Whether it has repeated one of them.
    has_repeated: bool,
    /// The offset after the last batch.
    end: i64,
}

impl Replay {
    fn revoke(&mut self, producer_id: i64) {
        self.revoked.extend(self.pending.remove(&producer_id).into_iter().flatten());
    }

    fn batch(&mut self, base_offset: i64, batch: &[u8], apply: &mut (impl FnMut(StateRecord) + Send)) {
        // A gap may have held an abort marker. The producer's next commit must not take its place.
        if base_offset > self.end {
            self.pending.clear();
        }
        let offsets = visit_batch(batch, &mut |logged| match logged {
            Logged::Record(record) if self.revoked.contains(&record) => self.has_repeated = true,
            Logged::Record(record) => apply(record),
            Logged::Pending(producer_id, record) => self.pending.entry(producer_id).or_default().push(record),
            Logged::Marker(producer_id, outcome) => {
                let committed = self.pending.remove(&producer_id).filter(|_| outcome == Outcome::Commit);
                committed.into_iter().flatten().for_each(&mut *apply);
            }
        });
        self.end = base_offset + offsets;
    }
}

/// Whether a log has offsets of these transactions outside of them, where no abort marker revokes them.
pub(crate) async fn repeats_aborted(
    store: &Store,
    log: &ArchivedLog,
    aborted: &[AbortedAfter],
) -> Result<bool, StoreError> {
    let (mut at, mut replay) = (log.extent(store).await?.map_or(0, |it| it.start), Replay::default());
    while let Some(found) = log.read(store, at).await? {
        for (header, batch) in found.batches() {
            if is_aborted(aborted, &header, &batch) {
                replay.revoke(header.producer_id);
            }
            replay.batch(header.base_offset, &batch, &mut drop);
        }
        at = found.offsets.end;
    }
    Ok(replay.has_repeated)
}

/// Whether a rewrite that began at `rewritten_ms` may repeat offsets of these transactions, although the originals were
/// deleted at `deleted_ms`. Versions up to 2.5 deleted them at once. A serial is the time at which its transaction began.
fn may_hide_aborted(aborted: &[AbortedAfter], rewritten_ms: i64, deleted_ms: i64) -> bool {
    deleted_ms - rewritten_ms < MAX_LAG_MS / 2 && aborted.iter().any(|after| after.serial <= rewritten_ms)
}

/// Reads what groups had committed for these topics, at the time of the search. Adds a warning if the archive
/// has lost a part of the log.
pub(crate) async fn committed(
    search: &Search,
    settings: &Settings,
    topics: &[&TopicSettings],
    plan: &Plan,
    warnings: &mut Vec<String>,
) -> Result<Committed, StoreError> {
    let known: HashMap<&str, &TopicSettings> =
        topics.iter().map(|topic| (topic.name.as_str(), *topic)).collect();
    let mut all = Committed::new();
    let Some(offsets) = settings.topics.iter().find(|topic| topic.name == CONSUMER_OFFSETS) else {
        return Ok(all);
    };
    let mut apply = |(key, value): StateRecord| {
        let Ok(Key::Offset { group, topic, partition }) = Key::decode(key) else { return };
        let Some(wanted) = known.get(topic.as_str()) else { return };
        let at = (topic.to_string(), partition);
        match value.map(CommittedOffset::decode) {
            Some(Ok(committed)) if committed.is_of(wanted.id) => {
                all.entry(group.to_string())
                    .or_default()
                    .insert(at, (committed.offset, committed.metadata.to_string(), is_copy(&committed)));
            }
            // What was committed for an earlier topic of this name says nothing of this one.
            Some(_) => {}
            None => {
                all.get_mut(group.as_str()).and_then(|of_group| of_group.remove(&at));
            }
        }
    };
    let (mut is_incomplete, mut is_rewritten) = (false, false);
    for partition in 0..offsets.partitions {
        let log = search.log(offsets.id, partition, Copies::Only(None)).await?;
        let Some(extent) = log.extent(&search.store).await? else { continue };
        is_incomplete |= extent.missing > 0;
        let (mut at, mut replay) = (extent.start, Replay::default());
        let (aborted, end) =
            (plan.aborted((offsets.id, partition)), extent.end.min(plan.end((offsets.id, partition))));
        let start = search.bounds(offsets.id, partition).start.filter(|start| start.offset > 0);
        while let Some(found) = log.read(&search.store, at).await?.filter(|_| at < end) {
            for (header, batch) in found.batches().into_iter().filter(|(header, _)| header.base_offset < end)
            {
                if is_aborted(&aborted, &header, &batch) {
                    replay.revoke(header.producer_id);
                }
                if let Some(start) = start.filter(|start| start.offset == header.base_offset) {
                    is_rewritten |= may_hide_aborted(&aborted, header.max_timestamp, start.ms);
                }
                replay.batch(header.base_offset, &batch, &mut apply);
            }
            is_incomplete |= !found.is_intact;
            at = found.offsets.end;
        }
    }
    warnings.extend(is_incomplete.then(|| INCOMPLETE.to_owned()));
    warnings.extend(is_rewritten.then(|| REWRITTEN.to_owned()));
    all.retain(|_, of_group| !of_group.is_empty());
    Ok(all)
}

#[cfg(test)]
mod tests {
    use chronik_log::{BatchBuilder, Marker, ProducerEpoch};

    use super::*;

    #[test]
    fn a_commit_does_not_apply_the_offsets_from_before_a_gap() {
        let producer = ProducerEpoch { id: 1, epoch: 0 };
        let offsets = |key: &str| {
            let mut batch = BatchBuilder::transactional(producer, 0);
            batch.push(0, Some(key.as_bytes()), None);
            batch.finish().unwrap()
        };
        let commit = Marker { producer, outcome: Outcome::Commit, coordinator_epoch: 0, serial: 0 }.encode(0);
        let (mut replay, mut applied) = (Replay::default(), Vec::new());
        let log = [
            (5, offsets("a")),
            (6, commit.clone()),
            (7, offsets("aborted")),
            (9, offsets("b")),
            (10, commit),
        ];
        for (base_offset, batch) in log {
            replay.batch(base_offset, &batch, &mut |(key, _)| applied.push(key));
        }
        assert_eq!(applied, ["a", "b"]);
    }

    #[test]
    fn a_rewritten_log_does_not_bring_back_the_offsets_of_an_aborted_transaction() {
        let offset = |mut batch: BatchBuilder, value: &str| {
            batch.push(0, Some(b"key"), Some(value.as_bytes()));
            batch.finish().unwrap()
        };
        let (mut replay, mut applied) = (Replay::default(), Vec::new());
        let mut apply = |(_, value): StateRecord| applied.extend(value);
        replay.batch(
            0,
            &offset(BatchBuilder::transactional(ProducerEpoch { id: 1, epoch: 0 }, 0), "7"),
            &mut apply,
        );
        replay.revoke(1);
        replay.batch(1, &offset(BatchBuilder::new(), "7"), &mut apply);
        replay.batch(2, &offset(BatchBuilder::new(), "3"), &mut apply);
        assert_eq!(applied, ["3"]);
        assert!(replay.has_repeated);
    }

    #[test]
    fn only_a_late_rewrite_whose_originals_were_deleted_at_once_may_hide_an_aborted_transaction() {
        let aborted = [AbortedAfter { producer_id: 1, serial: 1000 }];
        assert!(may_hide_aborted(&aborted, 1500, 1600));
        assert!(!may_hide_aborted(&aborted, 1500, 1500 + MAX_LAG_MS));
        assert!(!may_hide_aborted(&aborted, 900, 1600));
        assert!(!may_hide_aborted(&[], 1500, 1600));
    }
}
