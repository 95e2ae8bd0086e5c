//! The workload on the source of a link, and the rules for its copies.
//!
//! 1. A copy that has caught up has the source's committed records at their offsets, and none that the source has
//!    deleted, unless the link reports a problem with it.
//! 2. `link verify` finds every copy that breaks rule 1, and objects to no copy of a topic that was never compacted.
//! 3. No partition is stopped as truncated unless its topic has been compacted: Raft never truncates.
//! 4. A promoted topic ends where its source does, has its group's offset, and accepts the source's producers.
//! 5. A consumer that has read the source to its end keeps its position in the promoted topic.

use std::time::Duration;

use chronik_admin_types::ErrorCode::LinkExists;
use chronik_admin_types::v1::{
    ChangeLinkRequest, DeleteTopicRequest, LinkConnection, LinkInfo, LinkVerification, LinkedTopicState,
    NewLinkRequest, PromoteLinkedRequest, ResetOffsetsRequest, ResetTo, UpdateLinkRequest, VerifyLinkRequest,
};
use chronik_broker::Node;
use chronik_kafka::Backend;
use kafka_protocol::error::ResponseError;
use rand::RngExt;
use tokio::time::sleep;

use super::super::session::Session;
use super::linked_archive::RESTORED;
use super::queues::inherit;
use super::requests::{batch, until};
use super::{TABLE, Workload};
use crate::commands::{Commands, Queries};
use crate::dns::Dns;
use crate::parts::Part;

const LINK: &str = "old";
const GROUP: &str = "migrating";

/// Both clusters, and the host names of the source.
pub(super) struct Clusters<'c> {
    pub source: &'c mut Session,
    pub target: &'c mut Session,
    pub dns: &'c Dns,
}

impl Clusters<'_> {
    pub async fn create_link(&mut self) -> Result<(), String> {
        until!("the link is created", {
            let request = NewLinkRequest {
                name: LINK.into(),
                connection: self.connection(),
                ..NewLinkRequest::default()
            };
            let created = self.target.call_any(move |node: Node| node.create_link(request)).await?;
            created.err().is_none_or(|problem| problem.code == LinkExists).then_some(())
        });
        Ok(())
    }

    fn connection(&self) -> LinkConnection {
        let address = |id: &i32| self.dns.address(*id, 9092).to_string();
        LinkConnection {
            bootstrap: self.source.endpoints.lock().keys().map(address).collect(),
            tls: None,
            sasl: None,
        }
    }

    /// Describes the link. If it does not reach the source, whose addresses may all have changed, it gets the current ones.
    async fn describe(&mut self) -> Option<LinkInfo> {
        let detail = self.target.call_any(async |node: Node| node.link(LINK.into()).await).await?.ok()?;
        let connection = self.connection();
        if !detail.errors.is_empty()
            && connection.bootstrap.iter().any(|it| !detail.link.bootstrap.contains(it))
        {
            let request = UpdateLinkRequest { connection: Some(connection), ..UpdateLinkRequest::default() };
            self.target.call_any(async move |node: Node| node.alter_link(LINK.into(), request).await).await;
        }
        Some(detail)
    }

    /// Moves the group to the end of the table at the source, and returns that offset.
    async fn commit(&mut self) -> Result<i64, String> {
        let committed = until!("the group commits", {
            let (topics, to) = (Some(vec![TABLE.to_owned()]), ResetTo::Latest);
            let request = ResetOffsetsRequest { topics, partitions: None, to, dry_run: false, reason: None };
            let reset =
                self.source.call_any(move |node: Node| node.reset_offsets(GROUP.into(), request)).await?;
            Some(reset.ok()?.changes.first()?.to)
        });
        Ok(committed)
    }

    async fn pause(&mut self, pauses: bool) -> Result<(), String> {
        let pause = move |node: Node| node.pause_link(LINK.into(), ChangeLinkRequest::default(), pauses);
        until!(format!("the link is paused: {pauses}"), self.target.call_any(pause).await?.ok());
        self.target.trace(format_args!("has paused the link: {pauses}"));
        Ok(())
    }

    async fn verify(&mut self, name: &'static str) -> Option<LinkVerification> {
        let mut run = None;
        loop {
            let request = VerifyLinkRequest { partition: 0, run };
            let so_far =
                self.target.call_any(move |node: Node| node.verify_link(name.into(), request)).await?.ok()?;
            if so_far.done {
                return Some(so_far);
            }
            run = Some(so_far.run);
        }
    }

    /// Deletes a copy, so that the link makes it again.
    async fn delete_copy(&mut self, name: &str, why: &str) -> Option<()> {
        self.target.trace(format_args!("deletes {name}: {why}"));
        let request = DeleteTopicRequest { for_good: true, ..DeleteTopicRequest::default() };
        let name = name.to_owned();
        let deleted = self.target.call_any(move |node: Node| node.delete_topic(name, request)).await;
        // Nodes that have not heard of the deletion would report the same problem again.
        sleep(Duration::from_secs(10)).await;
        deleted?.ok().map(drop)
    }
}

impl Workload {
    /// Works on the source for a while, sometimes with the link paused, and checks the copies.
    pub(super) async fn round_with_link(&mut self, both: &mut Clusters<'_>) -> Result<(), String> {
        let pauses = self.random.random_ratio(1, 4);
        if pauses {
            both.pause(true).await?;
        }
        self.round(both.source).await?;
        if pauses {
            both.pause(false).await?;
        }
        self.check_copies(both).await?;
        if self.has(Part::CopyRestores) {
            self.use_archive(both).await?;
        }
        Ok(())
    }

    /// Tiers and restores copies that have caught up. The source then continues, and so must the link.
    async fn use_archive(&mut self, both: &mut Clusters<'_>) -> Result<(), String> {
        both.commit().await?;
        self.tier_copies(both.target).await;
        self.check_restored_as(both.target).await?;
        // A deleted topic can only be restored to a time.
        if self.has_true_clocks() && self.random.random_ratio(2, 3) {
            both.pause(true).await?;
            self.replace_copy(both.target).await?;
            both.pause(false).await?;
        }
        self.write(both.source, TABLE, 1).await?;
        self.transact(both.source).await?;
        self.check_copies(both).await
    }

    /// Waits until each copy has caught up, and checks it. As an operator would, it deletes those that the link has given up.
    async fn check_copies(&mut self, both: &mut Clusters<'_>) -> Result<(), String> {
        let has_true_clocks = self.has_true_clocks();
        for (&name, topic) in &self.topics {
            let mut seen = None;
            until!(format!("the copy of {name} catches up: {seen:?}"), {
                let detail = both.describe().await?;
                let copy = detail.topics.iter().find(|copy| copy.topic == name).cloned();
                seen = Some((copy.clone(), detail.errors));
                let copy = copy?;
                // The caller may have missed the promotion, after which the log start no longer follows the source's.
                if matches!(copy.state, LinkedTopicState::Promoting | LinkedTopicState::Promoted) {
                    return Some(Ok(()));
                }
                let problem = copy.partitions.first()?.problem.clone().unwrap_or_default();
                if copy.state == LinkedTopicState::Stopped {
                    if problem.contains("truncated") && !topic.was_compacted {
                        return Some(Err(format!("The link has stopped {name}: {problem}.")));
                    }
                    both.delete_copy(name, &problem).await;
                    return None;
                }
                let (_, theirs) = both.source.offsets(name, Some(topic.id)).await?;
                let (id, own) = both.target.offsets(name, None).await?;
                (own.end == theirs.end && own.start >= theirs.start).then_some(())?;
                // Retention here applies while the link is paused or cut off.
                if own.start > both.source.offsets(name, Some(topic.id)).await?.1.start {
                    both.delete_copy(name, "it starts later").await;
                    return None;
                }
                // This comes after the offsets, because the link reports a fault before it appends.
                let is_doubted = both.describe().await?.topics.iter().any(|copy| {
                    copy.topic == name
                        && copy
                            .partitions
                            .iter()
                            .filter_map(|it| it.problem.as_ref())
                            .any(|it| it.contains("compacted"))
                });
                // It fails for the copy of an earlier topic of that name.
                let verified = both.verify(name).await?;
                let (offsets, found) = both.target.read_all(name, id).await?;
                (offsets.start >= verified.from_offset).then_some(())?;
                self.counts.comparisons += 1;
                let is_equal = verified.differing_records == 0;
                match topic.check(offsets.clone(), &found) {
                    Ok(()) if is_equal => return Some(Ok(())),
                    Ok(()) if !topic.was_compacted => {
                        return Some(Err(format!("{name} is intact, but {verified:?}.")));
                    }
                    Err(wrong) if is_equal || (has_true_clocks && !is_doubted) => {
                        return Some(Err(format!(
                            "In the copy of {name}, {wrong}; doubted: {is_doubted}; {verified:?}."
                        )));
                    }
                    _ => {}
                }
                both.delete_copy(name, "it differs").await;
                None
            })?;
        }
        Ok(())
    }

    /// Promotes all copies. The workload continues with them.
    pub(super) async fn promote_copies(&mut self, both: &mut Clusters<'_>) -> Result<(), String> {
        let (record, producer) = (self.record(), self.producers[0].identity);
        let id = until!("the target has the table", both.target.agreed_id(TABLE).await?);
        let early = until!(
            "a copy rejects a producer",
            both.target.append(TABLE, id, batch(&[record], producer, 0, false), None).await
        );
        if early != Err(ResponseError::PolicyViolation) {
            return Err(format!("A producer got {early:?} from a copy."));
        }
        let committed = both.commit().await?;
        let mut seen = None;
        until!(format!("the copies are promoted: {seen:?}"), {
            let request = PromoteLinkedRequest { link: Some(LINK.into()), ..PromoteLinkedRequest::default() };
            let promotion =
                both.target.call_any(move |node: Node| node.promote_linked(request)).await?.ok()?;
            seen = Some(promotion.clone());
            let link = both.describe().await?;
            // The other workloads do not check their copies.
            for copy in link.topics.iter().filter(|it| !self.topics.contains_key(&*it.topic)) {
                let is_lasting = |blocker: &String| {
                    blocker.starts_with(&format!("{}-", copy.topic))
                        && (blocker.contains("compacted") || blocker.contains("has deleted the topic"))
                };
                if copy.state == LinkedTopicState::Stopped || promotion.blockers.iter().any(is_lasting) {
                    both.delete_copy(&copy.topic, "it blocks the promotion").await;
                }
            }
            let is_promoting = link.link.promoted_topics > 0;
            if !is_promoting && let Err(wrong) = self.check_copies(both).await {
                return Some(Err(wrong));
            }
            (promotion.promoted && promotion.waiting.is_empty()).then_some(Ok(()))
        })?;
        both.target.trace(format_args!("is promoted"));
        let copied = until!("the group is described", {
            let group = both.target.call_any(|node: Node| node.describe_group(GROUP.into())).await?.ok()?;
            Some(group.partitions.iter().find(|it| it.topic == TABLE).map(|it| it.committed))
        });
        if copied != Some(committed) {
            return Err(format!(
                "The group had committed {committed}, and has {copied:?} after the promotion."
            ));
        }
        for (name, topic) in &mut self.topics {
            let (_, theirs) =
                until!(format!("{name} has offsets"), both.source.offsets(name, Some(topic.id)).await);
            let id = until!(format!("the target has {name}"), both.target.agreed_id(name).await?);
            let (offsets, found) = until!(format!("{name} is read"), both.target.read_all(name, id).await);
            if offsets.end != theirs.end {
                return Err(format!("The promoted {name} has {offsets:?}, and its source {theirs:?}."));
            }
            check_epochs(both, name, theirs.end).await?;
            topic.check(offsets, &found).map_err(|wrong| format!("In the promoted {name}, {wrong}."))?;
            inherit(self.shares.as_ref(), None, topic.id, id);
            // The producers begin again at the sequence number 0, which is a duplicate unless they were forgotten.
            topic.id = id;
        }
        until!("the link is deleted", {
            let deleted = both
                .target
                .call_any(|node: Node| node.delete_link(LINK.into(), ChangeLinkRequest::default()))
                .await?;
            deleted.err().is_none_or(|problem| problem.status == 404).then_some(())
        });
        self.transactional = None;
        self.checkpoints.clear();
        self.counts.promotions += 1;
        // The job queue finishes its backlog itself.
        if self.has(Part::Jobs) {
            return Ok(());
        }
        if let Some(notes) = &self.shares {
            notes.lock().queues.values_mut().for_each(|queue| queue.ledger.forget_window());
        }
        self.write(both.target, TABLE, 1).await?;
        if self.has(Part::CopyRestores) {
            both.target.delete(RESTORED, true).await?;
        }
        self.drain_queues(both.target).await
    }
}

/// Validates a position at `end` with the source's leader epoch, as a running consumer does after the switch.
async fn check_epochs(both: &mut Clusters<'_>, name: &str, end: i64) -> Result<(), String> {
    let epoch = until!(format!("{name} has a leader at the source"), {
        Some(both.source.topic(name).await?.partitions.first()?.leader_epoch).filter(|epoch| *epoch >= 0)
    });
    let validate =
        async move |node: Node, _, topic| node.offset_for_leader_epoch(topic, 0, None, epoch).await;
    let found = until!(
        format!("a position in {name} is validated"),
        both.target.call_leader(name, None, validate).await?.ok()
    );
    if found.end_offset == end {
        return Ok(());
    }
    Err(format!("The source's epoch {epoch} of {name} ends at {end}, and after the promotion at {found:?}."))
}
