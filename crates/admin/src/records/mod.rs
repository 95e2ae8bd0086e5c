//! Routes that read, search and write records.
//!
//! They need a right instead of a role, which authentication checks. Every access is recorded
//! ([`access_log`]). Large bodies are read and written on threads that serve no requests.
//!
//! Must never: log the contents of a record or the conditions of a search.

mod access_log;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::{Body, HttpBody, to_bytes};
use axum::http::header::{ACCEPT, CONTENT_TYPE, HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use chronik_admin_types::ErrorCode::{Busy, InvalidRecords, TimedOut};
use chronik_admin_types::v1::Right;
use chronik_admin_types::v1::{
    self, Encoding, FailedBatch, MAX_WRITE_BATCHES, NEW_PRODUCER, ProducerRequest, RECORD_OFFSETS,
    ReadRecordsRequest, Role, WriteBatchesRequest, WriteRecordsRequest, WrittenBatches, WrittenRecords,
};
use chronik_history::Recorder;
use chronik_history::entry::{READ_RECORDS, SEARCH_RECORDS, WRITE_RECORDS};
use chronik_kafka::Use;
use chronik_kafka::backend::Identity;
use chronik_node::base::errors::ServiceError;
use chronik_node::data::record_access::EncodedPage;
use chronik_quota::Key;
use chronik_util::blocking;
use serde::de::DeserializeOwned;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

use crate::api_error::ApiError;
use crate::auth::allow;
use crate::body::{parse_as, read, too_large};
use crate::bound::quotas;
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
/// A byte of MessagePack counts as so many against that limit and the limit of a body, because an empty record has one
/// byte instead of three.
const MESSAGE_PACK_WEIGHT: usize = 3;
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

    fn encoding(&self, header: HeaderName) -> Encoding {
        Encoding::of_header(self.head.headers.get(header).map(HeaderValue::as_bytes))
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
        Route::json_with_body(&v1::WRITE_BATCHES).raw(write_batches),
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
    let quota = quotas::admit(&call, Key::ConsumerByteRate)?;
    let (partition, offset, encoding) = (request.partition, request.offset, call.encoding(ACCEPT));
    let action = if request.filter.is_some() { SEARCH_RECORDS } else { READ_RECORDS };
    let access = call.begin_access(action, &topic, None);
    let page = async {
        allow_topic(&call, &topic)?;
        note_caller(&call, &topic, Use::Read);
        let permit = acquire(&call.record_requests.pages, 1).await?;
        Ok::<_, ApiError>((
            call.record_access.read_encoded(&topic, request, encoding, &call.caller).await?,
            permit,
        ))
    };
    let (page, permit) = match page.await {
        Ok(page) => page,
        Err(error) => {
            access.fail(error.code().as_str());
            return Err(error);
        }
    };
    access.succeed(partition, offset..page.next_offset);
    call.status.count_admin_records(&call.caller, &topic, Use::Read, page.scanned_bytes);
    let body = Bytes::from_owner(PageBody { page, _permit: permit });
    quota.charge(body.len());
    Ok(([(CONTENT_TYPE, encoding.media_type())], body).into_response())
}

/// The body of a page, which counts against [`MAX_PAGES`] until it is sent.
struct PageBody {
    page: EncodedPage,
    _permit: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for PageBody {
    fn as_ref(&self) -> &[u8] {
        self.page.as_ref()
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
    let (request, _permit) = receive_write::<WriteRecordsRequest>(&call, body).await?;
    let access = begin_write(&call, &topic, &request);
    let written = call.record_access.write(&topic, request, &call.caller).await;
    end_write(&call, &topic, access, &written);
    Ok(Json(written?).into_response())
}

async fn write_batches(call: Call, Name(topic): Name, body: Body) -> Result<Response, ApiError> {
    let (WriteBatchesRequest { batches }, _permit) = receive_write(&call, body).await?;
    let partitions: BTreeSet<_> = batches.iter().map(|batch| batch.partition).collect();
    if !(1..=MAX_WRITE_BATCHES).contains(&batches.len()) || partitions.len() < batches.len() {
        let detail =
            format!("a request must have 1 to {MAX_WRITE_BATCHES} batches, each for another partition");
        return Err(ApiError::new(422, InvalidRecords, detail, "send the batches in several requests"));
    }
    let accesses: Vec<_> =
        batches.iter().map(|batch| (batch.partition, begin_write(&call, &topic, batch))).collect();
    let results = call.record_access.write_all(&topic, batches, &call.caller).await;
    let mut response = WrittenBatches::default();
    for ((partition, access), result) in accesses.into_iter().zip(results) {
        end_write(&call, &topic, access, &result);
        match result {
            Ok(written) => response.written.push(written),
            Err(error) => response.failed.push(FailedBatch { partition, problem: crate::problem(error) }),
        }
    }
    Ok(Json(response).into_response())
}

/// Reads the body of a write, which counts against [`MAX_WRITING`] until the permit is dropped.
async fn receive_write<T: DeserializeOwned + Send + 'static>(
    call: &Call,
    body: Body,
) -> Result<(T, OwnedSemaphorePermit), ApiError> {
    let (declaration, encoding) = (call.declaration, call.encoding(CONTENT_TYPE));
    let weight = if encoding == Encoding::MessagePack { MESSAGE_PACK_WEIGHT } else { 1 };
    let max_body = declaration.max_body / weight;
    let too_large = || too_large(max_body, "send fewer or smaller records");
    let size = body.size_hint().upper().map_or(max_body, |size| size as usize);
    if size > max_body {
        return Err(too_large());
    }
    let permit = acquire(&call.record_requests.writing, size * weight).await?;
    let bytes = to_bytes(body, size).await.map_err(|_| too_large())?;
    // A client that is still sending its body would not get the rejection.
    quotas::admit(call, Key::ProducerByteRate)?.charge(bytes.len());
    let request =
        blocking::run(move || parse_as(encoding, &declaration, &bytes)).await.ok_or_else(busy)??;
    Ok((request, permit))
}

/// Begins the audit of a write, unless it is a dry run.
fn begin_write(call: &Call, topic: &str, request: &WriteRecordsRequest) -> Option<Access> {
    (!request.dry_run).then(|| call.begin_access(WRITE_RECORDS, topic, request.reason.as_deref()))
}

fn end_write(
    call: &Call,
    topic: &str,
    access: Option<Access>,
    result: &Result<WrittenRecords, ServiceError>,
) {
    let Some(access) = access else { return };
    if result.as_ref().err().is_none_or(|error| error.code == TimedOut) {
        note_caller(call, topic, Use::Write);
    }
    match result {
        Ok(written) => {
            call.status.count_admin_records(&call.caller, topic, Use::Write, written.batch_bytes);
            access.succeed(written.partition, written.offset..written.end_offset);
        }
        Err(error) => access.fail(error.code.as_str()),
    }
}

async fn acquire(limit: &Arc<Semaphore>, amount: usize) -> Result<OwnedSemaphorePermit, ApiError> {
    let permit = timeout(MAX_WAIT, limit.clone().acquire_many_owned(amount as u32)).await;
    permit.ok().and_then(Result::ok).ok_or_else(busy)
}

fn busy() -> ApiError {
    let detail = "this node is serving too many requests for records";
    ApiError::new(503, Busy, detail, "try again in a moment")
}
