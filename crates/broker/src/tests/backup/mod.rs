//! Tests of the crate `backup` that need a running node.

mod archives;
mod exposure;
mod restored_records;
mod restored_shares;
mod restored_topics;
mod standby;
mod timelines;
mod uploads;

use std::path::Path;
use std::time::Duration;

use chronik_config::{NodeConfig, ObjectStoreConfig};
use uuid::Uuid;

use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

fn archived_in(dir: &Path) -> impl FnOnce(&mut NodeConfig) {
    let store = ObjectStoreConfig::directory(dir);
    move |config| config.object_store = Some(store)
}

/// Archives what is new, and returns whether that succeeded.
async fn archive(alone: &TestNode) -> bool {
    let archive = &alone.node().archive;
    // A round of the node's own task would archive some of the same records.
    let other_rounds = async || {
        let have_ended = archive.upload_barrier();
        until("other rounds have ended", async || have_ended()).await;
    };
    other_rounds().await;
    let result = archive.round(&mut None).await;
    other_rounds().await;
    result.is_ok()
}

/// Whether the archive is known to have all records.
fn is_current(alone: &TestNode) -> bool {
    alone
        .node()
        .archive
        .report()
        .is_some_and(|report| report.behind_since_ms.is_none() && report.unlisted == 0)
}

async fn until(what: &str, condition: impl AsyncFn() -> bool) {
    let waiting = async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT * 3, waiting).await.expect(what);
}

/// Raises the leader epoch of a topic to at least `epoch`, and returns it.
async fn raise_epoch(alone: &TestNode, topic: Uuid, epoch: u64) -> i32 {
    let partition = alone.partition(topic);
    until("the epoch is raised", async || {
        partition.raise_leader_epoch(epoch).await;
        partition.ready_term() >= Some(epoch)
    })
    .await;
    partition.applied_term() as i32
}

/// Asserts that a consumer with the original's `epoch` accepts the topic's, and keeps a position up to `end`.
fn assert_epoch_ends(alone: &TestNode, topic: Uuid, epoch: i32, end: i64) {
    let partition = alone.partition(topic);
    assert!(partition.applied_term() as i32 > epoch);
    let is_copy = alone.node().context.metadata.image().is_copy(partition.id());
    for epoch in [1, epoch] {
        assert_eq!(partition.end_offset_for_consumer(epoch, is_copy).map(|(_, end)| end), Some(end));
    }
}

/// All that a consumer gets of a topic, without the leader epochs.
async fn content(alone: &TestNode, topic: Uuid) -> (std::ops::Range<i64>, Vec<u8>) {
    let (partition, mut records) = (alone.partition(topic), Vec::new());
    let (mut at, end) = partition.bounds();
    let start = at;
    while at < end {
        let slice = partition.read(at, usize::MAX, true).await.unwrap();
        at = slice.offsets.end;
        for batch in slice.batches().map(Result::unwrap) {
            records.extend_from_slice(&batch.header.base_offset.to_be_bytes());
            records.extend_from_slice(&(batch.header.size as u32 - 12).to_be_bytes());
            records.extend_from_slice(batch.rest());
        }
    }
    (start..end, records)
}
