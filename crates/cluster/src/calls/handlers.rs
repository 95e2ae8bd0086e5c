//! Routes each call to the service that handles it.
//!
//! Must never: answer for a service that is not there yet. A node can be called as soon as its raft port is open, and its services
//! start one after the other.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt;
use parking_lot::RwLock;

use super::{Call, Message};
use chronik_raft::transport::CallHandler;
use chronik_raft::transport::server::BoxFuture;

type Handler = Arc<dyn Fn(Message) -> BoxFuture<Result<Bytes, String>> + Send + Sync>;

/// The services of a node that have started, by method. Cheap to clone.
#[derive(Clone, Default)]
pub struct Handlers {
    by_method: Arc<RwLock<HashMap<u32, Handler>>>,
}

impl Handlers {
    /// Registers the service for calls of this type. The synchronous part of `handle` runs in the order in
    /// which calls arrive.
    pub fn serve<S, C, A>(&self, service: &S, handle: fn(S, C) -> A)
    where
        S: Clone + Send + Sync + 'static,
        C: Call,
        A: Future<Output = Result<C::Reply, String>> + Send + 'static,
    {
        let service = service.clone();
        let handler = move |message| match C::decode(message) {
            Ok(call) => {
                let reply = handle(service.clone(), call);
                async move { C::encode_reply(reply.await?) }.boxed()
            }
            Err(error) => std::future::ready(Err(format!("a malformed call: {error}"))).boxed(),
        };
        self.by_method.write().insert(C::METHOD as u32, Arc::new(handler));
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
        let handler = self.by_method.read().get(&method).cloned();
        handler.map_or_else(|| unhandled(method), |handler| handler(Message { header, body }))
    }
}

fn unhandled(method: u32) -> BoxFuture<Result<Bytes, String>> {
    let why = format!("no handler for method {method}: the node is starting or runs an older version");
    std::future::ready(Err(why)).boxed()
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::calls::{JsonCall, Method};

    #[derive(Serialize, Deserialize)]
    struct Double(u32);

    impl JsonCall for Double {
        const METHOD: Method = Method::Past;
        type Reply = u32;
    }

    #[tokio::test]
    async fn a_service_responds_from_the_moment_that_it_has_started() {
        let handlers = Handlers::default();
        let call = |method: u32, header: &'static str| {
            handlers.call(1, method, Bytes::from_static(header.as_bytes()), Vec::new())
        };
        let past = Method::Past as u32;
        assert!(call(past, "21").await.unwrap_err().starts_with("no handler for method 12"));

        handlers.serve(&2, |factor: u32, Double(number)| async move { Ok(factor * number) });
        assert_eq!(call(past, "21").await, Ok(Bytes::from_static(b"42")));
        assert!(call(past, "{").await.unwrap_err().starts_with("a malformed call"));
    }
}
