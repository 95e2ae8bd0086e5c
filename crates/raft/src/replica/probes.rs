//! Probes: the heartbeats of a quiesced leader.
//!
//! A node that comes back must respond in every group before it is in sync again. In most groups nothing has
//! happened meanwhile, and neither side is woken to find that out. The messages are Raft's own `Append`
//! without entries and its response, so neither side has to know whether the other one is quiesced.

use std::sync::Arc;

use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout};

use super::executor::{Attachment, Continuation, Event};
use super::group::Group;
use super::steady::{message_of, outcome_of};
use crate::core::Request;
use crate::transport::Class;
use crate::wire::envelope::Body;

/// For how many election timeouts a quiesced group waits for a response. The follower may have to wake for
/// it, on a busy node.
const TIMEOUT: u32 = 8;

impl Group {
    /// Sends a heartbeat of this quiesced leader, unless too many quiesced groups wait for responses already.
    /// A node that is busy responds late, and so sets the pace at which groups are woken for it. Returns
    /// whether the heartbeat is sent.
    pub(crate) fn try_heartbeat_while_quiesced(self: &Arc<Self>) -> bool {
        let Some(node) = self.node.upgrade() else { return false };
        let Ok(permit) = node.common().heartbeats.clone().try_acquire_owned() else { return false };
        self.step(Event::Probe, Attachment::ProbePermit(Arc::new(permit)));
        true
    }

    pub(super) fn probe(self: &Arc<Self>, request: Request, permit: Option<Arc<OwnedSemaphorePermit>>) {
        let group = self.clone();
        self.runtime.spawn(async move {
            let Some(link) = group.link(request.to, Class::Control) else { return };
            let (message, sent) = (Body::Append(message_of(&group, request)), Instant::now());
            let response = link.request(group.id(), request.to.raw(), message, None);
            // Without a response nothing is known, and the liveness driver requests another probe.
            let Ok(Ok(response)) = timeout(group.election_timeout * TIMEOUT, response).await else { return };
            let next = group.step(Event::Probed(request, outcome_of(&response, sent)), Attachment::None);
            if matches!(next, Continuation::Delegate) {
                drop(group.awake().await);
            } else if response.is_ok() {
                group.machine.dirty().raise();
            }
            drop(permit);
        });
    }
}
