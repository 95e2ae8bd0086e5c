//! Cluster links: topics of another Kafka-compatible cluster are copied here at the same offsets, read-only until an operator
//! promotes them. The logic that needs no node, and the design, are in [`chronik_link`].
//!
//! - [`copier`], [`fetcher`], [`append`]: the leader of each partition copies its batches;
//! - [`follow`], [`offsets`]: the metadata leader copies topics, settings, ACLs, quotas and group offsets;
//! - [`manage`], [`promote`], [`seal`], [`verify`]: the operator's requests;
//! - [`exposure`]: protected topics stay protected;
//! - [`status`]: lag, health and metrics;
//! - [`survey`], [`evidence`], [`compare`], [`readiness`]: what the verdicts rest on; [`runs`]: checks that outlast a request.
//!
//! Must never: write to a source, or log its credentials.

mod append;
mod compare;
mod copier;
mod evidence;
mod exposure;
mod fetcher;
mod follow;
pub mod manage;
mod offsets;
mod promote;
mod readiness;
mod runs;
mod seal;
mod share_groups;
mod status;
mod survey;
mod verify;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use chronik_client::Dialer;
use chronik_link::progress::Progress;
use chronik_link::source::Source;
use chronik_link::throttle::Throttle;
use chronik_link::views::Round;
use chronik_metadata::link::{Connection, Link, LinkChange};
use chronik_raft::GroupId;
use chronik_status::LinkReadiness;
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::DropGuard;
use uuid::Uuid;

use chronik_backup::Archive;
use chronik_node::base::audit::Audit;
use chronik_node::base::context::Context;
use chronik_node::base::errors::{ServiceError, TIMEOUT};
use chronik_node::base::tasks::Task;
use chronik_node::coordinators::groups::ConsumerGroups;

/// The service for cluster links.
pub struct Links {
    context: Arc<Context>,
    audit: Audit,
    consumer_groups: Arc<ConsumerGroups>,
    archive: Arc<Archive>,
    dialer: Option<Dialer>,
    remotes: Mutex<BTreeMap<Uuid, Arc<Remote>>>,
    /// The linked partitions that this node leads or has led, each with the term.
    progress: Mutex<BTreeMap<GroupId, (u64, Progress)>>,
    /// On the metadata leader: the last round of each link, and whether the one before it had errors too.
    rounds: Mutex<BTreeMap<Uuid, (Round, bool)>>,
    /// On the metadata leader: what blocks the promotion of each link, and when that was found.
    readiness: Mutex<BTreeMap<Uuid, (LinkReadiness, Instant)>>,
    verifications: verify::Verifications,
    comparisons: compare::Comparisons,
    promotions: promote::Promotions,
}

/// This node's connections to the source of a link.
struct Remote {
    connection: Connection,
    source: Source,
    throttle: Mutex<Throttle>,
    fetched_bytes: AtomicU64,
}

impl Links {
    /// Creates the service, without connecting to any source.
    pub fn new(consumer_groups: Arc<ConsumerGroups>, archive: Arc<Archive>, dialer: Option<Dialer>) -> Self {
        Self {
            context: consumer_groups.context.clone(),
            audit: consumer_groups.audit.clone(),
            consumer_groups,
            archive,
            dialer,
            remotes: Mutex::default(),
            progress: Mutex::default(),
            rounds: Mutex::default(),
            readiness: Mutex::default(),
            verifications: verify::Verifications::default(),
            comparisons: compare::Comparisons::default(),
            promotions: promote::Promotions::default(),
        }
    }

    /// Starts the background tasks. Without links they only wait for changes of the metadata.
    pub fn start_tasks(self: &Arc<Self>) {
        self.context.tasks.spawn("links", self, Self::supervise);
        self.context.tasks.spawn("link promotions", self, seal::run);
    }

    /// Runs the tasks of each link that is not paused, and restarts them when the link is altered.
    async fn supervise(self: Arc<Self>, task: Task) {
        let mut running: BTreeMap<Uuid, (Arc<Link>, DropGuard)> = BTreeMap::new();
        let mut changes = self.context.metadata.changes();
        loop {
            let image = self.context.metadata.image();
            running.retain(|id, (known, _)| {
                image.link(id).is_some_and(|link| {
                    !link.is_paused
                        && (&link.connection, &link.options) == (&known.connection, &known.options)
                })
            });
            for link in image.links().filter(|link| !link.is_paused) {
                running.entry(link.id).or_insert_with(|| {
                    let ((tasks, guard), id) = (self.context.tasks.part(), link.id);
                    let name = |job| format!("link {} {job}", link.name);
                    tasks.spawn(&name("records"), &(self.clone(), link.clone()), |(links, link), task| {
                        copier::run(links, link, task)
                    });
                    tasks.spawn(&name("metadata"), &self, move |links, task| follow::run(links, id, task));
                    tasks
                        .spawn(&name("readiness"), &self, move |links, task| readiness::run(links, id, task));
                    (link.clone(), guard)
                });
            }
            self.remotes.lock().retain(|id, _| image.link(id).is_some());
            self.rounds.lock().retain(|id, _| image.link(id).is_some());
            self.readiness.lock().retain(|id, _| running.contains_key(id));
            self.progress.lock().retain(|group, _| image.is_linked(*group));
            drop(image);
            task.succeed();
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// The connections to a link's source. The error says what is wrong with its certificates.
    fn remote(&self, link: &Link) -> anyhow::Result<Arc<Remote>> {
        if let Some(known) = self.remotes.lock().get(&link.id).filter(|it| it.connection == link.connection) {
            return Ok(known.clone());
        }
        let source = self.source(link)?;
        let (throttle, fetched_bytes) = Default::default();
        let remote =
            Arc::new(Remote { connection: link.connection.clone(), source, throttle, fetched_bytes });
        self.remotes.lock().insert(link.id, remote.clone());
        Ok(remote)
    }

    /// Changes what is known of a partition that this node leads in `term`.
    fn track<T>(&self, group: GroupId, term: u64, change: impl FnOnce(&mut Progress) -> T) -> T {
        let mut all = self.progress.lock();
        let (known_term, progress) = all.entry(group).or_default();
        if *known_term < term {
            (*known_term, *progress) = (term, Progress::default());
        }
        if *known_term == term { change(progress) } else { change(&mut Progress::default()) }
    }

    /// The id of the run that a request continues, or a new one.
    fn run_id(&self, run: Option<&str>) -> Uuid {
        run.and_then(|run| run.parse().ok()).unwrap_or_else(|| (self.context.new_id)())
    }

    /// Commits a change of links to the metadata log.
    pub async fn propose(&self, change: LinkChange) -> Result<(), ServiceError> {
        self.context.metadata.propose(change.into(), TIMEOUT).await?;
        Ok(())
    }
}
