//! A connection to a Kafka broker, Chronik's or another: one request at a time, which fails if it stalls.
//!
//! Must never: repeat a request. Only the caller knows whether that is safe.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use chronik_kafka::schema::check_response;
use futures::future::BoxFuture;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request, StrBytes};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// The first bytes with which a TLS port answers a client that does not use TLS: an alert, of version 3.
const TLS_ALERT: [u8; 2] = [21, 3];
/// The time limit applies to each part of this size, so a large message may take as long as a slow line needs.
const PART_BYTES: usize = 4 << 10;

/// Who sends the requests, and the limits for their responses.
#[derive(Debug, Clone, Copy)]
pub struct Caller {
    /// The name of the client in the broker's logs and metrics.
    pub client_id: &'static str,
    /// How long a broker may take to accept a connection, to begin a response, and to continue it.
    pub patience: Duration,
    /// The longest response that is read, in bytes.
    pub max_response_bytes: usize,
}

/// Why a request was not answered.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The connection could not be established.
    #[error("{0}")]
    Unreachable(String),
    /// The connection ended before the response.
    #[error("the broker closed the connection")]
    Closed,
    /// There was no response in time.
    #[error("the broker did not respond within {} s", .0.as_secs())]
    Late(Duration),
    /// The broker uses TLS, and the client does not.
    #[error("the broker requires TLS")]
    Tls,
    /// No TLS connection with the broker could be established.
    #[error("the TLS handshake failed ({0})")]
    Untrusted(String),
    /// The broker answers only clients that have logged in.
    #[error("the broker requires authentication")]
    Login,
    /// The broker did not accept the authentication.
    #[error("authentication failed ({0})")]
    AuthenticationFailed(String),
    /// The [provider](crate::SecurityProvider) has no credentials for the broker, or the broker rejected them.
    #[error("the node's credentials cannot be used: {0}")]
    Credentials(String),
    /// The response is not one of the Kafka protocol.
    #[error("the response is invalid ({0})")]
    Strange(String),
    /// The broker rejected the request, with one of Kafka's errors.
    #[error("{0}")]
    Refused(String),
}

impl From<Failure> for String {
    fn from(failure: Failure) -> Self {
        failure.to_string()
    }
}

/// Turns an error code into Kafka's name for the error. Returns `Ok` if the code is 0.
pub fn checked(code: i16) -> Result<(), Failure> {
    match ResponseError::try_from_code(code) {
        None if code == 0 => Ok(()),
        None => Err(Failure::Refused(format!("error {code}"))),
        Some(error) => Err(Failure::Refused(format!("{error:?}"))),
    }
}

fn invalid_response(error: impl std::fmt::Display) -> Failure {
    Failure::Strange(error.to_string())
}

/// Bytes in both directions, encrypted or not.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// Opens a stream to an address in place of TCP. A simulation has one.
pub type Dialer = Arc<dyn Fn(&str) -> BoxFuture<'static, io::Result<Box<dyn Stream>>> + Send + Sync>;

pub(crate) async fn connect(
    address: &str,
    dialer: Option<&Dialer>,
    caller: Caller,
) -> Result<Box<dyn Stream>, Failure> {
    let open = async {
        if let Some(dial) = dialer {
            return dial(address).await;
        }
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream) as Box<dyn Stream>)
    };
    let opened = timeout(caller.patience, open).await.map_err(|_| Failure::Late(caller.patience))?;
    opened.map_err(|error| Failure::Unreachable(error.to_string()))
}

/// Decodes the body of a response to `R`, after its lengths have been checked.
pub(crate) fn decode<R: Request>(version: i16, body: Bytes) -> Result<R::Response, Failure> {
    let mut body = check_response(R::KEY, version, body).map_err(invalid_response)?;
    R::Response::decode(&mut body, version).map_err(invalid_response)
}

fn check_open(transferred: usize) -> io::Result<()> {
    if transferred == 0 { Err(ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
}

async fn within<T>(patience: Duration, transfer: impl Future<Output = io::Result<T>>) -> Result<T, Failure> {
    let result = timeout(patience, transfer).await.map_err(|_| Failure::Late(patience))?;
    result.map_err(|error| match error.kind() {
        ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe => Failure::Closed,
        // With TLS 1.3, the broker's alert about the client's certificate arrives after the handshake.
        ErrorKind::InvalidData => Failure::Untrusted(error.to_string()),
        _ => Failure::Unreachable(error.to_string()),
    })
}

/// A connection to a broker.
pub struct Connection {
    stream: Box<dyn Stream>,
    caller: Caller,
    correlation: i32,
}

impl Connection {
    /// Opens a connection to a port that is not secured.
    pub async fn open(address: &str, caller: Caller) -> Result<Self, Failure> {
        Ok(Self::over(connect(address, None, caller).await?, caller))
    }

    pub(crate) fn over(stream: Box<dyn Stream>, caller: Caller) -> Self {
        Self { stream, caller, correlation: 0 }
    }

    /// Sends a request in this version, and returns the decoded response.
    pub async fn call<R: Request>(&mut self, version: i16, request: &R) -> Result<R::Response, Failure> {
        decode::<R>(version, self.call_raw(version, request).await?)
    }

    /// Sends a request, and returns the response without its header and not decoded.
    pub async fn call_raw<R: Request>(&mut self, version: i16, request: &R) -> Result<Bytes, Failure> {
        self.correlation = self.correlation.wrapping_add(1);
        let frame = self.encode(version, request).map_err(invalid_response)?;
        let mut response = self.exchange(&frame).await?;
        let header = ResponseHeader::decode(&mut response, R::Response::header_version(version));
        if header.map_err(invalid_response)?.correlation_id != self.correlation {
            return Err(invalid_response("wrong correlation id"));
        }
        Ok(response)
    }

    fn exchange<'a>(&'a mut self, frame: &'a [u8]) -> BoxFuture<'a, Result<Bytes, Failure>> {
        Box::pin(async move {
            let (stream, patience) = (&mut self.stream, self.caller.patience);
            let mut unsent = frame;
            while !unsent.is_empty() {
                let rest = unsent.len().saturating_sub(PART_BYTES);
                let part = async {
                    while unsent.len() > rest {
                        check_open(stream.write_buf(&mut unsent).await?)?;
                    }
                    stream.flush().await
                };
                within(patience, part).await?;
            }
            let mut begin = [0; 4];
            within(patience, stream.read_exact(&mut begin)).await?;
            if begin.starts_with(&TLS_ALERT) {
                return Err(Failure::Tls);
            }
            let length = u32::from_be_bytes(begin) as usize;
            if length > self.caller.max_response_bytes {
                return Err(invalid_response(format_args!("implausible size of {length} bytes")));
            }
            let mut response = BytesMut::with_capacity(length).limit(length);
            while response.has_remaining_mut() {
                let rest = response.remaining_mut().saturating_sub(PART_BYTES);
                let part = async {
                    while response.remaining_mut() > rest {
                        check_open(stream.read_buf(&mut response).await?)?;
                    }
                    Ok(())
                };
                within(patience, part).await?;
            }
            Ok(response.into_inner().freeze())
        })
    }

    /// Encodes a request as a frame: its length, its header and its body.
    fn encode<R: Request>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<Vec<u8>, Box<dyn std::error::Error + Send + Sync>> {
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version)
            .with_correlation_id(self.correlation)
            .with_client_id(Some(StrBytes::from_static_str(self.caller.client_id)));
        let mut body = BytesMut::new();
        header.encode(&mut body, R::header_version(version))?;
        request.encode(&mut body, version)?;
        let mut frame = BytesMut::with_capacity(body.len() + 4);
        frame.put_i32(i32::try_from(body.len())?);
        frame.put(body.chunk());
        Ok(frame.to_vec())
    }
}
