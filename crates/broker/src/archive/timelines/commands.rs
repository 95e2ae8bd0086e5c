//! The operator's decisions about timelines.

use chronik_admin_types::v1::{ChangedTimeline, TimelineRequest};
use chronik_common::nearest;

use crate::archive::Archive;
use crate::archive::restore::lost;
use crate::base::errors::{ServiceError, TIMEOUT, conflict, listed, shortened, unknown};
use chronik_archive::gc::expired::store_time_ms;
use chronik_archive::timelines::{self, IN_USE_MS};
use chronik_cluster::now_ms;
use chronik_metadata::Command;
use chronik_metadata::timelines::TimelineChange;

impl Archive {
    /// Begins a new timeline if archiving is paused.
    pub(crate) async fn resume(&self, request: TimelineRequest) -> Result<ChangedTimeline, ServiceError> {
        let (store, image) = (self.store_for_operators().await?, self.context.current_image().await?);
        let current = image.timeline().unwrap_or_default();
        // The command may arrive before this node's first round.
        let checked = self.check_claims(&store, current).await;
        let Some(fork) = self.fork() else {
            return checked.map(|_| ChangedTimeline::new(current, false)).map_err(|e| lost(&e));
        };
        self.decide(current, TimelineChange::Diverge(fork), request.dry_run).await?;
        let planned = self.begin_timeline(current, request.dry_run).await.map_err(|e| lost(&e))?;
        let after = self.context.current_image().await?;
        Ok(ChangedTimeline::new(after.timeline().filter(|_| !request.dry_run).unwrap_or(&planned), true))
    }

    /// Lets retention and purges delete from another timeline of this cluster, unless the current one lacks records of
    /// the `incomplete` partitions.
    pub(crate) async fn abandon(
        &self,
        name: &str,
        incomplete: Vec<String>,
        request: TimelineRequest,
    ) -> Result<ChangedTimeline, ServiceError> {
        let (store, image) = (self.store_for_operators().await?, self.context.current_image().await?);
        let all = timelines::restorable(&store, image.timeline()).await.map_err(|e| lost(&e))?;
        let all: Vec<&str> = all.iter().map(String::as_str).collect();
        if !all.contains(&name) {
            let detail = format!("timeline '{}' is not in the archive", shortened(name));
            return Err(unknown("unknown_cluster", detail, nearest(name, &all), "chronikctl backup list"));
        }
        let Some(current) = image.timeline().filter(|current| *current != name && image.shares_id_with(name))
        else {
            let detail = format!("{name} is this cluster's current timeline, or belongs to another cluster");
            let hint =
                "choose another timeline that begins with this cluster's id: see chronikctl backup list";
            return Err(conflict("invalid_request", detail, hint));
        };
        if let Some(partitions) = listed(incomplete) {
            let detail = format!("the current timeline lacks records of {partitions}, which {name} may have");
            let hint = format!(
                "restore these topics with --cluster-id {name} if you need the records; then trim or delete the originals"
            );
            return Err(conflict("archive_incomplete", detail, hint));
        }
        let store = self.own_store().await.map_err(|e| lost(&e))?;
        let store_ms = store_time_ms(&store, current, (self.context.new_id)()).await.map_err(|e| lost(&e))?;
        let last_write_ms = timelines::last_write_ms(&store, name).await.map_err(|e| lost(&e))?;
        if store_ms < last_write_ms + IN_USE_MS {
            let detail =
                format!("a cluster has written to timeline {name} in the last {} s", IN_USE_MS / 1000);
            return Err(conflict(
                "timeline_in_use",
                detail,
                "if that cluster is gone, try again in a minute",
            ));
        }
        let earlier = image.timelines().earlier().iter().find(|one| one.name == name);
        let is_new = earlier.and_then(|one| one.ended_ms) < Some(last_write_ms);
        if is_new {
            let change = TimelineChange::Abandon { name: name.to_owned(), now_ms: now_ms(), last_write_ms };
            self.decide(current, change, request.dry_run).await?;
        }
        Ok(ChangedTimeline::new(name, is_new))
    }

    async fn decide(&self, current: &str, change: TimelineChange, dry_run: bool) -> Result<(), ServiceError> {
        let command = Command::ChangeTimelines { current: current.to_owned(), change };
        self.context.metadata.image().check_level(&command)?;
        if !dry_run {
            self.context.metadata.propose(command, TIMEOUT).await?;
        }
        Ok(())
    }
}
