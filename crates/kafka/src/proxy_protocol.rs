//! The header with which a proxy reports its client's address: the PROXY protocol, versions 1 and 2.
//!
//! Must never: read beyond the header, or be used on a connection that does not come from a trusted proxy.

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

use tokio::io::{AsyncRead, AsyncReadExt};

const V1_SIGNATURE: &[u8] = b"PROXY ";
const V1_MAX_BYTES: usize = 107;
const V2_SIGNATURE: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";
/// The signature, the version with the command, the address family with the transport, and the length.
const V2_FIXED_BYTES: usize = 16;
/// The addresses and the extensions, which are skipped. A connection's buffer has the same size.
const V2_MAX_PAYLOAD_BYTES: usize = 16 * 1024;

/// Why the client's address is unknown.
#[derive(Debug, thiserror::Error)]
pub enum HeaderError {
    /// The connection begins with something else.
    #[error(
        "no PROXY header; enable the PROXY protocol on the proxy, or remove its address from proxy_protocol_from"
    )]
    Missing,
    /// The header violates the protocol.
    #[error("invalid PROXY header: {0}; check the proxy's configuration")]
    Invalid(&'static str),
    /// The connection has failed or ended.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The meaning of a connection's first bytes.
#[derive(Debug, PartialEq, Eq)]
pub enum Header {
    /// At least this many further bytes belong to the header.
    Incomplete(usize),
    /// The client's address; `None` if the proxy reports none, as for its own health checks.
    Complete(Option<SocketAddr>),
}

/// Reads the header, and returns the client's address. The caller limits the time.
pub(crate) async fn read(stream: &mut (impl AsyncRead + Unpin)) -> Result<Option<SocketAddr>, HeaderError> {
    let mut bytes = Vec::new();
    loop {
        let missing = match parse(&bytes)? {
            Header::Complete(client) => return Ok(client),
            Header::Incomplete(missing) => missing,
        };
        let known = bytes.len();
        bytes.resize(known + missing, 0);
        stream.read_exact(&mut bytes[known..]).await?;
    }
}

/// Whether the first four bytes of a connection begin a header.
pub(crate) fn begins_header(bytes: [u8; 4]) -> bool {
    V1_SIGNATURE.starts_with(&bytes) || V2_SIGNATURE.starts_with(&bytes)
}

/// Interprets the bytes of a header that have been read so far.
///
/// # Errors
/// They are not the beginning of a valid header.
pub fn parse(bytes: &[u8]) -> Result<Header, HeaderError> {
    if bytes.len() < V1_SIGNATURE.len() {
        Ok(Header::Incomplete(V1_SIGNATURE.len() - bytes.len()))
    } else if bytes.starts_with(V1_SIGNATURE) {
        version_1(bytes)
    } else if bytes.starts_with(V2_SIGNATURE) || V2_SIGNATURE.starts_with(bytes) {
        version_2(bytes)
    } else {
        Err(HeaderError::Missing)
    }
}

fn version_1(bytes: &[u8]) -> Result<Header, HeaderError> {
    let Some(line) = bytes.strip_suffix(b"\r\n") else {
        if bytes.len() >= V1_MAX_BYTES {
            return Err(HeaderError::Invalid("the line is longer than 107 bytes"));
        }
        return Ok(Header::Incomplete(1));
    };
    let line = String::from_utf8_lossy(line);
    let words: Vec<&str> = line.split(' ').collect();
    let client = match words[..] {
        [_, "UNKNOWN", ..] => return Ok(Header::Complete(None)),
        [_, family @ ("TCP4" | "TCP6"), source, destination, source_port, destination_port] => {
            address(family, destination, destination_port).and(address(family, source, source_port))
        }
        _ => None,
    };
    let client = client.ok_or(HeaderError::Invalid("expected TCP4 or TCP6, two addresses and two ports"))?;
    Ok(Header::Complete(Some(client)))
}

fn address(family: &str, host: &str, port: &str) -> Option<SocketAddr> {
    let host = host.parse::<IpAddr>().ok().filter(|host| host.is_ipv4() == (family == "TCP4"))?;
    // The protocol allows neither a sign nor leading zeros.
    let port = port.parse::<u16>().ok().filter(|number| number.to_string() == port)?;
    Some(SocketAddr::new(host, port))
}

fn version_2(bytes: &[u8]) -> Result<Header, HeaderError> {
    const LOCAL: u8 = 0x20;
    const PROXY: u8 = 0x21;
    const TCP_OVER_IPV4: u8 = 0x11;
    const TCP_OVER_IPV6: u8 = 0x21;
    /// Unspecified, UDP and Unix sockets.
    const OTHER_TRANSPORTS: [u8; 5] = [0x00, 0x12, 0x22, 0x31, 0x32];

    let Some((fixed, payload)) = bytes.split_first_chunk::<V2_FIXED_BYTES>() else {
        return Ok(Header::Incomplete(V2_FIXED_BYTES - bytes.len()));
    };
    let [.., command, transport, high, low] = *fixed;
    let length = usize::from(u16::from_be_bytes([high, low]));
    if command != LOCAL && command != PROXY {
        return Err(HeaderError::Invalid("unknown version or command"));
    }
    if length > V2_MAX_PAYLOAD_BYTES {
        return Err(HeaderError::Invalid("it is longer than 16 KiB"));
    }
    let Some(payload) = payload.get(..length) else { return Ok(Header::Incomplete(length - payload.len())) };
    if command == LOCAL || OTHER_TRANSPORTS.contains(&transport) {
        return Ok(Header::Complete(None));
    }
    let client = match transport {
        TCP_OVER_IPV4 => source::<4>(payload),
        TCP_OVER_IPV6 => source::<16>(payload),
        _ => return Err(HeaderError::Invalid("unknown address family or transport")),
    };
    let client = client.ok_or(HeaderError::Invalid("it is too short for its addresses"))?;
    Ok(Header::Complete(Some(client)))
}

/// The payload begins with the source and the destination, of `N` bytes each, and then has their ports.
fn source<const N: usize>(payload: &[u8]) -> Option<SocketAddr>
where
    IpAddr: From<[u8; N]>,
{
    let (host, rest) = payload.split_first_chunk::<N>()?;
    let [high, low, _, _] = *rest.get(N..)?.first_chunk::<4>()?;
    Some(SocketAddr::new(IpAddr::from(*host), u16::from_be_bytes([high, low])))
}

#[cfg(test)]
mod tests {
    use std::net::Ipv6Addr;

    use futures::FutureExt;

    use super::*;

    const IPV4: [u8; 12] = [192, 0, 2, 7, 10, 0, 0, 1, 0x30, 0x39, 0x23, 0x84];

    fn binary(command: u8, transport: u8, payload: &[u8]) -> Vec<u8> {
        let length = (payload.len() as u16).to_be_bytes();
        [V2_SIGNATURE, &[command, transport], &length, payload].concat()
    }

    /// Returns the client or the error, and the bytes that were not read.
    fn outcome(mut bytes: &[u8]) -> (String, &[u8]) {
        let text = match read(&mut bytes).now_or_never().unwrap() {
            Ok(client) => client.map_or_else(|| "none".to_owned(), |client| client.to_string()),
            Err(error) => error.to_string(),
        };
        (text, bytes)
    }

    #[test]
    fn a_header_gives_the_source_and_leaves_the_bytes_after_it() {
        let source = "2001:db8::7".parse::<Ipv6Addr>().unwrap().octets();
        let ipv6 = [&source[..], &[1; 16], &IPV4[8..]].concat();
        let with_extension = [&IPV4[..], &[0x04, 0, 2, 0, 0]].concat();
        for (header, expected) in [
            (b"PROXY TCP4 192.0.2.7 10.0.0.1 12345 9092\r\n".to_vec(), "192.0.2.7:12345"),
            (b"PROXY TCP6 2001:db8::7 ::1 12345 9092\r\n".to_vec(), "[2001:db8::7]:12345"),
            (b"PROXY TCP4 192.0.2.7 10.0.0.1 0 65535\r\n".to_vec(), "192.0.2.7:0"),
            (b"PROXY UNKNOWN\r\n".to_vec(), "none"),
            (binary(0x21, 0x11, &IPV4), "192.0.2.7:12345"),
            (binary(0x21, 0x11, &with_extension), "192.0.2.7:12345"),
            (binary(0x21, 0x21, &ipv6), "[2001:db8::7]:12345"),
            (binary(0x20, 0x11, &IPV4), "none"),
            (binary(0x21, 0x00, &[]), "none"),
        ] {
            let sent = [&header[..], b"\r\nrest"].concat();
            assert_eq!(outcome(&sent), (expected.to_owned(), &b"\r\nrest"[..]));
            for length in 0..header.len() {
                let cut = read(&mut &header[..length]).now_or_never().unwrap();
                assert!(matches!(cut, Err(HeaderError::Io(_))), "{length} bytes of {header:?}");
            }
        }
    }

    #[test]
    fn an_invalid_header_is_rejected_with_its_cause() {
        for (header, expected) in [
            (b"\0\0\0\x0e\0\x12\0\0".to_vec(), "no PROXY header"),
            (b"\r\n\r\n\0\r\nquit\n\x21\x11\0\0".to_vec(), "no PROXY header"),
            (b"PROXY TCP4 ::1 ::1 1 2\r\n".to_vec(), "two addresses"),
            (b"PROXY TCP4 192.0.2.7 10.0.0.1 65536 2\r\n".to_vec(), "two addresses"),
            (b"PROXY TCP4 192.0.2.7 10.0.0.1 +1 2\r\n".to_vec(), "two ports"),
            (b"PROXY TCP4 192.0.2.7 10.0.0.1 1 02\r\n".to_vec(), "two ports"),
            (b"PROXY \xff\r\n".to_vec(), "two addresses"),
            ([V1_SIGNATURE, &[b'x'; 200]].concat(), "longer than 107 bytes"),
            (binary(0x31, 0x11, &IPV4), "unknown version"),
            (binary(0x21, 0x41, &IPV4), "unknown address family"),
            (binary(0x21, 0x21, &IPV4), "too short"),
            (binary(0x21, 0x11, &vec![0; V2_MAX_PAYLOAD_BYTES + 1]), "longer than 16 KiB"),
        ] {
            let (error, _) = outcome(&header);
            assert!(error.contains(expected), "{error}");
        }
    }
}
