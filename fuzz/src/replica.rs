//! A partition's replica as a node has it, with a real Raft group and a real WAL on a disk in memory.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chronik_partition::{LivePartition, PartitionMachine};
use chronik_raft::liveness::Liveness;
use chronik_raft::transport::{Dialer, Peers};
use chronik_raft::{Group, GroupId, GroupSpec, Groups, RaftNodeId, Runtimes, Timing};
use chronik_wal::disk::{Disk, MemoryDisk};
use chronik_wal::{Clock, Options, Threads, Wal};
use uuid::Uuid;

const GROUP: GroupId = 7;
pub const TIMING: Timing = Timing {
    heartbeat: Duration::from_millis(50),
    election: Duration::from_millis(200),
    sleep_after: Duration::from_secs(10),
    replica_lag_max: Duration::from_secs(10),
    catch_up_rate: 0,
};

/// A clock for a WAL that never waits.
pub struct Still(Instant);

impl Default for Still {
    fn default() -> Self {
        Self(Instant::now())
    }
}

impl Clock for Still {
    fn now(&self) -> Instant {
        self.0
    }

    fn sleep(&self, _: Duration) {}
}

/// Options of a WAL that works only when it is told to, and ends the program if it fails.
pub fn options(disk: Arc<dyn Disk>) -> Options {
    Options {
        file_size: 64 << 10,
        disk,
        threads: Threads::None,
        quiet: Duration::MAX,
        clock: Arc::new(Still::default()),
        salt: Arc::new(|| [3; 16]),
        on_fatal: Arc::new(|why| assert_eq!(why, "", "the WAL has failed")),
        ..Options::default()
    }
}

/// A replica on node 1.
pub struct Replica {
    pub partition: Arc<LivePartition>,
    pub group: Arc<Group>,
    groups: Groups,
}

impl Replica {
    /// Starts a partition with these nodes as initial voters. The other nodes are unreachable.
    pub async fn start(nodes: &[i32]) -> Self {
        let (wal, recovered) =
            Wal::open(Path::new("/wal"), options(Arc::new(MemoryDisk::default()))).expect("a new WAL");
        let writing = wal.clone();
        tokio::spawn(async move {
            loop {
                while writing.step() {}
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        });
        let runtimes = Runtimes::current(1);
        let liveness = Liveness::new(1, TIMING, &runtimes);
        let events = Arc::new(liveness.clone());
        let peers = Peers::new(1, "fuzz".into(), Uuid::nil(), Dialer::default(), events, &runtimes);
        let states = recovered.app_states;
        let groups = Groups::new(wal, peers.clone(), liveness.clone(), TIMING, &runtimes, states);
        let groups = groups.expect("sound timing");
        let partition = LivePartition::new(GROUP, Uuid::nil(), 0, Arc::default());
        let spec = GroupSpec {
            id: GROUP,
            me: RaftNodeId::new(1, 1),
            founders: nodes.iter().map(|node| RaftNodeId::new(*node, 1)).collect(),
            predecessor: None,
            preference: nodes.to_vec(),
            app: Arc::new(PartitionMachine(partition.clone())),
        };
        let group = groups.start(spec).await.expect("a new group");
        partition.attach(group.clone());
        tokio::spawn(liveness.run(peers, std::future::pending()));
        Self { partition, group, groups }
    }

    /// Waits until this node leads the partition.
    pub async fn leads(&self) {
        while self.partition.ready_term().is_none() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Stops the replica. Its parts hold one another, and would stay in memory.
    pub async fn stop(self) {
        self.partition.close();
        self.groups.stop(GROUP).await;
    }
}
