//! Measures the disk and the network of a node, for `chronikctl doctor --benchmark`.
//!
//! Must never: leave a file behind, take space that the WAL needs, or run twice at a time.

use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_admin_types::ErrorCode::{NodeUnavailable, UnknownNode};
use chronik_admin_types::v1::{BENCHMARK_BYTES, BENCHMARK_SECONDS, DiskSpeed, NodeBenchmark, PeerSpeed};
use chronik_cluster::calls::{Call, CallError, CodecError, Message, Method, PeerError, Raw, json_call};
use chronik_metadata::BrokerId;
use chronik_node::base::context::Context;
use chronik_node::base::errors::{ServiceError, unavailable, unknown};
use chronik_util::blocking;
use chronik_wal::DiskSpaceLevel;
use chronik_wal::disk::{Access, Disk};
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

const FILE: &str = "benchmark.tmp";
/// The file takes at most one part in this many of the free space.
const FREE_SPACE_DIVISOR: u64 = 20;
const FLUSH_BYTES: usize = 4 << 10;
const FLUSHES: usize = 500;
const FLUSH_TIME: Duration = Duration::from_secs(2);
const WRITE_BYTES: usize = 4 << 20;
const WRITE_TIME: Duration = Duration::from_secs(3);
const MAX_PEERS: usize = 8;
const ROUND_TRIPS: usize = 21;
/// No further transfer to a peer begins after its share of this time.
const NETWORK_TIME: Duration = Duration::from_secs(3);
/// The first transfer is small, for slow networks. Each further one is twice as large, up to the maximum.
const FIRST_TRANSFER_BYTES: usize = 64 << 10;
const MAX_TRANSFER_BYTES: usize = 32 << 20;
const CALL_BYTES: usize = 1 << 20;
/// How long the caller waits, which includes a slow last flush.
const TIMEOUT: Duration = Duration::from_secs(BENCHMARK_SECONDS + 10);

/// Requests the benchmark of the called node.
#[derive(Debug, Serialize, Deserialize)]
pub struct Benchmark;

json_call!(Method::Benchmark, Benchmark => NodeBenchmark);

/// Bytes that the called node discards.
pub struct Discard(Bytes);

impl Call for Discard {
    const METHOD: Method = Method::Discard;
    type Reply = ();
    type ReplyCodec = Raw;

    fn encode(self) -> Result<Message, CodecError> {
        Ok(Message { header: Bytes::new(), body: vec![self.0] })
    }

    fn decode(_: Message) -> Result<Self, CodecError> {
        Ok(Self(Bytes::new()))
    }
}

/// The service that runs benchmarks.
pub struct Benchmarks {
    context: Arc<Context>,
    running: Arc<Mutex<()>>,
}

impl Benchmarks {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        Self { context, running: Arc::default() }
    }

    /// Has a node measure itself. A dry run only checks that it exists.
    pub async fn run_on(&self, node: BrokerId, dry_run: bool) -> Result<Option<NodeBenchmark>, ServiceError> {
        if !self.context.metadata.image().registered(node) {
            return Err(unknown(
                UnknownNode,
                format!("there is no node {node}"),
                None,
                "chronikctl node list",
            ));
        }
        if dry_run {
            return Ok(None);
        }
        let result = self.context.caller.call_node(node, Benchmark, TIMEOUT).await;
        result.map(Some).map_err(|error| {
            unavailable(
                NodeUnavailable,
                format!("node {node} was not measured: {error}"),
                "repeat the request when it is up and idle",
            )
        })
    }

    /// Measures this node.
    pub async fn run_here(self: Arc<Self>, _: Benchmark) -> Result<NodeBenchmark, PeerError> {
        let running =
            self.running.clone().try_lock_owned().map_err(|_| "another benchmark is running there")?;
        let (context, deadline) =
            (self.context.clone(), Instant::now() + Duration::from_secs(BENCHMARK_SECONDS));
        // The thread keeps the lock, because it continues if the request is cancelled.
        let measure = move || {
            let (wal, mut data) = (context.groups.wal(), vec![0; WRITE_BYTES]);
            rand::fill(&mut data[..]);
            let disk = if wal.room() == DiskSpaceLevel::Ample {
                measure_disk(&**wal.disk(), &context.config.wal_dir, &data)
            } else {
                Err(io::ErrorKind::StorageFull.into())
            };
            (disk, Bytes::from(data), running)
        };
        let (disk, data, _running) = blocking::run(measure).await.ok_or("the node is stopping")?;
        let problems =
            Vec::from_iter(disk.as_ref().err().map(|error| format!("its disk was not measured: {error}")));
        let mut result =
            NodeBenchmark { node_id: self.context.id(), disk: disk.ok(), peers: Vec::new(), problems };
        let mut peers = self.context.members();
        peers.retain(|peer| *peer != result.node_id);
        peers.sort_by_key(|peer| (*peer < result.node_id, *peer));
        peers.truncate(MAX_PEERS);
        let time = NETWORK_TIME / peers.len().max(2) as u32;
        for peer in peers {
            let speed =
                timeout_at(deadline.min(Instant::now() + 4 * time), self.measure_peer(peer, &data, time))
                    .await;
            match speed.unwrap_or(Err(CallError::TimedOut(peer))) {
                Ok(speed) => result.peers.push(speed),
                Err(error) => {
                    result.problems.push(format!("its connection to node {peer} was not measured: {error}"));
                }
            }
        }
        Ok(result)
    }

    async fn measure_peer(
        &self,
        peer: BrokerId,
        data: &Bytes,
        time: Duration,
    ) -> Result<PeerSpeed, CallError> {
        let transfer = async |bytes: usize| {
            let began = Instant::now();
            let parts =
                (0..bytes.div_ceil(CALL_BYTES).max(1)).map(|_| Discard(data.slice(..bytes.min(CALL_BYTES))));
            try_join_all(parts.map(|part| self.context.caller.call(peer, part))).await?;
            Ok::<_, CallError>(began.elapsed())
        };
        let (began, mut round_trips) = (Instant::now(), vec![transfer(0).await?]);
        while round_trips.len() < ROUND_TRIPS && began.elapsed() < time / 4 {
            round_trips.push(transfer(0).await?);
        }
        // The rate is that of all transfers together, because a limited link passes a short burst at full speed.
        let (mut bytes, mut sent, mut sending) = (FIRST_TRANSFER_BYTES, 0, Duration::ZERO);
        while sent == 0 || (began.elapsed() < time && (sent + bytes) as u64 <= BENCHMARK_BYTES) {
            sending += transfer(bytes).await?;
            (sent, bytes) = (sent + bytes, MAX_TRANSFER_BYTES.min(2 * bytes));
        }
        let bytes_per_second = rate(sent as u64, sending);
        Ok(PeerSpeed { node_id: peer, round_trip_us: percentile_us(&mut round_trips, 50), bytes_per_second })
    }
}

/// Writes as the WAL does: to an allocated file, with `fdatasync`.
fn measure_disk(disk: &dyn Disk, dir: &Path, data: &[u8]) -> io::Result<DiskSpeed> {
    let size = BENCHMARK_BYTES.min(disk.space(dir)?.free / FREE_SPACE_DIVISOR);
    if size < (FLUSHES * FLUSH_BYTES + WRITE_BYTES) as u64 {
        return Err(io::ErrorKind::StorageFull.into());
    }
    let file = disk.open(&dir.join(FILE), Access::Replace)?;
    disk.remove_file(&dir.join(FILE))?;
    file.allocate(size)?;
    file.sync_all()?;
    let mut offset = 0;
    let mut repeat = |bytes: &[u8], count: usize, time: Duration| {
        let (began, mut times) = (Instant::now(), Vec::new());
        while times.is_empty()
            || (times.len() < count && began.elapsed() < time && offset + bytes.len() as u64 <= size)
        {
            let began = Instant::now();
            offset = file.write_all_at(&mut [IoSlice::new(bytes)], offset)?;
            file.sync_data()?;
            times.push(began.elapsed());
        }
        Ok::<_, io::Error>(times)
    };
    let mut flushes = repeat(&data[..FLUSH_BYTES], FLUSHES, FLUSH_TIME)?;
    let writes = repeat(data, usize::MAX, WRITE_TIME)?;
    Ok(DiskSpeed {
        flush_p50_us: percentile_us(&mut flushes, 50),
        flush_p99_us: percentile_us(&mut flushes, 99),
        bytes_per_second: rate((writes.len() * data.len()) as u64, writes.iter().sum()),
    })
}

fn percentile_us(times: &mut [Duration], percent: usize) -> u64 {
    times.sort_unstable();
    times.get(times.len() * percent / 100).map_or(0, |time| time.as_micros() as u64)
}

fn rate(bytes: u64, time: Duration) -> u64 {
    (u128::from(bytes) * 1_000_000 / time.as_micros().max(1)) as u64
}
