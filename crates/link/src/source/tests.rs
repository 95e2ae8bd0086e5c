//! How a source is reached when it is slow, or some of its addresses are dead.

use std::io;
use std::sync::Arc;

use chronik_client::Stream;
use kafka_protocol::messages::api_versions_response::ApiVersion;
use kafka_protocol::messages::{ApiVersionsRequest, ApiVersionsResponse};
use kafka_protocol::protocol::Encodable;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::time::Instant;

use super::*;

/// Responds to this many `ApiVersions` requests, and then stays silent.
async fn serve(mut stream: DuplexStream, requests: usize) -> io::Result<()> {
    let offer = ApiVersion::default().with_api_key(ApiVersionsRequest::KEY).with_max_version(3);
    let body = ApiVersionsResponse::default().with_api_keys(vec![offer]);
    for _ in 0..requests {
        let mut request = vec![0; stream.read_u32().await? as usize];
        stream.read_exact(&mut request).await?;
        let mut response = request[4..8].to_vec();
        body.encode(&mut response, 3).unwrap();
        stream.write_u32(response.len() as u32).await?;
        stream.write_all(&response).await?;
    }
    std::future::pending().await
}

/// A source whose addresses behave as their names say.
fn source(addresses: &[&str]) -> Source {
    let dialer: Dialer = Arc::new(|address| {
        let requests = match address {
            "unreachable" => return Box::pin(std::future::pending()),
            "refusing" => return Box::pin(async { Err(io::ErrorKind::ConnectionRefused.into()) }),
            "frozen" => 0,
            "freezing" => 2,
            _ => usize::MAX,
        };
        let (client, server) = duplex(1024);
        tokio::spawn(serve(server, requests));
        Box::pin(async { Ok(Box::new(client) as Box<dyn Stream>) })
    });
    Source {
        security: Security { dialer: Some(dialer), ..Security::default() },
        bootstrap: addresses.iter().map(ToString::to_string).collect(),
        cluster: None,
        state: Mutex::default(),
    }
}

async fn timed_request(source: &Source) -> (Result<(), String>, Duration) {
    let began = Instant::now();
    let response = source.call_any(|version| (version, ApiVersionsRequest::default())).await;
    (response.map(drop).map_err(|error| error.message), began.elapsed())
}

#[tokio::test(start_paused = true)]
async fn dead_addresses_delay_the_first_request_briefly_and_later_ones_not_at_all() {
    let source = source(&["unreachable", "refusing", "frozen", "healthy"]);
    assert_eq!(timed_request(&source).await, (Ok(()), 2 * ATTEMPT_DELAY));
    assert_eq!(timed_request(&source).await, (Ok(()), Duration::ZERO));
}

#[tokio::test(start_paused = true)]
async fn a_source_that_is_gone_is_reported_after_one_timeout() {
    let source = source(&["unreachable", "frozen", "unreachable"]);
    let error = "unreachable: the broker did not respond within 10 s".to_owned();
    assert_eq!(timed_request(&source).await, (Err(error), CALLER.patience + 2 * ATTEMPT_DELAY));
}

#[tokio::test(start_paused = true)]
async fn a_request_goes_to_another_broker_when_an_idle_connection_stays_silent() {
    let source = source(&["freezing", "unreachable", "healthy"]);
    assert_eq!(timed_request(&source).await, (Ok(()), Duration::ZERO));
    assert_eq!(timed_request(&source).await, (Ok(()), CALLER.patience + ATTEMPT_DELAY));
}

/// Sends a request to a broker that returns 100 kB at this rate, in bytes per second.
async fn large_response_at(rate: usize) -> Result<usize, Failure> {
    let dialer: Dialer = Arc::new(move |_| {
        let (client, mut server) = duplex(1024);
        tokio::spawn(async move {
            let response = [&100_004_u32.to_be_bytes()[..], &1_u32.to_be_bytes(), &vec![0; 100_000]].concat();
            for part in response.chunks(rate) {
                sleep(Duration::from_secs(1)).await;
                server.write_all(part).await?;
            }
            io::Result::Ok(())
        });
        Box::pin(async { Ok(Box::new(client) as Box<dyn Stream>) })
    });
    let mut connection =
        Security { dialer: Some(dialer), ..Security::default() }.open("slow", CALLER).await?;
    connection.call_raw(0, &ApiVersionsRequest::default()).await.map(|response| response.len())
}

#[tokio::test(start_paused = true)]
async fn a_slow_response_may_take_longer_than_the_timeout_but_a_trickle_may_not() {
    assert_eq!(large_response_at(1_000).await, Ok(100_000));
    assert_eq!(large_response_at(10).await, Err(Failure::Late(CALLER.patience)));
}

#[tokio::test(start_paused = true)]
async fn a_throttled_connection_is_not_used_by_another_request() {
    let source = source(&["freezing"]);
    source.state.lock().brokers.insert(1, "freezing".into());
    let throttled = source.call_throttled(1, |version| (version, ApiVersionsRequest::default()), |_| 20_000);
    let other = async {
        sleep(Duration::from_secs(1)).await;
        timed_request(&source).await
    };
    assert_eq!(tokio::join!(throttled, other).1, (Ok(()), Duration::ZERO));
}
