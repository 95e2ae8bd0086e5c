//! The finite speed of links and disks, which a seed selects.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::cluster::Cluster;

const MB: u64 = 1_000_000;
/// The most bytes in one request to a disk.
const REQUEST_BYTES: u64 = 256 << 10;

fn time_for(amount: u64, per_second: u64) -> Duration {
    Duration::from_nanos(amount * 1_000_000_000 / per_second)
}

/// One direction between two machines. All their connections share it.
#[derive(Clone, Copy, Debug)]
pub struct LinkSpeed {
    pub bytes_per_second: u64,
    /// The time from one machine to the other.
    pub delay: Duration,
    /// The longest time for which a packet waits for those of other connections.
    pub queue: Duration,
}

impl LinkSpeed {
    pub fn time_for(self, bytes: usize) -> Duration {
        time_for(bytes as u64, self.bytes_per_second)
    }
}

/// The limits of a disk for writes.
#[derive(Clone, Copy, Debug)]
pub struct DiskSpeed {
    pub requests_per_second: u64,
    pub bytes_per_second: u64,
}

impl DiskSpeed {
    /// The time to write and sync this many bytes.
    pub fn time_for(self, bytes: u64) -> Duration {
        time_for(bytes / REQUEST_BYTES + 2, self.requests_per_second)
            .max(time_for(bytes, self.bytes_per_second))
    }
}

/// The links and disks of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct Resources {
    pub link: LinkSpeed,
    pub disk: DiskSpeed,
}

impl Resources {
    /// Six consecutive seeds get all kinds of links, from loopback to a poor link between regions.
    pub fn of(seed: u64) -> Self {
        /// Mbit/s, and the round trip in milliseconds.
        const LINKS: [(u64, u64); 6] = [(10_000, 0), (100, 2), (100, 30), (100, 150), (20, 60), (8, 200)];
        /// Requests and MB per second: a local SSD, a cloud volume and a hard disk.
        const DISKS: [(u64, u64); 3] = [(100_000, 2_000), (3_000, 125), (200, 150)];
        let mut random = StdRng::seed_from_u64(seed);
        let (megabits, round_trip) = LINKS[seed as usize % LINKS.len()];
        let &(requests_per_second, megabytes) = DISKS.choose(&mut random).expect("there are disks");
        Self {
            link: LinkSpeed {
                bytes_per_second: megabits * MB / 8,
                delay: Duration::from_millis(round_trip) / 2,
                queue: Duration::from_millis(random.random_range(5..=250)),
            },
            disk: DiskSpeed { requests_per_second, bytes_per_second: megabytes * MB },
        }
    }

    pub fn apply(self, cluster: &Cluster) {
        cluster.trace.line(cluster.now, format_args!("{self:?}"));
        cluster.network.set_speed(self.link);
        cluster.machines.values().for_each(|machine| machine.drive.set_speed(self.disk));
    }
}
