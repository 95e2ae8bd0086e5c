//! Routes each call to the service that handles it.
//!
//! Must never: answer for a service that is not there yet. A node can be called as soon as its raft port is open, and its services
//! start one after the other.

use std::any::Any;
use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use futures::{FutureExt, TryFutureExt};
use parking_lot::RwLock;

use super::{Call, Message, PeerError, ReplyCodec};
use chronik_raft::transport::CallHandler;
use chronik_raft::transport::server::BoxFuture;

/// The entries of a service: for other nodes, and for this one, which encodes nothing.
struct Handler {
    remote: Box<dyn Fn(Message) -> BoxFuture<Result<Bytes, PeerError>> + Send + Sync>,
    /// A [`LocalHandler`] of the method's call.
    local: Box<dyn Any + Send + Sync>,
}

type LocalHandler<C> = Box<dyn Fn(C) -> BoxFuture<Result<<C as Call>::Reply, PeerError>> + Send + Sync>;

/// The services of a node that have started, by method. Cheap to clone.
#[derive(Clone, Default)]
pub struct Handlers {
    by_method: Arc<RwLock<HashMap<u32, Arc<Handler>>>>,
}

impl Handlers {
    /// Registers the service for calls of this type. The synchronous part of `handle` runs in the order in
    /// which calls arrive.
    pub fn serve<S, C, A>(&self, service: &S, handle: fn(S, C) -> A)
    where
        S: Clone + Send + Sync + 'static,
        C: Call,
        A: Future<Output = Result<C::Reply, PeerError>> + Send + 'static,
    {
        let (service, own) = (service.clone(), service.clone());
        let local: LocalHandler<C> = Box::new(move |call| handle(own.clone(), call).boxed());
        let remote = move |message| match C::decode(message) {
            Ok(call) => {
                let reply = handle(service.clone(), call);
                async move { C::ReplyCodec::encode(reply.await?).map_err(PeerError::other) }.boxed()
            }
            Err(error) => std::future::ready(Err(PeerError::Malformed(error.to_string()))).boxed(),
        };
        let handler = Handler { remote: Box::new(remote), local: Box::new(local) };
        self.by_method.write().insert(C::METHOD as u32, Arc::new(handler));
    }

    /// Passes a call of another node to its service.
    pub(super) fn call_encoded(&self, method: u32, message: Message) -> BoxFuture<Result<Bytes, PeerError>> {
        let handler = self.by_method.read().get(&method).cloned();
        handler.map_or_else(|| unhandled(method), |handler| (handler.remote)(message))
    }

    /// Passes a call of this node to its service.
    pub(super) fn call_locally<C: Call>(&self, call: C) -> BoxFuture<Result<C::Reply, PeerError>> {
        let handler = self.by_method.read().get(&(C::METHOD as u32)).cloned();
        match handler.as_ref().and_then(|handler| handler.local.downcast_ref::<LocalHandler<C>>()) {
            Some(local) => local(call),
            None => unhandled(C::METHOD as u32),
        }
    }
}

impl CallHandler for Handlers {
    fn call(
        &self,
        _from: i32,
        method: u32,
        header: Bytes,
        body: Vec<Bytes>,
    ) -> BoxFuture<Result<Bytes, String>> {
        self.call_encoded(method, Message { header, body }).map_err(|error| error.to_string()).boxed()
    }
}

fn unhandled<T: Send + 'static>(method: u32) -> BoxFuture<Result<T, PeerError>> {
    std::future::ready(Err(PeerError::NoHandler(method))).boxed()
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::calls::{Method, json_call};

    #[derive(Serialize, Deserialize)]
    struct Double(u32);

    json_call!(Method::FetchMeasurements, Double => u32);

    #[tokio::test]
    async fn a_service_responds_from_the_moment_that_it_has_started() {
        let handlers = Handlers::default();
        let call = |method: u32, header: &'static str| {
            handlers.call(1, method, Bytes::from_static(header.as_bytes()), Vec::new())
        };
        let served = Method::FetchMeasurements as u32;
        assert!(call(served, "21").await.unwrap_err().starts_with("no handler for method 160"));
        assert_eq!(handlers.call_locally(Double(21)).await, Err(PeerError::NoHandler(served)));

        handlers.serve(&2, |factor: u32, Double(number)| async move { Ok(factor * number) });
        assert_eq!(call(served, "21").await, Ok(Bytes::from_static(b"42")));
        assert_eq!(handlers.call_locally(Double(21)).await, Ok(42));
        assert!(call(served, "{").await.unwrap_err().starts_with("a malformed call"));
    }
}
