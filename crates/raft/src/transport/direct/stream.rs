//! Reads and writes the frames of a direct stream.
//!
//! Each side sends an empty frame every second, also while it does not read. A reader that receives no byte for
//! four seconds ends the stream. A peer that waits for its disk therefore stays connected, and a lost one does not.
//!
//! Must never: read a frame before the caller polls for it, or return a keepalive. It would count as the response
//! to a probe.

use std::io::{self, IoSlice};
use std::pin::pin;
use std::time::Duration;

use bytes::BufMut;
use futures::stream::{BoxStream, Stream, StreamExt};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader, ReadHalf, WriteHalf};
use tokio::time::{Instant, Interval, MissedTickBehavior};
use tonic::Status;
use tracing::warn;

use super::layout::{self, PREFIX_BYTES, Prefix};
use crate::transport::peer_network::PeerStream;
use crate::wire::Frame;

const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);
/// Silence counts in ticks, so that a pause of this process counts as one interval.
const MAX_SILENT_TICKS: u32 = 4;
/// A small frame takes one read. Of a large frame, only the first and the last bytes pass through this buffer.
const READ_BUFFER_BYTES: usize = 4096;
/// Linux's limit for one `writev`.
const MAX_SLICES: usize = 1024;
/// After this many bytes, the other direction and the other tasks of the thread get their turn.
const YIELD_BYTES: usize = 1024 * 1024;

/// The frames that arrive. A `next` that is cancelled loses nothing.
pub type Frames = BoxStream<'static, Result<Frame, Status>>;

/// Splits a stream after its handshake. The halves share a lock, so one task should drive both.
pub fn split(stream: PeerStream, peer: i32) -> (Writer, Frames) {
    let (read, write) = tokio::io::split(stream);
    let stream = BufReader::with_capacity(READ_BUFFER_BYTES, read);
    let reader = Reader { stream, ticks: ticks(), turn: Turn::default() };
    let frames = futures::stream::try_unfold(reader, move |mut reader| async move {
        let frame = reader.read().await.inspect_err(|error| log_invalid(peer, error))?;
        Ok(Some((frame, reader)))
    });
    (Writer { stream: write, peer, turn: Turn::default() }, frames.boxed())
}

fn ticks() -> Interval {
    let mut ticks = tokio::time::interval_at(Instant::now() + KEEPALIVE_INTERVAL, KEEPALIVE_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

fn log_invalid(peer: i32, error: &io::Error) {
    if error.kind() == io::ErrorKind::InvalidData {
        warn!(peer, "closing the bulk stream: {error}");
    }
}

/// The bytes since the task last yielded. tokio's own budget counts calls, whatever their size.
#[derive(Default)]
struct Turn {
    bytes: usize,
}

impl Turn {
    async fn yield_if_over(&mut self) {
        if self.bytes >= YIELD_BYTES {
            self.bytes = 0;
            tokio::task::yield_now().await;
        }
    }
}

struct Reader {
    stream: BufReader<ReadHalf<PeerStream>>,
    ticks: Interval,
    turn: Turn,
}

impl Reader {
    async fn read(&mut self) -> io::Result<Frame> {
        self.turn.yield_if_over().await;
        loop {
            let mut prefix = [0; PREFIX_BYTES];
            self.fill(&mut prefix[..]).await?;
            let prefix = Prefix::decode(prefix)?;
            let size = prefix.frame_bytes();
            if size > 0 {
                // The WAL's cache counts only the entries, so their buffer has no spare capacity.
                let mut bytes = Vec::with_capacity(size);
                self.fill((&mut bytes).limit(size)).await?;
                self.turn.bytes += size;
                return layout::decode(prefix, bytes.into());
            }
        }
    }

    async fn fill(&mut self, mut buffer: impl BufMut) -> io::Result<()> {
        let mut silent_ticks = 0;
        while buffer.has_remaining_mut() {
            tokio::select! {
                biased;
                read = self.stream.read_buf(&mut buffer) => match read? {
                    0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                    _ => silent_ticks = 0,
                },
                _ = self.ticks.tick() => silent_ticks += 1,
            }
            if silent_ticks == MAX_SILENT_TICKS {
                return Err(io::Error::new(io::ErrorKind::TimedOut, "the peer's keepalives have stopped"));
            }
        }
        Ok(())
    }
}

/// The sending half of a stream.
pub struct Writer {
    stream: WriteHalf<PeerStream>,
    peer: i32,
    turn: Turn,
}

impl Writer {
    /// Writes the frames until they end or a write fails. It takes a frame only when the last one is written.
    pub async fn run(mut self, frames: impl Stream<Item = Frame>) {
        let (mut frames, mut ticks) = (pin!(frames), ticks());
        loop {
            let next = tokio::select! {
                biased;
                next = frames.next() => next,
                _ = ticks.tick() => Some(Frame::default()),
            };
            let Some(frame) = next else { return };
            if let Err(error) = self.write(frame).await {
                return log_invalid(self.peer, &error);
            }
            self.turn.yield_if_over().await;
        }
    }

    async fn write(&mut self, frame: Frame) -> io::Result<()> {
        let pieces = layout::encode(frame)?;
        let mut slices: Vec<_> = pieces.iter().map(|piece| IoSlice::new(piece)).collect();
        let mut rest = &mut slices[..];
        while !rest.is_empty() {
            let written = self.stream.write_vectored(&rest[..rest.len().min(MAX_SLICES)]).await?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            IoSlice::advance_slices(&mut rest, written);
            self.turn.bytes += written;
        }
        self.stream.flush().await
    }
}
