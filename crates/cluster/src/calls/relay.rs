//! Relays a call whose own stream is cut: over the control stream to the same node, or through a third node.
//!
//! Must never: pass a call through more than one other node, or run its handler on the control stream's thread.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;

use super::{Call, Caller, Handlers, Message, Method, read_json, write_json};
use chronik_raft::transport::CallHandler;

/// A call inside another one. The reply is that of the inner call.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Relayed {
    pub(super) from: i32,
    pub(super) to: i32,
    pub(super) method: u32,
    #[serde(skip)]
    pub(super) message: Message,
}

impl Call for Relayed {
    const METHOD: Method = Method::Relay;
    type Reply = Bytes;

    fn encode(self) -> Result<Message, String> {
        let header = write_json(&self)?;
        Ok(Message { header, body: [self.message.header].into_iter().chain(self.message.body).collect() })
    }

    fn decode(outer: Message) -> Result<Self, String> {
        let mut parts = outer.body.into_iter();
        let message = Message { header: parts.next().unwrap_or_default(), body: parts.collect() };
        let call = Self { message, ..read_json(&outer.header)? };
        if call.method == Method::Relay as u32 { Err("a call is relayed only once".into()) } else { Ok(call) }
    }

    fn encode_reply(reply: Bytes) -> Result<Bytes, String> {
        Ok(reply)
    }

    fn decode_reply(reply: Bytes) -> Result<Bytes, String> {
        Ok(reply)
    }
}

impl Handlers {
    /// Passes on relayed calls for other nodes, and handles those for this node on `runtime`.
    pub fn serve_relayed(&self, caller: &Caller, runtime: &Handle) {
        let service = (self.clone(), caller.clone(), runtime.clone());
        self.serve(&service, |(handlers, caller, runtime), call: Relayed| async move {
            if call.to != caller.me() {
                return caller.call(call.to, call).await.map_err(|error| error.to_string());
            }
            let Relayed { from, method, message: Message { header, body }, .. } = call;
            let reply = runtime.spawn(async move { handlers.call(from, method, header, body).await });
            AbortOnDropHandle::new(reply).await.map_err(|error| error.to_string())?
        });
    }
}
