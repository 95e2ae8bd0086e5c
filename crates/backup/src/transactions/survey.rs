//! Collects the [`Evidence`] for a cut: the decisions in the archived `__transaction_state`, and the markers in the
//! partitions that they name.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chronik_archive::search::{Copies, Search};
use chronik_archive::settings::{self, TopicSettings};
use chronik_archive::transactions::{
    Commits, Cut, Decision, Dependencies, Evidence, MAX_LAG_MS, PartitionEvidence, Producer, Surroundings,
};
use chronik_archive::{PartitionKey, StoreError, names};
use chronik_cluster::now_ms;
use chronik_coordinator::Logged;
use chronik_coordinator::transactions::{Ending, Phase, Transaction, decode_key};
use chronik_log::{BatchHeader, Outcome};
use chronik_metadata::timelines::cluster_id_of;
use chronik_metadata::{ProducerIdRange, TRANSACTION_STATE};
use futures::{StreamExt, TryStreamExt, stream};
use uuid::Uuid;

use super::surroundings::surroundings;
use super::window::{Fact, Window, read_facts};
use super::{AT_ONCE, partitions_of};
use chronik_node::coordinators::state_topic::visit_batch;

/// How many earlier versions of the settings are read to learn since when topics exist.
const MAX_SETTINGS: usize = 16;

/// A record of `__transaction_state`.
struct StateChange {
    id: String,
    producer_id: i64,
    producer: Producer,
    commit: Option<Ending>,
}

impl Fact for StateChange {
    fn read(_: &BatchHeader, batch: &[u8], facts: &mut Vec<Self>) {
        visit_batch(batch, &mut |logged| {
            if let Logged::Record((key, Some(value))) = logged
                && let (Ok(id), Ok(state)) = (decode_key(key), Transaction::decode(value))
            {
                let decided = state.serial.saturating_sub((state.phase == Phase::Ongoing).into());
                let producer = Producer { decided, ms: state.updated_ms };
                let commit = state.ending.filter(|ending| ending.outcome == Outcome::Commit);
                facts.push(Self { id, producer_id: state.producer.id, producer, commit });
            }
        });
    }
}

/// The recent transactions of an archived cluster.
#[derive(Default)]
pub(crate) struct Survey {
    /// The name of the last settings that were read, and their topics by name. Linked topics are left out.
    settings: String,
    topics: BTreeMap<String, TopicSettings>,
    /// The time of the earliest settings that had each topic.
    exists_from_ms: HashMap<Uuid, i64>,
    /// The ids that each name has had in the settings that were read, oldest first.
    incarnations: HashMap<String, Vec<Uuid>>,
    coordinators: BTreeMap<PartitionKey, Window<StateChange>>,
    partitions: BTreeMap<PartitionKey, Window<Commits>>,
}

impl Survey {
    /// Reads what is new, also in the `further` partitions, and selects the transactions. The cut may keep fewer
    /// than a [refined](Self::refine) one.
    pub(crate) async fn update(
        &mut self,
        search: &Search,
        further: &[PartitionKey],
        dependencies: Dependencies,
    ) -> Result<Cut, StoreError> {
        self.read_settings(search).await?;
        let coordinators = self.topics.get(TRANSACTION_STATE).into_iter().flat_map(partitions_of);
        let coordinators = coordinators.map(|key| (key, 0)).collect();
        update_windows(&mut self.coordinators, search, coordinators).await?;
        let evidence = self.decisions(search);
        let since_ms = evidence.cut(dependencies, now_ms()).since_ms() - MAX_LAG_MS;
        let named = evidence.decisions.iter().flat_map(|decision| &decision.partitions);
        let wanted = further.iter().map(|key| (*key, since_ms)).chain(named.map(|key| (*key, 0))).collect();
        update_windows(&mut self.partitions, search, wanted).await?;
        Ok(self.with_markers(evidence).cut(dependencies, now_ms()))
    }

    /// Reads the single markers of the runs that `cut` divides, searches for the markers that it misses, and selects the
    /// transactions again.
    pub(super) async fn refine(
        &mut self,
        search: &Search,
        cut: &Cut,
        dependencies: Dependencies,
    ) -> Result<Cut, StoreError> {
        let mut reads = Vec::new();
        for (key, window) in self.partitions.iter_mut().filter(|(key, _)| cut.aborted.contains_key(key)) {
            reads.push(async move {
                let log = search.log(key.0, key.1, Copies::Only(None)).await?;
                for (run, commits) in &mut window.runs {
                    if commits.iter().any(|some| some.first_ms != some.last_ms && !cut.keeps(some)) {
                        *commits = read_facts(&search.store, &log, run.offsets.clone()).await?;
                    }
                }
                Ok::<_, StoreError>(())
            });
        }
        stream::iter(reads).buffer_unordered(AT_ONCE).try_collect::<()>().await?;
        let mut evidence = self.with_markers(self.decisions(search));
        let earlier = self.predecessors(cut);
        let mut of_earlier = None;
        if !earlier.is_empty() {
            let topics = earlier.values().copied().flatten().copied().collect();
            of_earlier =
                Some(Search::begin(search.store.clone(), search.cluster(), &topics, search.at_ms).await?);
        }
        let mut searches = Vec::new();
        for (key, partition) in &mut evidence.partitions {
            let Some((window, producers)) = self.partitions.get(key).zip(cut.aborted.get(key)) else {
                continue;
            };
            let predecessors = of_earlier.as_ref().zip(earlier.get(&key.0).copied());
            searches.push(async move {
                partition.surroundings = surroundings(search, *key, window, producers, predecessors).await?;
                Ok::<_, StoreError>(())
            });
        }
        stream::iter(searches).buffer_unordered(AT_ONCE).try_collect::<()>().await?;
        Ok(evidence.cut(dependencies, now_ms()))
    }

    /// The earlier topics of the same name, for each topic that has some and in which `cut` aborts transactions.
    fn predecessors(&self, cut: &Cut) -> HashMap<Uuid, &[Uuid]> {
        let all = self.incarnations.values().filter_map(|ids| ids.split_last());
        all.filter(|(id, earlier)| !earlier.is_empty() && cut.aborted.keys().any(|key| key.0 == **id))
            .map(|(id, earlier)| (*id, earlier))
            .collect()
    }

    /// Where a partition ended when it was examined.
    pub(super) fn end(&self, key: PartitionKey) -> Option<i64> {
        self.partitions.get(&key).map(|window| window.end)
    }

    /// Where the coordinators' logs ended.
    pub(super) fn coordinator_ends(&self) -> impl Iterator<Item = (PartitionKey, i64)> {
        self.coordinators.iter().map(|(key, window)| (*key, window.end))
    }

    /// A partition's recent commit markers, each with the first offset of its run.
    pub(super) fn commits(&self, key: PartitionKey) -> Vec<(i64, Commits)> {
        let runs = self.partitions.get(&key).into_iter().flat_map(|window| &window.runs);
        runs.flat_map(|(run, all)| all.iter().map(|commits| (run.offsets.start, *commits))).collect()
    }

    /// The transactional ids, by producer id.
    pub(super) fn ids(&self) -> HashMap<i64, &str> {
        self.changes().map(|change| (change.producer_id, change.id.as_str())).collect()
    }

    /// The producers with recent transactions that cannot be checked: the archive lacks a part of their
    /// coordinator's log, or one of their topics.
    pub(super) fn unchecked(&self, since_ms: i64) -> BTreeSet<i64> {
        let mut producers = BTreeSet::new();
        for window in self.coordinators.values() {
            let has_gap = window.after_gaps().any(|run| run.first_ms >= since_ms);
            for change in window.facts().filter(|change| change.producer.ms >= since_ms) {
                let mut named = self.remaining_partitions(change);
                if has_gap || named.any(|partition| self.key(partition).is_none()) {
                    producers.insert(change.producer_id);
                }
            }
        }
        producers
    }

    async fn read_settings(&mut self, search: &Search) -> Result<(), StoreError> {
        let mut new = Vec::new();
        for object in search.store.list(&names::settings_folder(search.cluster())).await? {
            let ms =
                names::read_settings_time(&object.name).filter(|ms| search.at_ms.is_none_or(|at| *ms <= at));
            new.extend(ms.filter(|_| object.name > self.settings).map(|ms| (object.name, ms)));
        }
        for (name, ms) in new.split_off(new.len().saturating_sub(MAX_SETTINGS)) {
            let mut topics = match settings::read_object(&search.store, name.clone()).await {
                Err(StoreError::Corrupt(_) | StoreError::Missing(_)) => continue,
                settings => settings?.topics,
            };
            topics.retain(|topic| topic.origin.is_none());
            let from_ms = |id| self.exists_from_ms.get(&id).copied().unwrap_or(ms);
            self.exists_from_ms = topics.iter().map(|topic| (topic.id, from_ms(topic.id))).collect();
            for topic in &topics {
                let ids = self.incarnations.entry(topic.name.clone()).or_default();
                ids.retain(|id| *id != topic.id);
                ids.push(topic.id);
            }
            self.topics = topics.into_iter().map(|topic| (topic.name.clone(), topic)).collect();
            self.settings = name;
        }
        Ok(())
    }

    fn key(&self, (name, index): &(String, i32)) -> Option<PartitionKey> {
        self.topics.get(name).filter(|topic| *index < topic.partitions).map(|topic| (topic.id, *index))
    }

    /// The partitions of a commit, without those whose topic was deleted. Another topic may have its name.
    fn remaining_partitions<'a>(
        &'a self,
        change: &'a StateChange,
    ) -> impl Iterator<Item = &'a (String, i32)> {
        let ids = change.commit.as_ref().and_then(|commit| commit.topic_ids.as_ref());
        let is_deleted = move |name: &String| {
            ids.and_then(|ids| ids.get(name))
                .is_some_and(|id| self.was_deleted(name, *id, change.producer.ms))
        };
        change.commit.iter().flat_map(|commit| &commit.partitions).filter(move |(name, _)| !is_deleted(name))
    }

    /// Whether the last settings lack a topic that existed at `ms`, and are too recent to precede its creation.
    fn was_deleted(&self, name: &str, id: Uuid, ms: i64) -> bool {
        let was_archived = self.incarnations.get(name).is_some_and(|ids| ids.contains(&id));
        let are_later = names::read_settings_time(&self.settings).is_some_and(|at| at - MAX_LAG_MS >= ms);
        (was_archived || are_later) && !self.exists_from_ms.contains_key(&id)
    }

    fn changes(&self) -> impl Iterator<Item = &StateChange> {
        self.coordinators.values().flat_map(Window::facts)
    }

    /// The evidence from the coordinators' logs.
    fn decisions(&self, search: &Search) -> Evidence {
        let (mut producers, mut decisions) = (BTreeMap::<i64, Producer>::new(), Vec::new());
        for change in self.changes() {
            // Later records repeat a decision until its markers are written.
            if let Some(Ending { producer, serial, .. }) = &change.commit {
                let known = producers.entry(producer.id).or_default();
                if known.decided < *serial {
                    *known = Producer { decided: *serial, ms: known.ms.max(change.producer.ms) };
                    let partitions =
                        self.remaining_partitions(change).filter_map(|it| self.key(it)).collect();
                    decisions.push(Decision {
                        producer: producer.id,
                        serial: *serial,
                        ms: known.ms,
                        partitions,
                    });
                }
            }
            let known = producers.entry(change.producer_id).or_default();
            *known = Producer { ms: known.ms.max(change.producer.ms), ..change.producer };
        }
        decisions.sort_by_key(|decision| decision.ms);
        Evidence {
            // The name of a timeline begins with the cluster id.
            own_ids: ProducerIdRange::of(cluster_id_of(search.cluster())),
            coordinators_ms: self
                .coordinators
                .values()
                .filter_map(|window| Some(window.runs.last()?.0.last_ms))
                .collect(),
            producers,
            decisions,
            partitions: BTreeMap::new(),
        }
    }

    fn with_markers(&self, mut evidence: Evidence) -> Evidence {
        for (key, window) in &self.partitions {
            let first_ms = window.runs.first().map_or(i64::MAX, |(run, _)| run.first_ms);
            let partition = PartitionEvidence {
                commits: window.facts().copied().collect(),
                unread_until_ms: window.unread_until_ms(),
                exists_from_ms: self.exists_from_ms.get(&key.0).map_or(first_ms, |ms| first_ms.min(*ms)),
                surroundings: Surroundings::default(),
            };
            evidence.partitions.insert(*key, partition);
        }
        evidence
    }
}

/// Updates the `wanted` windows, each with the records since its time, and drops the others.
async fn update_windows<F: Fact>(
    windows: &mut BTreeMap<PartitionKey, Window<F>>,
    search: &Search,
    wanted: BTreeMap<PartitionKey, i64>,
) -> Result<(), StoreError> {
    *windows = wanted.keys().map(|key| (*key, windows.remove(key).unwrap_or_default())).collect();
    let updates: Vec<_> = windows
        .values_mut()
        .zip(wanted)
        .map(|(window, (key, since_ms))| window.update(search, key, since_ms))
        .collect();
    stream::iter(updates).buffer_unordered(AT_ONCE).try_collect().await
}
