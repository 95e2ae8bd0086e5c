//! Divides the memory and the file descriptors of the process among what clients can make a node hold.
//!
//! `docs/reference/limits.md` lists the resulting limits.

use chronik_kafka::Limits;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::warn;

use crate::base::machine;

/// Whether this server was compiled with optimisation.
pub const IS_OPTIMISED: bool = !matches!(env!("OPT_LEVEL").as_bytes(), b"0");

const MIB: usize = 1 << 20;
/// Rust's default for a new thread.
const STACK_BYTES: usize = 2 * MIB;
/// macOS reports no hard limit of open files, and may reject a soft limit above this.
const MACOS_OPEN_MAX: u64 = 10_240;

/// What the process may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resources {
    /// Memory, in bytes.
    pub memory: usize,
    /// Memory including pages that are never touched: `ulimit -v` or `-d`.
    pub address_space: Option<usize>,
    /// Open files and sockets.
    pub descriptors: usize,
}

impl Default for Resources {
    /// A machine on which no limit is lowered.
    fn default() -> Self {
        Self { memory: 8192 * MIB, address_space: None, descriptors: 1 << 16 }
    }
}

fn size(limit: u64) -> usize {
    usize::try_from(limit).unwrap_or(usize::MAX)
}

fn address_space() -> Option<u64> {
    [Resource::As, Resource::Data].into_iter().filter_map(|kind| getrlimit(kind).current).min()
}

impl Resources {
    /// The most threads of one runtime that may block. Their stacks get 1/32 of a limited address space.
    pub fn blocking_threads() -> usize {
        (address_space().map_or(usize::MAX, size) / 32 / STACK_BYTES).clamp(8, 512)
    }

    /// Raises the soft limit of file descriptors to the hard limit, and returns what this process may use.
    pub fn claim() -> Self {
        let maximum = getrlimit(Resource::Nofile).maximum;
        let raise = |current| setrlimit(Resource::Nofile, Rlimit { current, maximum });
        if let Err(error) = raise(maximum.or(Some(MACOS_OPEN_MAX))) {
            warn!(%error, "cannot raise the soft limit of open files");
        }
        let address_space = address_space();
        let usual = Self::default();
        Self {
            memory: address_space.into_iter().chain(machine::memory_total()).min().map_or(usual.memory, size),
            address_space: address_space.map(size),
            descriptors: getrlimit(Resource::Nofile).current.map_or(usual.descriptors, size),
        }
    }

    /// The limits of the Kafka listeners. Clients get half of the descriptors; the other half is reserved for the
    /// WAL, the other nodes, the admin API and the object store.
    pub fn kafka_limits(self, max_connections: usize) -> Limits {
        let usual = Limits::default();
        Limits {
            max_connections: max_connections.min(self.descriptors / 2),
            request_budget: usual.request_budget.min(self.memory / 8),
            response_budget: usual.response_budget.min(self.memory / 8),
            ..usual
        }
    }

    /// Bytes for the entries that wait for the WAL's writer.
    pub fn wal_queue(self) -> u64 {
        (self.memory / 8).clamp(64 * MIB, 256 * MIB) as u64
    }

    /// Bytes for the newest entries of all partitions.
    pub fn wal_cache(self) -> u64 {
        (self.memory / 64).clamp(8 * MIB, 32 * MIB) as u64
    }

    /// Bytes for further entries of the partitions whose consumers lag. They share an eighth of the memory with
    /// [`Self::wal_read_buffers`].
    pub fn wal_lag_cache(self) -> u64 {
        ((self.memory / 8) as u64).saturating_sub(self.wal_read_buffers())
    }

    /// Bytes for the pool into which older records are read for consumers.
    pub fn wal_read_buffers(self) -> u64 {
        (self.memory / 32).clamp(16 * MIB, 128 * MIB) as u64
    }

    /// Bytes for the buffers of the segments that are being written.
    pub fn wal_relocation(self) -> u64 {
        (self.memory / 128).clamp(4 * MIB, 256 * MIB) as u64
    }

    /// Bytes for the members of consumer groups.
    pub(crate) fn group_members(self) -> usize {
        (self.memory / 16).min(256 * MIB)
    }

    /// Bytes for committed offsets. They are durable state, so the limit grows with the machine.
    pub(crate) fn committed_offsets(self) -> usize {
        self.memory / 16
    }

    /// Bytes for the sequence numbers of idempotent producers, in all replicas.
    pub fn producer_state(self) -> usize {
        self.memory / 16
    }

    /// Bytes for the schemas of the registry.
    pub fn schemas(self) -> usize {
        self.memory / 16
    }

    /// Bytes for transactional ids and their transactions.
    pub(crate) fn transactions(self) -> usize {
        (self.memory / 16).min(512 * MIB)
    }

    /// Bytes for produced batches that wait to be decompressed or registered.
    pub(crate) fn waiting_batches(self) -> usize {
        (self.memory / 16).clamp(65 * MIB, 256 * MIB)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_leave_a_small_node_memory_and_descriptors() {
        let small = Resources { memory: 1024 * MIB, descriptors: 1024, ..Resources::default() };
        let Limits { max_connections, request_budget, response_budget, .. } = small.kafka_limits(10_000);
        assert_eq!(max_connections, 512);
        let state = small.group_members() + small.committed_offsets() + small.transactions();
        // Decoded requests may take half of the request budget again, and fetch sessions a quarter.
        let all = request_budget * 7 / 4 + response_budget + state + small.waiting_batches();
        assert!(all < small.memory * 6 / 10, "{all}");
        let caches = 2 * small.wal_cache() + small.wal_lag_cache() + small.wal_read_buffers();
        let wal = (small.wal_queue() + caches) as usize;
        assert!(all + wal < small.memory * 9 / 10, "{wal}");
        assert!(all + wal + small.producer_state() < small.memory * 95 / 100);

        let (large, usual) = (Resources::default().kafka_limits(10_000), Limits::default());
        assert_eq!(format!("{large:?}"), format!("{usual:?}"));
    }
}
