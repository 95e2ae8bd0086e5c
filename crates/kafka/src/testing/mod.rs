//! A node that keeps everything in memory, and a request of every API, for tests and for fuzzing.
//!
//! Must never: be part of a server.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::missing_panics_doc,
    clippy::wildcard_imports,
    reason = "a test fails by panicking, in its helpers too"
)]
#![cfg_attr(not(test), allow(dead_code, reason = "only the tests of this crate use all of it"))]

pub(crate) mod fake;
pub mod inflation;
pub(crate) mod samples;

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use chronik_config::DEFAULT_LISTENER;
use kafka_protocol::messages::ApiKey;
use tokio_util::sync::CancellationToken;

use self::{
    fake::{Fake, Node},
    samples::SAMPLES,
};
use crate::{
    KeyRights, api,
    budget::Budget,
    clients::RecordedTopics,
    frame::FrameReader,
    login::revocation::Revocation,
    request::Incoming,
    response::Response,
    schema::Malformed,
    session::{ANONYMOUS, Session, SessionClient},
    throttle::Throttle,
};

/// A client's connection to a node that is stopping: a fetch that would wait does not.
pub(crate) struct Conversation {
    session: Arc<Session<Node>>,
    noted: RecordedTopics,
}

impl Conversation {
    pub(crate) fn with(node: Arc<Fake>) -> Self {
        Self::with_key(node, None)
    }

    pub(crate) fn with_key(node: Arc<Fake>, key: Option<KeyRights>) -> Self {
        let peer = SocketAddr::from((Ipv4Addr::LOCALHOST, 1));
        let shutdown = CancellationToken::new();
        shutdown.cancel();
        let account = Arc::new(Budget::new(64 << 20, 64 << 20, 1)).open(peer.ip()).unwrap();
        let stats = Arc::new(crate::ConnectionStats::new(DEFAULT_LISTENER.into(), peer));
        let throttle = Throttle::new(Arc::default(), Arc::default(), Arc::clone(&stats));
        let client =
            SessionClient { user: ANONYMOUS, key, peer, revocation: Revocation::new(shutdown.clone()) };
        let session = Session::new(Arc::new(Node(node)), stats, client, account, shutdown, throttle);
        Self { session: Arc::new(session), noted: RecordedTopics::default() }
    }

    /// Returns the node's response to a frame.
    pub(crate) async fn respond(&mut self, frame: Bytes) -> Result<Response, Malformed> {
        let account = &self.session.account;
        let mut held = account.hold(account.reservation(0), 0).await;
        let incoming = Incoming::parse(frame)?;
        Ok(api::start(&self.session, incoming, &mut held, &mut self.noted)?.await)
    }
}

/// Whether a client can make sense of the response to this frame: its length is right, and only a Produce
/// request, which may want no response, has none.
pub(crate) fn is_sound(response: &Response, frame: &[u8]) -> bool {
    match response {
        Response::Frame { pieces, .. } => {
            let response = pieces.concat();
            let length = response.first_chunk().map(|length| i32::from_be_bytes(*length));
            length.and_then(|length| usize::try_from(length).ok()) == response.len().checked_sub(4)
        }
        Response::Nothing | Response::Close => frame.starts_with(&[0, ApiKey::Produce as u8]),
    }
}

/// Sends the bytes to a node over a connection of their own, and returns how many requests in them were answered. With
/// `permissions`, such as `"READ TOPIC topic"`, the client may do nothing else.
pub async fn send(bytes: &[u8], permissions: Option<&str>) -> usize {
    let node = Fake::new();
    if let Some(permissions) = permissions {
        node.acls().allow(permissions);
    }
    let mut conversation = Conversation::with(node);
    let account = Arc::clone(&conversation.session.account);
    let mut reader = FrameReader::new(bytes, 1 << 20, Duration::from_secs(1), account);
    let mut responses = 0;
    while let Ok(Some(frame)) = reader.next().await {
        let Ok(response) = conversation.respond(frame.bytes.clone()).await else { break };
        assert!(is_sound(&response, &frame.bytes), "no client can read {response:?}");
        responses += 1;
    }
    responses
}

/// Returns a request of every API in every version that is served, each with its length in front.
pub fn requests() -> Vec<Vec<u8>> {
    let request = |sample: &samples::Sample| {
        let frame = sample.frame(&sample.body);
        [&(frame.len() as u32).to_be_bytes(), &frame[..]].concat()
    };
    SAMPLES.iter().map(request).collect()
}
