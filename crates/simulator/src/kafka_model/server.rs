//! The connections of the model's brokers.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_client::Stream;
use chronik_util::HostPort;
use futures::StreamExt;
use futures::future::join_all;
use kafka_protocol::messages::{ApiKey, FetchRequest, RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, decode_request_header_from_buffer};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Mutex;
use tokio::time::sleep;

use super::responses::{PORT, host};
use super::{BROKERS, Fault, SharedKafka};
use crate::network::Network;

/// The slow line: its latency, and the bytes that it carries in a millisecond.
const LATENCY: Duration = Duration::from_millis(200);
const BYTES_PER_MS: usize = 125;

pub fn address(broker: i32) -> HostPort {
    HostPort::new(host(broker), PORT)
}

/// Serves on all brokers' addresses until it is aborted.
pub async fn serve(kafka: SharedKafka, network: Network) {
    let (kafka, network, line) = (&kafka, &network, &Arc::new(Mutex::new(())));
    let listen = |broker| async move {
        network.power_on(broker, 0);
        let mut incoming = network.of(broker).listen(&address(broker)).expect("a simulated port is free");
        while let Some(Ok(stream)) = incoming.next().await {
            tokio::spawn(serve_connection(kafka.clone(), broker, Box::new(stream), line.clone()));
        }
    };
    join_all(BROKERS.map(listen)).await;
}

async fn serve_connection(
    kafka: SharedKafka,
    broker: i32,
    mut stream: Box<dyn Stream>,
    line: Arc<Mutex<()>>,
) -> io::Result<()> {
    loop {
        let mut frame = vec![0; stream.read_u32().await? as usize];
        stream.read_exact(&mut frame).await?;
        let mut body = Bytes::from(frame);
        let header = decode_request_header_from_buffer(&mut body).expect("a valid header");
        if kafka.lock().has(Fault::Offline(broker)) {
            return Ok(());
        }
        if kafka.lock().has(Fault::Silent(broker, header.request_api_key)) {
            continue;
        }
        let (response, wait_ms) = respond(&kafka, broker, &header, body);
        sleep(Duration::from_millis(wait_ms as u64)).await;
        if !kafka.lock().has(Fault::SlowLine) {
            stream.write_all(&response).await?;
            continue;
        }
        sleep(LATENCY).await;
        for packet in response.chunks(20 * BYTES_PER_MS) {
            let turn = line.lock().await;
            sleep(Duration::from_millis((packet.len() / BYTES_PER_MS) as u64)).await;
            drop(turn);
            stream.write_all(packet).await?;
        }
    }
}

/// Returns the frame of the response, and for how many milliseconds it is held.
fn respond(kafka: &SharedKafka, broker: i32, header: &RequestHeader, body: Bytes) -> (Vec<u8>, i32) {
    let mut kafka = kafka.lock();
    kafka.move_leaders();
    let frame = match ApiKey::try_from(header.request_api_key) {
        Ok(ApiKey::ApiVersions) => encode(header, &kafka.api_versions()),
        Ok(ApiKey::Metadata) => encode(header, &kafka.metadata(broker)),
        Ok(ApiKey::ListOffsets) => encode(header, &kafka.list_offsets(broker, &decode(header, body))),
        Ok(ApiKey::ListGroups) => encode(header, &kafka.list_groups(broker)),
        Ok(ApiKey::OffsetFetch) => encode(header, &kafka.offset_fetch(broker, &decode(header, body))),
        Ok(ApiKey::DescribeAcls) => encode(header, &kafka.describe_acls()),
        Ok(ApiKey::Fetch) => {
            let request: FetchRequest = decode(header, body);
            let response = kafka.fetch(broker, &request);
            let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            let is_idle =
                partitions.all(|it| it.error_code == 0 && it.records.as_ref().is_none_or(Bytes::is_empty));
            return (encode(header, &response), if is_idle { request.max_wait_ms } else { 0 });
        }
        other => panic!("the link has sent {other:?}, which its source does not offer"),
    };
    (frame, 0)
}

fn decode<R: Decodable>(header: &RequestHeader, mut body: Bytes) -> R {
    R::decode(&mut body, header.request_api_version).expect("a valid request")
}

fn encode<R: Encodable + HeaderVersion>(request: &RequestHeader, response: &R) -> Vec<u8> {
    let (version, mut frame) = (request.request_api_version, Vec::new());
    let header = ResponseHeader::default().with_correlation_id(request.correlation_id);
    header.encode(&mut frame, R::header_version(version)).expect("a valid header");
    response.encode(&mut frame, version).expect("a valid response");
    [&(frame.len() as u32).to_be_bytes()[..], &frame].concat()
}
