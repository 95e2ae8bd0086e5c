//! Remembers the nodes that have contacted this one without belonging to its cluster, for the log and for health.
//!
//! Must never: grow without a bound. Any host may send these requests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_metadata::{BrokerId, MetadataImage};
use chronik_util::screen::visible;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::warn;
use uuid::Uuid;

/// How long a rejected node is reported after its last attempt. It may have exited at the first.
const REJECTION_REPORTED: Duration = Duration::from_mins(10);
/// How long a caller is reported after its last call. It calls several times per second.
const CALLER_REPORTED: Duration = Duration::from_secs(10);
/// The most nodes of each kind.
const MAX_NODES: usize = 32;
/// The most characters that are kept of a text that another node has influenced.
const MAX_TEXT: usize = 600;

/// The rejected nodes, and the members of other clusters that expect this node to be theirs. Clones share them.
#[derive(Clone, Default)]
pub struct Contacts(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    rejected: BTreeMap<BrokerId, (Instant, Rejection)>,
    callers: BTreeMap<BrokerId, (Instant, Caller)>,
}

#[derive(PartialEq, Eq)]
struct Rejection {
    directory_id: Uuid,
    description: String,
}

#[derive(PartialEq, Eq)]
struct Caller {
    cluster_id: String,
    raft: String,
}

impl Contacts {
    /// Records a rejected join request of the node that advertises `raft`, and logs it unless it is a repetition.
    pub(super) fn reject(&self, node: BrokerId, directory_id: Uuid, raft: &str, reason: &str) {
        let description = shortened(&format!("at {raft}: {reason}"));
        let rejection = Rejection { directory_id, description: description.clone() };
        if record(&mut self.0.lock().rejected, node, rejection, REJECTION_REPORTED) {
            warn!("rejected a join request of node {node} {description}");
        }
    }

    /// Records that a member of a cluster that this node does not belong to has called it as a member.
    pub(super) fn record_caller(&self, node: BrokerId, cluster_id: &str, raft: &str) {
        let caller = Caller { cluster_id: shortened(cluster_id), raft: shortened(raft) };
        record(&mut self.0.lock().callers, node, caller, CALLER_REPORTED);
    }

    /// The recently rejected nodes that have not joined since, each with its address and the reason.
    pub fn rejected(&self, image: &MetadataImage) -> Vec<(BrokerId, String)> {
        let state = self.0.lock();
        recent(&state.rejected, REJECTION_REPORTED)
            .filter(|(node, it)| image.broker(*node).is_none_or(|now| now.directory_id != it.directory_id))
            .map(|(node, it)| (node, it.description.clone()))
            .collect()
    }

    /// The Raft addresses of the members of any cluster that have called this node as a member while it was none.
    pub fn caller_addresses(&self) -> BTreeMap<BrokerId, String> {
        self.0.lock().callers.iter().map(|(node, (_, it))| (*node, it.raft.clone())).collect()
    }

    /// The recent callers that belong to another cluster than `own`, each in words.
    pub fn callers_outside(&self, own: &str) -> Vec<String> {
        let state = self.0.lock();
        recent(&state.callers, CALLER_REPORTED)
            .filter(|(_, it)| it.cluster_id != own)
            .map(|(node, it)| format!("node {node} of cluster {} at {}", it.cluster_id, it.raft))
            .collect()
    }
}

fn shortened(text: &str) -> String {
    visible(text).chars().take(MAX_TEXT).collect()
}

/// Returns whether the value is new and was recorded.
fn record<T: PartialEq>(
    known: &mut BTreeMap<BrokerId, (Instant, T)>,
    node: BrokerId,
    value: T,
    lifetime: Duration,
) -> bool {
    known.retain(|_, (at, _)| at.elapsed() < lifetime);
    if known.len() >= MAX_NODES && !known.contains_key(&node) {
        return false;
    }
    let is_new = known.get(&node).is_none_or(|(_, before)| *before != value);
    known.insert(node, (Instant::now(), value));
    is_new
}

fn recent<T>(
    known: &BTreeMap<BrokerId, (Instant, T)>,
    lifetime: Duration,
) -> impl Iterator<Item = (BrokerId, &T)> {
    known.iter().filter(move |(_, (at, _))| at.elapsed() < lifetime).map(|(node, (_, it))| (*node, it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn contacts_are_bounded_and_expire() {
        let (contacts, image) = (Contacts::default(), MetadataImage::new());
        for node in 0..=MAX_NODES as i32 {
            contacts.reject(node, Uuid::nil(), "host:1", "no");
        }
        contacts.record_caller(2, "other", "host2:3");
        assert_eq!(contacts.rejected(&image).len(), MAX_NODES);
        assert_eq!(contacts.callers_outside("own"), ["node 2 of cluster other at host2:3"]);
        assert!(contacts.callers_outside("other").is_empty());
        tokio::time::advance(REJECTION_REPORTED).await;
        assert!(contacts.rejected(&image).is_empty() && contacts.callers_outside("own").is_empty());
    }
}
