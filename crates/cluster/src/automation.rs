//! How automatic actions are explained: notices for `health`, and records for `events`.
//!
//! The task that decides on an action publishes here. The node's status report carries the notices, and its
//! history takes the records.
//!
//! Must never: decide anything, or make an action wait until it is recorded.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use chronik_metadata::BrokerId;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use tracing::info;

/// The most records that wait for the history. Further ones are only logged.
const MAX_RECORDS: usize = 1000;

/// How far an automatic action has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stage {
    /// It starts at this time, unless its cause ends.
    Scheduled(Instant),
    /// It is in progress.
    Running,
    /// A guard prevents it.
    Waiting {
        /// The guard, as a clause: `node 3 is drained`.
        reason: String,
        /// The `chronikctl` command that helps, without the program's name.
        next: String,
        /// Whether the cluster stays at risk until an operator acts.
        is_overdue: bool,
    },
}

/// An automatic action that is scheduled, running or waiting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// The node that it concerns.
    pub node: BrokerId,
    /// The action, as the subject of a sentence: `rebuilding 12 replicas of node 3`.
    pub action: String,
    /// How far it has come.
    pub stage: Stage,
}

/// The notices and records of this node. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Automation(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    notices: Mutex<BTreeMap<&'static str, Vec<Notice>>>,
    records: Mutex<VecDeque<(BrokerId, String)>>,
    recorded: Notify,
}

impl Automation {
    /// Replaces the notices of the task `source`.
    pub fn announce(&self, source: &'static str, notices: Vec<Notice>) {
        self.0.notices.lock().insert(source, notices);
    }

    /// The notices of all tasks.
    pub fn notices(&self) -> Vec<Notice> {
        self.0.notices.lock().values().flatten().cloned().collect()
    }

    /// Records that an action has started or ended. The message names the node and the evidence.
    pub fn record(&self, node: BrokerId, message: String) {
        info!(node, "automatic repair: {message}");
        let mut records = self.0.records.lock();
        if records.len() < MAX_RECORDS {
            records.push_back((node, message));
            self.0.recorded.notify_one();
        }
    }

    /// Waits for the oldest record, and removes it.
    pub async fn next_record(&self) -> (BrokerId, String) {
        loop {
            if let Some(record) = self.0.records.lock().pop_front() {
                return record;
            }
            self.0.recorded.notified().await;
        }
    }
}
