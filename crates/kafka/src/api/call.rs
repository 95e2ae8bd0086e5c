//! A request as its handler sees it, and the ways to respond to it.

use std::sync::Arc;

use futures::FutureExt;
use kafka_protocol::protocol::{self, Decodable, Encodable};

use super::{
    Pending, now,
    unknown_topics::{TopicErrors, confirm},
};
use crate::{
    backend::{Backend, Client, GroupApi, Identity},
    request::{Envelope, Request},
    response::Response,
    rights::Rights,
    schema::Malformed,
    session::Session,
    vitals::errors::ErrorCodes,
};

/// A request with its connection and the rights of its client.
pub(super) struct Call<B: Backend> {
    pub(super) session: Arc<Session<B>>,
    pub(super) rights: Rights,
    pub(super) request: Request,
}

impl<B: Backend> Call<B> {
    pub(super) fn node(&self) -> &B {
        &self.session.node
    }

    pub(super) fn envelope(&self) -> Envelope {
        self.request.envelope
    }

    pub(super) fn version(&self) -> i16 {
        self.request.envelope.version
    }

    /// The client, as the audit log names it.
    pub(super) fn identity(&self) -> Identity {
        self.session.identity.clone()
    }

    /// Describes the client for the group coordinator.
    pub(super) fn client(&self) -> Client {
        let id = self.request.client_id.as_deref().unwrap_or_default().to_owned();
        let host = format!("/{}", self.session.peer.ip());
        Client { id, host, identity: self.identity(), api_version: self.version() }
    }

    /// See [`Request::decode`].
    pub(super) fn decode<R: Decodable>(&self) -> Result<R, Malformed> {
        self.request.decode()
    }

    /// Passes the decoded request to the group coordinator, and resolves with the coordinator's response.
    pub(super) fn forward<R: protocol::Request>(
        &self,
        request: R,
    ) -> impl Future<Output = R::Response> + Send + 'static
    where
        B: GroupApi<R>,
    {
        self.node().call_coordinator(self.client(), request)
    }

    /// Encodes a response that is ready.
    pub(super) fn respond(&self, response: &(impl Encodable + ErrorCodes)) -> Pending {
        now(Response::encode(self.envelope(), response))
    }

    /// Encodes a response as soon as it is ready.
    pub(super) fn respond_later<R: Encodable + ErrorCodes + Send>(
        &self,
        response: impl Future<Output = R> + Send + 'static,
    ) -> Pending {
        let envelope = self.envelope();
        response.map(move |response| Response::encode(envelope, &response)).boxed()
    }

    /// Like [`Call::respond_later`], for a response that has to be [confirmed](confirm).
    pub(super) fn respond_confirmed<R: TopicErrors + Encodable + ErrorCodes + Send>(
        &self,
        response: impl Future<Output = R> + Send + 'static,
    ) -> Pending {
        let (node, envelope) = (Arc::clone(&self.session.node), self.envelope());
        async move {
            let mut response = response.await;
            confirm(&*node, &mut response).await;
            Response::encode(envelope, &response)
        }
        .boxed()
    }
}
