//! Restores a topic while one of its objects is lost or corrupt.
//!
//! The restore must be rejected, or stop at the gap, or be complete. A stopped one must complete once the object is back.

use chronik_admin_types::v1::RestoreRequest;
use chronik_status::views;
use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::super::session::Session;
use super::Workload;
use super::checks::restore_result;
use super::requests::until;
use crate::commands::Queries;

const TARGET: &str = "damaged";

impl Workload {
    pub(super) async fn check_damaged_restore(&mut self, session: &mut Session) -> Result<(), String> {
        let Some((&name, topic)) = self.topics.iter().choose(&mut self.random) else { return Ok(()) };
        let failed = |error| format!("{error}.");
        let all = self.store.segments(&self.cluster, topic.id, 0).await.map_err(failed)?;
        let Some(object) = all.choose(&mut self.random).map(|segment| &segment.object.name) else {
            return Ok(());
        };
        // The cluster may have deleted it since the listing.
        let Ok(intact) = self.store.read_all(object).await else { return Ok(()) };
        let is_lost = self.random.random_ratio(1, 3);
        if is_lost {
            self.store.delete(vec![object.clone()]).await.map_err(failed)?;
        } else {
            // The checksum of the first batch.
            let mut corrupt = intact.to_vec();
            corrupt[17] ^= 1;
            self.store.write(object, vec![corrupt.into()]).await.map_err(failed)?;
        }
        let what =
            format!("the restore of {name} with {object} {}", if is_lost { "lost" } else { "corrupt" });
        let request = RestoreRequest {
            topic: Some(name.into()),
            new_name: Some(TARGET.into()),
            ..RestoreRequest::default()
        };
        let result = restore_result(session, request).await?;
        let mut is_stopped = false;
        if !result.needs_acceptance {
            is_stopped = until!(format!("{what} ends or stops: {result:?}"), {
                let snapshot = session.call_any(async |node| node.cluster_snapshot().await).await?.ok()?;
                snapshot.image.topic(TARGET)?;
                let status = views::backup(&snapshot);
                let is_stopped = status.stopped.iter().any(|it| it.topic == TARGET);
                (is_stopped || !status.restoring_topics.iter().any(|it| it == TARGET)).then_some(is_stopped)
            });
        }
        self.store.write(object, vec![intact]).await.map_err(failed)?;
        session.trace(format_args!("has tried {what}; stopped: {is_stopped}, {result:?}"));
        if !result.needs_acceptance {
            let id = until!(format!("{what} has created a topic"), session.agreed_id(TARGET).await?);
            let (offsets, found) = until!(format!("{what} ends"), session.read_all(TARGET, id).await);
            if offsets.end != topic.offsets.end {
                return Err(format!("After {what} there is {offsets:?}, and there was {:?}.", topic.offsets));
            }
            topic.check(offsets, &found).map_err(|wrong| format!("After {what}, {wrong}."))?;
        }
        session.delete(TARGET, true).await
    }
}
