//! Single nodes that move, are cloned, or are replaced by their standby.

use std::path::Path;
use std::time::{Duration, SystemTime};

use chronik_admin_types::v1::{
    ChangedTimeline, CopyRole, PromoteRequest, Promoted, RestoreRequest, Role, TimelineRequest,
};
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use super::{archive, archived_in, until};
use crate::HostName;
use crate::tests::test_node::{TEST_TIMEOUT, TestNode, one_record};
use chronik_archive::{Object, names};
use chronik_cluster::now_ms;
use chronik_history::Consequences;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::ServiceError;

/// A node that has archived a record of the topic that is returned.
async fn original(store: &Path) -> (TestNode, Uuid) {
    let node = TestNode::start(archived_in(store)).await;
    let topic = node.topic("orders", "-1").await;
    node.append(topic, 1).await;
    until("the record is archived", async || archive(&node).await).await;
    (node, topic)
}

fn timeline(node: &TestNode) -> String {
    node.node().context.metadata.image().timeline().unwrap().to_owned()
}

async fn objects(node: &TestNode, timeline: &str) -> Vec<Object> {
    node.node().archive.store().await.unwrap().list(timeline).await.unwrap()
}

async fn resume(node: &TestNode, role: Option<CopyRole>) -> Result<ChangedTimeline, ServiceError> {
    node.node().archive.resume(TimelineRequest { role, ..TimelineRequest::default() }).await
}

/// Makes everything in a folder look as if it was written an hour ago.
fn age(folder: &Path) {
    for entry in std::fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let file = std::fs::File::open(entry.path()).unwrap();
        file.set_modified(SystemTime::now() - Duration::from_hours(1)).unwrap();
    }
}

fn elsewhere() -> HostName {
    HostName::Machine("elsewhere".into())
}

#[tokio::test]
async fn a_node_on_another_host_changes_nothing_in_the_store_until_it_is_said_to_have_moved() {
    let store = tempfile::tempdir().unwrap();
    let node = original(store.path()).await.0.restart_on(elsewhere()).await;
    let (name, service) = (timeline(&node), &node.node().archive);
    let before = objects(&node, &name).await;
    assert!(!archive(&node).await);
    assert!(service.erase().await.is_err() && service.sweep(now_ms()).await.is_err());
    assert!(service.clean(i64::MAX).await.is_err());
    assert!(service.report().unwrap().trouble.contains("backup resume --moved"));
    assert_eq!(resume(&node, None).await.unwrap_err().code.as_str(), "role_required");
    assert_eq!(objects(&node, &name).await, before);

    assert_eq!(resume(&node, Some(CopyRole::Moved)).await.unwrap(), ChangedTimeline::new(&name, true));
    let node = node.restart_on(elsewhere()).await;
    until("the decision outlasts a restart", async || archive(&node).await).await;
    assert_eq!(timeline(&node), name);
    node.stop().await;
}

#[tokio::test]
async fn a_clone_abandons_only_unused_timelines_of_its_own() {
    let store = tempfile::tempdir().unwrap();
    let node = original(store.path()).await.0;
    let (first, node) = (timeline(&node), node.restart_on(elsewhere()).await);
    let before = objects(&node, &first).await;
    let own = resume(&node, Some(CopyRole::Clone)).await.unwrap().timeline;
    let context = &node.node().context;
    assert!(context.metadata.image().timelines().location(context.id()).is_some());
    until("the clone archives", async || archive(&node).await).await;
    assert_eq!(resume(&node, Some(CopyRole::Moved)).await.unwrap_err().code.as_str(), "invalid_request");

    let (service, earlier) = (&node.node().archive, format!("{own}.1"));
    let settings = names::settings(&earlier, now_ms(), None);
    service.store().await.unwrap().write(&settings, Vec::new()).await.unwrap();
    for (name, code) in [(&first, "invalid_request"), (&earlier, "timeline_in_use")] {
        assert_eq!(
            service.abandon(name, Vec::new(), TimelineRequest::default()).await.unwrap_err().code.as_str(),
            code
        );
    }
    assert_eq!(objects(&node, &first).await, before);
    node.stop().await;
}

async fn standby_of(store: &Path) -> TestNode {
    let standby = TestNode::start(archived_in(store)).await;
    until("the standby has its own timeline", async || archive(&standby).await).await;
    let request = RestoreRequest { follow: true, ..RestoreRequest::default() };
    standby
        .node()
        .archive
        .clone()
        .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    standby
}

async fn promote(standby: &TestNode, force: bool) -> Result<Promoted, ServiceError> {
    standby.node().archive.clone().promote(PromoteRequest { force, ..PromoteRequest::default() }).await
}

async fn is_rejected(node: &TestNode, topic: Uuid) -> bool {
    until("the node leads", async || node.find(topic).is_some_and(|it| it.ready_term().is_some())).await;
    let appended =
        node.node().records.append_own(node.partition(topic).id(), one_record(2), TEST_TIMEOUT).await;
    appended.map_err(|failure| assert_eq!(failure.error, ResponseError::PolicyViolation)).is_err()
}

#[tokio::test]
async fn a_running_primary_prevents_a_promotion_unless_it_is_forced_and_then_stays_fenced() {
    let directory = tempfile::tempdir().unwrap();
    let (store, hidden) = (directory.path().join("store"), directory.path().join("hidden"));
    std::fs::create_dir(&store).unwrap();
    let (primary, topic) = original(&store).await;
    let standby = standby_of(&store).await;
    let work = async {
        loop {
            assert!(!is_rejected(&primary, topic).await);
            archive(&primary).await;
        }
    };
    let refusal = tokio::select! { result = promote(&standby, false) => result.unwrap_err(), () = work => unreachable!() };
    assert_eq!(refusal.code.as_str(), "primary_active");

    let promoted = promote(&standby, true).await.unwrap();
    assert!(promoted.fenced && promoted.primary_was_active);
    standby.stop().await;
    until("the primary reads the fence", async || {
        archive(&primary).await && is_rejected(&primary, topic).await
    })
    .await;
    let is_recorded = async || !primary.node().context.metadata.image().timelines().fences().is_empty();
    until("the fence is recorded", is_recorded).await;

    std::fs::rename(&store, &hidden).unwrap();
    let primary = primary.restart().await;
    assert!(is_rejected(&primary, topic).await);
    assert!(primary.node().archive.lift_fences(TimelineRequest::default()).await.unwrap().changed);
    assert!(!is_rejected(&primary, topic).await, "an unreachable store fences nothing");
    std::fs::rename(&hidden, &store).unwrap();
    let primary = primary.restart().await;
    assert!(!is_rejected(&primary, topic).await, "the object of a lifted fence has no effect");
    primary.stop().await;
}

#[tokio::test]
async fn a_clone_of_the_standby_leaves_no_fence() {
    let store = tempfile::tempdir().unwrap();
    let (primary, topic) = original(store.path()).await;
    let clone = standby_of(store.path()).await.restart_on(elsewhere()).await;
    assert!(promote(&clone, true).await.unwrap().fence_error.unwrap().contains("may be a clone"));
    let primary = primary.restart().await;
    assert!(!is_rejected(&primary, topic).await);
    clone.stop().await;
    primary.stop().await;
}

#[tokio::test]
async fn a_primary_that_returns_after_a_promotion_accepts_no_record() {
    let store = tempfile::tempdir().unwrap();
    let (primary, topic) = original(store.path()).await;
    let standby = standby_of(store.path()).await;
    primary.node().context.tasks.stop().await;
    age(&store.path().join(names::claim_folder(&timeline(&primary))));
    let promoted = promote(&standby, false).await.unwrap();
    assert!(promoted.fenced && !promoted.primary_was_active);
    let primary = primary.restart().await;
    assert!(primary.node().context.is_fenced() && is_rejected(&primary, topic).await);
    standby.stop().await;
    primary.stop().await;
}
