//! Relays a call whose own stream is cut: over the control stream to the same node, or through a third node.
//!
//! Must never: pass a call through more than one other node, or run its handler on the control stream's thread.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;

use super::{
    Call, CallError, Caller, CodecError, Handlers, Message, Method, PeerError, Raw, read_json, write_json,
};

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
    type ReplyCodec = Raw;

    fn encode(self) -> Result<Message, CodecError> {
        let header = write_json(&self)?;
        Ok(Message { header, body: [self.message.header].into_iter().chain(self.message.body).collect() })
    }

    fn decode(outer: Message) -> Result<Self, CodecError> {
        let mut parts = outer.body.into_iter();
        let message = Message { header: parts.next().unwrap_or_default(), body: parts.collect() };
        let call = Self { message, ..read_json(&outer.header)? };
        if call.method == Method::Relay as u32 {
            Err(CodecError::Invalid("a call is relayed only once"))
        } else {
            Ok(call)
        }
    }
}

impl Handlers {
    /// Passes on relayed calls for other nodes, and handles those for this node on `runtime`.
    pub fn serve_relayed(&self, caller: &Caller, runtime: &Handle) {
        let service = (self.clone(), caller.clone(), runtime.clone());
        self.serve(&service, |(handlers, caller, runtime), call: Relayed| async move {
            if call.to != caller.me() {
                return caller.call(call.to, call).await.map_err(|error| match error {
                    CallError::Peer(node, error) => PeerError::Relayed(node, error.into()),
                    error => PeerError::other(error),
                });
            }
            let reply = runtime.spawn(async move { handlers.call_encoded(call.method, call.message).await });
            AbortOnDropHandle::new(reply).await.map_err(PeerError::other)?
        });
    }
}
