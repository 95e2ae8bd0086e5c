//! Record batches as producers send them, and the state of a partition as it is kept: both come from the network or from a
//! disk, and everything that reads a partition relies on them.

use std::ops::RangeInclusive;

use bytes::Bytes;
use chronik_log::{
    AppliedEntry, BatchHeader, BatchSummary, Codec, InFlightBatches, Limits, PartitionState, Position,
    RecordSet, Retention, Verdict, batches, compression, patched_prefix, validate_produce,
};
use chronik_partition::NewBatch;

use crate::input::Input;
use crate::replica::Replica;
use crate::simulation::{BEGIN_MS, run};

/// The most bytes that a batch may expand to here.
const MAX_EXPANDED: usize = 1 << 20;
/// The timestamps that a topic accepts.
const TIMESTAMPS: RangeInclusive<i64> = 0..=i64::MAX;

/// The first byte says what the rest is: compressed records; a partition's state and what is applied to it; or what
/// producers send to a partition that this node leads.
pub fn records(input: &[u8]) {
    let mut input = Input::new(input);
    match input.byte() % 8 {
        codec @ 0..=3 => {
            let codec = Codec::from_id(codec + 1).expect("a codec");
            if let Ok(expanded) = compression::expand(codec, input.rest(), MAX_EXPANDED) {
                assert!(expanded.len() <= MAX_EXPANDED);
            }
        }
        4..=6 => follow(&mut input),
        _ => run(lead(&mut input)),
    }
}

/// Applies what the input says to a partition's state, as every replica does.
fn follow(input: &mut Input<'_>) {
    let mut state = PartitionState::decode(input.piece()).unwrap_or_default();
    let tail = InFlightBatches::default();
    while !input.is_empty() {
        let (what, number, bytes) = (input.byte(), input.number(), input.piece());
        let applied = state.applied();
        let position = Position { index: applied.index.saturating_add(1), ..applied };
        match what % 16 {
            0 => drop(state.advance(Position { term: number, ..position })),
            1 => drop(state.control(position, bytes)),
            2 => drop(state.advance_log_start(number as i64)),
            3 => apply(&mut state, position, number, bytes),
            _ => {
                let batch = sealed(bytes);
                let limits = Limits { require_keys: what & 16 != 0, ..limits() };
                let Ok(summary) = validate_produce(&batch, &limits) else { continue };
                let is_new = summary.sequenced().is_none_or(|sequenced| {
                    matches!(
                        tail.check(state.producers(), &sequenced),
                        Verdict::Accept | Verdict::UnknownProducer
                    )
                });
                if is_new {
                    let end = state.high_watermark();
                    apply(&mut state, position, summary.count.into(), &batch);
                    read(&batch, end, number as i64);
                }
            }
        }
    }
    look(&state);
    assert_eq!(
        PartitionState::decode(&state.encode()),
        Ok(state),
        "a node must be able to read what it keeps"
    );
}

fn apply(state: &mut PartitionState, position: Position, count: u64, body: &[u8]) {
    let base = state.high_watermark();
    if state.apply(&AppliedEntry { position, base, count, body: &[body] }).is_ok() {
        assert_eq!(state.high_watermark() - base, count as i64);
    }
}

/// Reads a batch as consumers and those who look for a timestamp do.
fn read(batch: &[u8], base_offset: i64, target: i64) {
    for (header, range) in batches(batch).flatten() {
        let batch = &batch[range];
        patched_prefix(batch, base_offset, 1).expect("a whole batch");
        let _ = (header.codec(), header.last_sequence(), header.sequenced());
        let Ok(set) = RecordSet::open(batch, MAX_EXPANDED) else { continue };
        let from = target as i32;
        let (_, _, records) = (set.first_not_before(target, from), set.newest(from), set.iter().count());
        assert!(records <= MAX_EXPANDED);
    }
}

/// Runs every query on a state.
fn look(state: &PartitionState) {
    let (start, end) = (state.log_start_offset(), state.high_watermark());
    let times = state.times();
    for target in [i64::MIN, 0, BEGIN_MS, i64::MAX] {
        let _ = (times.find(target, end), times.find_from(start, target, end));
        for (ms, bytes) in [(Some(1), None), (None, Some(1)), (Some(u64::MAX), Some(u64::MAX))] {
            let retention = Retention { ms, bytes };
            if let Some(offset) = retention.log_start(&times, start..end, target) {
                assert!((start..=end).contains(&offset), "{offset} is not in {start}..={end}");
            }
            let _ = retention.expires(&times, end, start);
        }
    }
    let _ = (times.newest(), times.unsure(end), times.bytes());
    for epoch in [-1, 0, 1, i32::MAX] {
        let _ = state.epochs().end_offset_for(epoch, end);
    }
    let _ = state.epochs().epoch_of(start);
}

/// Produces to a partition that this node leads, and reads what became of it.
async fn lead(input: &mut Input<'_>) {
    let replica = Replica::start(&[1]).await;
    let partition = &replica.partition;
    replica.leads().await;
    while !input.is_empty() {
        let (what, number, batch) = (input.byte(), input.number() as i64, sealed(input.piece()));
        if what % 8 == 0 {
            let _ = partition.propose_log_start(number).await;
        }
        let Ok(summary) = validate_produce(&batch, &limits()) else { continue };
        let BatchSummary { count, .. } = summary;
        let (_, before) = partition.bounds();
        let insists = what % 2 == 0;
        let appended = partition.append(NewBatch { bytes: batch, summary, only_in_term: None, insists });
        if appended.await.expect("an answer").is_ok_and(|at| at.base_offset == before) {
            assert_eq!(partition.bounds().1, before + i64::from(count));
        }
        let offset = before.min(number);
        if let Ok(read) = partition.read(offset, 1 << 20, true).await {
            assert_eq!(read.pieces.is_empty(), offset == read.high_watermark);
        }
        let _ = (partition.first_not_before(number).await, partition.newest().await);
        let _ = (partition.written_ms(before).await, partition.end_offset_for(number as i32));
        assert_eq!(partition.broken(), None);
    }
    replica.stop().await;
}

fn limits() -> Limits {
    Limits { max_expanded_bytes: MAX_EXPANDED, timestamps: TIMESTAMPS, ..Limits::default() }
}

/// Returns the batch with the length and the checksum that belong to its content. A client that sends garbage
/// can compute them too.
fn sealed(batch: &[u8]) -> Bytes {
    let mut batch = batch.to_vec();
    if BatchHeader::parse(&batch).is_ok() || batch.len() >= 61 {
        let length = (batch.len() - 12) as u32;
        batch[8..12].copy_from_slice(&length.to_be_bytes());
        let crc = crc32c::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
    }
    batch.into()
}
