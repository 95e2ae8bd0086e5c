//! Responses that wait to be written: in order, and in as few system calls as their pieces allow.

use std::{collections::VecDeque, io, io::IoSlice, time::Duration};

use bytes::{Buf, Bytes};
use chronik_util::retry::Backoff;
use futures::FutureExt;
use tokio::{
    io::{AsyncWrite, AsyncWriteExt},
    time::{Instant, sleep_until},
};

use super::{
    budget::{Account, SMALL},
    response::Hold,
};

/// The most pieces in one system call.
const VECTOR: usize = 64;
/// How long a client may read nothing of a large response while other responses wait for memory.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);
const STALL_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Frames not yet written.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    pieces: VecDeque<Piece>,
    bytes: usize,
    /// Whether TLS may still buffer some of what was written.
    unflushed: bool,
    /// Since when the socket has accepted no byte of a large response.
    blocked_since: Option<Instant>,
}

#[derive(Debug)]
struct Piece {
    bytes: Bytes,
    /// Set for the last piece of a frame: resources that are freed once it has been written.
    hold: Option<Hold>,
}

impl Outbox {
    /// Whether everything has been written and flushed.
    pub(crate) fn is_empty(&self) -> bool {
        self.pieces.is_empty() && !self.unflushed
    }

    /// Bytes not yet written.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn push(&mut self, pieces: Vec<Bytes>, hold: Hold) {
        for bytes in pieces.into_iter().filter(|piece| !piece.is_empty()) {
            self.bytes += bytes.len();
            self.pieces.push_back(Piece { bytes, hold: None });
        }
        if let Some(last) = self.pieces.back_mut() {
            last.hold = Some(hold);
        }
    }

    /// Like [`Self::write`], and fails if the client does not read while others wait for the memory that it holds.
    pub(crate) async fn write_unless_stalled<W: AsyncWrite + Unpin>(
        &mut self,
        socket: &mut W,
        account: &Account,
    ) -> io::Result<()> {
        if self.bytes <= SMALL && self.blocked_since.is_none() {
            return self.write(socket).await;
        }
        let deadline = *self.blocked_since.get_or_insert_with(Instant::now) + STALL_TIMEOUT;
        let stalled = async {
            sleep_until(deadline).await;
            Backoff::fixed(STALL_CHECK_INTERVAL).until(|| account.do_responses_wait()).await;
            io::Error::new(io::ErrorKind::TimedOut, "the client does not read, and others need the memory")
        };
        tokio::select! {
            biased;
            written = self.write(socket) => written?,
            error = stalled => return Err(error),
        }
        self.blocked_since = (self.bytes > 0).then(Instant::now);
        Ok(())
    }

    /// Writes once, or flushes what was written. If the future is dropped before it is ready, nothing was
    /// written.
    ///
    /// # Errors
    /// If the socket accepts no more bytes.
    pub(crate) async fn write<W: AsyncWrite + Unpin>(&mut self, socket: &mut W) -> io::Result<()> {
        if self.pieces.is_empty() {
            socket.flush().await?;
            self.unflushed = false;
            return Ok(());
        }
        let mut slices = [IoSlice::new(&[]); VECTOR];
        let mut count = 0;
        for (slice, piece) in slices.iter_mut().zip(&self.pieces) {
            *slice = IoSlice::new(&piece.bytes);
            count += 1;
        }
        let written = socket.write_vectored(slices.get(..count).unwrap_or_default()).await?;
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        self.written(written);
        // A socket without TLS buffers nothing, and its flush is ready at once.
        self.unflushed = match socket.flush().now_or_never() {
            Some(flushed) => flushed.map(|()| false)?,
            None => true,
        };
        Ok(())
    }

    fn written(&mut self, mut written: usize) {
        self.bytes = self.bytes.saturating_sub(written);
        while let Some(first) = self.pieces.front_mut() {
            if written < first.bytes.len() {
                first.bytes.advance(written);
                return;
            }
            written -= first.bytes.len();
            self.pieces.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn pieces_leave_in_order_over_many_small_writes() {
        let (mut near, mut far) = tokio::io::duplex(3);
        let mut outbox = Outbox::default();
        let sent: Vec<u8> = (0..=255).collect();
        for chunk in sent.chunks(7) {
            outbox.push(vec![Bytes::copy_from_slice(chunk), Bytes::new()], Hold::default());
        }
        assert_eq!(outbox.bytes(), sent.len());
        let writing = async {
            while !outbox.is_empty() {
                outbox.write(&mut near).await.unwrap();
            }
            drop(near);
        };
        let mut got = Vec::new();
        let ((), read) = tokio::join!(writing, tokio::io::AsyncReadExt::read_to_end(&mut far, &mut got));
        read.unwrap();
        assert_eq!(got, sent);
    }
}
