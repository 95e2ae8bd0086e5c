//! A whole node, with a directory for an object store.

use chronik_admin_types::v1::{RestoreRequest, Role};
use uuid::Uuid;

use super::{archive, archived_in, assert_epoch_ends, content, is_current, raise_epoch, until};
use crate::tests::test_node::{TEST_TIMEOUT, TestNode};
use chronik_archive::access::{self, Way};
use chronik_archive::search::{Copies, Extent, Search};
use chronik_archive::settings::{self, Settings};
use chronik_archive::{Run, names};
use chronik_cluster::now_ms;
use chronik_history::Consequences;
use chronik_log::BatchHeader;
use chronik_metadata::{Command, HidingKey};
use chronik_node::base::caller::Caller;
use chronik_sasl::{ScramCredential, ScramMechanism, UserChange};

const SETTLES_MS: i64 = 15 * 60 * 1000;

async fn extent(alone: &TestNode, topic: Uuid, at_ms: Option<i64>) -> Option<Extent> {
    let image = alone.node().context.metadata.image();
    let store = alone.node().archive.store().await.unwrap();
    let search = Search::begin(store, image.cluster_id().unwrap(), &[topic].into(), at_ms).await.unwrap();
    search.log(topic, 0, Copies::Best).await.unwrap().extent(&search.store).await.unwrap()
}

#[tokio::test]
async fn a_node_that_stops_archives_its_last_records_and_settings() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    until("the store is ready", async || archive(&alone).await).await;
    let topic = alone.topic("orders", "-1").await;
    alone.append(topic, 1).await;
    let (store, image) = (alone.node().archive.store().await.unwrap(), alone.node().context.metadata.image());
    alone.stop().await;

    let cluster = image.cluster_id().unwrap();
    let settings = chronik_archive::settings::read(&store, cluster, None).await.unwrap().unwrap();
    assert!(settings.topics.iter().any(|it| it.id == topic));
    let search = Search::begin(store, cluster, &[topic].into(), None).await.unwrap();
    assert_eq!(search.noted(topic, 0), 1);
}

fn all(end: i64) -> Extent {
    Extent { start: 0, end, missing: 0 }
}

#[tokio::test]
async fn a_topic_comes_back_beside_the_living_one_with_its_offsets_and_those_of_its_groups() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let node = alone.node();
    let topic = alone.topic("orders", "-1").await;
    let epoch = raise_epoch(&alone, topic, 2_000).await;
    for timestamp in 0..5 {
        alone.append(topic, timestamp).await;
    }
    alone.partition(topic).propose_log_start(2).await.unwrap();
    assert!(
        node.consumer_groups
            .put_offsets("billing", vec![("orders".into(), 0, 4, String::new())], false)
            .await
    );
    until("the settings and the offsets are archived", async || archive(&alone).await).await;

    let request = |name: &str, dry_run| RestoreRequest {
        topic: Some("orders".into()),
        new_name: Some(name.into()),
        dry_run,
        ..RestoreRequest::default()
    };
    let planned = node
        .archive
        .clone()
        .restore(request("copy", true), &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    assert_eq!((planned.topics[0].records, planned.topics[0].missing, planned.groups), (3, 0, 1));
    assert!(node.context.metadata.image().topic("copy").is_none());
    let restored = node
        .archive
        .clone()
        .restore(request("copy", false), &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    assert_eq!((&restored, restored.warnings.len()), (&planned, 0));
    let copy = || node.context.metadata.image().topic("copy").cloned();
    let is_complete = async || copy().is_some_and(|copy| copy.partitions[0].restoring.is_none());
    until("the records are there", is_complete).await;
    let copy = copy().unwrap();
    assert_eq!(copy.config["retention.ms"], "-1");
    assert_eq!(content(&alone, copy.id).await, content(&alone, topic).await);
    assert_eq!(
        node.consumer_groups.describe_group("billing", &Caller::node()).await.unwrap().partitions.len(),
        2
    );
    alone.append(copy.id, 9).await;
    assert_eq!(alone.partition(copy.id).bounds(), (2, 6));
    assert_epoch_ends(&alone, copy.id, epoch, 5);

    let repeated = node
        .archive
        .clone()
        .restore(request("copy", false), &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    assert_eq!(repeated.topics[0].obstacle, None, "an interrupted request can be sent again");
    node.topics.delete(&copy, true, TEST_TIMEOUT).await.unwrap();
    node.archive
        .clone()
        .restore(request("copy", false), &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    assert_ne!(node.context.metadata.image().topic("copy").unwrap().id, copy.id);

    let again = node
        .archive
        .clone()
        .restore(request("orders", false), &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    assert!(again.topics[0].obstacle.is_some(), "a topic that exists is left alone");
    alone.stop().await;
}

#[tokio::test]
async fn few_records_are_safe_at_once_settle_later_and_are_deleted_by_retention_only_then() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let node = alone.node();
    let topic = alone.topic("orders", "1").await;
    alone.append(topic, 0).await;
    let group = alone.partition(topic).id();
    node.maintenance.enforce_retention().await.unwrap();
    assert_eq!(alone.partition(topic).bounds(), (0, 1), "nothing is archived yet");
    until("the leader is ready", async || {
        archive(&alone).await && extent(&alone, topic, None).await.is_some()
    })
    .await;
    assert_eq!(extent(&alone, topic, None).await, Some(all(1)));
    assert_eq!(node.archive.may_delete(group, 1), 0, "the tail is swept one day");

    // Long after, as if no segment had been written.
    assert_eq!(node.archive.sweep(now_ms()).await, Ok(0));
    assert!(node.archive.sweep(now_ms() + 2 * SETTLES_MS).await.unwrap() > 0);
    let image = node.context.metadata.image();
    let cluster = image.cluster_id().unwrap();
    assert_eq!(node.archive.store().await.unwrap().list(&names::tail_folder(cluster)).await, Ok(vec![]));
    assert_eq!(extent(&alone, topic, None).await, Some(all(1)), "what was only there is a segment now");

    // Another leader finds it there.
    node.archive.uploads.lock().clear();
    archive(&alone).await;
    assert_eq!(node.archive.may_delete(group, 1), 1);
    node.maintenance.enforce_retention().await.unwrap();
    assert_eq!(alone.partition(topic).bounds(), (1, 1));
    alone.stop().await;
}

#[tokio::test]
async fn a_log_is_found_as_it_was_at_a_time() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let topic = alone.topic("orders", "-1").await;
    let noted = async |end: i64| {
        let group = alone.partition(topic).id();
        let known = || alone.node().archive.moments.lock().get(&group)?.written_ms(end - 1);
        until("the end is noted", async || known().is_some()).await;
        known().unwrap()
    };
    let before = now_ms() - 1;
    alone.append(topic, 7_000_000_000_000).await;
    let first = noted(1).await;
    alone.append(topic, 0).await;
    let second = noted(2).await;
    assert!(first < second);
    until("both are archived", async || {
        archive(&alone).await && extent(&alone, topic, None).await == Some(all(2))
    })
    .await;
    assert_eq!(extent(&alone, topic, Some(first)).await, Some(all(1)));
    assert_eq!(extent(&alone, topic, Some(second)).await, Some(all(2)));
    assert_eq!(extent(&alone, topic, Some(before)).await, None);

    // A later deletion does not count, whether the tails or an index record it.
    until("the clock moves on", async || now_ms() > second).await;
    alone.partition(topic).set_aside(2, now_ms()).await.unwrap();
    let deleted = Some(Extent { start: 2, end: 2, missing: 0 });
    until("the deletion is archived", async || {
        archive(&alone).await && extent(&alone, topic, None).await == deleted
    })
    .await;
    for _ in 0..2 {
        assert_eq!(extent(&alone, topic, Some(second)).await, Some(all(2)));
        assert_eq!(extent(&alone, topic, None).await, deleted);
        alone.node().archive.sweep(now_ms() + 2 * SETTLES_MS).await.unwrap();
    }
    alone.stop().await;
}

#[tokio::test]
async fn corrupt_records_are_left_out_only_once_that_is_accepted_and_the_rest_keeps_its_offsets() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (node, topic) = (alone.node(), alone.topic("orders", "-1").await);
    for timestamp in 0..3 {
        alone.append(topic, timestamp).await;
    }
    until("all is archived", async || {
        archive(&alone).await && extent(&alone, topic, None).await == Some(all(3))
    })
    .await;
    node.archive.sweep(now_ms() + 2 * SETTLES_MS).await.unwrap();
    let image = node.context.metadata.image();
    let folder = dir.path().join(names::partition_folder(image.cluster_id().unwrap(), topic, 0));
    let verified = async || node.archive.verify("orders", 0..1, 0, &Caller::node()).await.unwrap();
    assert_eq!((verified().await.records, verified().await.damaged.len()), (3, 0));
    let known = node.archive.clusters().await.unwrap().clusters;
    assert_eq!((known.len(), known[0].own, known[0].first_ms.is_some()), (1, true, true));
    let mut corrupted = 0;
    for segment in std::fs::read_dir(folder).unwrap() {
        let path = segment.unwrap().path();
        let mut bytes = std::fs::read(&path).unwrap();
        let (middle, end) = (bytes.len() / 2, bytes.len() - 30);
        bytes[middle] ^= 1;
        bytes[end] ^= 1;
        std::fs::write(&path, bytes).unwrap();
        corrupted += 1;
    }
    assert_eq!((verified().await.records, verified().await.damaged.len()), (0, corrupted));
    let request = RestoreRequest {
        topic: Some("orders".into()),
        new_name: Some("copy".into()),
        ..RestoreRequest::default()
    };
    let restore = async |dry_run, accept_loss| {
        let request = RestoreRequest { dry_run, accept_loss, ..request.clone() };
        let result = node
            .archive
            .clone()
            .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
            .await
            .unwrap();
        (result.topics[0].missing as usize, result.needs_acceptance)
    };
    assert_eq!(restore(true, false).await, (corrupted, true));
    restore(false, false).await;
    let copy = || node.context.metadata.image().topic("copy").cloned().unwrap();
    until("it stops", async || !node.archive.report().unwrap().gaps.is_empty()).await;
    assert_eq!(alone.partition(copy().id).bounds(), (0, 0));
    assert_eq!(restore(false, true).await, (corrupted, false));
    until("it ends", async || copy().partitions[0].restoring.is_none()).await;
    let (offsets, records) = content(&alone, copy().id).await;
    assert_eq!((offsets, records.len() / (64 << 10)), (0..3, 3 - corrupted), "each has lost one record");
    assert_eq!(restore(false, false).await, (corrupted, false), "a repetition counts the same loss");
    alone.stop().await;
}

#[tokio::test]
async fn a_dry_run_predicts_that_a_corrupt_segment_stops_only_its_partition() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (intact, damaged) = (alone.topic("intact", "-1").await, alone.topic("damaged", "-1").await);
    for topic in [intact, damaged] {
        alone.append(topic, 1).await;
        until("it is archived", async || {
            archive(&alone).await && extent(&alone, topic, None).await == Some(all(1))
        })
        .await;
    }
    alone.node().archive.sweep(now_ms() + 2 * SETTLES_MS).await.unwrap();
    let cluster = alone.node().context.metadata.image().cluster_id().unwrap().to_owned();
    alone.stop().await;
    for segment in std::fs::read_dir(dir.path().join(names::partition_folder(&cluster, damaged, 0))).unwrap()
    {
        let path = segment.unwrap().path();
        let mut bytes = std::fs::read(&path).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        std::fs::write(&path, bytes).unwrap();
    }
    let new = TestNode::start(archived_in(dir.path())).await;
    let restore = async |dry_run| {
        let request = RestoreRequest { cluster: Some(cluster.clone()), dry_run, ..RestoreRequest::default() };
        let (admin, consequences) = (Caller::unbound(Role::Admin), Consequences::default());
        Box::pin(new.node().archive.clone().restore(request, &admin, &consequences)).await.unwrap()
    };
    let preview = restore(true).await;
    let restored = preview.topics.iter().filter(|it| it.obstacle.is_none()).map(|it| it.topic.as_str());
    assert_eq!(restored.collect::<Vec<_>>(), ["intact"], "{preview:?}");
    assert!(
        preview.needs_acceptance && preview.warnings.iter().any(|it| it.ends_with("unavailable: damaged-0"))
    );

    restore(false).await;
    let is_restored = |name| {
        let image = new.node().context.metadata.image();
        image.topic(name).is_some_and(|topic| topic.partitions[0].restoring.is_none())
    };
    until("one topic is restored, and one stops", async || {
        is_restored("intact") && !new.node().archive.report().unwrap().gaps.is_empty()
    })
    .await;
    assert!(!is_restored("damaged"));
    new.stop().await;
}

/// Archives everything in segments, as if some time had passed.
async fn settle(alone: &TestNode, topic: Uuid) {
    let end = alone.partition(topic).bounds().1;
    until("all is archived", async || {
        archive(alone).await && extent(alone, topic, None).await.is_some_and(|extent| extent.end == end)
    })
    .await;
    let archived = &alone.node().archive;
    archived.sweep(now_ms() + 2 * SETTLES_MS).await.unwrap();
    archived.uploads.lock().clear();
    assert!(archive(alone).await);
    assert_eq!(alone.partition(topic).archived_below(), Some(end));
}

#[tokio::test]
async fn tiered_records_of_which_the_archive_has_no_trace_stop_a_restore() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let settings = [("remote.storage.enable", "true"), ("local.retention.ms", "1"), ("retention.ms", "-1")];
    let (node, topic) = (alone.node(), alone.topic_with("orders", &settings).await);
    alone.append(topic, 1).await;
    settle(&alone, topic).await;
    node.maintenance.enforce_retention().await.unwrap();
    let (store, image) = (node.archive.store().await.unwrap(), node.context.metadata.image());
    for folder in ["log", "tail", "index"] {
        let objects = store.list(&format!("{}/{folder}", image.cluster_id().unwrap())).await.unwrap();
        store.delete(objects.into_iter().map(|object| object.name).collect()).await.unwrap();
    }
    let copy = || node.context.metadata.image().topic("copy").cloned();
    for accept_loss in [false, true] {
        let (topic, new_name) = (Some("orders".into()), Some("copy".into()));
        let request = RestoreRequest { topic, new_name, accept_loss, ..RestoreRequest::default() };
        let result = node
            .archive
            .clone()
            .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
            .await
            .unwrap();
        assert_eq!(result.warnings, ["the archive has lost records of orders-0: offsets 0 to 0 are missing"]);
        assert_eq!((result.topics[0].missing, copy().is_some()), (1, accept_loss));
    }
    until("it ends", async || copy().unwrap().partitions[0].restoring.is_none()).await;
    alone.stop().await;
}

#[tokio::test]
async fn no_record_leaves_the_disk_while_the_mount_is_missing() {
    let dir = tempfile::tempdir().unwrap();
    let [mount, share, empty] = ["mount", "share", "empty"].map(|name| dir.path().join(name));
    std::fs::create_dir(&mount).unwrap();
    let alone = TestNode::start(archived_in(&mount)).await;
    let settings = [("remote.storage.enable", "true"), ("local.retention.ms", "1"), ("retention.ms", "-1")];
    let topic = alone.topic_with("orders", &settings).await;
    alone.append(topic, 1).await;
    settle(&alone, topic).await;
    let local_start = async |alone: &TestNode| {
        until("it leads", async || alone.find(topic).is_some_and(|it| it.ready_term().is_some())).await;
        archive(alone).await;
        alone.node().maintenance.enforce_retention().await.unwrap();
        alone.partition(topic).local_log_start_offset()
    };

    std::fs::rename(&mount, &share).unwrap();
    std::fs::create_dir_all(&mount).unwrap();
    assert_eq!(local_start(&alone).await, 0);
    let alone = alone.restart().await;
    assert_eq!(local_start(&alone).await, 0);
    assert!(alone.node().archive.report().unwrap().is_foreign);

    std::fs::rename(&mount, empty).unwrap();
    std::fs::rename(&share, &mount).unwrap();
    until("retention resumes", async || local_start(&alone).await == 1).await;
    alone.stop().await;
}

#[tokio::test]
async fn a_restore_replaces_only_an_empty_topic_that_was_created_automatically() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (node, topic) = (alone.node(), alone.topic("orders", "-1").await);
    alone.append(topic, 1).await;
    settle(&alone, topic).await;
    let client = chronik_kafka::backend::Identity { principal: "User:a".into(), host: "127.0.0.1".into() };
    node.topics.auto_create_topics(&client, vec!["empty".into(), "written".into()]).await;
    let id = |name| node.context.metadata.image().topic(name).unwrap().id;
    for name in ["empty", "written"] {
        until("it leads", async || alone.find(id(name)).is_some_and(|it| it.ready_term().is_some())).await;
    }
    alone.append(id("written"), 1).await;
    alone.topic_with("explicit", &[]).await;
    for name in ["empty", "written", "explicit"] {
        for dry_run in [true, false] {
            let (before, topic, new_name) = (id(name), Some("orders".into()), Some(name.into()));
            let replica = alone.partition(before);
            let request = RestoreRequest { topic, new_name, dry_run, ..RestoreRequest::default() };
            let restored = node
                .archive
                .clone()
                .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
                .await;
            assert_eq!(restored.unwrap().topics[0].obstacle.is_none(), name == "empty", "{name}");
            assert_eq!(id(name) != before, name == "empty" && !dry_run, "{name}");
            assert_eq!(replica.is_fenced(), id(name) != before, "{name}");
        }
    }
    alone.stop().await;
}

#[tokio::test]
async fn old_records_leave_the_disk_and_are_read_as_before() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let settings =
        [("remote.storage.enable", "true"), ("local.retention.ms", "1000"), ("retention.ms", "-1")];
    let topic = alone.topic_with("orders", &settings).await;
    let partition = alone.partition(topic);
    let retain = async || {
        alone.node().maintenance.enforce_retention().await.unwrap();
        (partition.bounds(), partition.local_log_start_offset())
    };
    for timestamp in [10, 20, 30] {
        alone.append(topic, timestamp).await;
    }
    let (before, bytes) = (content(&alone, topic).await, partition.log_bytes());
    assert_eq!(retain().await, ((0, 3), 0), "they are on the disk alone");
    settle(&alone, topic).await;
    assert_eq!(retain().await, ((0, 3), 3));
    let young = now_ms() + 60_000;
    alone.append(topic, young).await;
    assert_eq!(retain().await, ((0, 4), 3));
    assert!(partition.log_bytes() < bytes / 2);

    let (offsets, records) = content(&alone, topic).await;
    assert_eq!(offsets, 0..4);
    assert!(records.starts_with(&before.1), "each record is the same, and in its place");
    let found = async |time| {
        partition.first_not_before(time).await.unwrap().map(|found| (found.offset, found.timestamp))
    };
    assert_eq!(found(15).await, Some((1, 20)));
    assert_eq!(found(40).await, Some((3, young)));
    assert_eq!(partition.written_ms(1).await.unwrap(), Some(20));

    // The store has lost an object, or it was deleted.
    let image = alone.node().context.metadata.image();
    let folder = dir.path().join(names::partition_folder(image.cluster_id().unwrap(), topic, 0));
    std::fs::remove_dir_all(folder).unwrap();
    assert_eq!(alone.node().archive.verify("orders", 0..1, 0, &Caller::node()).await.unwrap().missing, 3);
    alone.node().archive.drop_cache();
    let lost = partition.read(1, 1, true).await;
    assert!(lost.unwrap_err().to_string().contains("the archive"), "nothing is passed over in silence");
    let incomplete = || alone.node().archive.report().unwrap().incomplete;
    until("the loss is reported", async || archive(&alone).await && incomplete() == [partition.id()]).await;
    assert_eq!(alone.node().archive.verify("orders", 0..1, 0, &Caller::node()).await.unwrap().missing, 3);
    partition.propose_log_start(3).await.unwrap();
    assert_eq!(content(&alone, topic).await.0, 3..4);
    alone.stop().await;
}

#[tokio::test]
async fn of_a_log_that_was_recovered_with_losses_the_records_that_count_are_read() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let settings = [("remote.storage.enable", "true"), ("local.retention.ms", "1"), ("retention.ms", "-1")];
    let (lost, found) = (alone.topic_with("lost", &settings).await, alone.topic("found", "-1").await);
    for timestamp in 1..=3 {
        alone.append(lost, timestamp).await;
        alone.append(found, 10 * timestamp).await;
    }
    settle(&alone, lost).await;
    alone.node().maintenance.enforce_retention().await.unwrap();
    assert_eq!(alone.partition(lost).local_log_start_offset(), 3);
    // What a later leader wrote from offset 1 on, after it had gone on with an older log.
    let archived = &alone.node().archive;
    let others = archived.gather(&alone.partition(found), 99, 1..3, usize::MAX).await.unwrap().unwrap();
    let image = alone.node().context.metadata.image();
    let run = Run { topic: lost, ..others.run };
    archived
        .store()
        .await
        .unwrap()
        .write_segment(image.cluster_id().unwrap(), run, others.pieces)
        .await
        .unwrap();
    archived.drop_cache();
    let mut times = Vec::new();
    for offset in 0..3 {
        let slice = alone.partition(lost).read(offset, 1, true).await.unwrap();
        assert_eq!(slice.offsets, offset..offset + 1);
        times.push(BatchHeader::parse(&slice.pieces.concat()).unwrap().max_timestamp);
    }
    assert_eq!(times, [1, 20, 30]);
    let all = alone.partition(lost).read(0, usize::MAX, true).await.unwrap();
    assert_eq!(all.offsets, 0..1, "the others come from the next object");
    alone.stop().await;
}

#[tokio::test]
async fn the_archive_goes_on_after_a_deletion_and_after_it_was_taken_back() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let topic = alone.topic("orders", "-1").await;
    for timestamp in 1..=3 {
        alone.append(topic, timestamp).await;
    }
    let partition = alone.partition(topic);
    partition.set_aside(2, now_ms()).await.unwrap();
    let archived = async |start: i64, end: i64| {
        until("it is archived", async || {
            let extent = extent(&alone, topic, None).await;
            archive(&alone).await && extent.is_some_and(|extent| (extent.start, extent.end) == (start, end))
        })
        .await;
    };
    archived(2, 3).await;
    partition.undelete().await.unwrap();
    archived(0, 3).await;
    alone.append(topic, 4).await;
    archived(0, 4).await;
    assert_eq!(extent(&alone, topic, None).await, Some(all(4)));
    alone.stop().await;
}

#[tokio::test]
async fn what_the_cluster_deleted_long_ago_leaves_the_store_and_nothing_else() {
    const DAY_MS: i64 = 24 * 60 * 60 * 1000;
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (orders, old) = (alone.topic("orders", "-1").await, alone.topic("old", "-1").await);
    let (store, archived) = (alone.node().archive.store().await.unwrap(), &alone.node().archive);
    let image = alone.node().context.metadata.image();
    let cluster = image.cluster_id().unwrap();
    let kept = async |topic| {
        let segments = store.segments(cluster, topic, 0).await.unwrap();
        segments.iter().map(|segment| (segment.part.first, segment.part.end)).collect::<Vec<_>>()
    };
    for end in 1..=2 {
        for topic in [orders, old] {
            alone.append(topic, end).await;
            settle(&alone, topic).await;
        }
    }
    assert_eq!((kept(orders).await, kept(old).await), (vec![(0, 1), (1, 2)], vec![(0, 1), (1, 2)]));
    alone.partition(orders).propose_log_start(1).await.unwrap();
    let deleted = alone.node().context.metadata.image().topic("old").unwrap().clone();
    alone.node().topics.delete(&deleted, true, TEST_TIMEOUT).await.unwrap();
    assert!(archive(&alone).await, "the settings say that the topic is gone");

    let now = now_ms();
    assert_eq!(archived.clean(now).await, Ok(0), "it was only just deleted");
    assert_eq!(archived.clean(now + 6 * DAY_MS).await, Ok(0));
    assert_eq!(archived.clean(now + 7 * DAY_MS + 1000).await, Ok(3));
    assert_eq!((kept(orders).await, kept(old).await), (vec![(1, 2)], vec![]));
    assert_eq!(archived.clean(now + 30 * DAY_MS).await, Ok(0));
    assert_eq!(extent(&alone, orders, None).await, Some(Extent { start: 1, end: 2, missing: 0 }));
    assert!(settings::read(&store, cluster, None).await.unwrap().is_some());
    alone.stop().await;
}

#[tokio::test]
async fn a_missing_object_store_is_reported_and_does_not_block_producers() {
    let dir = tempfile::tempdir().unwrap();
    let missing = dir.path().join("not-mounted");
    let alone = TestNode::start(archived_in(&missing)).await;
    let topic = alone.topic("orders", "1").await;
    alone.append(topic, 0).await;
    assert!(!archive(&alone).await);
    until("it is reported", async || {
        alone.node().archive.report().is_some_and(|report| !report.trouble.is_empty())
    })
    .await;
    assert!(alone.node().archive.report().unwrap().behind_since_ms.is_some());
    alone.node().maintenance.enforce_retention().await.unwrap();
    assert_eq!(alone.partition(topic).bounds(), (0, 1), "the only copies stay");

    std::fs::create_dir(&missing).unwrap();
    let is_well = async || {
        alone
            .node()
            .archive
            .report()
            .is_some_and(|report| report.trouble.is_empty() && report.behind_since_ms.is_none())
    };
    until("it goes on by itself", is_well).await;
    alone.stop().await;
}

#[tokio::test]
async fn a_user_whose_password_was_changed_comes_back_with_both() {
    let alone = TestNode::start(|_| {}).await;
    let metadata = &alone.node().context.metadata;
    let old = ScramCredential::from_password(ScramMechanism::Sha256, "old", vec![7; 16], 4096).unwrap();
    let new = old.replaced("new", 0, i64::MAX).unwrap();
    let alter = async |changes| {
        let command = Command::AlterUsers { changes, hiding_key: HidingKey::new([0; 32]) };
        metadata.propose(command, TEST_TIMEOUT).await.unwrap();
    };
    let user = || "alice".to_owned();
    alter([old, new].map(|credential| UserChange::Set { user: user(), credential }).into()).await;
    let theirs = Settings::of(&metadata.image());
    alter(vec![UserChange::Remove { user: user(), mechanism: ScramMechanism::Sha256 }]).await;
    for command in access::changes(&metadata.image(), &theirs, Way::Add) {
        metadata.propose(command, TEST_TIMEOUT).await.unwrap();
    }
    assert_eq!(*metadata.image().users(), theirs.users);
    assert!(access::changes(&metadata.image(), &theirs, Way::Mirror).is_empty());
    alone.stop().await;
}

#[tokio::test]
async fn records_that_are_deleted_before_they_are_due_become_one_segment() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (archived, topic) = (&alone.node().archive, alone.topic("orders", "-1").await);
    for end in 1..=5 {
        alone.append(topic, end).await;
        until("it is archived", async || archive(&alone).await && is_current(&alone)).await;
        alone.partition(topic).propose_log_start(end).await.unwrap();
    }
    archived.sweep(now_ms() + 2 * SETTLES_MS).await.unwrap();
    let (store, image) = (archived.store().await.unwrap(), alone.node().context.metadata.image());
    let segments = store.segments(image.cluster_id().unwrap(), topic, 0).await.unwrap();
    assert_eq!(segments.iter().map(|one| one.part.first..one.part.end).collect::<Vec<_>>(), vec![0..5; 1]);
    alone.stop().await;
}

#[tokio::test]
async fn a_lost_segment_is_archived_again_from_the_disk() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (archived, topic) = (&alone.node().archive, alone.topic("orders", "-1").await);
    for timestamp in 1..=2 {
        alone.append(topic, timestamp).await;
        settle(&alone, topic).await;
    }
    let (store, image) = (archived.store().await.unwrap(), alone.node().context.metadata.image());
    let first = store.segments(image.cluster_id().unwrap(), topic, 0).await.unwrap().remove(0);
    store.delete(vec![first.object.name]).await.unwrap();
    assert_eq!(extent(&alone, topic, None).await, Some(Extent { start: 0, end: 2, missing: 1 }));
    archived.clean(now_ms()).await.unwrap();
    until("it is there again", async || extent(&alone, topic, None).await == Some(all(2))).await;
    alone.stop().await;
}

#[tokio::test]
async fn a_gap_of_more_offsets_than_an_entry_can_count_is_restored() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (node, topic) = (alone.node(), alone.topic("orders", "-1").await);
    alone.append(topic, 1).await;
    let partition = alone.partition(topic);
    partition.skip_to(partition.ready_term().unwrap(), 1 << 33).await.unwrap();
    alone.append(topic, 2).await;
    let is_archived =
        async || archive(&alone).await && extent(&alone, topic, None).await == Some(all((1 << 33) + 1));
    until("the log is archived", is_archived).await;

    let (from, new_name) = (Some("orders".into()), Some("copy".into()));
    let request = RestoreRequest { topic: from, new_name, ..RestoreRequest::default() };
    node.archive
        .clone()
        .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    let copy = || node.context.metadata.image().topic("copy").cloned();
    until("it is restored", async || copy().is_some_and(|it| it.partitions[0].restoring.is_none())).await;
    assert_eq!(content(&alone, copy().unwrap().id).await, content(&alone, topic).await);
    alone.stop().await;
}
