//! Routes that read, search and write records.
//!
//! They need a right instead of a role, which authentication checks. Every access is recorded
//! ([`access_log`]). Large JSON is read and written on threads that serve no requests.
//!
//! Must never: log the contents of a record or the conditions of a search.

mod access_log;

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody, to_bytes};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use bytes::Bytes;
use chronik_admin_types::ErrorCode::{Busy, TimedOut};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{
    self, MAX_WRITE_BODY, NEW_PRODUCER, ProducerInfo, ProducerRequest, RECORD_OFFSETS, ReadRecordsRequest,
    RecordOffsets, RecordOffsetsRequest, RecordPage, Role, WriteRecordsRequest, WrittenRecords,
};
use chronik_history::entry::{READ_RECORDS, SEARCH_RECORDS, WRITE_RECORDS};
use chronik_kafka::Use;
use chronik_util::blocking;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::auth::allow;
use crate::body::{RequestBody, parse, read};
use crate::caller::{self, Caller, Principal};
use crate::route::{Backend, Route};

pub(crate) use access_log::AccessLog;

/// The most pages that a node holds at a time, from the request until the response is sent.
const MAX_PAGES: usize = 16;
/// The most bytes of write requests that a node holds at a time.
const MAX_WRITING: usize = 128 << 20;
/// How long a request waits for its share of these limits.
const MAX_WAIT: Duration = Duration::from_secs(5);

/// What these routes need of the node. Any node serves any partition. Problems of all methods: `unknown_topic`,
/// `unknown_partition` (404), `topic_replaced` (409).
pub trait RecordStore: Send + Sync + 'static {
    /// Whether the brokers themselves write this topic.
    fn is_internal_topic(&self, topic: &str) -> bool;
    /// The offsets that can be read.
    fn record_offsets(&self, topic: String, request: RecordOffsetsRequest) -> ResponseFuture<RecordOffsets>;
    /// Reads or searches one page. Problem: `partition_unavailable` (503).
    fn read_records(&self, topic: String, request: ReadRecordsRequest) -> ResponseFuture<RecordPage>;
    /// Allocates a producer id. Problems: `internal_topic`, `topic_read_only` (409), `no_leader` (503).
    fn new_producer(&self, topic: String, request: ProducerRequest) -> ResponseFuture<ProducerInfo>;
    /// Appends one batch. Problems: `internal_topic`, `topic_read_only` (409), `invalid_records` (422),
    /// `partition_unavailable` (503), and `timed_out` (504), the only one after which it may have been appended.
    fn write_records(&self, topic: String, request: WriteRecordsRequest) -> ResponseFuture<WrittenRecords>;
    /// Adds a caller to the recent clients of a topic.
    fn note_client(&self, topic: &str, client: RecordClient);
}

/// A caller that has read or written records.
#[derive(Debug)]
pub struct RecordClient {
    /// The id of its key.
    pub key_id: String,
    /// Its address.
    pub host: String,
    /// What it did.
    pub does: Use,
}

fn note_caller(backend: &dyn crate::AdminBackend, topic: &str, does: Use) {
    if let Some(Caller { principal, host, .. }) = caller::current() {
        backend.note_client(topic, RecordClient { key_id: principal.key_id, host, does });
    }
}

/// The state that the requests for records share.
pub(crate) struct RecordRequests {
    pub(crate) log: AccessLog,
    pages: Arc<Semaphore>,
    writing: Arc<Semaphore>,
}

impl RecordRequests {
    pub(crate) fn new(log: AccessLog) -> Self {
        let (pages, writing) = (Semaphore::new(MAX_PAGES), Semaphore::new(MAX_WRITING));
        Self { log, pages: Arc::new(pages), writing: Arc::new(writing) }
    }
}

impl RequestBody for RecordOffsetsRequest {
    const EXAMPLE: &str = r#"{"partitions": [0, 1], "at_ms": 1798261200000}"#;
}

impl RequestBody for ReadRecordsRequest {
    const EXAMPLE: &str =
        r#"{"partition": 0, "offset": 0, "max_records": 10, "filter": {"key": "order-17"}}"#;
}

impl RequestBody for ProducerRequest {
    const EXAMPLE: &str = r#"{"dry_run": true}"#;
}

impl RequestBody for WriteRecordsRequest {
    const EXAMPLE: &str =
        r#"{"partition": 0, "records": [{"key": "order-17", "value": {"base64": "AAE="}}]}"#;
}

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::change("records", &RECORD_OFFSETS)
            .summary("Look up the start and end offsets of partitions, and the offsets at a time.")
            .handler(record_offsets),
        Route::change("records", &v1::READ_RECORDS)
            .summary("Read one page of a partition's records, or search it with a filter.")
            .handler(read_records),
        Route::change("records", &NEW_PRODUCER)
            .summary("Allocate a producer id, with which writes are safe to repeat.")
            .handler(new_producer),
        Route::change("records", &v1::WRITE_RECORDS)
            .summary("Append records to a partition as one batch.")
            .handler(write_records),
    ]
}

/// Internal topics hold the audit log and other state that the role `admin` guards.
fn allow_topic(
    backend: &dyn crate::AdminBackend,
    principal: &Principal,
    topic: &str,
) -> Result<(), ApiError> {
    if backend.is_internal_topic(topic) { allow(principal, Role::Admin) } else { Ok(()) }
}

async fn record_offsets(
    State(backend): Backend,
    Path(topic): Path<String>,
    Extension(shared): Extension<Arc<RecordRequests>>,
    Extension(principal): Extension<Principal>,
    body: Body,
) -> Result<Json<RecordOffsets>, ApiError> {
    allow_topic(&*backend, &principal, &topic)
        .inspect_err(|error| shared.log.begin(READ_RECORDS, &topic, None).fail(error.code().as_str()))?;
    Ok(Json(backend.record_offsets(topic, read(body).await?).await?))
}

async fn read_records(
    State(backend): Backend,
    Path(topic): Path<String>,
    Extension(shared): Extension<Arc<RecordRequests>>,
    Extension(principal): Extension<Principal>,
    body: Body,
) -> Result<Response, ApiError> {
    let request: ReadRecordsRequest = read(body).await?;
    let (partition, offset) = (request.partition, request.offset);
    let action = if request.filter.is_some() { SEARCH_RECORDS } else { READ_RECORDS };
    let access = shared.log.begin(action, &topic, None);
    let page = async {
        allow_topic(&*backend, &principal, &topic)?;
        note_caller(&*backend, &topic, Use::Read);
        let permit = acquire(&shared.pages, 1).await?;
        Ok::<_, ApiError>((backend.read_records(topic, request).await?, permit))
    };
    let (page, permit) = match page.await {
        Ok(page) => page,
        Err(error) => {
            access.fail(error.code().as_str());
            return Err(error);
        }
    };
    access.succeed(partition, offset..page.next_offset);
    let json = blocking::run(move || serde_json::to_vec(&page).ok()).await.flatten().ok_or_else(busy)?;
    let body = Bytes::from_owner(PageBody { json, _permit: permit });
    Ok(([(CONTENT_TYPE, "application/json")], body).into_response())
}

/// The JSON of a page, which counts against [`MAX_PAGES`] until it is sent.
struct PageBody {
    json: Vec<u8>,
    _permit: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for PageBody {
    fn as_ref(&self) -> &[u8] {
        &self.json
    }
}

async fn new_producer(
    State(backend): Backend,
    Path(topic): Path<String>,
    Extension(shared): Extension<Arc<RecordRequests>>,
    body: Body,
) -> Result<Json<ProducerInfo>, ApiError> {
    let request: ProducerRequest = read(body).await?;
    let dry_run = request.dry_run;
    let producer = backend.new_producer(topic.clone(), request).await;
    if let (Err(problem), false) = (&producer, dry_run) {
        shared.log.begin(WRITE_RECORDS, &topic, None).fail(problem.code.as_str());
    }
    Ok(Json(producer?))
}

async fn write_records(
    State(backend): Backend,
    Path(topic): Path<String>,
    Extension(shared): Extension<Arc<RecordRequests>>,
    body: Body,
) -> Result<Json<WrittenRecords>, ApiError> {
    let too_large = || {
        let detail = format!("the body was not received or is larger than {MAX_WRITE_BODY} bytes");
        ApiError::invalid_request(StatusCode::PAYLOAD_TOO_LARGE, detail, "send fewer or smaller records")
    };
    let size = body.size_hint().upper().map_or(MAX_WRITE_BODY, |size| size as usize);
    if size > MAX_WRITE_BODY {
        return Err(too_large());
    }
    let _permit = acquire(&shared.writing, size).await?;
    let bytes = to_bytes(body, size).await.map_err(|_| too_large())?;
    let request = blocking::run(move || parse::<WriteRecordsRequest>(&bytes)).await.ok_or_else(busy)??;
    let access = shared.log.begin(WRITE_RECORDS, &topic, request.reason.as_deref());
    let written = backend.write_records(topic.clone(), request).await;
    if written.as_ref().err().is_none_or(|problem| problem.code == TimedOut) {
        note_caller(&*backend, &topic, Use::Write);
    }
    match &written {
        Ok(written) => access.succeed(written.partition, written.offset..written.end_offset),
        Err(problem) => access.fail(problem.code.as_str()),
    }
    Ok(Json(written?))
}

async fn acquire(limit: &Arc<Semaphore>, amount: usize) -> Result<OwnedSemaphorePermit, ApiError> {
    let permit = timeout(MAX_WAIT, limit.clone().acquire_many_owned(amount as u32)).await;
    permit.ok().and_then(Result::ok).ok_or_else(busy)
}

fn busy() -> ApiError {
    let detail = "this node is serving too many requests for records";
    Problem::new(503, Busy, "Service Unavailable", detail, "try again in a moment").into()
}
