//! Recovery of partitions that have lost a majority of their replicas permanently.
//!
//! Such a Raft group can never elect a leader again. `Command::Recover` therefore re-bootstraps the group
//! from the log of one surviving replica. That replica's broker gets a new Raft node id for the log, so a
//! lost replica that does return finds no voter that it knows.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::Applied;
use crate::broker::BrokerId;
use crate::command::{MoveRequest, Outcome, RecoverRequest};
use crate::error::MetadataError;
use crate::image::MetadataImage;
use crate::level::{RECOVERY_LEVEL, RENEWAL_LEVEL, REUSED_OFFSETS_LEVEL};
use crate::partition::{Partition, Recovery, Replica};
use crate::producer_ids::PRODUCER_IDS_SKIPPED;

/// How far the counters are advanced if the metadata has lost the end of its log: numbers from there may be in use.
const GROUPS_SKIPPED: u64 = 1_000_000;
const INCARNATIONS_SKIPPED: u32 = 1_000_000;

impl MetadataImage {
    pub(super) fn recover(
        &mut self,
        lost: &BTreeSet<Uuid>,
        partitions: &[RecoverRequest],
        metadata_from: Option<BrokerId>,
        now_ms: i64,
    ) -> Applied {
        let mut after = self.clone();
        for broker in self.brokers.values().filter(|broker| lost.contains(&broker.directory_id)) {
            after.retire(broker.id);
            if after.brokers.is_empty() {
                return Err(MetadataError::LastBroker { id: broker.id });
            }
        }
        if metadata_from.is_some() && self.level >= crate::level::TIMELINE_LEVEL {
            after.timelines.note_metadata_recovery();
        }
        after.level = after.level.max(RECOVERY_LEVEL);
        let recovered_from = metadata_from.map(|id| (id, now_ms));
        if recovered_from.is_some() && recovered_from != self.recovered_from {
            after.recovered_from = recovered_from;
            // An older copy of the metadata may not know which of them were undeleted.
            after.keep_deleted_from(now_ms);
            after.next_group = after.next_group.saturating_add(GROUPS_SKIPPED);
            after.next_incarnation = after.next_incarnation.saturating_add(INCARNATIONS_SKIPPED);
            // The skipped numbers may be those of any log on a node.
            after.change_log = crate::change_log::ChangeLog::default();
            let next_producer_id = after.next_producer_id.max(after.lowest_producer_id());
            after.next_producer_id = next_producer_id.saturating_add(PRODUCER_IDS_SKIPPED);
        }
        let (mut founded, mut seen) = (Vec::new(), BTreeSet::new());
        for request in partitions {
            if !seen.insert(request.group) {
                return Err(self.bad_move(request.group, "is named twice"));
            }
            founded.extend(after.rebootstrapped(request, now_ms)?);
        }
        after.put_partitions(founded);
        *self = after;
        Ok(Outcome::Recovered)
    }

    /// Returns the partition with its group re-bootstrapped; `None` if this has been done already or the
    /// partition is deleted.
    fn rebootstrapped(
        &mut self,
        request: &RecoverRequest,
        now_ms: i64,
    ) -> Result<Option<Partition>, MetadataError> {
        let RecoverRequest { group, copy, end_offset, ref replicas, ref damaged, ref restoring, .. } =
            *request;
        let Some(partition) = self.partition(group).map(|(_, _, partition)| partition.clone()) else {
            return Ok(None);
        };
        let is_from_snapshot = self.awaits_snapshot_recovery(&partition);
        if !is_from_snapshot && partition.recovery.as_ref().is_some_and(|done| done.copy == copy) {
            return Ok(None);
        }
        if self.has_majority(&partition, damaged) {
            return Err(MetadataError::MajorityLeft { partition: self.name_of(group) });
        }
        let is_left = |r: &Replica| !self.is_lost(r) && !damaged.contains(&r.broker);
        // A renewed broker keeps the logs of its lost replicas.
        let is_kept = self.level >= RENEWAL_LEVEL && self.registered(copy.broker) && self.is_lost(&copy);
        if !is_kept && (partition.replica_on(copy.broker) != Some(copy) || !is_left(&copy)) {
            return Err(self.bad_move(group, &format!("has no such log on broker {}", copy.broker)));
        }
        if !is_from_snapshot && !replicas.contains(&copy.broker) {
            return Err(self.bad_move(group, "would drop the replica that it is recovered from"));
        }
        self.check_move(&MoveRequest::by_operator(group, replicas.clone()), &partition)?;
        let kept: Vec<Option<Replica>> = replicas
            .iter()
            .map(|broker| partition.replica_on(*broker).filter(|r| is_left(r) && r.broker != copy.broker))
            .collect();
        let mut target = Vec::with_capacity(replicas.len());
        for (kept, &broker) in kept.into_iter().zip(replicas) {
            let replica = match kept {
                Some(kept) => kept,
                None => Replica { broker, incarnation: self.allocate_incarnation()? },
            };
            target.push(replica);
        }
        let founders = match target.iter().find(|r| r.broker == copy.broker) {
            Some(founder) => vec![*founder],
            None => vec![Replica { broker: copy.broker, incarnation: self.allocate_incarnation()? }],
        };
        let archived_end = restoring.as_ref().or(partition.restoring.as_ref()).map_or(0, |from| from.end);
        let reused_from = (self.level >= REUSED_OFFSETS_LEVEL).then_some(end_offset.max(archived_end));
        let earlier = partition.recovery.iter().flat_map(Recovery::reuses);
        let earlier = earlier
            .filter(|(from, _)| self.level >= crate::level::TIMELINE_LEVEL && Some(*from) < reused_from)
            .collect();
        let recovery = Some(Recovery {
            copy,
            reused: request.reused.clone(),
            end_offset,
            reused_from,
            earlier,
            aborted: restoring.iter().flat_map(|from| &from.aborted).copied().collect(),
            unknown_outcomes: self.unchecked_outcomes(&partition, now_ms).to_vec(),
            at_ms: now_ms,
            is_over: founders == target,
        });
        let mut updated =
            Partition { replicas: founders.clone(), founders, moving: None, recovery, ..partition };
        // The new group does not know them. The controller adds new ones.
        updated.read_replicas.clear();
        updated.restoring = restoring.clone().or(updated.restoring);
        if updated.replicas != target {
            updated.redirect(target);
        }
        Ok(Some(updated))
    }
}
