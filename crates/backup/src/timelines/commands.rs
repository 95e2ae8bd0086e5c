//! The operator's decisions about timelines.

use chronik_admin_types::ErrorCode::{
    ArchiveIncomplete, InvalidRequest, RoleRequired, TimelineInUse, UnknownCluster,
};
use chronik_admin_types::v1::{ChangedTimeline, CopyRole, TimelineRequest};
use chronik_util::nearest;

use crate::Archive;
use chronik_archive::Store;
use chronik_archive::gc::expired::store_time_ms;
use chronik_archive::timelines::{self, IN_USE_MS};
use chronik_cluster::now_ms;
use chronik_metadata::Command;
use chronik_metadata::timelines::{Fork, TimelineChange, cluster_id_of, owner_of};
use chronik_node::base::errors::{ServiceError, TIMEOUT, conflict, listed, shortened, unknown};

impl Archive {
    /// Resumes paused archiving: in the same timeline if the cluster has only moved, and otherwise in a new one.
    pub async fn resume(&self, request: TimelineRequest) -> Result<ChangedTimeline, ServiceError> {
        let (store, image) = (self.store_for_operators().await?, self.context.current_image().await?);
        let current = image.timeline().unwrap_or_default();
        // The command may arrive before this node's first round.
        let checked = self.check_claims(&store, current).await;
        let (is_confirmed, fork) = (self.check_location().await?, self.fork());
        if fork.is_none() {
            checked?;
        }
        let role = match (fork, request.role) {
            (None, Some(CopyRole::Moved)) if is_confirmed && owner_of(current) != cluster_id_of(current) => {
                let detail = format!("this cluster already archives as a clone, in timeline {current}");
                let hint = "it needs no further decision; delete the folder of the earlier timeline from the store yourself";
                return Err(conflict(InvalidRequest, detail, hint));
            }
            (None, _) if is_confirmed => return Ok(ChangedTimeline::new(current, false)),
            (Some(Fork::Clone), Some(CopyRole::Moved)) => {
                return Err(conflict(
                    InvalidRequest,
                    "this cluster was marked as a clone",
                    "leave out --moved",
                ));
            }
            (_, Some(role)) => role,
            (Some(Fork::Clone | Fork::SuspectedClone), None) => CopyRole::Clone,
            (Some(_), None) if is_confirmed => CopyRole::Moved,
            (_, None) => {
                let detail = "this cluster runs on other hosts or directories than the one that has written the archive";
                let hint = "add --moved if it has replaced that cluster, or --clone if it is a copy";
                return Err(conflict(RoleRequired, detail, hint));
            }
        };
        match (fork, role) {
            (None, CopyRole::Moved) => {
                if !request.dry_run {
                    self.writer.location.confirm();
                    // The first claim records the location, and the other nodes take over the decision from this one.
                    self.own_store().await?;
                }
                return Ok(ChangedTimeline::new(current, true));
            }
            (Some(Fork::SuspectedClone), CopyRole::Moved) => {
                self.check_unused(&store, current, current).await?;
            }
            _ => {}
        }
        let diverge = TimelineChange::Diverge(fork.unwrap_or(Fork::SuspectedClone));
        self.decide(current, diverge, request.dry_run).await?;
        let begun = self.begin_timeline(current, role == CopyRole::Clone, request.dry_run);
        let planned = begun.await?;
        let after = self.context.current_image().await?;
        Ok(ChangedTimeline::new(after.timeline().filter(|_| !request.dry_run).unwrap_or(&planned), true))
    }

    /// Lets retention and purges delete from another timeline of this cluster, unless the current one lacks records of
    /// the `incomplete` partitions.
    pub async fn abandon(
        &self,
        name: &str,
        incomplete: Vec<String>,
        request: TimelineRequest,
    ) -> Result<ChangedTimeline, ServiceError> {
        let (store, image) = (self.store_for_operators().await?, self.context.current_image().await?);
        let all = timelines::restorable(&store, image.timeline()).await?;
        let all: Vec<&str> = all.iter().map(String::as_str).collect();
        if !all.contains(&name) {
            let detail = format!("timeline '{}' is not in the archive", shortened(name));
            return Err(unknown(UnknownCluster, detail, nearest(name, &all), "chronikctl backup list"));
        }
        let Some(current) = image.timeline().filter(|current| *current != name && image.owns_timeline(name))
        else {
            let detail = format!(
                "{name} is this cluster's current timeline, or belongs to another cluster, such as its original or a clone"
            );
            let hint = "choose an earlier timeline of this cluster: see chronikctl backup list";
            return Err(conflict(InvalidRequest, detail, hint));
        };
        if let Some(partitions) = listed(incomplete) {
            let detail = format!("the current timeline lacks records of {partitions}, which {name} may have");
            let hint = format!(
                "restore these topics with --cluster-id {name} if you need the records; then trim or delete the originals"
            );
            return Err(conflict(ArchiveIncomplete, detail, hint));
        }
        let store = self.own_store().await?;
        let last_write_ms = self.check_unused(&store, current, name).await?;
        let earlier = image.timelines().earlier().iter().find(|one| one.name == name);
        let is_new = earlier.and_then(|one| one.ended_ms) < Some(last_write_ms);
        if is_new {
            let change = TimelineChange::Abandon { name: name.to_owned(), now_ms: now_ms(), last_write_ms };
            self.decide(current, change, request.dry_run).await?;
        }
        Ok(ChangedTimeline::new(name, is_new))
    }

    /// Fails if a cluster has recently written to the timeline `name`. Returns the time of its last write.
    async fn check_unused(&self, store: &Store, current: &str, name: &str) -> Result<i64, ServiceError> {
        let store_ms = store_time_ms(store, current, (self.context.new_id)()).await?;
        let last_write_ms = timelines::last_write_ms(store, name).await?;
        if store_ms < last_write_ms + IN_USE_MS {
            let detail =
                format!("a cluster has written to timeline {name} in the last {} s", IN_USE_MS / 1000);
            return Err(conflict(TimelineInUse, detail, "if that cluster is gone, try again in a minute"));
        }
        Ok(last_write_ms)
    }

    pub(super) async fn decide(
        &self,
        current: &str,
        change: TimelineChange,
        dry_run: bool,
    ) -> Result<(), ServiceError> {
        let command = Command::ChangeTimelines { current: current.to_owned(), change };
        self.context.metadata.image().check_level(&command)?;
        if !dry_run {
            self.context.metadata.propose(command, TIMEOUT).await?;
        }
        Ok(())
    }
}
