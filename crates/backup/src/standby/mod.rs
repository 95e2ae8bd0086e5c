//! Lets this cluster follow another one as its standby: what that one archives is here within seconds, to be read only, until an
//! operator promotes this cluster.
//!
//! - [`topics`]: the leader of the metadata keeps topics, their settings, users, access control lists and quotas as they are there;
//! - [`records`]: the leader of each partition appends what is new, and moves the [`log_start`];
//! - [`primary`]: a promotion checks that the other cluster has stopped, and fences it.
//!
//! Offsets that groups have committed there are taken over every few minutes, and when the cluster is promoted.
//!
//! The primary may keep archiving during a promotion. So the promotion suspends the copying, then examines the archive once,
//! and lets each partition copy only what it has examined.
//!
//! Must never: continue following once the cluster is promoted, or store an offset beyond the records that it will have.

pub(super) mod log_start;
pub mod primary;
pub mod records;
pub(super) mod topics;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{ArchiveIncomplete, ArchiveUnavailable, Exposure, NotAStandby};
use chronik_admin_types::v1::{PromoteRequest, Promoted};
use chronik_util::retry::Backoff;
use tokio::time::Instant;
use tracing::info;

use super::Archive;
use super::restore::offsets::{Committed, are_copies, committed};
use super::restore::shares::ArchivedShares;
use super::restore::{corruption_warning, searched};
use super::transactions::Plan;
use chronik_archive::StoreError;
use chronik_archive::search::{Copies, Search};
use chronik_archive::settings::{self, TopicSettings};
use chronik_archive::standby::followed;
use chronik_archive::transactions::Dependencies;
use chronik_cluster::now_ms;
use chronik_metadata::{Command, MetadataImage, Restoring, SAFEGUARD_LEVEL, SHARE_GROUP_STATE_ID};
use chronik_node::base::errors::{ServiceError, conflict, listed, unavailable};
use chronik_raft::GroupId;

/// How long the metadata may take.
const METADATA_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the partitions may take to get their last records before the answer says that some do not take any yet.
const SETTLES_WITHIN: Duration = Duration::from_mins(1);
/// How often that is looked at.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// For how long a promotion suspends the copying, and how often it renews that. The standby continues if the promotion fails.
const SUSPENSION_MS: i64 = 60_000;
const RENEWAL_INTERVAL: Duration = Duration::from_secs(10);
const UNSUSPENDED: &str =
    "the primary's last transactions may be split or repeated, because this cluster is not fully upgraded";
const UNCHECKED_TRANSACTIONS: &str = "the last records and offsets in the archive; transactions of the last seconds may be \
    incomplete, and groups may process up to five minutes of input again";

impl Archive {
    /// Ends that this cluster follows another one. It then takes records itself.
    pub async fn promote(self: Arc<Self>, request: PromoteRequest) -> Result<Promoted, ServiceError> {
        let archive = self.clone();
        self.promoting.run(request.clone(), || archive.carry_out_promotion(request)).await
    }

    /// Checks that this cluster is a standby, that the archive can be read if it is needed, and that the primary is silent.
    pub async fn check_promotion(&self, request: &PromoteRequest) -> Result<(), ServiceError> {
        let cluster = self.followed_cluster(request)?;
        if !request.without_archive {
            self.check_settings(&cluster).await?;
        }
        self.check_primary(&cluster, request, true).await?;
        self.check_losses(&cluster, request).await
    }

    /// Fails if the primary's last settings cannot be read, or protect a followed topic that is open here.
    async fn check_settings(&self, cluster: &str) -> Result<(), ServiceError> {
        let read = async { settings::read(&self.store().await?, cluster, None).await };
        let theirs = read.await.map_err(|e| archive_lost(&e))?;
        self.check_promotion_exposure(cluster, &theirs.unwrap_or_default())
    }

    /// Fails if the promotion would skip records whose loss is not accepted. The archive may still be repaired.
    async fn check_losses(&self, cluster: &str, request: &PromoteRequest) -> Result<(), ServiceError> {
        if request.accept_loss || request.without_archive {
            return Ok(());
        }
        let find = async {
            let mut search = Search::new(self.store().await?, cluster);
            search.refresh(|_, _| true).await?;
            self.standby_losses(&search, None).await
        };
        let losses = Box::pin(find).await.map_err(|e| archive_lost(&e))?;
        let image = self.context.metadata.image();
        let accepted: BTreeMap<_, _> =
            followers(&image).map(|(group, from)| (group, from.accepted_below)).collect();
        let is_accepted = |group: &GroupId, end: i64| end > 0 && accepted.get(group) >= Some(&end);
        let new = losses.into_iter().filter(|(group, loss)| !is_accepted(group, loss.end));
        let hint =
            r#"see "Repair the archive" in backup.md, or add --accept-loss to promote without these records"#;
        listed(new.filter_map(|(_, loss)| loss.warning))
            .map_or(Ok(()), |all| Err(conflict(ArchiveIncomplete, all, hint)))
    }

    /// A promotion can be repeated without the archive while partitions wait for their last records.
    fn followed_cluster(&self, request: &PromoteRequest) -> Result<String, ServiceError> {
        let image = self.context.metadata.image();
        let awaited =
            followers(&image).next().filter(|_| request.without_archive).map(|(_, from)| &*from.cluster);
        image.following().or(awaited).map(ToOwned::to_owned).ok_or_else(|| {
            let hint = "chronikctl restore --all --follow makes a new cluster the standby of another one";
            conflict(NotAStandby, "this cluster is not a standby", hint)
        })
    }

    async fn carry_out_promotion(self: Arc<Self>, request: PromoteRequest) -> Result<Promoted, ServiceError> {
        let cluster = self.followed_cluster(&request)?;
        if !request.without_archive && exposure_warning(&self.context.metadata.image()).is_some() {
            // Here, a rejection does not suspend the copying of the other topics.
            self.check_settings(&cluster).await?;
        }
        let primary = self.check_primary(&cluster, &request, false).await?;
        self.check_losses(&cluster, &request).await?;
        let can_suspend = self.context.metadata.image().level() >= SAFEGUARD_LEVEL;
        let mut obstacles = Vec::new();
        let (groups, plan) = if request.without_archive {
            obstacles.push(UNCHECKED_TRANSACTIONS.to_owned());
            (0, Plan::default())
        } else {
            let examine = Box::pin(self.take_over(&cluster, &mut obstacles));
            if can_suspend { self.while_suspended(examine).await?? } else { examine.await? }
        };
        // After the promotion, a repeated request could not make up for a fence that a crash has prevented.
        let fencing = self.fence_primary(&cluster, primary).await;
        if fencing.was_active && !can_suspend {
            obstacles.push(UNSUSPENDED.to_owned());
        }
        let end = promotion(&self.context.metadata.image(), &plan);
        obstacles.extend(exposure_warning(&self.context.metadata.image()));
        self.context.metadata.propose(end, METADATA_TIMEOUT).await?;
        if request.without_archive && self.stops_at_gaps() {
            let all = followers(&self.context.metadata.image()).map(|(group, _)| (group, i64::MAX)).collect();
            self.accept_gaps(all).await?;
        }
        info!(cluster, "this cluster was promoted and is no longer a standby");
        let deadline = Instant::now() + SETTLES_WITHIN;
        let mut waiting = still_restored(&self.context.metadata.image());
        let mut backoff = Backoff::fixed(CHECK_INTERVAL);
        while waiting > 0 && backoff.pause_before(deadline).await {
            waiting = still_restored(&self.context.metadata.image());
        }
        Ok(Promoted {
            cluster,
            groups,
            waiting,
            obstacles,
            fenced: fencing.error.is_none(),
            fence_error: fencing.error,
            primary_was_active: fencing.was_active,
        })
    }

    /// Takes over the last settings and offsets. Returns the number of groups, and the plan for the last records.
    async fn take_over(
        &self,
        cluster: &str,
        obstacles: &mut Vec<String>,
    ) -> Result<(u64, Plan), ServiceError> {
        let lost = |error: StoreError| archive_lost(&error);
        obstacles.extend(self.follow_topics(cluster, &mut None).await.map_err(lost)?);
        if !obstacles.is_empty() {
            // The primary's last settings may have exposed a topic.
            self.check_settings(cluster).await?;
        }
        if exposure_warning(&self.context.metadata.image()).is_some()
            && let Some(warning) = exposure_warning(&*self.context.current_image().await?)
        {
            return Err(conflict(Exposure, format!("the standby still withholds {warning}"), "try again"));
        }
        let (groups, plan) = self.follow_offsets(cluster, true, obstacles).await.map_err(lost)?;
        obstacles.extend(self.successor_warning(cluster).await.map_err(lost)?);
        Ok((groups + self.count_share_groups(cluster, obstacles).await.map_err(lost)?, plan))
    }

    /// Runs `work` while no partition copies what is archived after its beginning.
    pub async fn while_suspended<T>(&self, work: impl Future<Output = T>) -> Result<T, ServiceError> {
        let suspend = || {
            let command = Command::SuspendFollowing { until_ms: now_ms() + SUSPENSION_MS };
            self.context.metadata.propose(command, METADATA_TIMEOUT)
        };
        suspend().await?;
        let renew = async {
            let mut backoff = Backoff::fixed(RENEWAL_INTERVAL);
            loop {
                backoff.pause().await;
                if let Err(error) = suspend().await {
                    return error;
                }
            }
        };
        tokio::select! {
            biased;
            error = renew => Err(error.into()),
            result = work => Ok(result),
        }
    }

    /// Whether this cluster is the standby of that one, and no promotion has begun.
    fn may_copy(&self, cluster: &str) -> bool {
        let image = self.context.metadata.image();
        image.following() == Some(cluster) && !image.is_following_suspended(now_ms())
    }

    /// Gives the groups here the offsets that they have committed there, as far as the records will be here.
    /// Returns how many have some, and the transactions whose offsets are left out.
    pub async fn follow_offsets(
        &self,
        cluster: &str,
        is_promotion: bool,
        obstacles: &mut Vec<String>,
    ) -> Result<(u64, Plan), StoreError> {
        let _alone = self.following.lock().await;
        let store = self.store().await?;
        let Some(settings) = settings::read(&store, cluster, None).await? else {
            return Ok((0, Plan::default()));
        };
        let topics: Vec<_> = settings.topics.iter().filter(|topic| !topic.internal).collect();
        let restored = if is_promotion { &topics[..] } else { &[] };
        let wanted = searched(&settings, restored);
        let search = Search::begin(store, cluster, &wanted, None).await?;
        obstacles.extend(corruption_warning(&search).filter(|_| is_promotion));
        let plan = self
            .plan_transactions(&search, &settings, restored, Dependencies::SharedPartitions, obstacles)
            .await?;
        if is_promotion {
            let losses = self.standby_losses(&search, Some(&plan)).await?;
            obstacles.extend(losses.into_iter().filter_map(|(_, loss)| loss.warning));
        }
        let groups = committed(&search, &settings, &topics, &plan, obstacles).await?;
        let (ends, mut count) =
            (self.ends(&search, &topics, &groups, is_promotion.then_some(&plan)).await?, 0);
        for (group, offsets) in &groups {
            let limited = offsets.iter().filter_map(|(at, (offset, metadata, _))| {
                Some((at.0.clone(), at.1, *offset.min(ends.get(at)?), metadata.clone()))
            });
            let here: Vec<_> = limited.collect();
            if !self.follows(cluster) || !is_promotion && !self.may_copy(cluster) {
                break;
            }
            if self.put_offsets(group, here.clone(), are_copies(offsets), true).await {
                count += 1;
            } else {
                obstacles.push(self.offsets_warning(group, &here).await);
            }
        }
        Ok((count, plan))
    }

    /// Counts the share groups that the partitions import with their last records.
    async fn count_share_groups(
        &self,
        cluster: &str,
        obstacles: &mut Vec<String>,
    ) -> Result<u64, StoreError> {
        let mut shares = ArchivedShares::of(followed(&self.context.metadata.image(), cluster).into_keys());
        shares
            .read(&Search::begin(self.store().await?, cluster, &[SHARE_GROUP_STATE_ID].into(), None).await?)
            .await?;
        obstacles.extend(shares.warning());
        Ok(shares.snapshots.all_groups().len() as u64)
    }

    /// Where each partition with offsets will end at least. Only a promotion counts the records that are not copied yet,
    /// because the archive may be lost before they are.
    async fn ends<'g>(
        &self,
        search: &Search,
        topics: &[&TopicSettings],
        groups: &'g Committed,
        promotion: Option<&Plan>,
    ) -> Result<BTreeMap<&'g (String, i32), i64>, StoreError> {
        let mut greatest: BTreeMap<_, i64> = BTreeMap::new();
        for (at, (offset, ..)) in groups.values().flatten() {
            greatest.entry(at).and_modify(|known| *known = *offset.max(known)).or_insert(*offset);
        }
        let image = self.context.metadata.image();
        let own =
            |(topic, partition): &(String, i32)| image.topic(topic)?.partitions.get(*partition as usize);
        let raft_groups: Vec<_> = greatest.keys().filter_map(|at| Some(own(at)?.group)).collect();
        let (logs, mut ends) = (self.consumer_groups.readable_offsets(&raft_groups).await, BTreeMap::new());
        for (at, offset) in greatest {
            let planned = own(at).and_then(|own| own.restoring.as_ref()).map_or(0, |from| from.end);
            let copied = own(at).and_then(|own| logs.get(&own.group)).map(|log| log.end);
            let mut end = planned.max(copied.unwrap_or(0));
            if offset > end
                && let Some(plan) = promotion
                && let Some(from) = topics.iter().find(|from| from.name == at.0)
            {
                // The end that tails and indexes name does not count: the objects with those records may be lost.
                let archived = search.log(from.id, at.1, Copies::Best).await?.end().unwrap_or(0);
                end = end.max(archived.min(plan.end((from.id, at.1))));
            } else if offset > end && copied.is_none() {
                // The offsets of the last round stay until the leader responds.
                continue;
            }
            ends.insert(at, end);
        }
        Ok(ends)
    }
}

/// The partitions that follow another cluster, or still get its last records.
fn followers(image: &MetadataImage) -> impl Iterator<Item = (GroupId, &Restoring)> {
    let all = image.restores().filter_map(|group| Some((group, image.restoring(group)?)));
    all.filter(|(_, from)| from.follows)
}

/// Names the topics whose copying has stopped because they are exposed; `None` if there are none.
fn exposure_warning(image: &MetadataImage) -> Option<String> {
    let exposed = followers(image).filter(|(_, from)| from.is_exposed);
    let names = listed(exposed.filter_map(|(group, _)| Some(image.partition(group)?.0.name.clone())))?;
    Some(format!(
        "the records of these topics since they became more open here than at their source: {names}"
    ))
}

/// The command that promotes the cluster.
fn promotion(image: &MetadataImage, plan: &Plan) -> Command {
    let (mut aborted, mut max_ends) = (Vec::new(), Vec::new());
    for (group, from) in followers(image) {
        let key = (from.topic, from.partition);
        aborted.extend(Some((group, plan.aborted(key))).filter(|(_, all)| !all.is_empty()));
        max_ends.extend(
            plan.examined_end(key).filter(|_| image.level() >= SAFEGUARD_LEVEL).map(|end| (group, end)),
        );
    }
    if aborted.is_empty() && max_ends.is_empty() {
        Command::Follow { cluster: None }
    } else {
        Command::Promote { aborted, max_ends }
    }
}

fn archive_lost(error: &StoreError) -> ServiceError {
    let hint = "if the object store is lost too: chronikctl promote --without-archive";
    unavailable(ArchiveUnavailable, error.to_string(), hint)
}

fn still_restored(image: &MetadataImage) -> u64 {
    image.partitions().filter(|partition| partition.restoring.is_some()).count() as u64
}
