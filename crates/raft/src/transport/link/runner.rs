//! The task of a link: it connects, sends the queued messages, and delivers their responses.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use chronik_util::retry::Backoff;
use futures::TryStreamExt;
use parking_lot::Mutex;
use prost::Message;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::Code;
use tracing::{debug, info, warn};

use super::{Command, LinkError, LinkEvent, LinkState, OnEvent, Outgoing, Pending, Shared};
use crate::transport::dial::{ConnectError, ErrorKind};
use crate::transport::direct::stream::Frames;
use crate::transport::lanes::{Flow, Lane, Lanes};
use crate::transport::target::{FrameSender, Target};
use crate::transport::{Class, Positions, RpcMeter};
use crate::wire::envelope::Body;
use crate::wire::{Envelope, Frame};

const RECONNECT_MIN: Duration = Duration::from_millis(20);
/// The longest pause between two attempts to connect to a peer.
pub const RECONNECT_MAX: Duration = Duration::from_millis(500);
/// A gRPC stream is opened again if a ping waits for this many intervals in which nothing arrives. No checksum covers
/// the sizes of gRPC and HTTP/2, and after a corrupt one the reader waits for bytes that never come.
const STALL_INTERVALS: u32 = 8;
const STALL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Runner {
    pub target: Target,
    pub shared: Arc<Mutex<Shared>>,
    pub meter: Arc<RpcMeter>,
    pub on_event: OnEvent,
}

impl Runner {
    /// Runs until the link is closed, and then ends at once, without a further event.
    pub async fn run(self, mut queue: mpsc::UnboundedReceiver<Command>, closed: CancellationToken) {
        let _essential = chronik_util::panics::Essential("stream to a peer");
        closed.run_until_cancelled(self.keep_connected(&mut queue)).await;
        self.fail_all(&mut queue);
    }

    async fn keep_connected(&self, queue: &mut mpsc::UnboundedReceiver<Command>) {
        let mut backoff = Backoff::doubling(RECONNECT_MIN, RECONNECT_MAX);
        let mut stall_limit = STALL_INTERVALS;
        let mut last_error = String::new();
        loop {
            match self.target.connect().await {
                Ok((frames, responses)) => {
                    backoff = Backoff::doubling(RECONNECT_MIN, RECONNECT_MAX);
                    last_error.clear();
                    let has_stalled = self.exchange_frames(queue, frames, responses, stall_limit).await;
                    // The cause may also be a large message on a slow link, which must get through in the end.
                    stall_limit = if has_stalled { stall_limit.saturating_mul(2) } else { STALL_INTERVALS };
                }
                Err(e) => {
                    // Groups send nothing to a peer that is known to be down, so only this shows that it still is.
                    self.meter.failed();
                    self.report_error(&e);
                    self.shared.lock().wrong_response =
                        (e.kind == ErrorKind::WrongResponse).then(|| e.what.clone());
                    if last_error != e.what {
                        info!(peer = self.target.peer, address = %self.target.address, class = %self.target.class, "Failed to connect to peer: {}", e.what);
                        last_error = e.what;
                    }
                }
            }
            backoff.pause().await;
        }
    }

    fn report_error(&self, e: &ConnectError) {
        match e.kind {
            ErrorKind::PortClosed => (self.on_event)(LinkEvent::Changed(LinkState::Refused)),
            ErrorKind::Retired => (self.on_event)(LinkEvent::Retired(e.what.clone())),
            ErrorKind::WrongResponse | ErrorKind::Other => {}
        }
    }

    /// Sends and receives until either direction of the stream ends. Returns whether it has stalled instead.
    async fn exchange_frames(
        &self,
        queue: &mut mpsc::UnboundedReceiver<Command>,
        frames: FrameSender,
        mut responses: Frames,
        stall_limit: u32,
    ) -> bool {
        {
            let mut shared = self.shared.lock();
            (shared.up, shared.wrong_response) = (true, None);
        }
        (self.on_event)(LinkEvent::Changed(LinkState::Up));
        let positions = self.target.dialer.positions.as_ref();
        let (is_grpc, silent_intervals) = (matches!(frames, FrameSender::Grpc(_)), AtomicU32::new(0));
        let receive = async {
            loop {
                match responses.try_next().await {
                    Ok(Some(_)) if positions.is_some_and(Positions::has_loss) => return,
                    Ok(Some(frame)) => {
                        silent_intervals.store(0, Relaxed);
                        self.deliver(frame);
                    }
                    Ok(None) => return,
                    Err(status) if status.code() == Code::DataLoss => {
                        return self.meter.record_corruption(self.target.peer, status.message());
                    }
                    Err(status) => {
                        debug!(peer = self.target.peer, "stream ended: {}", status.message());
                        self.report_error(&ConnectError::refusal(&status, &self.target.directory_id));
                        return;
                    }
                }
            }
        };
        let has_stalled = tokio::select! {
            _ = self.send(queue, frames) => false,
            () = receive => false,
            () = self.stall(&silent_intervals, stall_limit), if is_grpc => true,
        };
        self.fail_all(queue);
        (self.on_event)(LinkEvent::Changed(LinkState::Broken));
        has_stalled
    }

    /// Counts the intervals in which a ping waits, and returns at the limit.
    async fn stall(&self, silent_intervals: &AtomicU32, limit: u32) {
        while silent_intervals.load(Relaxed) < limit {
            tokio::time::sleep(STALL_INTERVAL).await;
            silent_intervals.fetch_add(self.shared.lock().ping.is_some().into(), Relaxed);
        }
        warn!(peer = self.target.peer, class = %self.target.class, "reopening a stream on which no response arrives");
    }

    /// Sends the queued messages until the stream breaks.
    async fn send(
        &self,
        queue: &mut mpsc::UnboundedReceiver<Command>,
        mut sender: FrameSender,
    ) -> io::Result<()> {
        let mut lanes = Lanes::new();
        loop {
            while let Ok(command) = queue.try_recv() {
                self.execute(command, &mut lanes);
            }
            if sender.take_is_receiving() {
                self.shared.lock().has_responded = true;
            }
            if lanes.next_paced().is_some() {
                self.shared.lock().was_busy = true;
            }
            if let Some(lane) = lanes.next(sender.is_window_open()) {
                let frame = lanes.begin_frame(lane).map(|messages| self.pack(messages));
                let (bytes, is_frame_sent) = sender.write(lane, frame).await?;
                lanes.advance(lane, bytes, is_frame_sent);
            } else if let Some(received) = sender.wait(queue.recv()).await? {
                let Some(command) = received else { return Ok(()) };
                self.execute(command, &mut lanes);
            }
        }
    }

    fn execute(&self, command: Command, lanes: &mut Lanes<Outgoing>) {
        match command {
            Command::Send(message) => {
                let size = message.envelope.encoded_len();
                let (flow, lane) = match (self.target.class, &message.envelope.body) {
                    (Class::Bulk, Some(body)) => (Flow::of(&message.envelope), Lane::of(body, size)),
                    _ => (Flow::Other, Lane::Small),
                };
                lanes.push(flow, lane, size, message);
            }
            Command::Discard(flow) => {
                for message in lanes.discard(flow) {
                    let Some(pending) = self.shared.lock().pending.remove(&message.envelope.id) else {
                        continue;
                    };
                    pending.responder.send(Err(LinkError::Down(self.target.peer)));
                }
            }
        }
    }

    fn pack(&self, messages: Vec<Outgoing>) -> Frame {
        let mut frame = Frame { envelopes: messages.into_iter().map(|message| message.envelope).collect() };
        if let Some(positions) = &self.target.dialer.positions {
            positions.stamp(&mut frame);
        }
        frame
    }

    fn deliver(&self, frame: Frame) {
        if let Some(positions) = &self.target.dialer.positions {
            positions.note(self.target.peer, &frame);
        }
        {
            let mut shared = self.shared.lock();
            shared.has_responded = true;
            shared.ping.take_if(|ping| frame.envelopes.iter().any(|response| response.id == *ping));
        }
        for Envelope { id, body, .. } in frame.envelopes {
            let Some(pending) = self.shared.lock().pending.remove(&id) else { continue };
            let result = match body {
                Some(Body::Failure(what)) => Err(LinkError::Refused(self.target.peer, what)),
                Some(body) => Ok(body),
                None => Err(LinkError::Refused(self.target.peer, "unknown response type".into())),
            };
            match pending.measured_since {
                Some(since) if result.is_ok() => self.meter.record_response(since.elapsed()),
                Some(_) => self.meter.failed(),
                None => {}
            }
            pending.responder.send(result);
        }
    }

    fn fail_all(&self, queue: &mut mpsc::UnboundedReceiver<Command>) {
        let pending = {
            let mut shared = self.shared.lock();
            (shared.up, shared.ping) = (false, None);
            while queue.try_recv().is_ok() {}
            std::mem::take(&mut shared.pending)
        };
        if !pending.is_empty() {
            warn!(peer = self.target.peer, class = %self.target.class, unanswered = pending.len(), "connection lost");
        }
        for (_, Pending { responder, measured_since }) in pending {
            if measured_since.is_some() {
                self.meter.failed();
            }
            responder.send(Err(LinkError::Broken(self.target.peer)));
        }
    }
}
