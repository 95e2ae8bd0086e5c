//! Two nodes, each a cluster of its own. The directory of the first one is copied to that of the second one, as a bucket to another region.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use chronik_admin_types::ErrorCode::ArchiveIncomplete;
use chronik_admin_types::v1::{PromoteRequest, RestoreRequest, Role};
use kafka_protocol::error::ResponseError;
use tempfile::TempDir;
use uuid::Uuid;

use super::{archive, archived_in, assert_epoch_ends, content, is_current, raise_epoch, until};
use crate::tests::test_node::{TEST_TIMEOUT, TestNode, one_record};
use chronik_backup::standby::primary::PrimaryState;
use chronik_backup::standby::records::Followed;
use chronik_history::Consequences;
use chronik_log::BatchBuilder;
use chronik_log::batch::PREFIX_LEN;
use chronik_metadata::Command;
use chronik_node::base::caller::Caller;

/// The id that a topic has in the standby.
fn own(standby: &TestNode, topic: &str) -> Option<Uuid> {
    standby.node().context.metadata.image().topic(topic).map(|topic| topic.id)
}

/// Copies what is new, except objects that are late.
fn copy(from: &Path, to: &Path, is_late: &dyn Fn(&Path) -> bool) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let (path, name) = entry.map(|entry| (entry.path(), entry.file_name())).unwrap();
        let copied = to.join(name);
        if path.is_dir() {
            copy(&path, &copied, is_late);
        } else if !copied.exists() && !is_late(&path) {
            let half = copied.with_extension("half");
            match std::fs::copy(&path, &half) {
                Ok(_) => std::fs::rename(half, copied).unwrap(),
                // The running cluster has renamed or deleted it since the listing.
                Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::NotFound),
            }
        }
    }
}

struct Regions {
    lead: TempDir,
    standby: TempDir,
}

impl Regions {
    fn copy(&self) {
        copy(self.lead.path(), self.standby.path(), &|_| false);
    }

    fn tails(&self) -> BTreeSet<PathBuf> {
        let clusters = std::fs::read_dir(self.lead.path()).unwrap();
        let tails =
            clusters.filter_map(|cluster| std::fs::read_dir(cluster.unwrap().path().join("tail")).ok());
        tails.flatten().map(|tail| tail.unwrap().path()).collect()
    }
}

async fn follows(regions: &Regions, standby: &TestNode, lead: &TestNode, topic: &str, theirs: Uuid) {
    until("the standby has the same records", async || {
        archive(lead).await;
        regions.copy();
        let Some(own) = own(standby, topic).filter(|own| standby.find(*own).is_some()) else { return false };
        let (own, theirs) = (content(standby, own).await, content(lead, theirs).await);
        own == theirs
    })
    .await;
}

#[tokio::test]
async fn a_standby_follows_until_it_is_promoted_and_goes_on_from_there() {
    let regions = Regions { lead: tempfile::tempdir().unwrap(), standby: tempfile::tempdir().unwrap() };
    let lead = TestNode::start(archived_in(regions.lead.path())).await;
    let orders = lead.topic("orders", "-1").await;
    lead.append(orders, 1).await;
    assert!(
        lead.node()
            .consumer_groups
            .put_offsets("billing", vec![("orders".into(), 0, 1000, String::new())], false)
            .await
    );
    until("it is archived", async || archive(&lead).await && is_current(&lead)).await;

    regions.copy();
    let standby = TestNode::start(archived_in(regions.standby.path())).await;
    let cluster = lead.node().context.metadata.image().cluster_id().map(ToOwned::to_owned);
    let request = RestoreRequest { cluster: cluster.clone(), follow: true, ..RestoreRequest::default() };
    standby
        .node()
        .archive
        .clone()
        .restore(request.clone(), &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    assert_eq!(standby.node().context.metadata.image().following(), cluster.as_deref());
    follows(&regions, &standby, &lead, "orders", orders).await;
    let epoch = raise_epoch(&lead, orders, 300).await;
    lead.append(orders, 2).await;
    follows(&regions, &standby, &lead, "orders", orders).await;
    let copied = own(&standby, "orders").unwrap();
    until("the epoch follows", async || standby.partition(copied).applied_term() as i32 > epoch).await;
    assert_epoch_ends(&standby, copied, epoch, 2);

    // An object that is late is waited for.
    let known = regions.tails();
    lead.append(orders, 2).await;
    until("it is archived", async || archive(&lead).await && is_current(&lead)).await;
    let late: BTreeSet<_> = regions.tails().difference(&known).cloned().collect();
    lead.append(orders, 2).await;
    until("it is archived", async || archive(&lead).await && is_current(&lead)).await;
    copy(regions.lead.path(), regions.standby.path(), &|path| late.contains(path));
    until("the gap is reported", async || {
        standby
            .node()
            .archive
            .report()
            .is_some_and(|report| report.follow_trouble.contains("offsets 2 to 2 are missing"))
    })
    .await;
    assert_eq!(standby.partition(own(&standby, "orders").unwrap()).bounds().1, 2);
    // A promotion without the archive would continue there, so no offset may be greater.
    standby.node().archive.follow_offsets(cluster.as_deref().unwrap(), false, &mut Vec::new()).await.unwrap();
    let billing = standby.node().consumer_groups.describe_group("billing", &Caller::node()).await.unwrap();
    assert_eq!(billing.partitions[0].committed, 2);
    follows(&regions, &standby, &lead, "orders", orders).await;

    // What changes there changes here.
    let later = lead.topic("later", "-1").await;
    lead.append(later, 3).await;
    let changes = [("retention.ms".to_owned(), Some("86400000000".to_owned()))].into();
    let command = Command::AlterTopic { topic: orders, total: 2, changes, unavailable: [].into() };
    lead.node().topics.change(command, false, TEST_TIMEOUT, &Consequences::default()).await.unwrap();
    follows(&regions, &standby, &lead, "later", later).await;
    let image = || standby.node().context.metadata.image();
    until("the settings follow", async || {
        image()
            .topic("orders")
            .is_some_and(|topic| topic.partitions.len() == 2 && topic.config["retention.ms"] == "86400000000")
    })
    .await;

    let rejected = standby
        .node()
        .archive
        .clone()
        .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap_err();
    assert_eq!(rejected.code.as_str(), "standby");
    let group = standby.partition(own(&standby, "orders").unwrap()).id();
    let produce = async || {
        let records = one_record(4);
        let appended = standby.node().records.append_own(group, records, TEST_TIMEOUT).await;
        appended.map(|appended| appended.base_offset).map_err(|failure| failure.error)
    };
    assert_eq!(produce().await, Err(ResponseError::PolicyViolation));
    let forced = PromoteRequest { force: true, ..PromoteRequest::default() };
    let promoted = standby.node().archive.clone().promote(forced).await.unwrap();
    assert!(!promoted.fenced && promoted.fence_error.unwrap().contains("is replicated from it"));
    assert_eq!((promoted.groups, promoted.waiting), (1, 0));
    assert_eq!(produce().await, Ok(4));
    assert_epoch_ends(&standby, copied, epoch, 4);
    lead.append(orders, 5).await;
    assert!(archive(&lead).await);
    let described = standby.node().consumer_groups.describe_group("billing", &Caller::node()).await.unwrap();
    let committed: Vec<_> = described.partitions.iter().map(|one| one.committed).collect();
    assert_eq!(committed, [4], "no offset is behind the records that were archived");
    let again = standby
        .node()
        .archive
        .clone()
        .promote(PromoteRequest { without_archive: true, ..PromoteRequest::default() })
        .await;
    assert_eq!(again.unwrap_err().code.as_str(), "not_a_standby");
    assert_eq!(
        standby.partition(own(&standby, "orders").unwrap()).bounds(),
        (0, 5),
        "nothing comes from there"
    );
    standby.stop().await;
    lead.stop().await;
}

#[tokio::test]
async fn a_standby_continues_from_a_log_start_within_a_batch() {
    let regions = Regions { lead: tempfile::tempdir().unwrap(), standby: tempfile::tempdir().unwrap() };
    let lead = TestNode::start(archived_in(regions.lead.path())).await;
    let orders = lead.topic("orders", "-1").await;
    lead.append(orders, 1).await;
    until("it is archived", async || archive(&lead).await && is_current(&lead)).await;
    regions.copy();
    let standby = TestNode::start(archived_in(regions.standby.path())).await;
    let cluster = lead.node().context.metadata.image().cluster_id().map(ToOwned::to_owned);
    let request = RestoreRequest { cluster, follow: true, ..RestoreRequest::default() };
    standby
        .node()
        .archive
        .clone()
        .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    follows(&regions, &standby, &lead, "orders", orders).await;

    let batch = |values: &[u8]| {
        let mut builder = BatchBuilder::new();
        for value in values {
            builder.push(2, None, Some(&[*value]));
        }
        builder.finish().unwrap()
    };
    let copied = own(&standby, "orders").unwrap();
    let (original, follower) = (lead.partition(orders), standby.partition(copied));
    original.restore(original.ready_term().unwrap(), 1, vec![vec![batch(b"abc")]]).await.unwrap();
    original.propose_log_start(2).await.unwrap();
    // The standby does this when the log start reaches it before the batch.
    follower.skip_to(follower.ready_term().unwrap(), 2).await.unwrap();
    follower.propose_log_start(2).await.unwrap();
    until("the standby has the rest of the batch", async || {
        archive(&lead).await;
        regions.copy();
        follower.bounds() == (2, 4)
    })
    .await;
    assert!(content(&standby, copied).await.1.ends_with(&batch(b"bc")[PREFIX_LEN..]));
    standby.stop().await;
    lead.stop().await;
}

#[tokio::test]
async fn a_standby_names_a_gap_and_skips_it_only_once_that_is_accepted() {
    let regions = Regions { lead: tempfile::tempdir().unwrap(), standby: tempfile::tempdir().unwrap() };
    let lead = TestNode::start(archived_in(regions.lead.path())).await;
    let orders = lead.topic("orders", "-1").await;
    let mut tails = Vec::new();
    for timestamp in 0..3 {
        lead.append(orders, timestamp).await;
        until("it is archived", async || archive(&lead).await && is_current(&lead)).await;
        tails.push(regions.tails());
    }
    let cluster = lead.node().context.metadata.image().cluster_id().map(ToOwned::to_owned);
    lead.stop().await;
    copy(regions.lead.path(), regions.standby.path(), &|path| {
        tails[1].contains(path) && !tails[0].contains(path)
    });
    let standby = TestNode::start(archived_in(regions.standby.path())).await;
    let archived = &standby.node().archive;
    let follow = async |accept_loss| {
        let request = RestoreRequest {
            cluster: cluster.clone(),
            follow: true,
            accept_loss,
            ..RestoreRequest::default()
        };
        archived
            .clone()
            .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
            .await
            .unwrap()
            .warnings
    };
    let gap = ["the archive has lost records of orders-0: offsets 1 to 1 are missing"];
    assert_eq!(follow(false).await, gap);
    until("it waits", async || !archived.report().unwrap().gaps.is_empty()).await;
    let follower = standby.partition(own(&standby, "orders").unwrap());
    assert_eq!(follower.bounds(), (0, 1));
    let verified = archived.verify("orders", 0..1, 0, &Caller::node()).await.unwrap();
    assert_eq!((verified.records, verified.missing), (2, 1), "it verifies the archive that it follows");
    let forced = PromoteRequest { force: true, ..PromoteRequest::default() };
    let preview = archived.check_promotion(&forced).await.unwrap_err();
    let rejected = archived.clone().promote(forced.clone()).await.unwrap_err();
    assert_eq!(
        [preview, rejected].map(|it| (it.code, it.message == gap[0])),
        [(ArchiveIncomplete, true), (ArchiveIncomplete, true)]
    );
    archived.check_promotion(&PromoteRequest { accept_loss: true, ..forced.clone() }).await.unwrap();

    assert_eq!(follow(true).await, gap);
    archived.check_promotion(&forced).await.unwrap();
    until("it continues", async || follower.bounds() == (0, 3)).await;
    assert_eq!(archived.report().unwrap().gaps, []);
    standby.stop().await;
}

#[tokio::test]
async fn a_promoted_partition_lacks_what_was_archived_after_the_promotion_had_examined_it() {
    let regions = Regions { lead: tempfile::tempdir().unwrap(), standby: tempfile::tempdir().unwrap() };
    let lead = TestNode::start(archived_in(regions.lead.path())).await;
    let orders = lead.topic("orders", "-1").await;
    let append = async || {
        lead.append(orders, 1).await;
        until("it is archived", async || archive(&lead).await && is_current(&lead)).await;
        regions.copy();
    };
    append().await;
    let standby = TestNode::start(archived_in(regions.standby.path())).await;
    let (archived, metadata) = (&standby.node().archive, &standby.node().context.metadata);
    let cluster = lead.node().context.metadata.image().cluster_id().map(ToOwned::to_owned);
    let request = RestoreRequest { cluster, follow: true, ..RestoreRequest::default() };
    archived
        .clone()
        .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    follows(&regions, &standby, &lead, "orders", orders).await;
    let follower = standby.partition(own(&standby, "orders").unwrap());

    let examine = async {
        append().await;
        append().await;
        archived.follow_records(&mut Followed::default()).await;
        follower.bounds()
    };
    assert_eq!(archived.while_suspended(Box::pin(examine)).await.unwrap(), (0, 1));
    let promote = Command::Promote { aborted: Vec::new(), max_ends: vec![(follower.id(), 2)] };
    metadata.propose(promote, TEST_TIMEOUT).await.unwrap();
    until("it accepts writes", async || metadata.image().restores().next().is_none()).await;
    assert_eq!(follower.bounds(), (0, 2));
    standby.stop().await;
    lead.stop().await;
}

#[tokio::test]
async fn a_primary_that_is_silent_in_a_replicated_store_may_be_running() {
    let regions = Regions { lead: tempfile::tempdir().unwrap(), standby: tempfile::tempdir().unwrap() };
    let lead = TestNode::start(archived_in(regions.lead.path())).await;
    lead.append(lead.topic("orders", "-1").await, 1).await;
    until("it is archived", async || archive(&lead).await && is_current(&lead)).await;
    let cluster = lead.node().context.metadata.image().cluster_id().unwrap().to_owned();
    lead.stop().await;
    regions.copy();
    for (store, may_be_running) in [(&regions.lead, false), (&regions.standby, true)] {
        let standby = TestNode::start(archived_in(store.path())).await;
        let silent = PrimaryState::Silent(i64::MAX);
        assert_eq!(standby.node().archive.fence_primary(&cluster, silent).await.was_active, may_be_running);
        standby.stop().await;
    }
}
