//! Splits the bytes of a connection into frames.
//!
//! Memory is taken as bytes arrive, never for an announced length. A small frame arrives in the buffer that
//! its connection has anyway, and reserves memory from the node's budget once it is there. A larger frame
//! reserves memory for every further step before it is read. So a connection that gets no memory stops
//! reading, and TCP slows the client down. While memory is ample, a frame that is at most four times as large as the
//! last large one of its connection takes all steps at once, so that growing does not copy it.

use std::{io, sync::Arc, time::Duration};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use chronik_util::buffers;
use tokio::{
    io::{AsyncRead, AsyncReadExt},
    task::coop::consume_budget,
    time::{Instant, timeout_at},
};

use super::{
    budget::{Account, Reservation, SMALL},
    proxy_protocol,
};

/// Capacity of a connection's buffer: a small frame with its length, or several smaller ones.
const CHUNK: usize = 4 + SMALL;
/// About this many bytes of a longer frame are read before other connections run.
const BYTES_PER_TURN: usize = 1024 * 1024;
/// The units of cooperative budget that tokio gives a task for one turn.
const UNITS_PER_TURN: usize = 128;
/// The largest frame that may take all its memory at once.
const MAX_AT_ONCE: usize = 8 * 1024 * 1024;
/// The slowest pace at which a frame may arrive, in bytes per second, while others wait for its budget.
const MIN_BYTES_PER_SECOND: u32 = 256 * 1024;

/// Why no further frame can be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FrameError {
    #[error("announces a frame of {length} bytes; the limit is {max}")]
    Length { length: i32, max: usize },
    #[error("the client uses TLS (security.protocol=SSL or SASL_SSL), but this listener does not")]
    Tls,
    #[error("a PROXY header from an address that is not in the listener's proxy_protocol_from")]
    UnexpectedProxy,
    #[error("closed in the middle of a frame")]
    Cut,
    #[error("a frame of {length} bytes did not arrive in time")]
    Slow { length: usize },
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// One frame without its length prefix, and its reservation in the budget.
#[derive(Debug)]
pub(crate) struct Frame {
    pub(crate) bytes: Bytes,
    pub(crate) reservation: Reservation,
}

/// The reading half of a connection.
#[derive(Debug)]
pub(crate) struct FrameReader<R> {
    socket: R,
    buffer: BytesMut,
    max: usize,
    max_pause: Duration,
    account: Arc<Account>,
    /// The size of the last frame that did not fit into the buffer.
    last_large: usize,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    /// Creates a reader for frames of up to `max` bytes. `max_pause` is the longest pause within a frame,
    /// which must also arrive at a minimum pace while memory is short.
    pub(crate) fn new(socket: R, max: usize, max_pause: Duration, account: Arc<Account>) -> Self {
        Self { socket, buffer: BytesMut::new(), max, max_pause, account, last_large: 0 }
    }

    /// Sets the largest frame to accept from the next one on, in bytes.
    pub(crate) fn allow(&mut self, max: usize) {
        self.max = max;
    }

    /// Returns the next frame, or `None` when the peer has closed the connection between two frames.
    ///
    /// # Errors
    /// If the length is out of bounds, or the frame does not arrive completely and in time.
    pub(crate) async fn next(&mut self) -> Result<Option<Frame>, FrameError> {
        let length = loop {
            if let Some(prefix) = self.buffer.first_chunk() {
                break i32::from_be_bytes(*prefix);
            }
            if self.read(4).await? == 0 {
                return if self.buffer.is_empty() { Ok(None) } else { Err(FrameError::Cut) };
            }
        };
        let rejected = || {
            if is_tls(length) {
                FrameError::Tls
            } else if proxy_protocol::begins_header(length.to_be_bytes()) {
                FrameError::UnexpectedProxy
            } else {
                FrameError::Length { length, max: self.max }
            }
        };
        let size = usize::try_from(length).ok().filter(|size| *size <= self.max).ok_or_else(rejected)?;
        let mut pace = Pace::new(size, self.max_pause);
        let start = CHUNK.min(4 + size);
        while self.buffer.len() < start {
            pace.read(self.read(start)).await?;
        }
        let mut reservation = self.account.reservation(size);
        let bytes = if size <= SMALL {
            if size > 0 {
                self.account.grow(&mut reservation).await;
            }
            // A cached record would otherwise keep the connection's whole buffer alive.
            let bytes = buffers::share(self.buffer[4..start].to_vec());
            self.buffer.advance(start);
            bytes
        } else {
            self.larger(size, &mut reservation, pace).await?
        };
        Ok(Some(Frame { bytes, reservation }))
    }

    /// Reads a frame that does not fit into the buffer, which is full with the frame's beginning. The frame
    /// gets memory of its own: nothing that lives longer than its reservation in the budget may share that
    /// memory.
    async fn larger(
        &mut self,
        size: usize,
        reservation: &mut Reservation,
        mut pace: Pace,
    ) -> Result<Bytes, FrameError> {
        self.buffer.advance(4);
        let is_expected = size <= MAX_AT_ONCE.min(self.last_large.saturating_mul(4));
        let mut bytes = Vec::new();
        while bytes.len() < size {
            if bytes.len() >= reservation.bytes() {
                pace.pause(self.account.grow(reservation)).await;
                if is_expected {
                    reservation.try_complete();
                }
                let earlier = std::mem::replace(&mut bytes, buffers::with_capacity(reservation.bytes()));
                bytes.extend_from_slice(&earlier);
                // The buffer has the frame's beginning the first time, and is empty after that.
                bytes.extend_from_slice(&self.buffer);
                self.buffer.clear();
            }
            let before = bytes.len();
            let spare = (reservation.bytes() - before).min(BYTES_PER_TURN);
            pace.read(self.socket.read_buf(&mut (&mut bytes).limit(spare))).await?;
            if !reservation.is_contended() {
                pace = Pace::new(size, self.max_pause);
            }
            if before >= BYTES_PER_TURN {
                // Yields by using up the budget. With `yield_now`, a connection whose client has hung up
                // would treat this read as blocked and drop its running requests.
                for _ in 0..(bytes.len() - before) * UNITS_PER_TURN / BYTES_PER_TURN {
                    consume_budget().await;
                }
            }
        }
        self.last_large = size;
        Ok(buffers::share(bytes))
    }

    /// Reads once into the buffer, after making sure that it can hold at least `size` bytes. Returns 0 at the
    /// end of the stream.
    async fn read(&mut self, size: usize) -> io::Result<usize> {
        if self.buffer.capacity() < size {
            self.buffer.reserve(CHUNK - self.buffer.len());
        }
        let spare = CHUNK - self.buffer.len();
        self.socket.read_buf(&mut (&mut self.buffer).limit(spare)).await
    }
}

/// Whether the first four bytes of a connection begin a TLS handshake: the content type, then the major
/// version.
fn is_tls(length: i32) -> bool {
    length.to_be_bytes().starts_with(&[22, 3])
}

/// The deadline for the next bytes of a frame.
#[derive(Debug)]
struct Pace {
    size: usize,
    max_pause: Duration,
    deadline: Instant,
}

impl Pace {
    fn new(size: usize, max_pause: Duration) -> Self {
        Self { size, max_pause, deadline: Instant::now() + max_pause }
    }

    /// Waits for bytes of the frame until the deadline.
    async fn read(&mut self, reading: impl Future<Output = io::Result<usize>>) -> Result<(), FrameError> {
        match timeout_at(self.deadline, reading).await {
            Err(_) => Err(FrameError::Slow { length: self.size }),
            Ok(Err(error)) => Err(error.into()),
            Ok(Ok(0)) => Err(FrameError::Cut),
            Ok(Ok(bytes)) => {
                self.arrived(bytes, Instant::now());
                Ok(())
            }
        }
    }

    /// Waits for something that the peer cannot speed up. The deadline moves by the time that this takes.
    async fn pause(&mut self, waiting: impl Future<Output = ()>) {
        let begun = Instant::now();
        waiting.await;
        self.deadline += begun.elapsed();
    }

    /// Extends the deadline by the time that these bytes may take at the slowest pace. It is never later than
    /// `max_pause` from `now`, so a peer cannot save up time by sending fast.
    fn arrived(&mut self, bytes: usize, now: Instant) {
        let bought = Duration::from_secs(bytes as u64) / MIN_BYTES_PER_SECOND;
        self.deadline = (self.deadline + bought).min(now + self.max_pause);
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;
    use crate::budget::Budget;

    const MAX_PAUSE: Duration = Duration::from_secs(30);
    const SECOND: Duration = Duration::from_secs(1);

    /// Returns after how many seconds a frame is given up if this many bytes arrive every second.
    fn lasts(bytes_per_second: usize) -> Option<usize> {
        let mut now = Instant::now();
        let mut pace = Pace { size: 100 << 20, max_pause: MAX_PAUSE, deadline: now + MAX_PAUSE };
        (0..1_000).find(|_| {
            now += SECOND;
            let late = now > pace.deadline;
            pace.arrived(bytes_per_second, now);
            late
        })
    }

    #[test]
    fn a_fair_pace_may_go_on_and_a_trickle_may_not() {
        assert_eq!(lasts(MIN_BYTES_PER_SECOND as usize), None);
        assert_eq!(lasts(1), Some(30));
        assert_eq!(lasts(MIN_BYTES_PER_SECOND as usize / 2), Some(59));
    }

    #[test]
    fn much_that_came_fast_buys_no_time_to_stall() {
        let now = Instant::now();
        let mut pace = Pace { size: 100 << 20, max_pause: MAX_PAUSE, deadline: now + MAX_PAUSE };
        pace.arrived(90 << 20, now + SECOND);
        assert_eq!(pace.deadline, now + SECOND + MAX_PAUSE);
    }

    #[tokio::test]
    async fn frames_of_every_size_arrive_whole_one_after_another() {
        let sizes =
            [0, 1, SMALL - 1, SMALL, SMALL + 1, CHUNK, 64 << 10, (64 << 10) + 1, 300_000, 3_000_000, 5];
        let (mut near, far) = tokio::io::duplex(50_000);
        let sending = async {
            for size in sizes {
                near.write_all(&(size as i32).to_be_bytes()).await.unwrap();
                near.write_all(&content(size)).await.unwrap();
            }
            drop(near);
        };
        let budget = Arc::new(Budget::new(512 << 20, 0, 10));
        let account = budget.open([127, 0, 0, 1].into()).unwrap();
        let mut reader = FrameReader::new(far, 3_000_000, MAX_PAUSE, account);
        let receiving = async {
            for size in sizes {
                let frame = reader.next().await.unwrap().unwrap();
                assert!(frame.bytes == content(size), "{size}");
                assert_eq!((frame.reservation.bytes(), budget.frames_left()), (size, (512 << 20) - size));
            }
            assert!(reader.next().await.unwrap().is_none());
        };
        tokio::join!(sending, receiving);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_frame_arrives_while_no_other_needs_its_memory() {
        let (mut near, far) = tokio::io::duplex(50_000);
        tokio::spawn(async move {
            near.write_all(&1_000_000_i32.to_be_bytes()).await.unwrap();
            while near.write_all(&[0; 10_000]).await.is_ok() {
                tokio::time::sleep(SECOND).await;
            }
        });
        let account = Arc::new(Budget::new(512 << 20, 0, 10)).open([127, 0, 0, 1].into()).unwrap();
        let frame = FrameReader::new(far, 1_000_000, MAX_PAUSE, account).next().await;
        assert_eq!(frame.unwrap().unwrap().bytes.len(), 1_000_000);
    }

    #[tokio::test]
    async fn only_a_connection_that_has_sent_a_large_frame_gets_the_next_one_at_once() {
        const BUDGET: usize = 512 << 20;
        let frame = |size: usize| [&(size as i32).to_be_bytes()[..], &content(size)].concat();
        for (earlier, reserved) in [(5, 64 << 10), (200_000, 64 << 10), (250_000, 1_000_000)] {
            let ((mut near, far), budget) =
                (tokio::io::duplex(1 << 20), Arc::new(Budget::new(BUDGET, 0, 10)));
            let account = budget.open([127, 0, 0, 1].into()).unwrap();
            let mut reader = FrameReader::new(far, 1_000_000, MAX_PAUSE, account);
            near.write_all(&frame(earlier)).await.unwrap();
            near.write_all(&frame(1_000_000)[..20_000]).await.unwrap();
            drop(reader.next().await.unwrap());
            let mut reading = std::pin::pin!(tokio::task::unconstrained(reader.next()));
            assert!(futures::poll!(&mut reading).is_pending());
            assert_eq!(BUDGET - budget.frames_left(), reserved, "{earlier}");
        }
    }

    #[tokio::test]
    async fn other_tasks_run_while_a_long_frame_is_read() {
        let size = 16 * BYTES_PER_TURN;
        let mut sent = (size as i32).to_be_bytes().to_vec();
        sent.resize(4 + size, 0);
        let account = Arc::new(Budget::new(512 << 20, 0, 10)).open([127, 0, 0, 1].into()).unwrap();
        let mut reader = FrameReader::new(&sent[..], size, MAX_PAUSE, account);
        let (mut reading, mut turns) = (std::pin::pin!(reader.next()), 0);
        let counted = std::future::poll_fn(|context| {
            turns += 1;
            reading.as_mut().poll(context)
        });
        assert_eq!(counted.await.unwrap().unwrap().bytes.len(), size);
        assert!(turns >= 8, "{turns}");
    }

    fn content(size: usize) -> Vec<u8> {
        (0..size).map(|at| (at ^ (at >> 8) ^ size) as u8).collect()
    }
}
