//! Reads the source for a promotion or a verification, and lists everything that it could not establish.
//!
//! Must never: take a list of the source for complete without evidence. Kafka silently leaves out what the user may
//! not describe, and the groups of a coordinator that is offline or moving.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, bail};
use chronik_acl::{Binding, ResourceType};
use chronik_config::{NodeConfig, kafka_settings};
use chronik_link::selection::is_selected;
use chronik_link::shown;
use chronik_link::source::{Bounds, Place, Source, SourceError, SourceGroup, Topology, Which};
use chronik_link::views::Round;
use chronik_link::visibility::{has_wildcard, probes};
use chronik_metadata::link::Link;
use chronik_metadata::{CONSUMER_OFFSETS, Topic};
use chronik_raft::GroupId;
use chronik_util::retry::Backoff;
use futures::future::join_all;
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use super::offsets::{self, Committed};
use super::runs::Gauge;
use super::{Links, Remote};

/// How long a state that may pass is waited for, plus the time of some requests, and how often it is looked at.
const PASSES_WITHIN: Duration = Duration::from_secs(2);
const PASSES_WITHIN_REQUESTS: u32 = 8;
const MAX_PATIENCE: Duration = Duration::from_secs(10);
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How long a new leader or coordinator may take to be ready, and how often the source's groups are listed meanwhile.
pub(super) const ELECTED_WITHIN: Duration = Duration::from_secs(4);
const LIST_INTERVAL: Duration = Duration::from_millis(500);
/// How long a broker may take to report its settings. They cause only warnings, so they must not hold up a promotion.
const BROKER_SETTINGS_TIMEOUT: Duration = Duration::from_secs(3);
/// The most entries in a list of a response.
const MAX_LISTED: usize = 200;

/// The source's offsets of each partition here, or why they are unknown.
pub(super) type SourceBounds = BTreeMap<GroupId, Result<Bounds, String>>;

/// A link's source with its topology.
pub(super) struct Survey<'s> {
    pub(super) link: &'s Link,
    pub(super) topology: Topology,
    /// How long a state that may pass is waited for.
    pub(super) patience: Duration,
    pub(super) gauge: &'s Gauge,
    remote: Arc<Remote>,
}

/// What the source reveals about its permissions.
enum Permissions {
    /// It cannot tell users apart.
    Anonymous,
    /// The user may describe the cluster.
    Acls(BTreeSet<Binding>),
    /// It has no ACL API. Only the link's own patterns can be probed.
    External,
    /// The user may not describe the cluster.
    Denied,
}

/// Shortens a list for a response.
pub(super) fn cut(mut list: Vec<String>) -> Vec<String> {
    if let Some(more) = list.len().checked_sub(MAX_LISTED).filter(|more| *more > 0) {
        list.truncate(MAX_LISTED);
        list.push(format!("and {more} more"));
    }
    list
}

fn unlisted(kind: &str) -> String {
    format!(
        "{kind}s: the source may hide some; allow the link's user to describe the cluster, or name the {kind}s without *"
    )
}

fn hidden(kind: &str, names: BTreeSet<&String>) -> Vec<String> {
    let remedy = "allow that at the source, or leave it out with link alter";
    let each = names
        .into_iter()
        .map(|name| format!("{kind} {}: the link's user may not describe it; {remedy}", shown(name)));
    each.collect()
}

impl Links {
    pub(super) async fn survey<'s>(&self, link: &'s Link, gauge: &'s Gauge) -> anyhow::Result<Survey<'s>> {
        *gauge.lock() = "Reading the source's topics".into();
        let (remote, began) = (self.remote(link)?, Instant::now());
        let topology = remote.source.topology(None).await?;
        let patience = (PASSES_WITHIN + began.elapsed() * PASSES_WITHIN_REQUESTS).min(MAX_PATIENCE);
        let patience = if link.is_paused { Duration::ZERO } else { patience };
        Ok(Survey { link, topology, patience, gauge, remote })
    }
}

impl Survey<'_> {
    pub(super) fn source(&self) -> &Source {
        &self.remote.source
    }

    /// Returns a warning for each setting of the source's brokers that applications would miss on a node with this
    /// configuration, and one if a broker's settings are unknown.
    pub(super) async fn compare_broker_settings(&self, config: &NodeConfig) -> Vec<String> {
        let names = kafka_settings::names();
        let mut requests = Vec::new();
        for &broker in &self.topology.brokers {
            requests.push(timeout(BROKER_SETTINGS_TIMEOUT, self.source().broker_settings(broker, &names)));
        }
        let (mut differences, mut failure) = (BTreeSet::new(), None);
        for response in join_all(requests).await {
            match response {
                Ok(Ok(settings)) => differences.extend(kafka_settings::differences(&settings, Some(config))),
                Ok(Err(error)) if error.is_denied => {
                    failure = Some("the link's user lacks DescribeConfigs on the cluster".to_owned());
                }
                Ok(Err(error)) => failure = Some(error.message),
                Err(_) => failure = Some("a broker did not respond in time".to_owned()),
            }
        }
        let unknown = failure.map(|cause| {
            format!("not all settings of the source's brokers were compared with those here: {cause}")
        });
        let link = &self.link.name;
        differences.into_iter().chain(unknown).map(|warning| format!("link {link}: {warning}")).collect()
    }

    /// Looks up all partitions of these topics, each of which has its id at the source.
    pub(super) async fn bounds(&self, topics: &[(Arc<Topic>, Uuid)]) -> SourceBounds {
        *self.gauge.lock() = "Comparing the offsets of the partitions".into();
        let (mut all, mut groups, mut places) = (SourceBounds::new(), Vec::new(), Vec::new());
        for (topic, source_id) in topics {
            for (index, partition) in (0..).zip(&topic.partitions) {
                match self.topology.place(&topic.name, *source_id, index) {
                    Ok(place) => {
                        groups.push(partition.group);
                        places.push(place);
                    }
                    Err(unplaced) => drop(all.insert(partition.group, Err(unplaced.to_string()))),
                }
            }
        }
        let found = self.source().bounds(&places).await.into_iter();
        all.extend(groups.into_iter().zip(found.map(|bounds| bounds.map_err(|error| error.message))));
        all
    }

    async fn permissions(&self) -> Result<Permissions, SourceError> {
        let connection = &self.link.connection;
        let is_anonymous = !connection.tls && connection.login.is_none() && connection.credentials.is_none();
        match self.source().acls().await {
            Ok((bindings, _)) => Ok(Permissions::Acls(bindings)),
            Err(error) if error.is_denied => Ok(Permissions::Denied),
            Err(error) if error.is_refusal && is_anonymous => Ok(Permissions::Anonymous),
            Err(error) if error.is_refusal => Ok(Permissions::External),
            Err(error) => Err(error),
        }
    }

    /// Returns why the source may have selected topics that the topology lacks.
    pub(super) async fn hidden_topics(&self) -> Vec<String> {
        let found = self.probe_topics().await;
        found.unwrap_or_else(|error| vec![format!("topics: the source may hide some: {error}")])
    }

    async fn probe_topics(&self) -> Result<Vec<String>, SourceError> {
        let (link, options) = (self.link, &self.link.options);
        let bindings = match self.permissions().await? {
            Permissions::Anonymous => return Ok(Vec::new()),
            Permissions::Denied if has_wildcard(&options.topics) => return Ok(vec![unlisted("topic")]),
            Permissions::Denied | Permissions::External => BTreeSet::new(),
            Permissions::Acls(bindings) => bindings,
        };
        let probes = probes(
            &options.topics,
            &options.exclude,
            bindings.iter().map(|it| &it.resource).filter(|it| it.kind == ResourceType::Topic),
            |name| {
                is_selected(link, name)
                    && !self.topology.topics.contains_key(name)
                    && !link.promoted.contains_key(name)
            },
        );
        let names: Vec<String> = probes.keys().cloned().collect();
        let denied = self.source().denied_topics(&names).await?;
        Ok(hidden("topic", denied.iter().filter_map(|name| probes.get(name)).collect()))
    }

    /// Reads the offsets of the link's groups in these topics. Also returns why there may be others. With `stable`,
    /// that includes open transactions.
    pub(super) async fn committed(
        &self,
        topics: &BTreeSet<String>,
        stable: bool,
    ) -> (Committed, Vec<String>) {
        if self.link.options.groups.is_empty() || topics.is_empty() {
            return Default::default();
        }
        *self.gauge.lock() = "Listing the source's groups".into();
        let (groups, mut round) = self.list_groups(stable).await;
        let listed = groups.iter().map(|group| group.name.as_str()).collect();
        let probed = self.probe_groups(&listed).await;
        let mut unknown =
            probed.unwrap_or_else(|error| vec![format!("groups: the source may hide some: {error}")]);
        let committed = offsets::read(self.source(), &groups, topics, stable, self.gauge, &mut round).await;
        unknown.extend(round.errors);
        unknown.extend(round.not_copied.iter().map(|it| {
            format!(
                "{}: {}; change that at the source, or narrow --groups with link alter",
                it.object, it.reason
            )
        }));
        (committed, unknown)
    }

    /// Lists the selected groups. Coordinators that are being elected or loaded get a moment.
    async fn list_groups(&self, stable: bool) -> (Vec<SourceGroup>, Round) {
        let (deadline, mut newer) = (Instant::now() + self.patience.max(ELECTED_WITHIN), None);
        loop {
            let (topology, mut round) = (newer.as_ref().unwrap_or(&self.topology), Round::default());
            let before = self.check_coordinators(topology, stable).await;
            let groups = offsets::list(self.link, self.source(), topology, &mut round).await;
            // The requests carry the leader epochs, so they fail if a coordinator has moved during the listing.
            let unmoved =
                if before.is_ok() { self.check_coordinators(topology, false).await } else { before };
            round.errors.extend(unmoved.err().map(|error| format!("group offsets: {error}")));
            if round.errors.is_empty() || !Backoff::fixed(LIST_INTERVAL).pause_before(deadline).await {
                return (groups, round);
            }
            let refreshed = self.source().topology(Some(&[CONSUMER_OFFSETS])).await.ok();
            newer = refreshed.filter(|it| it.topics.contains_key(CONSUMER_OFFSETS));
        }
    }

    /// Checks that each partition of the offsets topic is led as the topology says. With `stable`, waits for the
    /// transactions that are open in it: a group's first offset in a partition is invisible until it is committed.
    async fn check_coordinators(&self, topology: &Topology, stable: bool) -> anyhow::Result<()> {
        let Some(topic) = topology.topics.get(CONSUMER_OFFSETS) else { return Ok(()) };
        let place = |index| topology.place(CONSUMER_OFFSETS, topic.id, index);
        let places: Result<Vec<Place>, _> = (0..topic.leaders.len() as i32).map(place).collect();
        let places = places.map_err(|_| anyhow!("some groups have no coordinator at the source"))?;
        let all = |found: Vec<Result<i64, SourceError>>| {
            let offsets: Result<Vec<i64>, _> = found.into_iter().collect();
            offsets.map_err(|error| anyhow!("a coordinator of the source is not ready: {error}"))
        };
        let ends = all(self.source().offsets(&places, Which::End).await)?;
        if !stable {
            return Ok(());
        }
        let deadline = Instant::now() + self.patience;
        loop {
            let stable = all(self.source().offsets(&places, Which::Stable).await)?;
            let Some(index) = stable.iter().zip(&ends).position(|(stable, end)| stable < end) else {
                return Ok(());
            };
            if !Backoff::fixed(CHECK_INTERVAL).pause_before(deadline).await {
                let remedy = "let its producer finish, or wait for its timeout";
                bail!("a transaction is open in the source's {CONSUMER_OFFSETS}-{index}; {remedy}");
            }
        }
    }

    async fn probe_groups(&self, listed: &BTreeSet<&str>) -> Result<Vec<String>, SourceError> {
        let patterns = &self.link.options.groups;
        let probes = probes(patterns, &[], [].iter(), |name| !listed.contains(name));
        if probes.is_empty() {
            return Ok(Vec::new());
        }
        let mut unknown = match self.permissions().await? {
            Permissions::Anonymous => return Ok(Vec::new()),
            // Such a user gets all groups listed.
            Permissions::Acls(_) => Vec::new(),
            Permissions::Denied if has_wildcard(patterns) => vec![unlisted("group")],
            Permissions::Denied | Permissions::External => {
                // A broker checks the permission before it checks that it is the coordinator.
                let broker = self.topology.brokers.first().copied().unwrap_or(-1);
                let names: Vec<String> = probes.keys().cloned().collect();
                let results = self.source().committed(broker, &names, &BTreeSet::new(), false).await?;
                let denied =
                    probes.values().zip(results).filter(|(_, it)| it.as_ref().is_err_and(|it| it.is_refusal));
                hidden("group", denied.map(|(name, _)| name).collect())
            }
        };
        if !self.topology.topics.contains_key(CONSUMER_OFFSETS)
            && !self.source().denied_topics(&[CONSUMER_OFFSETS.to_owned()]).await?.is_empty()
        {
            unknown.push(format!(
                "groups: a coordinator of the source may be offline; allow the link's user to describe {CONSUMER_OFFSETS}"
            ));
        }
        Ok(unknown)
    }
}
