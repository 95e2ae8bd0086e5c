//! Encodes the Fetch response by hand, so that record batches stay slices that the log shares.
//!
//! The format is that of `FetchResponse.json`, versions 4 to 18. Only what lies between the records is
//! written here. Small record sets are copied into the frame, because a separate piece would cost more than
//! the copy.

use std::{ops::Range, sync::Arc};

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::error::ResponseError;

use super::{
    super::{
        super::{
            backend::{ClusterInfo, ReadOutcome},
            request::Envelope,
            response::{Hold, Response, finish_frame, start_frame},
        },
        code,
    },
    TOPIC_IDS,
    selection::{Partition, Selection},
};

/// Record sets up to this size are copied into the frame.
const COPY: usize = 1024;
/// The response has a session id and an error for the session from this version on.
const SESSIONS: i16 = 7;
const LOG_START_OFFSET: i16 = 5;
const PREFERRED_READ_REPLICA: i16 = 11;
/// Leader hints are understood from this version on (KIP-951).
const LEADER_HINTS: i16 = 16;

/// A response frame in pieces that still lacks its length and the throttle time.
pub(super) struct Framed {
    first: BytesMut,
    /// Position of the throttle time in `first`.
    throttle_time: Range<usize>,
    rest: Vec<Bytes>,
    /// Bytes of record batches.
    records: usize,
}

impl Framed {
    pub(super) fn bytes(&self) -> usize {
        self.first.len() + self.rest.iter().map(Bytes::len).sum::<usize>()
    }

    /// Completes the frame. `to_consumer` says whether the records go to a consumer and not to a replica.
    pub(super) fn into_response(mut self, throttle_time_ms: i32, hold: Hold, to_consumer: bool) -> Response {
        if let Some(throttle_time) = self.first.get_mut(self.throttle_time.clone()) {
            throttle_time.copy_from_slice(&throttle_time_ms.to_be_bytes());
        }
        let rest = self.bytes() - self.first.len();
        if finish_frame(&mut self.first, rest).is_none() {
            // The response is longer than a frame can be, which the byte limits rule out.
            return Response::Close;
        }
        let pieces = std::iter::once(self.first.freeze()).chain(self.rest).collect();
        Response::Frame { pieces, hold, records: if to_consumer { self.records } else { 0 } }
    }
}

/// Returns a response without topics: for a request whose session is not valid, or for a client that has to
/// wait.
pub(super) fn nothing(
    envelope: Envelope,
    error: Option<ResponseError>,
    session_id: i32,
    throttle_time_ms: i32,
) -> Response {
    let mut frame = Writer::new(envelope);
    frame.head(error, session_id);
    frame.array(0);
    frame.tags(0);
    frame.finish().into_response(throttle_time_ms, Hold::default(), true)
}

/// Encodes the response, with the partitions that have anything new. Without a session, all have.
pub(super) fn frame(
    envelope: Envelope,
    session_id: i32,
    cluster: impl FnOnce() -> Arc<ClusterInfo>,
    selection: &Selection,
    read_committed: bool,
) -> Framed {
    let partitions: Vec<&Partition> =
        selection.due_partitions().filter(|partition| partition.has_news()).collect();
    let by_topic = || partitions.chunk_by(|one, next| one.topic == next.topic);
    let mut frame = Writer::new(envelope);
    frame.head(None, session_id);
    frame.array(by_topic().count());
    for partitions in by_topic() {
        let topic = &selection.topics[partitions[0].topic];
        if envelope.version >= TOPIC_IDS {
            frame.current.put_slice(topic.id.as_bytes());
        } else {
            frame.string(Some(topic.name()));
        }
        frame.array(partitions.len());
        for partition in partitions {
            frame.partition(partition, read_committed);
        }
        frame.tags(0);
    }
    frame.node_endpoints(cluster, &partitions);
    frame.finish()
}

struct Writer {
    envelope: Envelope,
    flexible: bool,
    /// The first piece: its length prefix is written last.
    first: Option<BytesMut>,
    /// The pieces after it.
    pieces: Vec<Bytes>,
    /// The piece being written.
    current: BytesMut,
    /// Position of the throttle time in the first piece.
    throttle_time: Range<usize>,
    /// Bytes of record batches.
    records: usize,
}

impl Writer {
    fn new(envelope: Envelope) -> Self {
        Self {
            envelope,
            flexible: envelope.served.schema.is_flexible(envelope.version),
            first: None,
            pieces: Vec::new(),
            current: start_frame(envelope, 512),
            throttle_time: 0..0,
            records: 0,
        }
    }

    fn finish(mut self) -> Framed {
        self.end_piece();
        let first = self.first.unwrap_or_default();
        Framed { first, throttle_time: self.throttle_time, rest: self.pieces, records: self.records }
    }

    fn end_piece(&mut self) {
        let piece = self.current.split();
        if self.first.is_none() {
            self.first = Some(piece);
        } else if !piece.is_empty() {
            self.pieces.push(piece.freeze());
        }
    }

    fn head(&mut self, error: Option<ResponseError>, session_id: i32) {
        let start = self.current.len();
        self.throttle_time = start..start + size_of::<i32>();
        self.current.put_i32(0);
        if self.envelope.version >= SESSIONS {
            self.current.put_i16(code(error));
            self.current.put_i32(session_id);
        }
    }

    fn partition(&mut self, partition: &Partition, read_committed: bool) {
        let (version, outcome) = (self.envelope.version, &partition.outcome);
        self.current.put_i32(partition.read.partition);
        self.current.put_i16(code(outcome.error));
        self.current.put_i64(outcome.high_watermark);
        self.current.put_i64(outcome.last_stable_offset);
        if version >= LOG_START_OFFSET {
            self.current.put_i64(outcome.log_start_offset);
        }
        if read_committed {
            self.array(outcome.aborted.len());
            for (producer_id, first_offset) in &outcome.aborted {
                self.current.put_i64(*producer_id);
                self.current.put_i64(*first_offset);
                self.tags(0);
            }
        } else {
            self.null_array();
        }
        if version >= PREFERRED_READ_REPLICA {
            self.current.put_i32(partition.preferred_replica.unwrap_or(-1));
        }
        self.records(outcome);
        self.partition_tags(outcome);
    }

    fn records(&mut self, outcome: &ReadOutcome) {
        let size = outcome.size();
        self.records += size;
        self.bytes_length(size);
        if size <= COPY {
            for piece in &outcome.records {
                self.current.put_slice(piece);
            }
        } else {
            self.end_piece();
            self.pieces.extend(outcome.records.iter().cloned());
        }
    }

    fn partition_tags(&mut self, outcome: &ReadOutcome) {
        /// Sizes of the tagged structs: an epoch or id, an offset or epoch, and an empty list of tags.
        const DIVERGING: usize = 4 + 8 + 1;
        const LEADER: usize = 4 + 4 + 1;
        let leader =
            outcome.leader.filter(|_| self.envelope.version >= LEADER_HINTS && outcome.error.is_some());
        self.tags(usize::from(outcome.diverging.is_some()) + usize::from(leader.is_some()));
        if !self.flexible {
            return;
        }
        if let Some(diverging) = outcome.diverging {
            self.varint(0);
            self.varint(DIVERGING);
            self.current.put_i32(diverging.epoch);
            self.current.put_i64(diverging.end_offset);
            self.tags(0);
        }
        if let Some(leader) = leader {
            self.varint(1);
            self.varint(LEADER);
            self.current.put_i32(leader.leader);
            self.current.put_i32(leader.leader_epoch);
            self.tags(0);
        }
    }

    /// Writes the tagged field of the response itself: the addresses of the leaders in the leader hints.
    fn node_endpoints(&mut self, cluster: impl FnOnce() -> Arc<ClusterInfo>, partitions: &[&Partition]) {
        let mut leaders: Vec<i32> = partitions
            .iter()
            .map(|partition| &partition.outcome)
            .filter(|outcome| self.envelope.version >= LEADER_HINTS && outcome.error.is_some())
            .filter_map(|outcome| Some(outcome.leader?.leader))
            .collect();
        if leaders.is_empty() {
            return self.tags(0);
        }
        let cluster = cluster();
        leaders.sort_unstable();
        leaders.dedup();
        let endpoints: Vec<_> = leaders.into_iter().filter_map(|id| cluster.broker(id)).collect();
        if endpoints.is_empty() {
            return self.tags(0);
        }
        self.tags(1);
        // The length of a tagged field comes before its content, so the content is written to a buffer of its
        // own.
        let frame = std::mem::take(&mut self.current);
        self.array(endpoints.len());
        for broker in endpoints {
            self.current.put_i32(broker.id);
            self.string(Some(&broker.host));
            self.current.put_i32(i32::from(broker.port));
            self.string(broker.rack.as_deref());
            self.tags(0);
        }
        let content = std::mem::replace(&mut self.current, frame);
        self.varint(0);
        self.varint(content.len());
        self.current.put_slice(&content);
    }

    fn array(&mut self, count: usize) {
        if self.flexible { self.varint(count + 1) } else { self.current.put_i32(count as i32) }
    }

    fn null_array(&mut self) {
        if self.flexible { self.varint(0) } else { self.current.put_i32(-1) }
    }

    fn bytes_length(&mut self, size: usize) {
        if self.flexible { self.varint(size + 1) } else { self.current.put_i32(size as i32) }
    }

    /// Writes a string. Names came over the wire, so they have at most 32,767 bytes.
    fn string(&mut self, string: Option<&str>) {
        match (string, self.flexible) {
            (Some(string), true) => self.varint(string.len() + 1),
            (Some(string), false) => self.current.put_i16(string.len() as i16),
            (None, true) => self.varint(0),
            (None, false) => self.current.put_i16(-1),
        }
        self.current.put_slice(string.unwrap_or_default().as_bytes());
    }

    /// Writes how many tagged fields follow.
    fn tags(&mut self, count: usize) {
        if self.flexible {
            self.varint(count);
        }
    }

    fn varint(&mut self, mut value: usize) {
        while value >= 0x80 {
            self.current.put_u8((value & 0x7F) as u8 | 0x80);
            value >>= 7;
        }
        self.current.put_u8(value as u8);
    }
}
