//! Keeps this node's ledger of last uses up to date and on disk.
//!
//! Must never: delay a client's request, or take a damaged file for an empty ledger.

mod report;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::anyhow;
use chronik_cluster::checksummed;
use chronik_history::usage::{ClientUse, Inventory, UsageKind, UsageLedger};
use chronik_kafka::{ClientLogin, LoginSecret, RecentUses, Use};
use chronik_metadata::{Broker, FIRST_KEY, MetadataImage};
use chronik_util::{blocking, now_ms};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use tokio::time::{Instant, sleep};
use tracing::warn;
use uuid::Uuid;

use crate::base::context::Context;
use crate::base::tasks::Task;

const FILE: &str = "usage.json";
/// How often new uses are recorded, and saved if they are worth it.
const RECORD_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a pass is at least this multiple of its CPU time.
const PAUSE_FACTOR: u32 = 100;
/// How often lasting uses, such as open connections, are recorded.
const LASTING_USE_INTERVAL: Duration = Duration::from_mins(1);

/// The service that records and reports when topics, users and API keys were last used.
pub struct Usage {
    context: Arc<Context>,
    recent: RecentUses,
    /// `None` if the node keeps no state files.
    path: Option<PathBuf>,
    state: Mutex<State>,
    /// The ledger's revision in the file. It is locked while the file is written.
    saved_revision: Mutex<u64>,
    /// Whether the metadata has caught up since the node started.
    is_current: AtomicBool,
}

struct State {
    ledger: UsageLedger,
    /// The generation of the current metadata that the ledger was last reconciled with.
    generation: Option<u64>,
}

impl Usage {
    /// Loads the ledger from `data_dir`. Without a directory, the ledger exists only in memory.
    pub fn open(context: Arc<Context>, recent: RecentUses, data_dir: Option<&Path>) -> Self {
        let path = data_dir.map(|dir| dir.join(FILE));
        let mut ledger = load(&context, path.as_deref());
        ledger.open(now_ms());
        let state = Mutex::new(State { ledger, generation: None });
        Self { context, recent, path, state, saved_revision: Mutex::new(0), is_current: false.into() }
    }

    /// Spawns the tasks that record uses and copy them from peers, if the ledger has a file.
    pub fn start_tasks(self: &Arc<Self>) {
        if self.path.is_some() {
            self.context.tasks.spawn("usage records", self, Self::record);
            self.context.tasks.spawn("usage copies", self, Self::copy_from_peers);
        }
    }

    /// Saves the exact times before the node stops.
    pub async fn close(self: Arc<Self>) {
        if let Some(Err(error)) = blocking::run(move || self.save(true, true)).await {
            warn!("the latest uses of topics, users and keys are lost: {error}");
        }
    }

    async fn record(self: Arc<Self>, task: Task) {
        let mut lasting_at = Instant::now();
        loop {
            let (usage, with_lasting) = (self.clone(), lasting_at.elapsed() >= LASTING_USE_INTERVAL);
            if with_lasting {
                lasting_at = Instant::now();
            }
            let pass = task.pass(blocking::compute(move || usage.save(with_lasting, false))).await;
            let (result, cpu_time) =
                pass.unwrap_or_else(|| (Err(anyhow!("the pass did not finish")), Duration::ZERO));
            task.record(result);
            sleep(RECORD_INTERVAL.max(cpu_time * PAUSE_FACTOR)).await;
        }
    }

    /// Updates the ledger, and writes it if that is worth it or `is_final`. Blocks.
    fn save(&self, with_lasting: bool, is_final: bool) -> anyhow::Result<()> {
        let Some(path) = &self.path else { return Ok(()) };
        let mut saved_revision = self.saved_revision.lock();
        let mut ledger = self.updated_ledger(with_lasting);
        if is_final {
            ledger.close();
        }
        let revision = ledger.revision();
        if revision != *saved_revision {
            let json = checksummed::encode(&*ledger)?;
            drop(ledger);
            let written = self.context.groups.wal().disk().replace_file(path, &json);
            written.map_err(|error| anyhow!("cannot write {}: {error}", path.display()))?;
            *saved_revision = revision;
        }
        Ok(())
    }

    /// Locks the ledger and adds the recent uses. `with_lasting` also adds the open connections, and the
    /// topics that a link or a restore fills.
    fn updated_ledger(&self, with_lasting: bool) -> MappedMutexGuard<'_, UsageLedger> {
        let mut state = self.state.lock();
        for ((topic, does), at_ms) in self.recent.take_topics() {
            match does {
                Use::Write => state.ledger.note_write(topic, at_ms),
                Use::Read => state.ledger.note_read(topic, at_ms),
            }
        }
        for (ClientLogin { secret, client_id, host }, at_ms) in self.recent.take_logins(with_lasting) {
            let (kind, id, secret) = match secret {
                LoginSecret::Password(user, password) => (UsageKind::User, user, password),
                LoginSecret::Key(id) => (UsageKind::Key, id, 0),
            };
            state.ledger.note_login(kind, id, secret, ClientUse { client_id, host, at_ms });
        }
        // The image is read last, so it has every object that was used and still exists.
        let is_current = self.is_current.load(Ordering::Acquire);
        let generation = is_current.then(|| self.context.metadata.generation());
        let (image, now_ms) = (self.context.metadata.image(), now_ms());
        let is_changed = !is_current || state.generation != generation;
        if is_changed {
            state.ledger.reconcile(inventory(&image, is_current), now_ms);
            state.generation = generation;
        }
        if is_changed || with_lasting {
            let linked = image.topics().map(|topic| topic.id).filter(|id| image.linked(id).is_some());
            let restoring = image.restores().filter_map(|group| Some(image.partition(group)?.0.id));
            linked.chain(restoring).for_each(|topic| state.ledger.note_write(topic, now_ms));
        }
        MutexGuard::map(state, |state| &mut state.ledger)
    }
}

/// Identifies a node's data directory. One that has lost writes gets a new incarnation, and counts as another.
fn directory(broker: &Broker) -> Uuid {
    Uuid::from_u128(broker.directory_id.as_u128() ^ u128::from(broker.incarnation))
}

fn load(context: &Context, path: Option<&Path>) -> UsageLedger {
    let directory = context.metadata.image().broker(context.id()).map(directory);
    let mut empty = UsageLedger::new(directory.unwrap_or_default(), now_ms());
    let Some(file) = path.and_then(|path| context.groups.wal().disk().read_file(path).transpose()) else {
        return empty;
    };
    let stored = file.map_err(Into::into).and_then(|json| checksummed::decode(&json));
    let stored = stored.and_then(|ledger: UsageLedger| match directory {
        Some(own) if !ledger.has_merged(&own) => Err(anyhow!("it is from an earlier incarnation")),
        _ => Ok(ledger),
    });
    stored.unwrap_or_else(|reason| {
        warn!("{FILE} cannot be used, so the records of last uses begin again: {reason}");
        empty.note_gap(now_ms());
        empty
    })
}

/// Maps the names of the objects of a kind to their ids in the ledger.
fn ids_by_name(image: &MetadataImage, kind: UsageKind) -> BTreeMap<&str, String> {
    match kind {
        UsageKind::Topic => {
            image.topics().filter(|it| !it.internal).map(|it| (&*it.name, it.id.to_string())).collect()
        }
        UsageKind::User => image.users().keys().map(|name| (&**name, name.clone())).collect(),
        UsageKind::Key => {
            image.keys().keys().map(String::as_str).chain([FIRST_KEY]).map(|id| (id, id.to_owned())).collect()
        }
    }
}

fn inventory(image: &MetadataImage, is_current: bool) -> Inventory {
    let ids = |kind| ids_by_name(image, kind).into_values();
    let undeletable = image.deleted_topics().keys().map(ToString::to_string);
    Inventory {
        objects: BTreeMap::from([
            (UsageKind::Topic, ids(UsageKind::Topic).chain(undeletable).collect()),
            (UsageKind::User, ids(UsageKind::User).collect()),
            (UsageKind::Key, ids(UsageKind::Key).collect()),
        ]),
        directories: image.brokers().values().map(directory).collect(),
        is_current,
    }
}
