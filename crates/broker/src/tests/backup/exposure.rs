//! Restores of topics that ACLs protect into a cluster that enforces none.

use chronik_acl::{
    Binding, EVERY_PRINCIPAL, Operation, Pattern, PatternType, Permission, ResourceType, WILDCARD,
};
use chronik_admin_types::v1::{Hazard, PromoteRequest, RestoreRequest, Role};
use chronik_archive::settings;
use chronik_backup::standby::records::Followed;
use chronik_history::Consequences;
use chronik_metadata::Command;
use chronik_node::base::caller::Caller;

use super::{archive, archived_in, is_current, until};
use crate::tests::test_node::{TEST_TIMEOUT, TestNode};

async fn start(folder: &std::path::Path, enforces_acls: bool) -> TestNode {
    TestNode::start(|config| {
        archived_in(folder)(config);
        config.acl.enabled = enforces_acls;
    })
    .await
}

/// Creates a topic, waits until the archive has it, and returns the cluster's id.
async fn archived_topic(source: &TestNode, name: &str) -> String {
    source.append(source.topic(name, "-1").await, 1).await;
    let cluster = source.node().context.metadata.image().timeline().unwrap().to_owned();
    until("the topic is archived", async || {
        archive(source).await && {
            let store = source.node().archive.store().await.unwrap();
            let settings = settings::read(&store, &cluster, None).await.unwrap().unwrap_or_default();
            settings.topics.iter().any(|topic| topic.name == name)
        }
    })
    .await;
    cluster
}

#[tokio::test]
async fn an_open_cluster_gets_protected_topics_only_if_that_is_accepted() {
    let folder = tempfile::tempdir().unwrap();
    let source = start(folder.path(), true).await;
    let cluster = Some(archived_topic(&source, "pay").await);
    source.stop().await;
    for (follow, enforces_acls) in [(false, false), (true, false), (false, true)] {
        let target = start(folder.path(), enforces_acls).await;
        let restore = async |accept_exposure| {
            let request = RestoreRequest {
                cluster: cluster.clone(),
                follow,
                accept_exposure,
                ..RestoreRequest::default()
            };
            let (admin, consequences) = (Caller::unbound(Role::Admin), Consequences::default());
            let result =
                Box::pin(target.node().archive.clone().restore(request, &admin, &consequences)).await;
            (result, consequences.take_hazards())
        };
        let image = async || target.node().context.current_image().await.unwrap();
        if !enforces_acls {
            assert_eq!(restore(false).await.0.unwrap_err().code.as_str(), "exposure");
            let image = image().await;
            assert!(image.topic("pay").is_none() && image.following().is_none());
        }
        let (restored, hazards) = restore(!enforces_acls).await;
        restored.unwrap();
        assert_eq!(hazards.contains(&Hazard::Exposure), !enforces_acls);
        let image = image().await;
        assert!(image.topic("pay").is_some() && image.accepts_exposure() == follow);
        target.stop().await;
    }
}

#[tokio::test]
async fn an_open_standby_withholds_a_later_protected_topic() {
    let folder = tempfile::tempdir().unwrap();
    let source = start(folder.path(), true).await;
    let cluster = archived_topic(&source, "pay").await;
    let standby = start(folder.path(), false).await;
    let (context, archive) = (&standby.node().context, &standby.node().archive);
    // As if it had begun to follow before the topic existed.
    context.metadata.propose(Command::Follow { cluster: Some(cluster.clone()) }, TEST_TIMEOUT).await.unwrap();
    let is_reported =
        async || archive.report().is_some_and(|it| it.follow_trouble.contains("--accept-exposure"));
    until("the standby reports the topic", is_reported).await;
    assert!(context.metadata.image().topic("pay").is_none());

    let request = RestoreRequest {
        cluster: Some(cluster),
        follow: true,
        accept_exposure: true,
        ..RestoreRequest::default()
    };
    archive.clone().restore(request, &Caller::unbound(Role::Admin), &Consequences::default()).await.unwrap();
    until("the topic is copied", async || context.metadata.image().topic("pay").is_some()).await;
    standby.stop().await;
    source.stop().await;
}

/// The log end of the topic `pay`, once the node has it.
fn end(node: &TestNode) -> Option<i64> {
    let id = node.node().context.metadata.image().topic("pay")?.id;
    Some(node.find(id)?.bounds().1)
}

async fn follow(standby: &TestNode, cluster: &str, accept_exposure: bool) {
    let cluster = Some(cluster.to_owned());
    let request = RestoreRequest { cluster, follow: true, accept_exposure, ..RestoreRequest::default() };
    let (admin, consequences) = (Caller::unbound(Role::Admin), Consequences::default());
    Box::pin(standby.node().archive.clone().restore(request, &admin, &consequences)).await.unwrap();
}

/// Starts a source and an open standby. The source protects `pay` after its first record, and then archives a second.
async fn protected_later(folder: &std::path::Path) -> (TestNode, TestNode, String) {
    let source = start(folder, true).await;
    let bindings = vec![Binding {
        resource: Pattern { kind: ResourceType::Topic, name: "pay".into(), pattern: PatternType::Literal },
        principal: EVERY_PRINCIPAL.into(),
        host: WILDCARD.into(),
        operation: Operation::Read,
        permission: Permission::Allow,
    }];
    let metadata = &source.node().context.metadata;
    metadata.propose(Command::CreateAcls { bindings: bindings.clone() }, TEST_TIMEOUT).await.unwrap();
    let cluster = archived_topic(&source, "pay").await;
    let standby = start(folder, false).await;
    follow(&standby, &cluster, false).await;
    until("the first record is copied", async || end(&standby) == Some(1)).await;

    metadata.propose(Command::DeleteAcls { bindings }, TEST_TIMEOUT).await.unwrap();
    let (context, archived) = (&standby.node().context, &standby.node().archive);
    until("the standby stops the topic", async || {
        let image = context.metadata.image();
        image.topic("pay").unwrap().partitions[0].restoring.as_ref().unwrap().is_exposed
    })
    .await;
    source.append(metadata.image().topic("pay").unwrap().id, 2).await;
    until("it is archived", async || archive(&source).await && is_current(&source)).await;
    until("a round reports the partition", async || {
        Box::pin(archived.follow_records(&mut Followed::default())).await;
        archived
            .report()
            .is_some_and(|it| it.has_exposure && it.follow_trouble.contains("pay-0: copying has stopped"))
    })
    .await;
    assert_eq!(end(&standby), Some(1));
    (source, standby, cluster)
}

#[tokio::test]
async fn a_standby_stops_copying_a_topic_that_is_protected_later_until_that_is_accepted() {
    let folder = tempfile::tempdir().unwrap();
    let (source, standby, cluster) = Box::pin(protected_later(folder.path())).await;
    let (archived, forced) =
        (&standby.node().archive, PromoteRequest { force: true, ..PromoteRequest::default() });
    let preview = archived.check_promotion(&forced).await.unwrap_err();
    let rejected = archived.clone().promote(forced).await.unwrap_err();
    assert_eq!([preview.code.as_str(), rejected.code.as_str()], ["exposure"; 2]);

    follow(&standby, &cluster, true).await;
    until("the second record is copied", async || end(&standby) == Some(2)).await;
    standby.stop().await;
    source.stop().await;
}

#[tokio::test]
async fn a_promotion_without_the_archive_names_an_exposed_topic_and_does_not_copy_it() {
    let folder = tempfile::tempdir().unwrap();
    let (source, standby, _) = Box::pin(protected_later(folder.path())).await;
    source.stop().await;
    let request = PromoteRequest { force: true, without_archive: true, ..PromoteRequest::default() };
    let promoted = standby.node().archive.clone().promote(request).await.unwrap();
    assert!(promoted.obstacles.iter().any(|it| it.ends_with("their source: pay")), "{promoted:?}");
    assert_eq!((promoted.waiting, end(&standby)), (0, Some(1)));
    standby.stop().await;
}
