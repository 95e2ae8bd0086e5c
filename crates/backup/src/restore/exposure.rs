//! Finds the archived topics that would be [open](chronik_node::data::exposure) here.
//!
//! Must never: let a key expose records that it may not read.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::Forbidden;
use chronik_admin_types::v1::RestoreRequest;
use chronik_archive::Store;
use chronik_archive::settings::{self, Settings};
use chronik_metadata::Command;
use chronik_node::base::caller::Requester;

use super::{TIMEOUT, lost};
use crate::Archive;
use chronik_node::base::errors::{ErrorKind, ServiceError};
use chronik_node::data::exposure::{can_store_acceptance, protection, reject};

const FLAG: &str = "--accept-exposure";

impl Archive {
    /// Rejects a restore of these topics, each with its new name, if it exposes any and has not accepted that.
    pub(super) fn check_exposure<'n>(
        &self,
        request: &RestoreRequest,
        by: &Requester,
        (cluster, theirs): (&str, &Settings),
        topics: impl Iterator<Item = (&'n str, &'n str)>,
    ) -> Result<(), ServiceError> {
        let (image, own) = (self.context.metadata.image(), protection(&self.context));
        // The operator has already decided on the protection of the cluster's own topics.
        let there = if image.shares_id_with(cluster) {
            own.readers(image.acls().iter().chain(&theirs.acls))
        } else {
            theirs.protection().readers(&theirs.acls)
        };
        let restores_acls = request.topic.is_none() && by.is_admin;
        let here = own.readers(image.acls().iter().chain(theirs.acls.iter().filter(|_| restores_acls)));
        let exposed: Vec<_> = topics
            .filter(|(original, copy)| here.exposes(copy, &there, original))
            .map(|(_, copy)| copy)
            .collect();
        if !request.accept_exposure {
            return reject(&self.context, &exposed, FLAG);
        }
        if exposed.is_empty() || by.may_read_records() {
            return Ok(());
        }
        let detail = format!("{FLAG} requires the right records:read, which the key {} lacks", by.key_id);
        Err(ServiceError::new(ErrorKind::Forbidden, Forbidden, detail, "use a key with the role admin"))
    }

    /// Rejects becoming the standby of a cluster whose topics would be open here.
    pub(super) async fn check_standby_exposure(
        &self,
        store: &Store,
        cluster: &str,
    ) -> Result<(), ServiceError> {
        let theirs = settings::read(store, cluster, None).await.map_err(|e| lost(&e))?.unwrap_or_default();
        reject(&self.context, &self.exposed_by_standby(&theirs), FLAG)
    }

    /// Lets this standby copy all topics, including those that are created or protected later.
    pub(super) async fn accept_standby_exposure(&self) -> Result<(), ServiceError> {
        if can_store_acceptance(&self.context) {
            self.context.metadata.propose(Command::AcceptExposure, TIMEOUT).await?;
        }
        Ok(())
    }

    /// The topics that this standby must not create, and the obstacle to report.
    pub(crate) fn withheld_by_standby<'s>(
        &self,
        theirs: &'s Settings,
    ) -> (BTreeSet<&'s str>, Option<String>) {
        if self.context.metadata.image().accepts_exposure() || !can_store_acceptance(&self.context) {
            return (BTreeSet::new(), None);
        }
        let exposed = self.exposed_by_standby(theirs);
        let rejection =
            reject(&self.context, &exposed, "chronikctl restore --all --follow --accept-exposure").err();
        (BTreeSet::from_iter(exposed), rejection.map(|error| format!("{}; {}", error.message, error.remedy)))
    }

    /// A standby has the ACLs of the cluster that it follows.
    fn exposed_by_standby<'s>(&self, theirs: &'s Settings) -> Vec<&'s str> {
        let [here, there] =
            [protection(&self.context), theirs.protection()].map(|it| it.readers(&theirs.acls));
        let names = theirs.topics.iter().filter(|topic| !topic.internal).map(|topic| topic.name.as_str());
        names.filter(|name| here.exposes(name, &there, name)).collect()
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{Hazard, Right};
    use chronik_history::destructive::collect;

    use super::*;
    use crate::test_node::TestNode;
    use crate::tests::{archive, archived_in, until};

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

    fn admin() -> Requester {
        Requester { is_admin: true, rights: [Right::ReadRecords].into(), ..Requester::default() }
    }

    #[tokio::test]
    async fn an_open_cluster_gets_protected_topics_only_if_that_is_accepted() {
        let folder = tempfile::tempdir().unwrap();
        let source = start(folder.path(), true).await;
        let cluster = Some(archived_topic(&source, "pay").await);
        source.stop().await;
        for (follow, enforces_acls) in [(false, false), (true, false), (false, true)] {
            let target = start(folder.path(), enforces_acls).await;
            let restore = |accept_exposure| {
                let request = RestoreRequest {
                    cluster: cluster.clone(),
                    follow,
                    accept_exposure,
                    ..RestoreRequest::default()
                };
                collect(Box::pin(target.node().archive.clone().restore(request, admin())))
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
        context.metadata.propose(Command::Follow { cluster: Some(cluster.clone()) }, TIMEOUT).await.unwrap();
        let is_reported = async || archive.standby_errors.lock().values().any(|it| it.contains(FLAG));
        until("the standby reports the topic", is_reported).await;
        assert!(context.metadata.image().topic("pay").is_none());

        let request = RestoreRequest {
            cluster: Some(cluster),
            follow: true,
            accept_exposure: true,
            ..RestoreRequest::default()
        };
        archive.clone().restore(request, admin()).await.unwrap();
        until("the topic is copied", async || context.metadata.image().topic("pay").is_some()).await;
        standby.stop().await;
        source.stop().await;
    }
}
