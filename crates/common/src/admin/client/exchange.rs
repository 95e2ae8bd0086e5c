//! One request to one node, and its outcome. Which node to ask next is decided elsewhere.

use std::pin::Pin;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{ProxyLimit, QuotaExceeded};
use chronik_admin_types::v1::EncodingError;
use chronik_admin_types::{Health, Problem};
use chronik_http::ReadError;
use reqwest::header::{HeaderMap, RETRY_AFTER};
use reqwest::{RequestBuilder, StatusCode};
use serde::de::DeserializeOwned;

use super::credential::SHRINK_TOKEN;
use super::error::{AdminError, Attempt};
use super::transport::{failure, with_proxy};
use crate::process::{job, signals};

/// How long a node may take for a whole response.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The cause of a request that a node has not responded to in time.
pub(super) const TIMED_OUT: &str = "the request timed out";
/// How long a request waits in all for a quota.
const MAX_THROTTLE: Duration = Duration::from_mins(1);
/// The largest response that is read, in bytes.
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// The outcome of one request.
pub(super) enum Reply<T> {
    /// The response.
    Received(T),
    /// The node never saw the request.
    NotSent(Attempt),
    /// The node may have seen the request; its response did not arrive.
    Lost(Attempt),
    /// A proxy or load balancer got no response from a node, which may have seen the request.
    GatewayError(Attempt),
    /// The node returned a problem.
    Problem { url: String, problem: Box<Problem> },
    /// The response did not come from a Chronik node, or a signal has prevented the request.
    Strange(AdminError),
}

/// Reads the body of a response with these headers.
pub(super) type Decode<T> = fn(&HeaderMap, &[u8]) -> Result<T, EncodingError>;

/// The [`Decode`] of a route that has only JSON.
pub(super) fn json<T: DeserializeOwned>(_: &HeaderMap, body: &[u8]) -> Result<T, EncodingError> {
    Ok(serde_json::from_slice(body)?)
}

/// Sends a request. Returns its outcome, and the headers of the response.
pub(super) async fn exchange<T>(
    url: String,
    request: RequestBuilder,
    decode: Decode<T>,
) -> (Reply<T>, HeaderMap) {
    match transfer_within_quota(request).await {
        Ok((status, headers, body)) => {
            let decoded = decode(&headers, if status == StatusCode::NO_CONTENT { b"null" } else { &body });
            (understand(url, status, &body, decoded), headers)
        }
        Err(Loss { sent: true, cause }) => (Reply::Lost(Attempt { url, cause }), HeaderMap::new()),
        Err(Loss { sent: false, cause }) => (Reply::NotSent(Attempt { url, cause }), HeaderMap::new()),
    }
}

/// The status, the headers and the body of a response, whatever they say.
type Transferred = Result<(StatusCode, HeaderMap, Vec<u8>), Loss>;

/// A request that got no response.
struct Loss {
    /// Whether the node may have seen the request.
    sent: bool,
    cause: String,
}

/// Repeats a request that a quota has rejected, after the time that the node names.
fn transfer_within_quota(request: RequestBuilder) -> Pin<Box<dyn Future<Output = Transferred> + Send>> {
    fn throttle((status, headers, body): &(StatusCode, HeaderMap, Vec<u8>)) -> Option<Duration> {
        let seconds: u64 = headers.get(RETRY_AFTER)?.to_str().ok()?.parse().ok()?;
        (problem(*status, body)?.code == QuotaExceeded).then_some(Duration::from_secs(seconds.max(1)))
    }
    Box::pin(async {
        let mut left = MAX_THROTTLE;
        while let Some(attempt) = request.try_clone() {
            let response = transfer(attempt).await?;
            let Some(wait) = throttle(&response).filter(|wait| *wait <= left) else { return Ok(response) };
            left -= wait;
            tokio::select! {
                () = signals::overdue() => return Ok(response),
                () = tokio::time::sleep(wait) => {}
            }
        }
        transfer(request).await
    })
}

/// Sends a request and reads the whole response. The future is boxed so that the HTTP client is compiled once
/// here, and not once for each type of response.
fn transfer(request: RequestBuilder) -> Pin<Box<dyn Future<Output = Transferred> + Send>> {
    Box::pin(async {
        let loss = |error: reqwest::Error| Loss {
            sent: !(error.is_connect() || error.is_builder()),
            cause: failure(&error),
        };
        let (client, request) = request.build_split();
        let mut request = request.map_err(loss)?;
        // The timer of the HTTP client would also count the time between Ctrl-Z and `fg`.
        let limit = request.timeout_mut().take().unwrap_or(REQUEST_TIMEOUT);
        let (url, is_begun) = (request.url().clone(), AtomicBool::new(false));
        let exchange = async {
            is_begun.store(true, Relaxed);
            let response = client.execute(request).await.map_err(loss)?;
            let (status, headers) = (response.status(), response.headers().clone());
            let body = read(response).await.map_err(|cause| Loss { sent: true, cause })?;
            Ok((status, headers, body))
        };
        tokio::select! {
            biased;
            () = signals::overdue() => {
                Err(Loss { sent: is_begun.load(Relaxed), cause: AdminError::Interrupted.to_string() })
            }
            transferred = job::timeout(limit, exchange) => {
                transferred.unwrap_or_else(|| Err(Loss { sent: true, cause: with_proxy(TIMED_OUT.into(), Some(&url)) }))
            }
        }
    })
}

/// Opens a stream, which has status 200. Any other response is an error.
pub(super) async fn open(url: String, request: RequestBuilder) -> Result<reqwest::Response, AdminError> {
    let response = request.send().await.map_err(|error| {
        AdminError::Unreachable(vec![Attempt { url: url.clone(), cause: failure(&error) }])
    })?;
    let status = response.status();
    if status == StatusCode::OK {
        return Ok(response);
    }
    let body = read(response)
        .await
        .map_err(|cause| AdminError::Unreachable(vec![Attempt { url: url.clone(), cause }]))?;
    Err(match problem(status, &body) {
        Some(problem) => super::refusal(url, problem),
        None if is_gateway_error(status) => AdminError::Unreachable(vec![gateway_error(url, status)]),
        None => AdminError::InvalidResponse { url, reason: format!("HTTP status {status}") },
    })
}

async fn read(response: reqwest::Response) -> Result<Vec<u8>, String> {
    chronik_http::read_body(response, MAX_RESPONSE_BYTES).await.map_err(|error| match error {
        ReadError::TooLarge(max) => format!("the response is larger than {max} bytes"),
        ReadError::Connection(_) => error.to_string(),
    })
}

fn understand<T>(url: String, status: StatusCode, body: &[u8], parsed: Result<T, EncodingError>) -> Reply<T> {
    // An unhealthy node says so with 503 and its health. A problem, or the JSON of a load balancer, would also pass
    // for any type whose fields are all optional.
    let is_unhealthy = status == StatusCode::SERVICE_UNAVAILABLE
        && parsed.is_ok()
        && serde_json::from_slice::<Health>(body).is_ok();
    if status.is_success() || is_unhealthy {
        return match parsed {
            Ok(response) => Reply::Received(response),
            Err(error) => Reply::Strange(AdminError::InvalidResponse { url, reason: error.to_string() }),
        };
    }
    match problem(status, body) {
        Some(problem) => Reply::Problem { url, problem },
        None if is_gateway_error(status) => Reply::GatewayError(gateway_error(url, status)),
        None if status == StatusCode::PAYLOAD_TOO_LARGE => {
            let detail = "a proxy or load balancer limits the size of requests";
            let hint = "raise its limit, which nginx calls client_max_body_size";
            let problem = Box::new(Problem::new(413, ProxyLimit, "Request too large", detail, hint));
            Reply::Problem { url, problem }
        }
        None => Reply::Strange(AdminError::InvalidResponse { url, reason: format!("HTTP status {status}") }),
    }
}

/// Whether this is the status of a proxy that has no node to forward to. A node sends it only with a problem.
fn is_gateway_error(status: StatusCode) -> bool {
    matches!(status.as_u16(), 502..=504)
}

fn gateway_error(url: String, status: StatusCode) -> Attempt {
    Attempt { url, cause: format!("a proxy or load balancer returned {status}") }
}

fn problem(status: StatusCode, body: &[u8]) -> Option<Box<Problem>> {
    if status == StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE {
        let detail = "the headers of the request are too large for the node, or for a proxy before it";
        let hint = format!("{SHRINK_TOKEN}, or raise the proxy's limit");
        return Some(Box::new(Problem::new(431, ProxyLimit, "Request too large", detail, hint)));
    }
    let problem = serde_json::from_slice::<Problem>(body).ok()?;
    Some(Box::new(Problem { status: status.as_u16(), ..problem }))
}
