//! The rules for linked topics that are tiered and restored. The [rules of links](super::link) keep holding.
//!
//! 1. A copy that is restored under another name has the source's records, and accepts writes.
//! 2. A copy that is restored under its own name has them too, and stays read-only.

use std::ops::Range;

use chronik_admin_types::v1::{AlterTopicRequest, RestoreRequest};
use chronik_broker::Node;
use kafka_protocol::error::ResponseError;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::super::session::Session;
use super::checks::restore;
use super::requests::{batch, until};
use super::{TABLE, TOPICS, Workload};
use crate::activity;
use crate::commands::Commands;
use crate::parts::Part;

/// The name under which copies are restored.
pub(super) const RESTORED: &str = "restored";

impl Workload {
    /// Lets all archived records of some copies leave the disks. A compacted copy rejects that.
    pub(super) async fn tier_copies(&mut self, target: &mut Session) {
        for name in TOPICS {
            if name == TABLE || self.random.random_ratio(1, 3) {
                continue;
            }
            let config = [("remote.storage.enable", "true"), ("local.retention.ms", "1")];
            let config = config.map(|(key, value)| (key.to_owned(), Some(value.to_owned()))).into();
            let request = AlterTopicRequest { config, ..AlterTopicRequest::default() };
            let altered = target.call_any(move |node: Node| node.alter_topic(name.to_owned(), request)).await;
            let is_tiered = altered.is_some_and(|altered| altered.is_ok());
            target.trace(format_args!("tiers {name}: {is_tiered}"));
        }
    }

    /// Checks rule 1. The restored topic stays, so that its offsets are in the group at the promotion.
    pub(super) async fn check_restored_as(&mut self, target: &mut Session) -> Result<(), String> {
        let name = *[TABLE, self.any_topic()].choose(&mut self.random).unwrap_or(&TABLE);
        target.delete(RESTORED, true).await?;
        let (_, mut offsets) = self.wait_until_archived(target, &[(name, None)]).await?;
        let written = self.restore_copy(target, name, RESTORED, None, offsets.remove(0)).await?;
        written
            .map(drop)
            .map_err(|error| format!("{name}, restored as {RESTORED}, rejects a batch: {error}."))
    }

    /// Deletes a copy, and checks rule 2. The link must be paused.
    pub(super) async fn replace_copy(&mut self, target: &mut Session) -> Result<(), String> {
        let name = self.any_topic();
        let (at_ms, mut offsets) = self.wait_until_archived(target, &[(name, None)]).await?;
        target.delete(name, true).await?;
        self.counts.resumed_copies += 1;
        match self.restore_copy(target, name, name, Some(at_ms), offsets.remove(0)).await? {
            Err(ResponseError::PolicyViolation) => Ok(()),
            other => Err(format!("A producer got {other:?} from the restored copy of {name}.")),
        }
    }

    fn any_topic(&mut self) -> &'static str {
        TOPICS.choose(&mut self.random).unwrap_or(&TABLE)
    }

    /// Restores a copy that had the offsets `expected`, and checks its records. Returns what a producer then gets.
    async fn restore_copy(
        &mut self,
        target: &mut Session,
        name: &'static str,
        new_name: &'static str,
        at_ms: Option<i64>,
        expected: Range<i64>,
    ) -> Result<Result<i64, ResponseError>, String> {
        let what = format!("the restore of the copy of {name} at {at_ms:?} as {new_name}");
        let request = RestoreRequest {
            topic: Some(name.into()),
            new_name: Some(new_name.into()),
            at_ms,
            ..RestoreRequest::default()
        };
        let plan = restore(target, request).await?;
        let id = until!(format!("{what} begins: {plan:?}"), target.agreed_id(new_name).await?);
        let (offsets, found) = until!(format!("{what} ends: {plan:?}"), target.read_all(new_name, id).await);
        target.trace(format_args!("has {offsets:?} after {what}: {plan:?}"));
        // The log start of a copy that still exists keeps following the source's.
        let latest_start = match at_ms {
            Some(_) => expected.start,
            None => until!(format!("{name} has offsets"), target.offsets(name, None).await).1.start,
        };
        if plan.missing > 0
            || offsets.end != expected.end
            || !(expected.start..=latest_start).contains(&offsets.start)
        {
            return Err(format!("After {what} there is {offsets:?}, and there was {expected:?}: {plan:?}."));
        }
        self.topics[name].check(offsets, &found).map_err(|wrong| format!("After {what}, {wrong}."))?;
        self.counts.restores += 1;
        activity::note(Part::CopyRestores);
        let batch = batch(&[self.record()], self.producers[0].identity, 0, false);
        Ok(until!(
            format!("{new_name} responds to a producer"),
            target.append(new_name, id, batch.clone(), None).await
        ))
    }
}
