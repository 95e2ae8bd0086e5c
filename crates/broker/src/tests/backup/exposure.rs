//! Restores of topics that ACLs protect into a cluster that enforces none.

use chronik_admin_types::v1::{Hazard, RestoreRequest, Role};
use chronik_archive::settings;
use chronik_history::Consequences;
use chronik_metadata::Command;
use chronik_node::base::caller::Caller;

use super::{archive, archived_in, until};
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
