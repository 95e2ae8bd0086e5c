//! Balances leaders by load while the cluster is otherwise idle.
//!
//! Only the preferred leaders change, through a metadata write. Leadership then follows, as it does when a
//! preferred leader returns ([`leaders`](crate::leaders)).
//! [`BalanceSchedule`](super::balance_schedule::BalanceSchedule) decides when to balance, and the planner
//! decides what to change.
//!
//! Must never: act on loads that a node has not had time to measure, or while an operation runs.

use tokio::time::Instant;
use tracing::info;

use super::Controller;
use super::balance_schedule::BALANCE_GOAL;
use crate::ProposalError;
use crate::view::{condition, describe_load_change, requests, view};
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_planner::{Move, plan};

impl Controller {
    /// Spreads leaders by load, a few at a time.
    pub(super) async fn even_load(
        &mut self,
        image: &MetadataImage,
        generation: u64,
    ) -> Result<(), ProposalError> {
        if !self.balance_schedule.is_due(Instant::now()) || !self.is_stable(image) {
            return Ok(());
        }
        self.refresh_reports(image).await;
        let Some((_, reports)) = &self.reports else { return Ok(()) };
        let mut view = view(image, condition(&self.liveness), None, reports);
        self.balance_schedule.exclude_recently_changed(&mut view, Instant::now());
        let moves = plan(&view, BALANCE_GOAL).moves;
        if moves.is_empty() || self.metadata.generation() != generation {
            return Ok(());
        }
        info!(
            "balancing leaders by load: {} ({})",
            new_leaders(image, &moves),
            describe_load_change(&view, &moves)
        );
        self.balance_schedule.changed(moves.iter().map(|m| m.group), Instant::now());
        let room = self.move_slots(image).others;
        self.start(requests(image, moves), room).await
    }

    /// Whether nothing moves, no broker is drained, demoted or being removed, and all have been up long enough to
    /// know their load.
    fn is_stable(&self, image: &MetadataImage) -> bool {
        let up_for = |broker: BrokerId| {
            let me = broker == self.caller.me();
            if me { Some(self.started.elapsed()) } else { self.liveness.alive_for(broker) }
        };
        let knows = |id| up_for(id).is_some_and(|up| self.balance_schedule.knows_its_load(up));
        let mut brokers = image.brokers().values();
        image.moves().next().is_none()
            && brokers.all(|b| {
                !b.draining && !b.avoids_leadership() && !self.liveness.is_demoted(b.id) && knows(b.id)
            })
    }
}

/// Describes which node gets which leadership.
fn new_leaders(image: &MetadataImage, moves: &[Move]) -> String {
    let descriptions = moves.iter().filter_map(|m| {
        let (topic, index, _) = image.partition(m.group)?;
        Some(format!("node {} gets {}-{index}", m.to.first()?, topic.name))
    });
    descriptions.collect::<Vec<_>>().join(", ")
}
