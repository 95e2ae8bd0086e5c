//! Shows whether one restored log is a prefix of another, without reading either in full.
//!
//! In Raft, equal terms at one index prove that. But restored nodes that were started without a mark may have used a
//! term a second time, so the offsets and bytes of the last entries are compared too.
//!
//! Must never: change anything.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{JsonCall, Method};
use chronik_common::blocking;
use chronik_metadata::BrokerId;
use chronik_raft::GroupId;
use chronik_wal::GroupLog;
use crc32c::crc32c_append;
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};

use super::Placement;

/// A volume that was just restored may load each block on its first read.
const TIMEOUT: Duration = Duration::from_mins(2);
/// A fingerprint covers the last entries up to the first of these limits.
const MAX_ENTRIES: usize = 256;
const MAX_ENTRIES_WITH_RECORDS: usize = 4;
const MAX_BYTES: usize = 64 << 10;

/// The end of a prefix of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fingerprint {
    pub(super) index: u64,
    checksum: u32,
}

/// A group's log up to an index, or else as far as it is committed.
pub(super) type Prefix = (GroupId, Option<u64>);

/// Requests the fingerprints of logs that do not run.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FingerprintRequest(Vec<Prefix>);

impl JsonCall for FingerprintRequest {
    const METHOD: Method = Method::Fingerprints;
    type Reply = Vec<(Prefix, Fingerprint)>;
}

impl Placement {
    /// Returns the fingerprints of those prefixes that their nodes have and can read.
    pub(super) async fn fingerprints(
        &self,
        prefixes: Vec<(BrokerId, Prefix)>,
    ) -> Result<BTreeMap<(BrokerId, Prefix), Fingerprint>, String> {
        let mut by_node: BTreeMap<BrokerId, Vec<Prefix>> = BTreeMap::new();
        for (node, prefix) in prefixes {
            by_node.entry(node).or_default().push(prefix);
        }
        let calls = by_node.into_iter().map(|(node, prefixes)| async move {
            let response = self.context.caller.call_node(node, FingerprintRequest(prefixes), TIMEOUT).await;
            response
                .map(|found| found.into_iter().map(|(prefix, it)| ((node, prefix), it)).collect::<Vec<_>>())
        });
        Ok(try_join_all(calls).await.map_err(|e| e.to_string())?.into_iter().flatten().collect())
    }

    /// Reports the fingerprints of this node's logs.
    pub(crate) async fn report_fingerprints(
        self: Arc<Self>,
        FingerprintRequest(prefixes): FingerprintRequest,
    ) -> Result<Vec<(Prefix, Fingerprint)>, String> {
        let groups = self.context.groups.clone();
        let read = move |(group, index): Prefix| {
            let last = index.or_else(|| groups.committed_index(group))?;
            Some(((group, index), fingerprint(&groups.wal().existing_group(group)?, last)?))
        };
        let found = blocking::run(move || prefixes.into_iter().filter_map(read).collect()).await;
        found.ok_or_else(|| "the node is stopping".to_owned())
    }
}

/// `None` if the log lacks the entry at `index`, or cannot be read there.
fn fingerprint(log: &GroupLog, index: u64) -> Option<Fingerprint> {
    let first = Some(log.state().first_index()).filter(|first| *first <= index)?;
    let (mut checksum, mut with_records, mut bytes) = (0, 0, 0);
    for at in (first..=index).rev().take(MAX_ENTRIES) {
        let entry = log.read(at..at.checked_add(1)?, usize::MAX).ok()?.pop()?;
        let header = [entry.id.term, entry.base, entry.count.into()].map(u64::to_be_bytes);
        checksum = crc32c_append(checksum, header.as_flattened());
        checksum = entry.body.chunks().iter().fold(checksum, |sum, chunk| crc32c_append(sum, chunk));
        with_records += usize::from(entry.count > 0);
        bytes += entry.body.len();
        if with_records == MAX_ENTRIES_WITH_RECORDS || bytes >= MAX_BYTES {
            break;
        }
    }
    Some(Fingerprint { index, checksum })
}
