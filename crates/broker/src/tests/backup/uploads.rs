//! Rounds of uploads, and the lag that they report.

use chronik_archive::progress::{Offsets, UploadProgress};
use chronik_backup::settings::CHECKED;
use chronik_backup::status::LISTING_TIMEOUT;
use chronik_backup::upload::{LedPartition, own_layout};
use chronik_cluster::now_ms;
use tokio::time::Instant;

use super::{archive, archived_in, is_current, raise_epoch, until};
use crate::tests::test_node::TestNode;

#[tokio::test]
async fn a_round_leaves_out_a_partition_whose_term_has_changed_since_its_listing() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    until("the store is ready", async || archive(&alone).await).await;
    let topic = alone.topic("orders", "-1").await;
    alone.append(topic, 1).await;
    let (node, partition) = (alone.node(), alone.partition(topic));
    let (store, image) = (node.archive.own_store().await.unwrap(), node.context.metadata.image());
    let (cluster, term) = (image.timeline().unwrap(), partition.ready_term().unwrap());
    let offsets = Offsets { log_start: 0, local_start: 0, cleaned: 0 };
    let progress = UploadProgress::of(&own_layout(&partition, &[]), offsets, term);
    let mut led = vec![LedPartition { partition, progress }];
    node.archive.claim_records(&store, cluster, &mut led).await.unwrap();
    assert_eq!(led.len(), 1);

    raise_epoch(&alone, topic, term + 1).await;
    node.archive.claim_records(&store, cluster, &mut led).await.unwrap();
    assert!(led.is_empty());
    alone.stop().await;
}

#[tokio::test]
async fn truncated_settings_are_archived_again() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    until("the store is ready", async || archive(&alone).await).await;
    let (archive, image) = (&alone.node().archive, alone.node().context.metadata.image());
    let (store, cluster) = (archive.store().await.unwrap(), image.timeline().unwrap());
    let mut last = None;
    archive.archive_settings(&store, cluster, &mut last).await.unwrap();
    let truncated = last.as_ref().unwrap().name.clone();
    std::fs::write(dir.path().join(&truncated), b"{").unwrap();

    last.as_mut().unwrap().checked -= CHECKED;
    archive.archive_settings(&store, cluster, &mut last).await.unwrap();
    assert!(last.unwrap().name > truncated);
    alone.stop().await;
}

#[tokio::test]
async fn the_lag_of_a_new_leader_is_unknown_until_its_listing_ends_or_is_overdue() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (archived, topic) = (&alone.node().archive, alone.topic("orders", "-1").await);
    alone.append(topic, 1).await;
    until("it is archived", async || archive(&alone).await && is_current(&alone)).await;
    // No task runs before the next await.
    let written_ms = now_ms() - 3_600_000;
    archived.moments.lock().get_mut(&alone.partition(topic).id()).unwrap().note(written_ms, 1);
    archived.uploads.lock().clear();
    let reported = || archived.report().map(|it| (it.behind_since_ms, it.unlisted));
    assert_eq!(reported(), Some((None, 1)));
    *archived.last_listing.lock() = Instant::now() - LISTING_TIMEOUT;
    assert_eq!(reported(), Some((Some(written_ms), 0)));
    alone.stop().await;
}
