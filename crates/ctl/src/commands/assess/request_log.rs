//! Finds the requests that Chronik does not serve in Kafka's request log (`kafka-request.log`).
//!
//! Each line of that log has the request header as JSON. Since Kafka 3.7, deprecated versions are logged at level INFO, and
//! all requests at level DEBUG.

use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Read};

use chronik_kafka::{Unsupported, served_versions};
use chronik_util::text_file;
use kafka_protocol::messages::ApiKey;
use serde::Deserialize;

/// The bytes of a line that are read. The header comes first, and the rest can have megabytes.
const LINE_START: u64 = 64 << 10;
/// The most combinations of API, version and client id that are kept.
const MAX_FOUND: usize = 10_000;
const HEADER: &str = "\"requestHeader\":";

/// What the request logs contain.
#[derive(Debug, Clone, Default)]
pub struct LoggedRequests {
    /// The number of requests.
    pub count: u64,
    /// Those that Chronik would reject.
    pub unsupported: BTreeSet<Unsupported>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Header {
    request_api_key: i16,
    request_api_version: i16,
    client_id: Option<String>,
}

impl LoggedRequests {
    /// Adds the requests of one log. Other lines are ignored.
    pub fn read(&mut self, log: impl Read) -> io::Result<()> {
        let mut log = BufReader::new(text_file::stream(log));
        let mut line = Vec::new();
        while log.by_ref().take(LINE_START).read_until(b'\n', &mut line)? > 0 {
            if !line.ends_with(b"\n") {
                log.skip_until(b'\n')?;
            }
            if let Some(header) = header(&String::from_utf8_lossy(&line)) {
                self.add(&header);
            }
            line.clear();
        }
        Ok(())
    }

    fn add(&mut self, header: &Header) {
        self.count += 1;
        let (key, version) = (header.request_api_key, header.request_api_version);
        // A client that uses a newer version, or an optional API, has negotiated it, and would negotiate with Chronik too.
        let is_rejected = match served_versions(key) {
            Some(served) => version < *served.start(),
            None => is_required(key),
        };
        if is_rejected && self.unsupported.len() < MAX_FOUND {
            self.unsupported.insert(Unsupported::new(
                key,
                version,
                header.client_id.as_deref().unwrap_or_default(),
            ));
        }
    }
}

fn header(line: &str) -> Option<Header> {
    let (_, json) = line.split_once(HEADER)?;
    serde_json::Deserializer::from_str(json).into_iter().next()?.ok()
}

/// Whether a client that sends this API cannot do without it. Clients drop telemetry silently, and brokers send most other APIs.
fn is_required(api_key: i16) -> bool {
    let heartbeats =
        [ApiKey::ConsumerGroupHeartbeat, ApiKey::ShareGroupHeartbeat, ApiKey::StreamsGroupHeartbeat];
    heartbeats.iter().any(|api| *api as i16 == api_key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rejected_requests_are_reported_and_any_line_is_tolerated() {
        let line = |key, version, client: &str, rest: &str| {
            format!(
                "[2026-01-01 10:00:00,000] INFO Completed request:{{\"isForwarded\":false,\"requestHeader\":{{\"requestApiKey\":{key},\
                 \"requestApiVersion\":{version},\"correlationId\":7,\"clientId\":{client}}},\"request\":{{{rest}}}}}\r\n"
            )
        };
        let long = "x".repeat(200_000);
        let lines = [
            "\u{feff}another line\n".to_owned(),
            line(1, 2, "\"old\"", &long),
            line(1, 2, "\"old\"", ""),
            line(1, 0, "null", ""),
            line(1, 99, "\"new\"", ""),
            line(8, 1, "\"sarama\"", ""),
            line(71, 0, "\"telemetry\"", ""),
            "\"requestHeader\":{\"requestApiKey\"".to_owned(),
        ];
        let mut logged = LoggedRequests::default();
        logged.read(lines.concat().as_bytes()).unwrap();
        assert_eq!(logged.count, 6);
        assert_eq!(logged.unsupported, [Unsupported::new(1, 0, ""), Unsupported::new(1, 2, "old")].into());
    }

    #[test]
    fn a_log_in_utf_16_is_not_taken_for_one_without_requests() {
        let line = "\u{feff}\"requestHeader\":{\"requestApiKey\":1,\"requestApiVersion\":12}\r\n";
        let bytes: Vec<_> = line.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let mut logged = LoggedRequests::default();
        logged.read(&bytes[..]).unwrap();
        assert_eq!(logged.count, 1);
    }
}
