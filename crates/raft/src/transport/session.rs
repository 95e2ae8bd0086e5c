//! One incoming stream: a peer's requests and the responses to them.
//!
//! Messages are *started* in the order received (an `Append` is handed to its group before the next message
//! is checked) and answered when done, in any order.
//!
//! Must never: exceed its limits on requests in progress, or let calls of higher layers use the capacity
//! reserved for Raft messages.

use std::future::Future;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use chronik_tls::Certificate;
use futures::FutureExt;
use futures::stream::{FuturesUnordered, StreamExt, TryStreamExt};
use tokio::sync::mpsc;
use tonic::metadata::MetadataMap;
use tonic::{Code, Status};
use tracing::{debug, warn};

use super::direct::stream::Frames;
use super::lanes::FRAME_BYTES;
use super::server::{BoxFuture, Parts, Service};
use super::wire::envelope::Body;
use super::wire::{CallReply, Envelope, Frame};
use super::{Class, Positions, handshake};
use crate::types::RaftNodeId;

/// How often a peer's certificate and address are checked again. This node may not have known the peer yet when the
/// stream was opened, or may have followed it to another address.
const SENDER_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The most requests of one stream that may be in progress at a time, and their bytes. Further requests wait in a bulk
/// stream, so that flow control slows the sender down; a control stream rejects them.
const MAX_IN_PROGRESS: usize = 4096;
const MAX_IN_PROGRESS_BYTES: usize = 64 * 1024 * 1024;
/// The part of these limits that calls of higher layers may take; further calls are rejected. A produce
/// request may wait for a quorum that is lost, and it takes Raft's own messages to bring the quorum back.
const MAX_CALLS: usize = MAX_IN_PROGRESS / 4 * 3;
const MAX_CALL_BYTES: usize = MAX_IN_PROGRESS_BYTES / 4 * 3;

/// One incoming stream.
pub(super) struct Session {
    pub service: Service,
    pub from: i32,
    pub directory: String,
    /// The addresses that the peer advertises; empty if it states none.
    pub address: String,
    pub class: Class,
    /// The certificate of the peer; `None` without TLS.
    pub certificate: Option<Certificate>,
}

/// The share of the stream's limits that a request takes while it is in progress.
#[derive(Clone, Copy)]
struct Load {
    bytes: usize,
    is_call: bool,
}

/// A request in progress. It resolves to its response and its load.
struct Work {
    id: u64,
    group: u64,
    load: Load,
    response: BoxFuture<Result<Body, String>>,
}

impl Work {
    /// Work whose response is known, and still counts against the limits.
    fn done((Envelope { id, group, body, .. }, load): (Envelope, Load)) -> Self {
        Self { id, group, load, response: Box::pin(std::future::ready(body.ok_or_else(String::new))) }
    }
}

impl Future for Work {
    type Output = (Envelope, Load);

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.response.poll_unpin(context).map(|response| {
            let body = Some(response.unwrap_or_else(Body::Failure));
            (Envelope { id: self.id, group: self.group, to: 0, body, position: None }, self.load)
        })
    }
}

/// Requests in progress.
#[derive(Default)]
struct Pending {
    work: FuturesUnordered<Work>,
    /// The responses for the next frame. They are sent before more requests are read, and take no capacity.
    ready: Vec<Envelope>,
    bytes: usize,
    calls: usize,
    call_bytes: usize,
}

impl Pending {
    fn has_capacity(&self) -> bool {
        self.work.len() < MAX_IN_PROGRESS && self.bytes < MAX_IN_PROGRESS_BYTES
    }

    fn has_capacity_for_call(&self) -> bool {
        self.calls < MAX_CALLS && self.call_bytes < MAX_CALL_BYTES
    }

    fn push(&mut self, work: Work) {
        let load = work.load;
        self.bytes += load.bytes;
        if load.is_call {
            self.calls += 1;
            self.call_bytes += load.bytes;
        }
        self.work.push(work);
    }

    /// Awaits `other` while driving the requests in progress. A stalled request could block other streams'
    /// requests to its group.
    async fn drive_during<T>(&mut self, other: impl Future<Output = T>) -> T {
        let (mut other, mut finished) = (pin!(other), Vec::new());
        let result = loop {
            tokio::select! {
                biased;
                result = &mut other => break result,
                Some(done) = self.work.next() => finished.push(done),
            }
        };
        self.work.extend(finished.into_iter().map(Work::done));
        result
    }

    fn done(&mut self, (response, load): (Envelope, Load)) -> Envelope {
        self.bytes = self.bytes.saturating_sub(load.bytes);
        if load.is_call {
            self.calls = self.calls.saturating_sub(1);
            self.call_bytes = self.call_bytes.saturating_sub(load.bytes);
        }
        response
    }
}

impl Session {
    /// The headers with which this node accepts the stream.
    pub fn acceptance(&self) -> MetadataMap {
        let mut headers = MetadataMap::new();
        handshake::advertise_protocols(&mut headers);
        if let Some(positions) = self.service.parts.get().and_then(|parts| parts.groups.positions()) {
            positions.remind(self.from, &mut headers);
        }
        handshake::with_checksum(headers)
    }

    pub async fn run(self, inbound: Frames, out: mpsc::Sender<Result<Frame, Status>>) {
        let Some(parts) = self.service.parts.get() else { return };
        if self.class == Class::Control {
            parts.events.session_started(self.from);
        }
        self.exchange_frames(parts, inbound, out).await;
        if self.class == Class::Control {
            parts.events.session_ended(self.from);
        }
        debug!(peer = self.from, class = %self.class, "incoming stream ended");
    }

    async fn exchange_frames(
        &self,
        parts: &Parts,
        mut inbound: Frames,
        out: mpsc::Sender<Result<Frame, Status>>,
    ) {
        let mut pending = Pending::default();
        let positions = parts.groups.positions();
        let mut checks = tokio::time::interval(SENDER_CHECK_INTERVAL);
        loop {
            tokio::select! {
                Some(done) = pending.work.next(), if !pending.work.is_empty() => {
                    let response = pending.done(done);
                    pending.ready.push(response);
                }
                () = self.service.stop.cancelled() => return,
                _ = checks.tick() => {
                    if let Err(rejection) = self.check_sender() {
                        drop(out.send(Err(rejection)).await);
                        return;
                    }
                }
                message = inbound.try_next(), if self.may_read(parts, &pending) => match message {
                    Ok(Some(_)) if positions.is_some_and(Positions::has_loss) => return,
                    Ok(Some(frame)) => {
                        if let Err(retired) = self.service.check_standing_on_gossip(self.from, &self.directory, &frame) {
                            drop(out.send(Err(retired)).await);
                            return;
                        }
                        if let Some(positions) = positions {
                            positions.note(self.from, &frame);
                        }
                        for envelope in frame.envelopes {
                            self.start(parts, envelope, &mut pending);
                        }
                    }
                    Err(status) if status.code() == Code::DataLoss => {
                        return parts.groups.meter(self.from).record_corruption(self.from, status.message());
                    }
                    Ok(None) | Err(_) => return,
                },
            }
            if !pending.ready.is_empty() {
                let mut frame = collect_responses(&mut pending).await;
                if let Some(positions) = positions {
                    positions.stamp(&mut frame);
                }
                if pending.drive_during(out.send(Ok(frame))).await.is_err() {
                    return;
                }
            }
        }
    }

    fn check_sender(&self) -> Result<(), Status> {
        self.service.check_certificate(self.from, self.certificate.as_ref())?;
        self.service.check_address(self.from, &self.address)
    }

    /// The leader that this node hears, if the message is a pre-vote for another candidate.
    fn current_other_leader(&self, parts: &Parts, group: u64, message: &Body) -> Option<i32> {
        let is_pre_vote = matches!(message, Body::Vote(vote) if vote.pre_vote);
        is_pre_vote.then(|| parts.events.leader_heard(group))?.filter(|leader| *leader != self.from)
    }

    /// Whether to read the next frame. This is checked again whenever a request is done. A bulk stream waits for
    /// capacity and for the disk. A control stream is always read, so that requests which wait for a stalled disk do
    /// not hold up the gossip.
    fn may_read(&self, parts: &Parts, pending: &Pending) -> bool {
        self.class == Class::Control
            || pending.work.is_empty()
            || (pending.has_capacity() && !parts.groups.wal().is_congested())
    }

    /// Hands a message to its group or handler, in the order received. Unfinished work joins the other requests in progress.
    fn start(&self, parts: &Parts, envelope: Envelope, pending: &mut Pending) {
        let bytes = prost::Message::encoded_len(&envelope);
        let load = Load { bytes, is_call: matches!(envelope.body, Some(Body::Call(_))) };
        let Envelope { id, group, to, body, .. } = envelope;
        let Some(body) = body else {
            warn!(peer = self.from, "ignored a message of an unknown kind");
            return;
        };
        let is_admitted = if load.is_call {
            pending.has_capacity_for_call()
        } else {
            self.class == Class::Bulk || pending.has_capacity()
        };
        let response: BoxFuture<Result<Body, String>> = match body {
            Body::Gossip(gossip) => {
                parts.events.gossip(self.from, gossip);
                return;
            }
            Body::Ping(_) => Box::pin(std::future::ready(Ok(body))),
            _ if !is_admitted => {
                let refused = format!(
                    "too many requests from node {} are pending at node {}",
                    self.from, self.service.me
                );
                Box::pin(std::future::ready(Err(refused)))
            }
            Body::Call(call) => {
                let reply = parts.calls.call(self.from, call.method, call.header, call.body);
                Box::pin(async move { Ok(Body::CallReply(CallReply { payload: reply.await? })) })
            }
            // openraft would only reject a pre-vote during the leader's lease, which expires in an idle group.
            other => match self.current_other_leader(parts, group, &other) {
                Some(leader) => Box::pin(std::future::ready(Err(format!(
                    "group {group} is led by node {leader}, which is reachable from here"
                )))),
                None => parts.groups.deliver(group, RaftNodeId::from_raw(to), other),
            },
        };
        let mut work = Work { id, group, load, response };
        // The first poll happens here, so that messages reach their groups in the order received. It ignores tokio's
        // cooperative budget, which could otherwise let a later message overtake.
        let mut context = Context::from_waker(Waker::noop());
        match Pin::new(&mut tokio::task::unconstrained(&mut work)).poll(&mut context) {
            // The response to a call may be large, so it is left to the size limit of frames.
            Poll::Ready(done) if load.is_call && is_admitted => pending.push(Work::done(done)),
            Poll::Ready((response, _)) => pending.ready.push(response),
            Poll::Pending => pending.push(work),
        }
    }
}

async fn collect_responses(pending: &mut Pending) -> Frame {
    let mut envelopes = std::mem::take(&mut pending.ready);
    let mut size: usize = envelopes.iter().map(response_size).sum();
    while size < FRAME_BYTES {
        match futures::poll!(pending.work.next()) {
            Poll::Ready(Some(done)) => {
                let response = pending.done(done);
                size += response_size(&response);
                envelopes.push(response);
            }
            _ => break,
        }
    }
    envelopes.retain(|e| e.id != 0);
    Frame { envelopes }
}

fn response_size(envelope: &Envelope) -> usize {
    prost::Message::encoded_len(envelope)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn calls_that_wait_for_long_leave_capacity_for_raft() {
        let mut pending = Pending::default();
        let call = Load { bytes: 100, is_call: true };
        let endless = |load| Work { id: 1, group: 0, load, response: Box::pin(std::future::pending()) };
        while pending.has_capacity_for_call() {
            pending.push(endless(call));
        }
        assert!(pending.has_capacity(), "entries and votes still come in");
        pending.done((Envelope::default(), call));
        assert!(pending.has_capacity_for_call());
        pending.push(endless(Load { bytes: MAX_CALL_BYTES, is_call: true }));
        assert!(!pending.has_capacity_for_call());
        pending.push(endless(Load { bytes: MAX_IN_PROGRESS_BYTES, is_call: false }));
        assert!(!pending.has_capacity());
    }
}
