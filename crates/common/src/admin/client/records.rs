//! The calls that read and write records. They have their own timeouts, and their own rules for trying the next node.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use chronik_admin_types::v1::{
    Encoding, Endpoint, NEW_PRODUCER, Partitioning, PartitioningRequest, ProducerInfo, ProducerRequest,
    READ_RECORDS, RECOGNISE_PARTITIONER, RECORD_OFFSETS, ReadRecordsRequest, RecordOffsets,
    RecordOffsetsRequest, RecordPage, WRITE_BATCHES, WRITE_RECORDS, WriteBatchesRequest, WriteRecordsRequest,
    WrittenBatches, WrittenRecords,
};
use reqwest::RequestBuilder;
use reqwest::header::{ACCEPT, CONTENT_TYPE, HeaderMap, HeaderValue};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::endpoint::path;
use super::error::Attempt;
use super::exchange::{Decode, Reply, json};
use super::rounds::Rounds;
use super::{AdminClient, AdminError, refusal};

/// How long a node may take for a lookup. It waits up to 3 s for each leader.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(6);
/// How long a node may take to read or write records. It waits up to 15 s for the leader.
const RECORDS_TIMEOUT: Duration = Duration::from_secs(25);

/// Whether a request may be sent to the next node after a node may have executed it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Retry {
    Always,
    IfNotExecuted,
}

impl AdminClient {
    /// Returns the offsets that can be read from the partitions of a topic. Needs the right `records:read`.
    pub async fn record_offsets(
        &self,
        topic: &str,
        request: &RecordOffsetsRequest,
    ) -> Result<RecordOffsets, AdminError> {
        self.records_call(&RECORD_OFFSETS, topic, request, LOOKUP_TIMEOUT).await
    }

    /// Reads or searches one page of a partition. Needs the right `records:read`. After an error that
    /// [may pass](AdminError::is_passing), such as a change of leader, the request can be repeated.
    pub async fn read_records(
        &self,
        topic: &str,
        request: &ReadRecordsRequest,
    ) -> Result<RecordPage, AdminError> {
        let complete = |http: RequestBuilder| {
            http.timeout(RECORDS_TIMEOUT).header(ACCEPT, Encoding::MessagePack.media_type()).json(request)
        };
        let decode = |headers: &HeaderMap, body: &[u8]| {
            Encoding::of_header(headers.get(CONTENT_TYPE).map(HeaderValue::as_bytes)).decode(body)
        };
        self.post_to_any(&path(&READ_RECORDS, [topic]), &complete, decode, Retry::Always).await
    }

    /// Checks that a topic can be written, and allocates a producer id. Needs the right `records:write`.
    pub async fn new_producer(
        &self,
        topic: &str,
        request: &ProducerRequest,
    ) -> Result<ProducerInfo, AdminError> {
        self.records_call(&NEW_PRODUCER, topic, request, RECORDS_TIMEOUT).await
    }

    /// Recognises the partitioner of a topic's producers. Needs the right `records:write`.
    pub async fn partitioning(
        &self,
        topic: &str,
        request: &PartitioningRequest,
    ) -> Result<Partitioning, AdminError> {
        self.records_call(&RECOGNISE_PARTITIONER, topic, request, RECORDS_TIMEOUT).await
    }

    /// Writes records, at most once. They may have been written after [`AdminError::ResponseLost`],
    /// [`AdminError::InvalidResponse`] and a problem with the status 504; after any other error they were not.
    pub async fn write_records(
        &self,
        topic: &str,
        request: &WriteRecordsRequest,
    ) -> Result<WrittenRecords, AdminError> {
        let complete = |http: RequestBuilder| http.timeout(RECORDS_TIMEOUT).json(request);
        self.post_to_any(&path(&WRITE_RECORDS, [topic]), &complete, json, Retry::IfNotExecuted).await
    }

    /// Like [`Self::write_records`], for several partitions. Needs [`ProducerInfo::has_extended_writes`].
    pub async fn write_batches(
        &self,
        topic: &str,
        request: &WriteBatchesRequest,
    ) -> Result<WrittenBatches, AdminError> {
        let (path, encoding, mut body) = (path(&WRITE_BATCHES, [topic]), Encoding::MessagePack, Vec::new());
        if let Err(error) = encoding.encode(request, &mut body) {
            return Err(AdminError::Unreachable(vec![Attempt { url: path, cause: error.to_string() }]));
        }
        let body = Bytes::from(body);
        let complete = |http: RequestBuilder| {
            http.timeout(RECORDS_TIMEOUT).header(CONTENT_TYPE, encoding.media_type()).body(body.clone())
        };
        self.post_to_any(&path, &complete, json, Retry::IfNotExecuted).await
    }

    /// Sends JSON, in a request that is safe to repeat.
    async fn records_call<Q: Serialize + Sync, T: DeserializeOwned>(
        &self,
        endpoint: &Endpoint<Q, T>,
        topic: &str,
        body: &Q,
        timeout: Duration,
    ) -> Result<T, AdminError> {
        let complete = |http: RequestBuilder| http.timeout(timeout).json(body);
        self.post_to_any(&path(endpoint, [topic]), &complete, json, Retry::Always).await
    }

    /// Tries one node after another. `complete` adds the timeout and the body to a request.
    async fn post_to_any<T>(
        &self,
        path: &str,
        complete: &(dyn Fn(RequestBuilder) -> RequestBuilder + Sync),
        decode: Decode<T>,
        retry: Retry,
    ) -> Result<T, AdminError> {
        let request = |http: &reqwest::Client, url| complete(http.post(url));
        let mut rounds = Rounds::new();
        loop {
            let (mut unreachable, mut refused) = (Vec::new(), None);
            for (index, url) in self.in_order() {
                let uncertain = match self.request(url, path, request, decode, &mut rounds, false).await {
                    Reply::Received(response) => return Ok(self.note_response(index, response)),
                    Reply::NotSent(attempt) => {
                        unreachable.push(attempt);
                        continue;
                    }
                    Reply::Lost(attempt) | Reply::GatewayError(attempt) if retry == Retry::Always => {
                        unreachable.push(attempt);
                        continue;
                    }
                    Reply::Problem { url, problem } if problem.status < 500 => {
                        return Err(refusal(url, problem));
                    }
                    Reply::Problem { url, problem } if problem.status != 504 => {
                        refused = Some(AdminError::Refused { url, problem }.or_earlier(refused));
                        continue;
                    }
                    Reply::Problem { url, problem } => AdminError::Refused { url, problem },
                    Reply::Lost(lost) | Reply::GatewayError(lost) => {
                        AdminError::ResponseLost { lost, retry: None }
                    }
                    Reply::Strange(error) => error,
                };
                if retry == Retry::IfNotExecuted {
                    // The caller's next attempt begins with another node.
                    self.first.store(index + 1, Ordering::Relaxed);
                    return Err(uncertain);
                }
                refused = Some(uncertain.or_earlier(refused));
            }
            // The caller of a write has its own timeout.
            if !(retry == Retry::Always && rounds.pause_before_next().await) {
                return Err(refused.unwrap_or(AdminError::Unreachable(unreachable)));
            }
        }
    }
}
