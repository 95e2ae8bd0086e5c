//! The requesting side of a peer stream.
//!
//! A link connects by itself, and reconnects after a failure. While it is down, requests fail at once, and openraft
//! tries again after a pause. When the stream breaks, all unanswered requests fail. Small messages that wait together
//! travel in one frame. Requests keep their order within a [flow](super::lanes). A link ends when it is closed or
//! its last handle is dropped, whatever it is doing at that moment.
//!
//! Must never: hold more than its byte budget of unsent requests, or answer a request twice.

mod runner;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use strum::VariantArray;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::Instant;
use tokio_util::sync::{CancellationToken, DropGuard};

pub use self::runner::RECONNECT_MAX;
use self::runner::Runner;
use super::lanes::{Flow, Lane};
use super::meter::RpcMeter;
pub use super::target::Target;
use super::wire::envelope::Body;
use super::wire::{Envelope, Ping};

/// Why a request failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LinkError {
    /// The peer is not connected now; the link keeps trying by itself.
    #[error("node {0} is not connected")]
    Down(i32),
    /// The stream broke before the response came: the peer may or may not have acted.
    #[error("the connection to node {0} broke before it responded")]
    Broken(i32),
    /// The peer fell silent before the response came, though the stream is open: it may or may not have
    /// acted.
    #[error("node {0} became unreachable before it responded")]
    Silent(i32),
    /// The peer answered that it cannot process the request.
    #[error("node {0} rejected the request: {1}")]
    Refused(i32, String),
}

/// Receives the events of a link. The end of the link is not an event.
pub type OnEvent = Arc<dyn Fn(LinkEvent) + Send + Sync>;

/// An event of a link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LinkEvent {
    /// The link's state has changed.
    Changed(LinkState),
    /// The peer rejects this node because the cluster has retired this node's data directory, for this
    /// reason.
    Retired(String),
}

/// The state of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkState {
    /// The stream is open.
    Up,
    /// The stream ended.
    Broken,
    /// The peer's port refuses connections: no process listens there.
    Refused,
}

type Response = Result<Body, LinkError>;

/// The receiver of a response.
enum Responder {
    Channel(oneshot::Sender<Response>),
    /// Called by the link's task, which holds no lock then.
    Callback(Box<dyn FnOnce(Response) + Send>),
}

impl Responder {
    fn send(self, response: Response) {
        match self {
            Self::Channel(sender) => drop(sender.send(response)),
            Self::Callback(callback) => callback(response),
        }
    }
}

/// A request that is not answered yet.
struct Pending {
    responder: Responder,
    /// When the request was made, if it is one of Raft's. Only those are measured.
    measured_since: Option<Instant>,
}

/// Work for the link's task.
#[expect(clippy::large_enum_variant, reason = "nearly all commands are messages")]
enum Command {
    Send(Outgoing),
    Discard(Flow),
}

struct Outgoing {
    envelope: Envelope,
    /// Held until the message has been handed to the transport.
    _budget: Option<OwnedSemaphorePermit>,
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent observations")]
struct Shared {
    up: bool,
    /// Whether the peer is silent although the stream is open.
    silent: bool,
    /// What the other side said at the last attempt to connect, if something responds at the peer's address but does not
    /// take the stream.
    wrong_response: Option<String>,
    /// The id of the ping that has no response yet.
    ping: Option<u64>,
    /// Whether a frame or a receipt has arrived since [`Link::take_has_responded`].
    has_responded: bool,
    /// Whether a paced lane has had work since [`Link::take_was_busy`].
    was_busy: bool,
    next_id: u64,
    pending: HashMap<u64, Pending>,
}

/// A stream to one peer. Cheap to clone.
#[derive(Clone)]
pub struct Link {
    peer: i32,
    shared: Arc<Mutex<Shared>>,
    meter: Arc<RpcMeter>,
    queue: mpsc::UnboundedSender<Command>,
    budgets: Arc<[Arc<Semaphore>; Lane::VARIANTS.len()]>,
    budget_bytes: usize,
    closed: CancellationToken,
    /// Closes the link with its last handle.
    _last: Arc<DropGuard>,
}

impl Link {
    /// Starts the link's task on the given runtime; it ends when the link is closed or all handles are dropped.
    /// What becomes of Raft's requests is counted in `meter`.
    pub fn start(
        target: Target,
        budget_bytes: usize,
        meter: Arc<RpcMeter>,
        on_event: OnEvent,
        runtime: &Handle,
    ) -> Self {
        let closed = CancellationToken::new();
        let (queue, rx) = mpsc::unbounded_channel();
        let shared = Arc::new(Mutex::new(Shared::default()));
        let link = Self {
            peer: target.peer,
            shared: shared.clone(),
            meter: meter.clone(),
            queue,
            budgets: Arc::new(std::array::from_fn(|lane| {
                Arc::new(Semaphore::new(Lane::VARIANTS[lane].budget(budget_bytes)))
            })),
            budget_bytes,
            _last: Arc::new(closed.clone().drop_guard()),
            closed: closed.clone(),
        };
        runtime.spawn(Runner { target, shared, meter, on_event }.run(rx, closed));
        link
    }

    /// Ends the link for all its handles. Unanswered requests fail, and so do all later ones.
    pub fn close(&self) {
        self.closed.cancel();
    }

    /// True while the stream is open.
    pub fn is_up(&self) -> bool {
        self.shared.lock().up
    }

    /// Whether a call would be sent now: see [`Link::set_responsive`].
    pub fn accepts_calls(&self) -> bool {
        let shared = self.shared.lock();
        shared.up && !shared.silent
    }

    /// Queues a ping, unless the last one has no response yet.
    pub(crate) fn ping(&self) {
        let mut shared = self.shared.lock();
        if shared.up && shared.ping.is_none() {
            shared.next_id += 1;
            shared.ping = Some(shared.next_id);
            self.enqueue(
                Envelope {
                    id: shared.next_id,
                    group: 0,
                    to: 0,
                    body: Some(Body::Ping(Ping {})),
                    position: None,
                },
                None,
            );
        }
    }

    /// Whether the last ping on this stream has no response yet.
    pub(crate) fn awaits_ping(&self) -> bool {
        self.shared.lock().ping.is_some()
    }

    /// Whether the peer has responded to anything since the last call.
    pub(crate) fn take_has_responded(&self) -> bool {
        std::mem::take(&mut self.shared.lock().has_responded)
    }

    /// Whether large messages or a catch-up have waited since the last call. Pings overtake them.
    pub(crate) fn take_was_busy(&self) -> bool {
        std::mem::take(&mut self.shared.lock().was_busy)
    }

    /// What the other side said at the last attempt to connect, if something responds at the peer's address but does not
    /// take the stream.
    pub fn wrong_response(&self) -> Option<String> {
        self.shared.lock().wrong_response.clone()
    }

    /// Waits until the lane's budget for unsent messages has capacity for `size` bytes, and reserves it until
    /// the permit is dropped.
    pub async fn reserve(&self, lane: Lane, size: usize) -> Option<OwnedSemaphorePermit> {
        let permits = size.min(lane.budget(self.budget_bytes)) as u32;
        self.budgets[lane as usize].clone().acquire_many_owned(permits).await.ok()
    }

    /// Like [`Link::reserve`], but returns `None` instead of waiting.
    pub(crate) fn try_reserve(&self, lane: Lane, size: usize) -> Option<OwnedSemaphorePermit> {
        self.budgets[lane as usize]
            .clone()
            .try_acquire_many_owned(size.min(lane.budget(self.budget_bytes)) as u32)
            .ok()
    }

    /// Sends a request; the receiver gets the response. `to` is the replica of the group that a Raft message is
    /// meant for, and 0 for all other messages.
    pub fn request(
        &self,
        group: u64,
        to: u64,
        body: Body,
        budget: Option<OwnedSemaphorePermit>,
    ) -> oneshot::Receiver<Result<Body, LinkError>> {
        let (tx, rx) = oneshot::channel();
        if let Err(responder) = self.start_request(group, to, body, budget, Responder::Channel(tx)) {
            responder.send(Err(LinkError::Down(self.peer)));
        }
        rx
    }

    /// Like [`Link::request`] for a Raft message, but the link's task passes the response to `callback`, which must not
    /// block. Returns false, and never calls it, if the link is down.
    pub(crate) fn request_with(
        &self,
        group: u64,
        to: u64,
        body: Body,
        budget: Option<OwnedSemaphorePermit>,
        callback: impl FnOnce(Response) + Send + 'static,
    ) -> bool {
        self.start_request(group, to, body, budget, Responder::Callback(Box::new(callback))).is_ok()
    }

    fn start_request(
        &self,
        group: u64,
        to: u64,
        body: Body,
        budget: Option<OwnedSemaphorePermit>,
        responder: Responder,
    ) -> Result<(), Responder> {
        let is_raft = to != 0;
        let mut shared = self.shared.lock();
        if !shared.up || (shared.silent && !is_raft) {
            if is_raft {
                self.meter.failed();
            }
            return Err(responder);
        }
        shared.next_id += 1;
        let id = shared.next_id;
        let measured_since = is_raft.then(Instant::now);
        shared.pending.insert(id, Pending { responder, measured_since });
        // Queued under the lock, so that a link that goes down finds every request either here or in `pending`.
        self.enqueue(Envelope { id, group, to, body: Some(body), position: None }, budget);
        Ok(())
    }

    /// Sets whether the peer responds, by what is known apart from this stream. While it does not, calls of
    /// higher layers fail at once, also those in flight, so that their callers can turn to another node.
    /// Raft's messages are meant for this peer only, and keep waiting.
    pub fn set_responsive(&self, is_responsive: bool) {
        let mut shared = self.shared.lock();
        shared.silent = !is_responsive;
        if is_responsive {
            return;
        }
        for (_, call) in shared.pending.extract_if(|_, pending| pending.measured_since.is_none()) {
            call.responder.send(Err(LinkError::Silent(self.peer)));
        }
    }

    /// Sends a message that is not answered. Dropped if the link is down.
    pub fn notify(&self, group: u64, body: Body) {
        if self.is_up() {
            self.enqueue(Envelope { id: 0, group, to: 0, body: Some(body), position: None }, None);
        }
    }

    /// Fails the unsent requests to a replica on this bulk link, because their sender has ended or starts over.
    pub(crate) fn discard(&self, group: u64, to: u64) {
        if self.is_up() {
            drop(self.queue.send(Command::Discard(Flow::Replica { group, to })));
        }
    }

    fn enqueue(&self, envelope: Envelope, budget: Option<OwnedSemaphorePermit>) {
        drop(self.queue.send(Command::Send(Outgoing { envelope, _budget: budget })));
    }
}
