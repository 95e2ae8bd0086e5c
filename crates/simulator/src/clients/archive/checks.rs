//! The rules of the archive.
//!
//! 1. A restore has the offsets and records that the topic had at its moment: nothing aborted, and nothing deleted by then.
//! 2. So has a standby once it has caught up, and a promoted cluster.
//! 3. If an object is lost, the restore plan and `backup verify` both report missing records, or a restore is complete all the same.
//! 4. Old objects exist only for records that the cluster still has, and not for replaced records of the table.
//! 5. A restored topic has a new id, and so a folder of its own in the archive.
//! 6. A restore that reports success is complete, [even if an object is lost or corrupt](super::damaged).

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{NotAStandby, Standby};
use chronik_admin_types::v1::{
    DeleteTopicRequest, PromoteRequest, RestoreRequest, RestoreResult, RestoredTopic,
};
use chronik_archive::names;
use chronik_broker::Node;
use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};
use tokio::time::sleep;
use uuid::Uuid;

use super::super::session::Session;
use super::super::shares::Queues;
use super::model::Topic;
use super::queues::inherit;
use super::requests::until;
use super::{TABLE, Workload};
use crate::activity;
use crate::commands::{Commands, Queries};
use crate::parts::Part;
use crate::store::KEEP_DELETED;
use crate::system::date_ms;

/// How long the cluster must report that all is archived. It is longer than a round of the archive.
pub(super) const STEADILY: Duration = Duration::from_secs(7);
/// The precision of a restore to a time.
const PRECISION: Duration = Duration::from_secs(3);
/// The age of the oldest checkpoint that is restored, in milliseconds.
const KEPT_MS: i64 = KEEP_DELETED.as_millis() as i64 * 3 / 4;
/// After this time, in milliseconds, all tasks that remove an object have run, even with faults.
const REMOVED_WITHIN_MS: i64 = 5 * KEEP_DELETED.as_millis() as i64;

/// What the topics had at a time at which all of it was archived.
pub struct Checkpoint {
    at_ms: i64,
    cluster: String,
    topics: BTreeMap<&'static str, Topic>,
    queues: Queues,
}

impl Workload {
    /// Waits until all is archived and no offset has moved for a while, and notes what the topics have.
    pub(super) async fn checkpoint(&mut self, session: &mut Session) -> Result<(), String> {
        let topics: Vec<_> = self.topics.iter().map(|(name, topic)| (*name, Some(topic.id))).collect();
        let (at_ms, offsets) = self.wait_until_archived(session, &topics).await?;
        session.trace(format_args!("has a checkpoint at {at_ms}: {:?} have {offsets:?}", self.topics.keys()));
        for (topic, offsets) in self.topics.values_mut().zip(offsets) {
            topic.offsets = offsets;
        }
        self.checkpoints.retain(|old| at_ms - old.at_ms < 2 * REMOVED_WITHIN_MS);
        self.checkpoints.push(Checkpoint {
            at_ms,
            cluster: self.cluster.clone(),
            topics: self.topics.clone(),
            queues: self.shares.as_ref().map_or_default(|notes| notes.lock().queues.clone()),
        });
        Ok(())
    }

    /// Waits until these topics are archived, and have not changed for a while. Returns a time within that while, and
    /// their offsets.
    pub(super) async fn wait_until_archived(
        &self,
        session: &mut Session,
        topics: &[(&str, Option<Uuid>)],
    ) -> Result<(i64, Vec<Range<i64>>), String> {
        Ok(until!(format!("the cluster reports that {topics:?} are archived"), {
            // While other workloads write, the backup lag is never 0. It must then be less than the topics' idle time.
            let allowed_lag = if self.is_alone() { Duration::ZERO } else { STEADILY };
            let before = offsets_if_archived(session, topics, allowed_lag).await?;
            sleep(STEADILY.saturating_sub(PRECISION) + allowed_lag / 2).await;
            let at_ms = date_ms();
            sleep(PRECISION).await;
            (offsets_if_archived(session, topics, allowed_lag).await? == before).then_some((at_ms, before))
        }))
    }

    /// Notes the id under which the cluster archives.
    pub(super) async fn find_cluster(&mut self, primary: &mut Session) -> Result<(), String> {
        self.cluster = until!("the cluster is in the store", {
            let all = primary.call_any(async |node| node.archived_clusters().await).await?.ok()?.clusters;
            all.into_iter()
                .find(|cluster| cluster.own && cluster.first_ms.is_some())
                .map(|cluster| cluster.cluster)
        });
        Ok(())
    }

    /// Makes `standby` follow the cluster.
    pub(super) async fn follow(&self, standby: &mut Session) -> Result<(), String> {
        let request =
            RestoreRequest { cluster: Some(self.cluster.clone()), follow: true, ..RestoreRequest::default() };
        until!("the standby follows", {
            let request = request.clone();
            let response = standby
                .call_any(async move |node| {
                    node.restore(
                        request,
                        chronik_node::base::caller::Caller::unbound(chronik_admin_types::v1::Role::Operator),
                    )
                    .await
                })
                .await?;
            response.err().is_none_or(|problem| problem.code == Standby).then_some(())
        });
        Ok(())
    }

    /// Waits until each topic of the standby has the offsets of the primary's, and checks the records of both.
    pub(super) async fn check_standby(
        &mut self,
        primary: &mut Session,
        standby: &mut Session,
    ) -> Result<(), String> {
        for (&name, topic) in &self.topics {
            let (offsets, found) = until!(format!("{name} is read"), primary.read_all(name, topic.id).await);
            topic.check(offsets, &found).map_err(|wrong| format!("In {name}, {wrong}."))?;
            let mut seen = None;
            let (offsets, found) = until!(format!("the standby has the offsets of {name}: {seen:?}"), {
                let (theirs, own) =
                    (primary.offsets(name, Some(topic.id)).await?, standby.offsets(name, None).await);
                let following = standby.backup().await.and_then(|backup| backup.following);
                if let Some(following) = &following {
                    self.delete_stopped_topics(standby, name, &following.trouble).await;
                }
                seen = Some((theirs.clone(), own.clone(), following));
                let (id, _) = own.filter(|own| own.1 == theirs.1)?;
                // An earlier topic of that name may have had the same offsets.
                let read = standby.read_all(name, id).await?;
                let is_current = standby
                    .backup()
                    .await?
                    .following?
                    .behind_ms
                    .is_some_and(|ms| ms < STEADILY.as_millis() as i64);
                (is_current && standby.agreed_id(name).await? == Some(id)).then_some(read)
            });
            topic.check(offsets, &found).map_err(|wrong| format!("In {name} of the standby, {wrong}."))?;
        }
        Ok(())
    }

    /// Deletes the topics that the standby must copy again, because its lag is unknown while it has any. Those before
    /// `first` have been checked, and must stay.
    async fn delete_stopped_topics(&self, standby: &mut Session, first: &str, troubles: &[String]) {
        for &name in self.topics.keys().filter(|name| **name >= first) {
            let requests_deletion = |trouble: &str| {
                let gave_up =
                    trouble.contains("were undeleted") && self.signals.standby_was_full.load(Relaxed);
                trouble.contains(&format!("{name}-0: "))
                    && (gave_up && name != TABLE || trouble.contains("were compacted"))
            };
            if troubles.iter().flat_map(|all| all.split("; ")).any(requests_deletion) {
                standby.trace(format_args!("deletes {name}, as its status advises"));
                let request = DeleteTopicRequest { for_good: true, ..DeleteTopicRequest::default() };
                standby.call_any(async move |node| node.delete_topic(name.to_owned(), request).await).await;
                sleep(4 * STEADILY).await;
            }
        }
    }

    /// Promotes the standby of a cluster that was lost after the last checkpoint.
    pub async fn promote(&mut self, session: &mut Session) -> Result<(), String> {
        // The lost cluster has deleted what only earlier checkpoints need, and deletes no more.
        self.checkpoints.retain(|one| one.cluster != self.cluster || date_ms() - one.at_ms < KEPT_MS);
        until!("the standby is promoted", {
            let response =
                session.call_any(async |node| node.promote(PromoteRequest::default()).await).await?;
            response.err().is_none_or(|problem| problem.code == NotAStandby).then_some(())
        });
        until!("the promoted cluster takes records", {
            let snapshot = session.call_any(async |node| node.cluster_snapshot().await).await?.ok()?;
            snapshot.image.restores().next().is_none().then_some(())
        });
        session.trace(format_args!("is promoted"));
        for (name, topic) in &mut self.topics {
            let id = until!(format!("the promoted cluster has {name}"), session.agreed_id(name).await?);
            inherit(self.shares.as_ref(), None, topic.id, id);
            topic.id = id;
            let (offsets, found) = until!(format!("{name} is read"), session.read_all(name, topic.id).await);
            // Retention continues in the promoted cluster.
            if offsets.end != topic.offsets.end || offsets.start < topic.offsets.start {
                return Err(format!(
                    "The promoted cluster has {offsets:?} of {name}, which had {:?}.",
                    topic.offsets
                ));
            }
            topic
                .check(offsets, &found)
                .map_err(|wrong| format!("In {name} of the promoted cluster, {wrong}."))?;
        }
        self.new_producer_id(session).await?;
        self.transactional = None;
        self.counts.promotions += 1;
        self.drain_queues(session).await
    }

    /// Checks the objects in the store, and some restores: at least one if it `must_restore`.
    pub(super) async fn check_archive(
        &mut self,
        session: &mut Session,
        mut must_restore: bool,
    ) -> Result<(), String> {
        self.check_old_objects().await?;
        if self.random.random_ratio(1, 3) {
            self.trim_idle_topic(session).await?;
            for name in self.topics.keys().copied().collect::<Vec<_>>() {
                self.check_lost_object(session, name).await?;
            }
            self.check_damaged_restore(session).await?;
            // The leaders may be archiving the records again.
            self.checkpoint(session).await?;
        }
        let has_true_clocks = self.has_true_clocks();
        // The topics that are restored now are in no checkpoint, so they are not restored from.
        for target in ["copy", "second"] {
            let is_kept = |one: &&Checkpoint| date_ms() - one.at_ms < KEPT_MS || one.cluster != self.cluster;
            let earlier =
                self.checkpoints.iter().enumerate().filter(|(_, one)| has_true_clocks && is_kept(one));
            let earlier = earlier
                .map(|(number, _)| number)
                .choose(&mut self.random)
                .filter(|_| self.random.random_ratio(2, 3));
            if std::mem::take(&mut must_restore) || self.random.random_ratio(2, 3) {
                self.check_restore(session, earlier, target).await?;
            }
        }
        Ok(())
    }

    /// Restores a topic as `target`, as it was at an earlier checkpoint or as it is. The workload then
    /// continues with the new topic.
    async fn check_restore(
        &mut self,
        session: &mut Session,
        earlier: Option<usize>,
        target: &'static str,
    ) -> Result<(), String> {
        let ids = self.ids();
        let from = &self.checkpoints[earlier.unwrap_or(self.checkpoints.len() - 1)];
        let is_source = |(name, topic): &(&&str, &Topic)| {
            earlier.is_some() || (**name != target && ids.contains(&topic.id))
        };
        let Some((name, source)) = from.topics.iter().filter(is_source).choose(&mut self.random) else {
            return Ok(());
        };
        let (name, mut source, at_ms) = (*name, source.clone(), earlier.map(|_| from.at_ms));
        let (cluster, checkpoint_ms) = (from.cluster.clone(), from.at_ms);
        let what = format!("the restore of {name} at {at_ms:?} as {target}");
        session.delete(target, true).await?;
        self.topics.remove(target);
        let request = RestoreRequest {
            cluster: Some(cluster.clone()),
            topic: Some(name.into()),
            new_name: Some(target.into()),
            at_ms,
            ..RestoreRequest::default()
        };
        let response = restore(session, request).await?;
        let id =
            until!(format!("{target} is created by {what}: {response:?}"), session.agreed_id(target).await?);
        if !self.restored_ids.insert(id) {
            return Err(format!("After {what}, the topic has the id {id} of a deleted one."));
        }
        let (offsets, found) =
            until!(format!("{what} ends: {response:?}"), session.read_all(target, id).await);
        session.trace(format_args!("has {offsets:?} after {what}: {response:?}"));
        let is_expired = at_ms.is_some()
            && cluster == self.cluster
            && date_ms() - checkpoint_ms > KEEP_DELETED.as_millis() as i64;
        if is_expired {
            return session.delete(target, true).await;
        }
        // Retention has gone on since the last checkpoint.
        let latest_start = match at_ms {
            Some(_) => source.offsets.start,
            None => {
                until!(format!("{name} has offsets"), session.offsets(name, Some(source.id)).await).1.start
            }
        };
        if response.missing > 0
            || offsets.end != source.offsets.end
            || !(source.offsets.start..=latest_start).contains(&offsets.start)
        {
            return Err(format!(
                "After {what} there is {offsets:?} with {} missing, and there was {:?}.",
                response.missing, source.offsets
            ));
        }
        source.check(offsets.clone(), &found).map_err(|wrong| format!("After {what}, {wrong}."))?;
        inherit(self.shares.as_ref(), Some(&from.queues), source.id, id);
        source.id = id;
        self.topics.insert(target, source);
        self.counts.restores += 1;
        activity::note(Part::Restores);
        Ok(())
    }

    /// Deletes records after the last segment of their topic is written, so that no segment has the new log start.
    async fn trim_idle_topic(&mut self, session: &mut Session) -> Result<(), String> {
        let name = self.topics.keys().copied().filter(|name| *name != TABLE).choose(&mut self.random);
        let Some(name) = name.filter(|_| self.has(Part::Deletions)) else { return Ok(()) };
        sleep(STEADILY).await;
        self.delete_records(session, name).await;
        self.checkpoint(session).await
    }

    /// Takes an object of a topic out of the store for a while.
    async fn check_lost_object(&mut self, session: &mut Session, name: &'static str) -> Result<(), String> {
        let (topic, failed) = (self.topics[name].clone(), |error| format!("{error}."));
        let all = self.store.segments(&self.cluster, topic.id, 0).await.map_err(failed)?;
        // Only the recorded log start shows the loss of the oldest one.
        let lost = if self.random.random() { all.first() } else { all.choose(&mut self.random) };
        let Some(lost) = lost.map(|segment| segment.object.name.clone()) else {
            return Ok(());
        };
        let bytes = self.store.read_all(&lost).await.map_err(failed)?;
        self.store.delete(vec![lost.clone()]).await.map_err(failed)?;
        session.trace(format_args!("loses {lost}"));
        let plan = RestoreRequest {
            topic: Some(name.into()),
            new_name: Some("plan".into()),
            dry_run: true,
            ..RestoreRequest::default()
        };
        let before = restore(session, plan.clone()).await?;
        let (mut from, mut missing) = (Some(0), 0);
        while let Some(offset) = from {
            let verify = async move |node: Node| node.verify_backup(name.to_owned(), 0, offset).await;
            let response = until!(format!("{name} is verified"), session.call_any(verify).await?.ok());
            (from, missing) = (response.next_offset, missing + response.missing);
        }
        let after = restore(session, plan).await?;
        let (_, now) = until!(format!("{name} has offsets"), session.offsets(name, Some(topic.id)).await);
        self.store.write(&lost, vec![bytes]).await.map_err(failed)?;
        let is_unmoved = now == topic.offsets;
        if is_unmoved && after.records + after.missing != now.end - now.start {
            return Err(format!("Without {lost}, the plan for {name} with {now:?} is {after:?}."));
        }
        if is_unmoved && before.missing > 0 && after.missing > 0 && missing == 0 {
            return Err(format!(
                "Without {lost}, {} records of {name} are missing, and verify finds none.",
                after.missing
            ));
        }
        Ok(())
    }

    async fn check_old_objects(&self) -> Result<(), String> {
        let old_ms = date_ms() - REMOVED_WITHIN_MS;
        let then = self.checkpoints.iter().rfind(|one| one.at_ms <= old_ms && one.cluster == self.cluster);
        // A node whose date is behind removes objects later.
        let Some(then) = then.filter(|_| self.has_true_clocks()) else { return Ok(()) };
        let later =
            || self.checkpoints.iter().filter(|one| one.at_ms >= then.at_ms).flat_map(|one| &one.topics);
        let all = self.store.list(&self.cluster).await.map_err(|error| error.to_string())?;
        for object in all.into_iter().filter(|object| object.written_ms < then.at_ms) {
            let part =
                names::read_segment(&object.name).or_else(|| Some(names::read_copy_part(&object.name)?.0));
            let has_live_records = |(name, topic): (&&str, &Topic)| {
                object.name.contains(&topic.id.to_string())
                    && *name != TABLE
                    && part.is_some_and(|part| part.end > topic.offsets.start)
            };
            let is_ours = || {
                self.checkpoints
                    .iter()
                    .flat_map(|one| one.topics.values())
                    .any(|topic| object.name.contains(&topic.id.to_string()))
            };
            let is_left = match object.name.split('/').nth(1) {
                Some("log") => is_ours() && !later().any(has_live_records),
                Some("tail" | "index" | "clock") => true,
                _ => false,
            };
            if is_left {
                return Err(format!(
                    "{} is still in the store after {} minutes.",
                    object.name,
                    (date_ms() - object.written_ms) / 60_000
                ));
            }
        }
        Ok(())
    }
}

async fn offsets_if_archived(
    session: &mut Session,
    topics: &[(&str, Option<Uuid>)],
    allowed_lag: Duration,
) -> Option<Vec<Range<i64>>> {
    let mut all = Vec::new();
    for (name, id) in topics {
        all.push(session.offsets(name, *id).await?.1);
    }
    let backup = session.backup().await?;
    let is_archived = backup.behind_ms? <= allowed_lag.as_millis() as i64;
    (is_archived && backup.nodes.iter().all(|node| node.trouble.is_none())).then_some(all)
}

/// Asks for the restore of one topic until there is an answer.
pub(super) async fn restore(session: &mut Session, request: RestoreRequest) -> Result<RestoredTopic, String> {
    let topic = restore_result(session, request.clone()).await?.topics.pop();
    topic.ok_or_else(|| format!("{request:?} restores nothing."))
}

pub(super) async fn restore_result(
    session: &mut Session,
    request: RestoreRequest,
) -> Result<RestoreResult, String> {
    let response = until!(format!("{request:?} is answered"), {
        let request = request.clone();
        let response = session
            .call_any(async move |node| {
                node.restore(
                    request,
                    chronik_node::base::caller::Caller::unbound(chronik_admin_types::v1::Role::Operator),
                )
                .await
            })
            .await?;
        Some(response).filter(|response| !response.as_ref().is_err_and(|problem| problem.status >= 500))
    });
    response.map_err(|problem| format!("{request:?} is refused: {}.", problem.detail))
}
