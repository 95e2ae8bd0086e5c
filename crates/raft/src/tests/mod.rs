//! Tests that span layers.

mod instances;
mod network;
mod replicas;
mod starts;

use std::sync::Arc;
use std::time::Duration;

use uuid::Uuid;

use crate::liveness::Liveness;
use crate::transport::{Dialer, Peers};
use crate::{Runtimes, Timing};

const ME: i32 = 1;
const PEER: i32 = 2;
const TIMING: Timing = Timing {
    heartbeat: Duration::from_millis(100),
    election: Duration::from_secs(1),
    sleep_after: Duration::from_secs(10),
    replica_lag_max: Duration::from_secs(10),
    catch_up_rate: 0,
};

/// The links and the liveness driver of a node that knows no peer. The driver does not run.
fn lone_node(runtimes: &Runtimes) -> (Peers, Liveness) {
    let liveness = Liveness::new(ME, TIMING, runtimes);
    let events = Arc::new(liveness.clone());
    (Peers::new(ME, "c".into(), Uuid::nil(), Dialer::default(), events, runtimes), liveness)
}
