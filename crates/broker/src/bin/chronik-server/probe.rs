//! `chronik-server probe`: a readiness check for containers that have no HTTP client.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{anyhow, bail};
use chronik_admin_types::v1::READINESS;
use chronik_config::{ALL_INTERFACES, NodeConfig, settings};

const TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: u64 = 16 << 10;

/// Queries the probe port of the node with this configuration. The error says why the node is not ready.
pub fn check(config: &NodeConfig) -> anyhow::Result<()> {
    let port = config.get(&settings::PROBE_PORT);
    if port == 0 {
        bail!("the node has no probe port; set probe_port or CHRONIK_PROBE_PORT");
    }
    let host = match config.bind.admin.first().map(|admin| admin.host.as_str()) {
        None | Some(ALL_INTERFACES | "0.0.0.0") => "127.0.0.1",
        Some("::") => "::1",
        Some(host) => host,
    };
    let response = get(host, port).map_err(|e| anyhow!("no response on port {port} of {host}: {e}"))?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
    if head.split(' ').nth(1) == Some("200") { Ok(()) } else { Err(anyhow!("the node is not ready: {body}")) }
}

fn get(host: &str, port: u16) -> io::Result<String> {
    let mut stream = TcpStream::connect((host, port))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(format!("GET {} HTTP/1.0\r\n\r\n", READINESS.path).as_bytes())?;
    let mut response = String::new();
    stream.take(MAX_RESPONSE_BYTES).read_to_string(&mut response)?;
    Ok(response)
}
