//! Reads and writes the frames of a direct stream.
//!
//! Each side sends an empty frame every second, also while it does not read. A reader that receives no byte for
//! four seconds ends the stream. A peer that waits for its disk therefore stays connected, and a lost one does not.
//!
//! The requests of paced lanes travel in pieces, for which the reader returns receipts. They open the writer's
//! [`Window`], and show that a peer is alive while a frame takes long.
//!
//! Must never: read a frame before the caller polls for it, or return a keepalive. It would count as the response
//! to a probe.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use bytes::{BufMut, Bytes};
use chronik_util::buffers;
use futures::stream::{BoxStream, Stream, StreamExt};
use parking_lot::Mutex;
use strum::VariantArray;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader, ReadHalf, WriteHalf};
use tokio::sync::Notify;
use tokio::time::{Instant, Interval, MissedTickBehavior};
use tonic::Status;
use tracing::warn;

use super::layout::{self, HEADER_BYTES, Header, PREFIX_BYTES, Prefix};
use super::window::Window;
use crate::codec::invalid;
use crate::transport::Lane;
use crate::transport::peer_network::PeerStream;
use crate::wire::Frame;

const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);
/// Silence counts in ticks, so that a pause of this process counts as one interval.
const MAX_SILENT_TICKS: u32 = 4;
/// How often a reader reports its progress within one frame or piece.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);
/// A small frame takes one read. Of a large frame, only the first and the last bytes pass through this buffer.
const READ_BUFFER_BYTES: usize = 4096;
/// Linux's limit for one `writev`.
const MAX_SLICES: usize = 1024;
/// After this many bytes, the other direction and the other tasks of the thread get their turn.
const YIELD_BYTES: usize = 1024 * 1024;

/// The frames that arrive, and an empty one for each receipt. A `next` that is cancelled loses nothing. A corrupt
/// frame is an error with the code `DataLoss`.
pub type Frames = BoxStream<'static, Result<Frame, Status>>;

/// What the reader of a stream passes to its writer.
#[derive(Default)]
struct Feedback {
    window: Mutex<Window>,
    /// The receipt that is due.
    receipt: Mutex<Option<u32>>,
    /// See [`Writer::take_is_receiving`].
    is_receiving: AtomicBool,
    changed: Notify,
}

impl Feedback {
    fn add_to_receipt(&self, pieces: u32) {
        let mut receipt = self.receipt.lock();
        *receipt = Some(receipt.unwrap_or(0).saturating_add(pieces));
        self.changed.notify_one();
    }
}

/// Splits a stream after its handshake. The halves share a lock, so one task should drive both.
pub fn split(stream: PeerStream, peer: i32) -> (Writer, Frames) {
    let (read, write) = tokio::io::split(stream);
    let stream = BufReader::with_capacity(READ_BUFFER_BYTES, read);
    let feedback = Arc::new(Feedback::default());
    let (turn, partial) = Default::default();
    let reader = Reader { stream, ticks: ticks(), turn, partial, feedback: feedback.clone() };
    let frames = futures::stream::try_unfold(reader, |mut reader| async move {
        let frame = reader.read().await?;
        Ok(Some((frame, reader)))
    });
    let (turn, unsent) = Default::default();
    (Writer { stream: write, peer, ticks: ticks(), turn, unsent, feedback }, frames.boxed())
}

fn ticks() -> Interval {
    let mut ticks = tokio::time::interval_at(Instant::now() + KEEPALIVE_INTERVAL, KEEPALIVE_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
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
    /// The incomplete frame of each lane.
    partial: [Option<(Prefix, Vec<u8>)>; Lane::VARIANTS.len()],
    feedback: Arc<Feedback>,
}

impl Reader {
    async fn read(&mut self) -> io::Result<Frame> {
        loop {
            self.turn.yield_if_over().await;
            let frame = match Header::decode(self.read_prefix().await?)? {
                Header::Frame(prefix) if prefix.frame_bytes() == 0 => None,
                Header::Frame(prefix) => {
                    let mut bytes = Vec::new();
                    self.extend(prefix, &mut bytes, prefix.frame_bytes()).await?;
                    Some((prefix, bytes))
                }
                Header::Piece(lane, size) => self.read_piece(lane, size).await?,
                Header::Receipt(pieces) => return self.acknowledge(pieces).map(|()| Frame::default()),
            };
            if let Some((prefix, bytes)) = frame {
                return layout::decode(prefix, buffers::share(bytes));
            }
        }
    }

    async fn read_prefix(&mut self) -> io::Result<[u8; PREFIX_BYTES]> {
        let mut bytes = [0; HEADER_BYTES];
        self.fill(&mut bytes[..]).await?;
        layout::verify_header(&bytes)
    }

    /// Returns the frame that the piece completes.
    async fn read_piece(&mut self, lane: Lane, mut size: usize) -> io::Result<Option<(Prefix, Vec<u8>)>> {
        let (prefix, mut bytes) = if let Some(partial) = self.partial[lane as usize].take() {
            partial
        } else {
            size = size.checked_sub(HEADER_BYTES).ok_or_else(|| invalid("a first piece lacks its prefix"))?;
            (Prefix::decode(self.read_prefix().await?)?, Vec::new())
        };
        self.extend(prefix, &mut bytes, size).await?;
        self.feedback.add_to_receipt(1);
        let partial = &mut self.partial[lane as usize];
        *partial = Some((prefix, bytes));
        Ok(partial.take_if(|(_, bytes)| bytes.len() == prefix.frame_bytes()))
    }

    /// Reads the next `size` bytes of a frame.
    async fn extend(&mut self, prefix: Prefix, bytes: &mut Vec<u8>, size: usize) -> io::Result<()> {
        let missing = prefix.frame_bytes() - bytes.len();
        if size > missing {
            return Err(invalid("a piece extends beyond its frame"));
        }
        if bytes.capacity() == 0 {
            // The WAL's cache counts only the entries, so their buffer has little spare capacity.
            *bytes = buffers::with_capacity(missing);
        }
        self.turn.bytes += size;
        self.fill(bytes.limit(size)).await
    }

    fn acknowledge(&self, pieces: u32) -> io::Result<()> {
        let (mut window, now) = (self.feedback.window.lock(), Instant::now());
        let was_closed = !window.is_open();
        if !(0..pieces).all(|_| window.acknowledge(now)) {
            return Err(invalid("a receipt counts more pieces than were sent"));
        }
        if was_closed {
            self.feedback.changed.notify_one();
        }
        Ok(())
    }

    async fn fill(&mut self, mut buffer: impl BufMut) -> io::Result<()> {
        let (mut silent_ticks, mut reported) = (0, None);
        while buffer.has_remaining_mut() {
            tokio::select! {
                biased;
                read = self.stream.read_buf(&mut buffer) => match read? {
                    0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                    _ => silent_ticks = 0,
                },
                _ = self.ticks.tick() => silent_ticks += 1,
            }
            if silent_ticks == 0
                && buffer.has_remaining_mut()
                && reported.get_or_insert_with(Instant::now).elapsed() >= PROGRESS_INTERVAL
            {
                reported = Some(Instant::now());
                self.feedback.is_receiving.store(true, Relaxed);
                self.feedback.add_to_receipt(0);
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
    ticks: Interval,
    turn: Turn,
    /// The rest of each lane's frame, and its size.
    unsent: [(VecDeque<Bytes>, usize); Lane::VARIANTS.len()],
    feedback: Arc<Feedback>,
}

impl Writer {
    /// Writes whole frames until they end or a write fails. It takes a frame only when the last one is written.
    pub async fn run(mut self, frames: impl Stream<Item = Frame>) {
        let mut frames = pin!(frames);
        loop {
            match self.wait(frames.next()).await {
                Ok(Some(Some(frame))) => {
                    if self.write(Lane::Small, Some(frame)).await.is_err() {
                        return;
                    }
                }
                Ok(None) => {}
                Ok(Some(None)) | Err(_) => return,
            }
        }
    }

    pub fn is_window_open(&self) -> bool {
        self.feedback.window.lock().is_open()
    }

    /// Whether the reader has made progress within a long frame since the last call.
    pub fn take_is_receiving(&self) -> bool {
        self.feedback.is_receiving.swap(false, Relaxed)
    }

    /// Waits for `next`. Cancels it and returns `None` after writing a receipt or a keepalive, and when the window
    /// may have opened.
    pub async fn wait<T>(&mut self, next: impl Future<Output = T>) -> io::Result<Option<T>> {
        let buffers = tokio::select! {
            biased;
            next = next => return Ok(Some(next)),
            () = self.feedback.changed.notified() => Vec::new(),
            _ = self.ticks.tick() => layout::encode(Frame::default())?,
        };
        self.write_all(buffers).await.map(|()| None)
    }

    /// Writes the lane's new frame, or continues its last one. A paced lane writes one piece. Returns the number of
    /// bytes, and whether the frame is complete.
    pub async fn write(&mut self, lane: Lane, new: Option<Frame>) -> io::Result<(usize, bool)> {
        let (unsent, left) = &mut self.unsent[lane as usize];
        if let Some(frame) = new {
            let log = |error: &io::Error| warn!(peer = self.peer, "closing the bulk stream: {error}");
            *unsent = layout::encode(frame).inspect_err(log)?.into();
            *left = unsent.iter().map(Bytes::len).sum();
        }
        let (buffers, size) = if lane == Lane::Small {
            (std::mem::take(unsent).into(), *left)
        } else {
            let size = self.feedback.window.lock().send(*left, Instant::now());
            (take_piece(lane, unsent, size), size)
        };
        *left -= size;
        let is_complete = *left == 0;
        self.write_all(buffers).await?;
        self.turn.yield_if_over().await;
        Ok((size, is_complete))
    }

    /// Writes the receipt that is due, and then the buffers.
    async fn write_all(&mut self, buffers: Vec<Bytes>) -> io::Result<()> {
        let receipt = self.feedback.receipt.lock().take();
        let receipt = receipt.map(|pieces| Header::Receipt(pieces).encode());
        let mut slices: Vec<_> = receipt.iter().chain(&buffers).map(|buffer| IoSlice::new(buffer)).collect();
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

/// Removes the first `size` bytes, and returns them after their header.
fn take_piece(lane: Lane, unsent: &mut VecDeque<Bytes>, mut size: usize) -> Vec<Bytes> {
    let mut piece = vec![Header::Piece(lane, size).encode()];
    while size > 0
        && let Some(mut first) = unsent.pop_front()
    {
        if first.len() > size {
            unsent.push_front(first.split_off(size));
        }
        size -= first.len();
        piece.push(first);
    }
    piece
}
