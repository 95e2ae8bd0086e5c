//! What all kinds of runs have in common.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};
use tokio::task::JoinHandle;

use crate::clients::Clients;
use crate::cluster::{Cluster, STEP};
use crate::network::MachineId;

/// The size of a run. The same plan gives the same run.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    pub seed: u64,
    pub time: Duration,
    pub nodes: MachineId,
    /// The average time between two faults; `None`: nothing breaks.
    pub faults_every: Option<Duration>,
}

/// Lets time pass until that client has its result.
pub fn wait_for<T>(client: JoinHandle<T>, clients: &mut Clients, cluster: &mut Cluster) -> T {
    while !client.is_finished() {
        clients.run(STEP);
        cluster.step();
    }
    clients.result(client)
}

/// The CPU time that this process has taken.
pub fn processor_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}
