//! Finds the archived topics that would be [open](chronik_node::data::exposure) here.
//!
//! Must never: let a key expose records that it may not read.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::Forbidden;
use chronik_admin_types::v1::RestoreRequest;
use chronik_archive::Store;
use chronik_archive::settings::{self, Settings};
use chronik_archive::standby::followed;
use chronik_metadata::Command;
use chronik_node::base::caller::Caller;

use super::TIMEOUT;
use crate::Archive;
use chronik_node::base::errors::{ErrorKind, ServiceError};
use chronik_node::data::exposure::{can_store_acceptance, protection, reject};

const FLAG: &str = "--accept-exposure";
const STANDBY_ACCEPTANCE: &str = "chronikctl restore --all --follow --accept-exposure";

impl Archive {
    /// Rejects a restore of these topics, each with its new name, if it exposes any and has not accepted that.
    pub(super) fn check_exposure<'n>(
        &self,
        request: &RestoreRequest,
        caller: &Caller,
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
        let restores_acls = request.topic.is_none() && caller.is_admin();
        let here = own.readers(image.acls().iter().chain(theirs.acls.iter().filter(|_| restores_acls)));
        let exposed: Vec<_> = topics
            .filter(|(original, copy)| here.exposes(copy, &there, original))
            .map(|(_, copy)| copy)
            .collect();
        if !request.accept_exposure {
            return reject(&self.context, &exposed, FLAG);
        }
        if exposed.is_empty() || caller.may_read_records() {
            return Ok(());
        }
        let detail = format!("{FLAG} requires the right records:read, which the key {} lacks", caller.key_id);
        Err(ServiceError::new(ErrorKind::Forbidden, Forbidden, detail, "use a key with the role admin"))
    }

    /// Rejects becoming the standby of a cluster whose topics would be open here.
    pub(super) async fn check_standby_exposure(
        &self,
        store: &Store,
        cluster: &str,
    ) -> Result<(), ServiceError> {
        let theirs = settings::read(store, cluster, None).await?.unwrap_or_default();
        reject(&self.context, &self.exposed_by_standby(&theirs), FLAG)
    }

    /// Lets this standby copy all topics, including those that are created or protected later.
    pub(super) async fn accept_standby_exposure(&self) -> Result<(), ServiceError> {
        if can_store_acceptance(&self.context) {
            self.context.metadata.propose(Command::AcceptExposure, TIMEOUT).await?;
        }
        Ok(())
    }

    /// The topics that this standby must not copy, and the obstacle to report.
    pub(crate) fn withheld_by_standby<'s>(
        &self,
        theirs: &'s Settings,
    ) -> (BTreeSet<&'s str>, Option<String>) {
        if self.context.metadata.image().accepts_exposure() || !can_store_acceptance(&self.context) {
            return (BTreeSet::new(), None);
        }
        let exposed = self.exposed_by_standby(theirs);
        let obstacle = reject(&self.context, &exposed, STANDBY_ACCEPTANCE)
            .err()
            .map(|error| format!("{}; their records are not copied; {}", error.message, error.remedy));
        (BTreeSet::from_iter(exposed), obstacle)
    }

    /// Records for the partitions' leaders which of the followed topics are `withheld`, if that has changed.
    pub(crate) async fn mark_exposed(
        &self,
        cluster: &str,
        theirs: &Settings,
        withheld: &BTreeSet<&str>,
    ) -> Result<(), ServiceError> {
        let image = self.context.metadata.image();
        let (followed, mut partitions) = (followed(&image, cluster), Vec::new());
        for topic in &theirs.topics {
            let is_exposed = withheld.contains(topic.name.as_str());
            let own = followed.get(&topic.id).into_iter().flat_map(|own| &own.partitions);
            let changed =
                own.filter(|it| it.restoring.as_ref().is_some_and(|from| from.is_exposed != is_exposed));
            partitions.extend(changed.map(|it| (it.group, is_exposed)));
        }
        if !partitions.is_empty() {
            self.context.metadata.propose(Command::MarkExposed { partitions }, TIMEOUT).await?;
        }
        Ok(())
    }

    /// Rejects a promotion if the standby has topics whose last records it must not copy.
    pub(crate) fn check_promotion_exposure(
        &self,
        cluster: &str,
        theirs: &Settings,
    ) -> Result<(), ServiceError> {
        let (image, (withheld, _)) = (self.context.metadata.image(), self.withheld_by_standby(theirs));
        let own = followed(&image, cluster).into_values().map(|topic| topic.name.as_str());
        let exposed: Vec<_> = own.filter(|name| withheld.contains(name)).collect();
        reject(&self.context, &exposed, STANDBY_ACCEPTANCE)
    }

    /// A standby has the ACLs of the cluster that it follows.
    fn exposed_by_standby<'s>(&self, theirs: &'s Settings) -> Vec<&'s str> {
        let [here, there] =
            [protection(&self.context), theirs.protection()].map(|it| it.readers(&theirs.acls));
        let names = theirs.topics.iter().filter(|topic| !topic.internal).map(|topic| topic.name.as_str());
        names.filter(|name| here.exposes(name, &there, name)).collect()
    }
}
