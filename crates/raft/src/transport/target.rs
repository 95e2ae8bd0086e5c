//! Opens the stream of a link. A bulk link uses a direct stream, or gRPC if the other side does not know the preface:
//! an HTTP/2 proxy.
//!
//! Must never: fall back to gRPC after a rejection or a timeout. A peer that is starting or busy would stay on it.

use std::io;

use futures::StreamExt;
use prost::Message;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;
use tonic::metadata::MetadataMap;
use tracing::{debug, info};
use uuid::Uuid;

use super::dial::{CONNECT_TIMEOUT, ConnectError, Dialer};
use super::direct::opening;
use super::direct::stream::{self, Frames, Writer};
use super::wire::Frame;
use super::wire::peer_client::PeerClient;
use super::{Class, Lane, MAX_FRAME_BYTES, PROTOCOLS, handshake};

/// The peer that a link connects to, and what this node says about itself.
#[derive(Clone)]
pub struct Target {
    /// This node's broker id.
    pub me: i32,
    /// The peer's broker id.
    pub peer: i32,
    /// `host:port`.
    pub address: String,
    /// How the connection is opened.
    pub dialer: Dialer,
    /// The cluster both must belong to.
    pub cluster_id: String,
    /// This node's data directory.
    pub directory_id: Uuid,
    /// Which stream this is.
    pub class: Class,
}

/// The sending half of a link's stream.
pub(super) enum FrameSender {
    Direct(Box<Writer>),
    Grpc(mpsc::Sender<Frame>),
}

/// The methods are those of [`Writer`]. gRPC carries only whole frames.
impl FrameSender {
    pub fn is_window_open(&self) -> bool {
        match self {
            Self::Direct(writer) => writer.is_window_open(),
            Self::Grpc(_) => true,
        }
    }

    pub fn take_is_receiving(&self) -> bool {
        matches!(self, Self::Direct(writer) if writer.take_is_receiving())
    }

    pub async fn wait<T>(&mut self, next: impl Future<Output = T>) -> io::Result<Option<T>> {
        match self {
            Self::Direct(writer) => writer.wait(next).await,
            Self::Grpc(_) => Ok(Some(next.await)),
        }
    }

    pub async fn write(&mut self, lane: Lane, new: Option<Frame>) -> io::Result<(usize, bool)> {
        match self {
            Self::Direct(writer) => writer.write(lane, new).await,
            Self::Grpc(sender) => {
                let frame = new.unwrap_or_default();
                let size = frame.encoded_len();
                sender.send(frame).await.map_err(|_| io::ErrorKind::BrokenPipe)?;
                Ok((size, true))
            }
        }
    }
}

impl Target {
    pub(super) async fn connect(&self) -> Result<(FrameSender, Frames), ConnectError> {
        if self.class == Class::Control {
            return self.connect_grpc().await;
        }
        let request = opening::with_headers(self.headers()?);
        let mut socket = self.dialer.open(&self.address).await?;
        let exchange = async {
            opening::write(&mut socket, &request).await?;
            opening::read(&mut socket).await
        };
        let response = first_response(exchange).await?;
        match response {
            Ok(response) if response.code() == Code::Ok => {
                self.agree(response.metadata())?;
                let (writer, frames) = stream::split(socket, self.peer);
                Ok((FrameSender::Direct(Box::new(writer)), frames))
            }
            Ok(rejection) => Err(ConnectError::refusal(&rejection, &self.directory_id)),
            Err(cause) => {
                drop(socket);
                let halves = self.connect_grpc().await?;
                info!(peer = self.peer, %cause, "replicating over gRPC: a proxy is in between");
                Ok(halves)
            }
        }
    }

    async fn connect_grpc(&self) -> Result<(FrameSender, Frames), ConnectError> {
        let mut client = PeerClient::new(self.dialer.connect(&self.address).await?)
            .max_decoding_message_size(MAX_FRAME_BYTES)
            .max_encoding_message_size(MAX_FRAME_BYTES);
        let (sender, frames) = mpsc::channel(2);
        let mut request = tonic::Request::new(ReceiverStream::new(frames));
        *request.metadata_mut() = self.headers()?;
        let response = first_response(client.link(request))
            .await?
            .map_err(|status| ConnectError::refusal(&status, &self.directory_id))?;
        self.agree(response.metadata())?;
        Ok((FrameSender::Grpc(sender), response.into_inner().boxed()))
    }

    fn headers(&self) -> Result<MetadataMap, ConnectError> {
        let mut headers = MetadataMap::new();
        handshake::advertise_protocols(&mut headers);
        for (key, value) in [
            (handshake::CLUSTER, self.cluster_id.clone()),
            (handshake::FROM, self.me.to_string()),
            (handshake::TO, self.peer.to_string()),
            (handshake::CLASS, self.class.to_string()),
            (handshake::DIRECTORY, self.directory_id.to_string()),
        ] {
            headers.insert(key, value.parse().map_err(|_| ConnectError::new(format!("{key} is not ASCII")))?);
        }
        if let Some(Ok(address)) = self.dialer.sender.as_ref().map(|address| address.to_string().parse()) {
            headers.insert(handshake::ADDRESS, address);
        }
        if let Some(positions) = &self.dialer.positions {
            positions.remind(self.peer, &mut headers);
        }
        Ok(handshake::with_checksum(headers))
    }

    fn agree(&self, response: &MetadataMap) -> Result<(), ConnectError> {
        handshake::verify(response, self.peer)
            .map_err(|status| ConnectError::refusal(&status, &self.directory_id))?;
        let protocol = handshake::agree(self.me, PROTOCOLS, self.peer, handshake::protocols(response))
            .map_err(ConnectError::wrong_response)?;
        if let Some(positions) = &self.dialer.positions {
            positions.check(self.peer, response).map_err(ConnectError::new)?;
        }
        debug!(peer = self.peer, class = %self.class, protocol, "connected");
        Ok(())
    }
}

async fn first_response<T>(response: impl Future<Output = T>) -> Result<T, ConnectError> {
    tokio::time::timeout(CONNECT_TIMEOUT, response)
        .await
        .map_err(|_| ConnectError::wrong_response("it accepted the connection but does not respond".into()))
}
