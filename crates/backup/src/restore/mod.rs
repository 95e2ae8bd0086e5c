//! Restores topics from the archive: one alongside existing topics, or all of a lost cluster.
//!
//! Here the [`topics`] are created, with what each partition is to get. Their leaders then restore the
//! [`records`]. A retry after a failure restores what is missing: topics that exist are left as they are.
//!
//! Gaps that a listing shows stop the request before it changes anything. The leaders find corrupt records and stop there,
//! so that an intact archive is read only once. Either way, the operator repeats the request to accept the [`losses`].
//!
//! Must never: change an existing topic other than [`placeholders`].

mod access;
mod epochs;
mod exposure;
pub(super) mod losses;
pub(super) mod offsets;
mod placeholders;
pub mod records;
pub mod shares;
pub(super) mod stops;
mod topics;

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{InvalidRequest, NotEmpty, Standby, UnknownCluster, UnknownTopic};
use chronik_admin_types::v1::{Hazard, RestoreRequest, RestoreResult, Right, Role};
use chronik_util::{CommandLine, nearest};
use tracing::warn;
use uuid::Uuid;

use super::Archive;
use super::transactions::{Plan, has_transactions};
use access::audit_entry;
use chronik_archive::gaps::Depth;
use chronik_archive::search::Search;
use chronik_archive::settings::{self, Settings, TopicSettings};
use chronik_archive::transactions::Dependencies;
use chronik_archive::{Store, StoreError, timelines};
use chronik_history::Consequences;
use chronik_metadata::{CONSUMER_OFFSETS, Command, SCHEMAS, SHARE_GROUP_STATE_ID};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, conflict, listed, shortened, unknown};
use losses::{PlannedTopic, include_tiered};
use offsets::{Committed, are_copies, committed};
pub(super) use topics::Goal;

/// How long the metadata may take for each topic.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How many partitions are looked for at the same time.
const AT_ONCE: usize = 16;
/// The obstacle of a restore whose losses are not accepted.
const INCOMPLETE: &str = "the archive is incomplete";
/// The obstacle, in a dry run, of a topic whose partitions all have corrupt records.
const WOULD_WAIT: &str = "it would wait at a gap in the archive";
const SCHEMAS_NOTE: &str = "unless it was restored before, _schemas is restored to its newest state. chronikctl schema \
                            usage TOPIC reports records whose schemas are missing. To get back schemas that were deleted \
                            permanently since, first run this command for _schemas alone";
const NO_HISTORY: &str = "the archive has no objects in tail/ and index/, so the newest records of any partition may be missing; \
                          check that the bucket is a complete copy, and has no lifecycle rule that deletes them";

/// A request with the id, role and rights of its key. A repetition gets the same result, from whichever host.
pub(crate) type RestoreKey = (RestoreRequest, String, Role, BTreeSet<Right>);

impl Archive {
    /// Restores topics. If that takes long, the response is `restore_running`, and the same request asks again.
    pub async fn restore(
        self: Arc<Self>,
        request: RestoreRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<RestoreResult, ServiceError> {
        consequences.add_hazards(request.accept_exposure.then_some(Hazard::Exposure));
        let archive = self.clone();
        let key = (request.clone(), caller.key_id.clone(), caller.role, caller.rights.clone());
        self.restoring.run(key, || archive.carry_out(request, caller.clone())).await
    }

    async fn carry_out(
        self: Arc<Self>,
        request: RestoreRequest,
        caller: Caller,
    ) -> Result<RestoreResult, ServiceError> {
        let store = self.store_for_operators().await?;
        let cluster = self.cluster_of(&store, &request).await?;
        let RestoreRequest { topic, new_name, at_ms, follow, dry_run, accept_loss, accept_exposure, .. } =
            request.clone();
        let follows = follow && topic.is_none() && at_ms.is_none();
        if let Some(followed) = self.context.metadata.image().following() {
            if follows && (accept_loss || accept_exposure) && followed == cluster {
                if accept_exposure && !dry_run {
                    self.accept_standby_exposure().await?;
                }
                if !accept_loss {
                    return Ok(RestoreResult { cluster, ..RestoreResult::default() });
                }
                return self.accept_standby_gaps(store, cluster, dry_run).await;
            }
            let hint = "promote it first: chronikctl promote";
            return Err(conflict(Standby, format!("this cluster is the standby of {followed}"), hint));
        }
        if follows {
            self.check_may_follow(&cluster).await?;
            if !accept_exposure {
                self.check_standby_exposure(&store, &cluster).await?;
            }
            let image = self.context.metadata.image();
            let topics: Vec<_> = image.topics().filter(|topic| !topic.internal).collect();
            for topic in topics {
                if !self.remove_placeholder(&topic.name, &caller, dry_run).await? {
                    return Err(not_empty(&topic.name));
                }
            }
        }
        if follows && !dry_run {
            let command = Command::Follow { cluster: Some(cluster.clone()) };
            self.context.metadata.propose(command, TIMEOUT).await?;
            if accept_exposure {
                self.accept_standby_exposure().await?;
            }
        }
        let found = settings::read(&store, &cluster, at_ms).await?;
        let image = self.context.metadata.image();
        let naming_earlier = |error: ServiceError| match image.timelines().earlier().last() {
            Some(earlier) if image.timeline() == Some(&cluster) => {
                let remedy = format!(
                    "{}; for the time before this timeline, use --cluster-id {}",
                    error.remedy, earlier.name
                );
                ServiceError { remedy, ..error }
            }
            _ => error,
        };
        let Some(mut settings) = found else {
            let detail = format!("cluster {cluster} has nothing in the archive from that time");
            return Err(naming_earlier(unknown(UnknownCluster, detail, None, "chronikctl backup list")));
        };
        // Only an admin gets here with `follows`, and a standby takes over the ACLs.
        if !follows && image.timeline() != Some(&cluster) {
            self.check_may_import(&cluster, &settings, &caller)?;
        }
        if image.timeline() == Some(&cluster) && self.fork().is_none() {
            // The metadata is more recent than the archived settings.
            for topic in &mut settings.topics {
                topic.inherits_from = settings::inherits_from(&image, topic.id);
            }
        }
        let chosen = match choose(&settings, &cluster, topic.as_deref()) {
            Err(error) if image.timeline() == Some(&cluster) && self.has_other_clusters(&store).await => {
                let hint = "for a topic of another cluster, add --cluster-id: see chronikctl backup list";
                let remedy = format!("{}; {hint}", error.remedy);
                return Err(naming_earlier(ServiceError { remedy, ..error }));
            }
            chosen => chosen.map_err(naming_earlier)?,
        };
        let copies =
            chosen.iter().map(|from| (from.name.as_str(), new_name.as_ref().unwrap_or(&from.name).as_str()));
        self.check_exposure(&request, &caller, (&cluster, &settings), copies)?;
        // These records were uploaded before the search, so it must find them.
        let mut tiered = Vec::new();
        for from in &chosen {
            let is_live = image.timeline() == Some(&cluster) && at_ms.is_none();
            tiered.push(if is_live { self.tiered_offsets(from).await } else { Vec::new() });
        }
        let wanted = searched(&settings, &chosen);
        // Partitions are archived independently, so the records of that time may need schemas that were archived later.
        let has_records = chosen.len() > 1 && at_ms.is_some();
        let schemas = chosen.iter().find(|it| it.name == SCHEMAS && has_records);
        let schemas_search = match schemas {
            Some(topic) => Some(Search::begin(store.clone(), &cluster, &[topic.id].into(), None).await?),
            None => None,
        };
        let search = Search::begin(store, &cluster, &wanted, at_ms).await?;
        let (mut with_offsets, mut report) =
            (BTreeSet::new(), RestoreResult { cluster: cluster.clone(), ..RestoreResult::default() });
        let mut gaps = Vec::from_iter(corruption_warning(&search));
        if search.lacks_history() && !chosen.is_empty() && !follows && image.timeline() != Some(&cluster) {
            gaps.push(NO_HISTORY.to_owned());
        }
        let planned = self.plan(&search, &settings, &chosen, follows, &mut report.warnings, &mut gaps);
        let (plan, groups) = planned.await?;
        let goal = if follows { Goal::Follow(&settings) } else { Goal::Restore(&plan) };
        // A single topic, or an earlier time: an operator who restores old records wants to read them, so
        // they must not expire.
        let keeps_all = topic.is_some() || at_ms.is_some();
        let mut shares = shares::ArchivedShares::of(chosen.iter().map(|topic| topic.id));
        shares.read(&search).await?;
        gaps.extend(shares.warning());
        let names: Vec<_> =
            chosen.iter().map(|from| new_name.as_ref().unwrap_or(&from.name).as_str()).collect();
        let (mut topics, mut unobstructed, mut stopping) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for ((from, name), tiered) in chosen.iter().zip(&names).zip(&tiered) {
            let search = schemas_search.as_ref().filter(|_| *name == SCHEMAS).unwrap_or(&search);
            let mut partitions = self.extents(search, &cluster, from, goal).await?;
            for (partition, tiered) in partitions.iter_mut().zip(tiered) {
                include_tiered(partition, tiered);
            }
            // The leaders of a repeated request follow its first plan, and may have skipped corrupt records already.
            let begun = image.topic(name).filter(|it| it.id == self.new_id(&cluster, from, name, at_ms));
            for (partition, begun) in partitions.iter_mut().zip(begun.iter().flat_map(|it| &it.partitions)) {
                if let Some(first_plan) = &begun.restoring {
                    partition.clone_from(first_plan);
                }
            }
            let leaders_check = !accept_loss && begun.is_none() && self.stops_at_gaps();
            let depth = if leaders_check && !dry_run { Depth::Listing } else { Depth::Records };
            let planned = self.plan_topic(search, from, partitions, goal, depth).await?;
            let losses: Vec<_> = planned.losses.iter().filter_map(|loss| loss.warning.clone()).collect();
            // A topic whose restore has finished needs no further acceptance.
            let is_finished = begun.is_some_and(|it| it.partitions.iter().all(|it| it.restoring.is_none()));
            if is_finished || begun.is_some() && losses.is_empty() {
                unobstructed.insert(*name);
            }
            // A dry run also finds corrupt records. The real run does not, so they stop only their partitions.
            let would_stop = dry_run && leaders_check && !follows && planned.is_only_corrupt();
            stopping.extend(would_stop.then_some(*name));
            if is_finished || would_stop { &mut report.warnings } else { &mut gaps }.extend(losses);
            topics.push(planned);
        }
        let mut lowered = Vec::new();
        for (from, name) in chosen.iter().zip(&names) {
            let (archived, factor) = (from.replication_factor, self.replication_factor(from)?);
            lowered.extend((factor < archived).then(|| format!("{name} ({factor} instead of {archived})")));
        }
        report.notes.extend(
            listed(lowered).map(|all| format!("this cluster has too few nodes for all replicas of {all}")),
        );
        report.notes.extend(schemas.map(|_| SCHEMAS_NOTE.to_owned()));
        report.needs_acceptance = !gaps.is_empty() && !accept_loss;
        report.warnings.append(&mut gaps);
        // A standby begins nevertheless, and waits at the gaps: their objects may only be late.
        if report.needs_acceptance && !follows {
            let view = |(planned, name): (&PlannedTopic, &&str)| {
                planned.view(name, (!unobstructed.contains(name)).then(|| INCOMPLETE.to_owned()))
            };
            report.topics = topics.iter().zip(&names).map(view).collect();
            return Ok(report);
        }
        // A topic must not exist before the ACLs that protect it.
        if topic.is_none() && !dry_run {
            self.restore_access(&settings, &cluster, &caller).await?;
        }
        // A running group keeps its settings. Others need theirs before the first consumer fetches.
        if !self.context.metadata.image().shares_id_with(&cluster) {
            let only = topic.as_ref().map(|_| shares.snapshots.all_groups());
            let mut commands = self.missing_group_settings(&settings, only);
            report.warnings.extend(self.withhold_dead_letters(&mut commands, &names, &caller));
            for command in commands.into_iter().filter(|_| !dry_run) {
                self.propose_audited(command, &audit_entry(&cluster, &caller)).await?;
            }
        }
        for ((from, name), planned) in chosen.iter().zip(names).zip(topics) {
            let partitions = &planned.partitions;
            let ends: Vec<i64> = partitions.iter().map(|from| from.end).collect();
            let id = self.new_id(&cluster, from, name, at_ms);
            let keeps_all = keeps_all && name != SCHEMAS;
            let create = || self.create(name, id, from, partitions.clone(), keeps_all, dry_run);
            let mut obstacle = create().await?;
            if obstacle.is_some()
                && !self.context.current_image().await?.erased_topics().contains(&from.id)
                && self.remove_placeholder(name, &caller, dry_run).await?
            {
                obstacle = if dry_run { None } else { create().await? };
                // The offsets must refer to the restored topic.
                self.context.current_image().await?;
            }
            // A standby takes the offsets over when it is promoted.
            if obstacle.is_none() && !follows {
                let (set, warnings) = self.set_offsets(&groups, &from.name, name, &ends, dry_run).await;
                with_offsets.extend(set.into_iter().chain(shares.snapshots.groups(from.id)));
                report.warnings.extend(warnings);
            }
            if obstacle.is_none() && accept_loss && !dry_run && (follows || self.stops_at_gaps()) {
                let image = self.context.current_image().await?;
                let groups =
                    image.topic_by_id(&id).into_iter().flat_map(|it| &it.partitions).map(|it| it.group);
                let accepted = groups.zip(planned.losses.iter().map(|loss| loss.end)).collect();
                self.accept_gaps(accepted).await?;
            }
            if obstacle.is_none() && stopping.contains(name) {
                report.needs_acceptance = true;
                report.warnings.extend(planned.stop_warning(name));
                obstacle = planned.losses.iter().all(|loss| loss.records > 0).then(|| WOULD_WAIT.to_owned());
            }
            report.topics.push(planned.view(name, obstacle));
        }
        report.groups = with_offsets.len() as u64;
        if topic.is_none() {
            report.quotas = settings.quotas.len() as u64;
            if caller.is_admin() {
                (report.users, report.acls) = (settings.users.len() as u64, settings.acls.len() as u64);
            } else if !settings.users.is_empty() || !settings.acls.is_empty() {
                let warning =
                    "the users and ACLs are not restored; repeat the command with a key of the role admin";
                report.warnings.push(warning.to_owned());
            }
        }
        if at_ms.is_none() && !image.shares_id_with(&cluster) {
            report.warnings.extend(self.successor_warning(&cluster).await?);
        }
        Ok(report)
    }

    /// Selects the transactions to abort, and reads the offsets of groups without them. Adds to the `gaps` if offsets are lost.
    async fn plan(
        &self,
        search: &Search,
        settings: &Settings,
        topics: &[&TopicSettings],
        follows: bool,
        warnings: &mut Vec<String>,
        gaps: &mut Vec<String>,
    ) -> Result<(Plan, Committed), StoreError> {
        let mut plan = Plan::default();
        if !follows {
            plan = self.plan_transactions(search, settings, topics, Dependencies::All, warnings).await?;
        }
        let groups = committed(search, settings, topics, &plan, gaps).await?;
        Ok((plan, groups))
    }

    async fn has_other_clusters(&self, store: &Store) -> bool {
        let (all, image) = (timelines::restorable(store, None).await, self.context.metadata.image());
        all.is_ok_and(|all| all.iter().any(|timeline| !image.shares_id_with(timeline)))
    }

    /// The cluster from whose archive is restored.
    async fn cluster_of(&self, store: &Store, request: &RestoreRequest) -> Result<String, ServiceError> {
        let own = self.context.metadata.image().timeline().unwrap_or_default().to_owned();
        let all = timelines::restorable(store, Some(&own)).await?;
        let others: Vec<&str> = all.iter().map(String::as_str).filter(|id| **id != *own).collect();
        match (&request.cluster, &request.topic, &*others) {
            (Some(named), ..) if all.contains(named) => Ok(named.clone()),
            (Some(named), ..) => {
                let detail = format!(
                    "cluster '{}' is not in the archive, which has {}",
                    shortened(named),
                    all.join(", ")
                );
                let known: Vec<&str> = all.iter().map(String::as_str).collect();
                Err(unknown(UnknownCluster, detail, nearest(named, &known), "chronikctl backup list"))
            }
            (None, Some(_), _) => Ok(self.check_claims(store, &own).await.map(|_| own.clone())?),
            (None, None, [only]) => Ok((*only).to_owned()),
            (None, None, []) => {
                let hint = "to restore one of this cluster's own topics, specify the topic";
                Err(conflict(InvalidRequest, "the archive contains no other cluster", hint))
            }
            (None, None, several) => {
                let detail = format!("the archive has several clusters: {}", several.join(", "));
                Err(conflict(InvalidRequest, detail, "specify the cluster to restore"))
            }
        }
    }

    /// Rejects following another cluster if that would replace anything here.
    async fn check_may_follow(&self, cluster: &str) -> Result<(), ServiceError> {
        let image = self.context.metadata.image();
        if image.timeline() == Some(cluster) {
            let hint = "specify the other cluster: see chronikctl backup list";
            return Err(conflict(InvalidRequest, "a cluster cannot follow itself", hint));
        }
        let topics: Vec<_> = image.topics().filter(|topic| !topic.internal).collect();
        for topic in topics {
            if !self.is_placeholder(topic).await {
                return Err(not_empty(&topic.name));
            }
        }
        Ok(())
    }

    /// Gives groups the offsets that they had committed in a topic, where they have none yet. None lies beyond
    /// the `ends` of the partitions: what was committed last may have been archived before the records. Returns
    /// the groups that have offsets now, and warnings for the others.
    async fn set_offsets<'g>(
        &self,
        groups: &'g Committed,
        from: &str,
        topic: &str,
        ends: &[i64],
        dry_run: bool,
    ) -> (Vec<&'g str>, Vec<String>) {
        let (mut set, mut warnings) = (Vec::new(), Vec::new());
        for (group, offsets) in groups {
            let are_copies = are_copies(offsets);
            let here = offsets.iter().filter(|((name, _), _)| name == from);
            let end = |partition: i32| ends.get(partition as usize).copied().unwrap_or(i64::MAX);
            let offsets: Vec<_> = here
                .map(|((_, partition), (offset, metadata, _))| {
                    (topic.to_owned(), *partition, end(*partition).min(*offset), metadata.clone())
                })
                .collect();
            if offsets.is_empty() {
                continue;
            }
            if dry_run {
                set.push(group.as_str());
                if self.consumer_groups.has_members(group).await != Ok(false) {
                    warnings.push(self.offsets_warning(group, &offsets).await);
                }
            } else if self.put_offsets(group, offsets.clone(), are_copies, false).await {
                set.push(group.as_str());
            } else {
                let warning = self.offsets_warning(group, &offsets).await;
                warn!("{warning}");
                warnings.push(warning);
            }
        }
        (set, warnings)
    }
}

/// The topics to restore: the one that is named, or all that are not the brokers' own.
fn choose<'s>(
    settings: &'s Settings,
    cluster: &str,
    named: Option<&str>,
) -> Result<Vec<&'s TopicSettings>, ServiceError> {
    let theirs = settings.topics.iter().filter(|topic| !topic.internal);
    let Some(named) = named else { return Ok(theirs.collect()) };
    let names: Vec<&str> = theirs.clone().map(|topic| topic.name.as_str()).collect();
    let found: Vec<_> = theirs.filter(|topic| topic.name == named).collect();
    if found.is_empty() {
        let detail = format!("topic '{}' did not exist at that time", shortened(named));
        let list =
            CommandLine::new("chronikctl restore --all").option("--cluster-id", cluster).words("--dry-run");
        return Err(unknown(UnknownTopic, detail, nearest(named, &names), &list.to_string()));
    }
    Ok(found)
}

/// The topics whose records are needed to restore the `chosen` ones. A transaction may reach into any topic.
pub(super) fn searched(settings: &Settings, chosen: &[&TopicSettings]) -> HashSet<Uuid> {
    let needs_all = has_transactions(settings);
    let others = settings.topics.iter().filter(|topic| needs_all || topic.name == CONSUMER_OFFSETS);
    chosen.iter().copied().chain(others).map(|topic| topic.id).chain([SHARE_GROUP_STATE_ID]).collect()
}

fn not_empty(topic: &str) -> ServiceError {
    let detail = format!("only a new cluster can follow another one, and this one has topic {topic}");
    conflict(NotEmpty, detail, "bootstrap a new cluster as the standby, or delete this cluster's topics")
}

/// Names the tails that a search could not read. No gap reveals the loss of a partition's last records.
pub(super) fn corruption_warning(search: &Search) -> Option<String> {
    listed(search.corrupt_tails().iter().cloned()).map(|names| {
        format!(
            "the records in these corrupt objects, which can be of any partition, are left out: {names}; \
             see \"Repair the archive\" in backup.md"
        )
    })
}
