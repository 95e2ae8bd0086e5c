//! Opens a direct stream. Each side sends the preface, a size as a big-endian `u16`, and a [`Handshake`].
//!
//! A handshake has the content of a gRPC status, so that both kinds of streams pass the same checks. A request and
//! its acceptance have the code `Ok`.
//!
//! Must never: read beyond the handshake.

use std::io;

use prost::Message;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tonic::metadata::{AsciiMetadataKey, MetadataMap};
use tonic::{Code, Status};

use crate::codec::invalid;
use crate::wire::{Handshake, Header};

/// Its first byte differs from those of HTTP/2 and TLS. The empty line makes an HTTP proxy reject it at once.
pub const PREFACE: &[u8] = b"CHRONIK DIRECT/1\r\n\r\n";
const MAX_HEADERS: usize = 64;

/// The handshake that requests or accepts a stream.
pub fn with_headers(headers: MetadataMap) -> Status {
    Status::with_metadata(Code::Ok, "", headers)
}

pub async fn write(stream: &mut (impl AsyncWrite + Unpin), status: &Status) -> io::Result<()> {
    let headers = status.metadata().clone().into_headers();
    let headers = headers
        .iter()
        .filter_map(|(key, value)| Some(Header { key: key.to_string(), value: value.to_str().ok()?.into() }))
        .collect();
    let bytes =
        Handshake { headers, code: status.code().into(), message: status.message().into() }.encode_to_vec();
    let size = u16::try_from(bytes.len()).map_err(|_| invalid("a handshake exceeds 64 KiB"))?;
    stream.write_all(&[PREFACE, &size.to_be_bytes(), &bytes].concat()).await?;
    stream.flush().await
}

pub async fn read(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Status> {
    // Another protocol may send fewer bytes than the preface has, and then wait.
    for expected in PREFACE {
        if stream.read_u8().await? != *expected {
            return Err(invalid("the other side uses another protocol"));
        }
    }
    let mut bytes = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut bytes).await?;
    let Handshake { headers, code, message } = Handshake::decode(&bytes[..])?;
    if headers.len() > MAX_HEADERS {
        return Err(invalid(format!("a handshake has more than {MAX_HEADERS} headers")));
    }
    let mut metadata = MetadataMap::new();
    for Header { key, value } in headers {
        let (Ok(key), Ok(value)) = (key.parse::<AsciiMetadataKey>(), value.parse()) else {
            return Err(invalid("a handshake has an invalid header"));
        };
        metadata.insert(key, value);
    }
    Ok(Status::with_metadata(code.into(), message, metadata))
}
