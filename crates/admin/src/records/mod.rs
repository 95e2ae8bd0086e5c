//! Routes that read, search and write records.
//!
//! They need a right instead of a role, which authentication checks. Every access is recorded
//! ([`access_log`]). Large JSON is read and written on threads that serve no requests.
//!
//! Must never: log the contents of a record or the conditions of a search.

mod access_log;

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::{Body, HttpBody, to_bytes};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use chronik_admin_types::ErrorCode::{Busy, TimedOut};
use chronik_admin_types::v1::Right;
use chronik_admin_types::v1::{
    self, NEW_PRODUCER, ProducerRequest, RECORD_OFFSETS, ReadRecordsRequest, Role, WriteRecordsRequest,
};
use chronik_history::Recorder;
use chronik_history::entry::{READ_RECORDS, SEARCH_RECORDS, WRITE_RECORDS};
use chronik_kafka::Use;
use chronik_kafka::backend::Identity;
use chronik_node::data::record_access::PageJson;
use chronik_util::blocking;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

use crate::api_error::ApiError;
use crate::auth::allow;
use crate::body::{parse, read, too_large};
use crate::call::Call;
use crate::parameters::Name;
use crate::route::Route;

use access_log::{Access, AccessLog};

/// The most pages that a node holds at a time, from the request until the response is sent.
const MAX_PAGES: usize = 16;
/// The pages that a sample of a topic's keys counts as.
const SAMPLE_PAGES: usize = 4;
/// The most bytes of write requests that a node holds at a time.
const MAX_WRITING: usize = 128 << 20;
/// How long a request waits for its share of these limits.
const MAX_WAIT: Duration = Duration::from_secs(5);

/// The audit action of a request that was denied for want of this right, or of the ACLs that go with it.
pub(crate) fn action_of(right: Right) -> &'static str {
    if right == Right::ReadRecords { READ_RECORDS } else { WRITE_RECORDS }
}

impl Call {
    /// Begins the audit of the caller's access to records.
    pub(crate) fn begin_access(&self, action: &'static str, topic: &str, reason: Option<&str>) -> Access {
        self.record_requests.log.begin(&self.principal, self.caller.host.clone(), action, topic, reason)
    }
}

/// Adds the caller to the recent clients of a topic.
fn note_caller(call: &Call, topic: &str, does: Use) {
    if let Some(topic) = call.context.metadata.image().topic(topic) {
        let (key_id, host) = (&call.caller.key_id, call.caller.host.clone());
        let by = Identity { principal: format!("Key:{key_id}").into(), host: host.into() };
        call.clients.note_other(topic.id, v1::ADMIN_API_CLIENT.to_owned(), by, does, Instant::now());
    }
}

/// The state that the requests for records share.
pub(crate) struct RecordRequests {
    pub(crate) log: AccessLog,
    pages: Arc<Semaphore>,
    writing: Arc<Semaphore>,
}

impl RecordRequests {
    pub(crate) fn new(recorder: Arc<Recorder>) -> Self {
        let (pages, writing) = (Semaphore::new(MAX_PAGES), Semaphore::new(MAX_WRITING));
        Self { log: AccessLog::new(recorder), pages: Arc::new(pages), writing: Arc::new(writing) }
    }
}

/// These routes read their own bodies, because they have their own audit and their own limits.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::json_with_body(&RECORD_OFFSETS).raw(record_offsets),
        Route::json_with_body(&v1::READ_RECORDS).raw(read_records),
        Route::json_with_body(&NEW_PRODUCER).raw(new_producer),
        Route::json_with_body(&v1::RECOGNISE_PARTITIONER).raw(recognise_partitioner),
        Route::json_with_body(&v1::WRITE_RECORDS).raw(write_records),
    ]
}

/// Internal topics hold the audit log and other state that the role `admin` guards.
fn allow_topic(call: &Call, topic: &str) -> Result<(), ApiError> {
    if call.record_access.is_internal(topic) { allow(&call.principal, Role::Admin) } else { Ok(()) }
}

async fn record_offsets(call: Call, Name(topic): Name, body: Body) -> Result<Response, ApiError> {
    allow_topic(&call, &topic)
        .inspect_err(|error| call.begin_access(READ_RECORDS, &topic, None).fail(error.code().as_str()))?;
    let request = read(&call.declaration, body).await?;
    Ok(Json(call.record_access.clone().offsets(&topic, request, &call.caller).await?).into_response())
}

async fn read_records(call: Call, Name(topic): Name, body: Body) -> Result<Response, ApiError> {
    let request: ReadRecordsRequest = read(&call.declaration, body).await?;
    let (partition, offset) = (request.partition, request.offset);
    let action = if request.filter.is_some() { SEARCH_RECORDS } else { READ_RECORDS };
    let access = call.begin_access(action, &topic, None);
    let page = async {
        allow_topic(&call, &topic)?;
        note_caller(&call, &topic, Use::Read);
        let permit = acquire(&call.record_requests.pages, 1).await?;
        Ok::<_, ApiError>((call.record_access.read_json(&topic, request, &call.caller).await?, permit))
    };
    let (page, permit) = match page.await {
        Ok(page) => page,
        Err(error) => {
            access.fail(error.code().as_str());
            return Err(error);
        }
    };
    access.succeed(partition, offset..page.next_offset);
    let body = Bytes::from_owner(PageBody { json: page, _permit: permit });
    Ok(([(CONTENT_TYPE, "application/json")], body).into_response())
}

/// The JSON of a page, which counts against [`MAX_PAGES`] until it is sent.
struct PageBody {
    json: PageJson,
    _permit: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for PageBody {
    fn as_ref(&self) -> &[u8] {
        self.json.as_ref()
    }
}

async fn new_producer(call: Call, Name(topic): Name, body: Body) -> Result<Response, ApiError> {
    let request: ProducerRequest = read(&call.declaration, body).await?;
    let dry_run = request.dry_run;
    let producer = call.record_access.new_producer(&topic, request, &call.caller).await;
    if let (Err(error), false) = (&producer, dry_run) {
        call.begin_access(WRITE_RECORDS, &topic, None).fail(error.code.as_str());
    }
    Ok(Json(producer?).into_response())
}

async fn recognise_partitioner(call: Call, Name(topic): Name, body: Body) -> Result<Response, ApiError> {
    let request = read(&call.declaration, body).await?;
    let _permit = acquire(&call.record_requests.pages, SAMPLE_PAGES).await?;
    Ok(Json(call.record_access.clone().partitioning(&topic, request, &call.caller).await?).into_response())
}

async fn write_records(call: Call, Name(topic): Name, body: Body) -> Result<Response, ApiError> {
    let declaration = call.declaration;
    let too_large = || too_large(declaration.max_body, "send fewer or smaller records");
    let size = body.size_hint().upper().map_or(declaration.max_body, |size| size as usize);
    if size > declaration.max_body {
        return Err(too_large());
    }
    let _permit = acquire(&call.record_requests.writing, size).await?;
    let bytes = to_bytes(body, size).await.map_err(|_| too_large())?;
    let request = blocking::run(move || parse::<WriteRecordsRequest>(&declaration, &bytes))
        .await
        .ok_or_else(busy)??;
    let access = call.begin_access(WRITE_RECORDS, &topic, request.reason.as_deref());
    let written = call.record_access.write(&topic, request, &call.caller).await;
    if written.as_ref().err().is_none_or(|error| error.code == TimedOut) {
        note_caller(&call, &topic, Use::Write);
    }
    match &written {
        Ok(written) => access.succeed(written.partition, written.offset..written.end_offset),
        Err(error) => access.fail(error.code.as_str()),
    }
    Ok(Json(written?).into_response())
}

async fn acquire(limit: &Arc<Semaphore>, amount: usize) -> Result<OwnedSemaphorePermit, ApiError> {
    let permit = timeout(MAX_WAIT, limit.clone().acquire_many_owned(amount as u32)).await;
    permit.ok().and_then(Result::ok).ok_or_else(busy)
}

fn busy() -> ApiError {
    let detail = "this node is serving too many requests for records";
    ApiError::new(503, Busy, detail, "try again in a moment")
}
