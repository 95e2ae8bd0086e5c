//! What is left of a log when it is cleaned, compared with a map.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::{AppliedEntry, BatchBuilder, Control, PartitionState, Position};

type Given = (u8, Option<u8>);

/// A batch with these keys and values, as a client with this codec sends it.
fn batch(records: &[Given], codec: Codec, producer: Option<(i64, i32)>) -> Bytes {
    let mut builder = BatchBuilder::new();
    for (at, (key, value)) in records.iter().enumerate() {
        builder.push(1_000 + at as i64, Some(&[*key]), value.as_ref().map(std::slice::from_ref));
    }
    let plain = builder.finish().unwrap();
    let header = BatchHeader::parse(&plain).unwrap();
    let mut coded = BytesMut::from(&plain[..HEADER_LEN]);
    coded[22] |= codec as u8;
    if let Some((id, sequence)) = producer {
        coded[43..51].copy_from_slice(&id.to_be_bytes());
        coded[51..53].fill(0);
        coded[53..57].copy_from_slice(&sequence.to_be_bytes());
    }
    let payload = compress(&plain[HEADER_LEN..], Compression::usual(codec)).unwrap();
    rebuilt(&header, &coded, &payload, header.count, header.max_timestamp, true)
}

/// The records of a log, with their offsets.
fn records(log: &[(i64, Bytes)]) -> Vec<(i64, Given)> {
    let mut all = Vec::new();
    for (base, body) in log {
        let mut next = *base;
        for (header, range) in batches(body).map(Result::unwrap) {
            assert_eq!(header.check_crc(&body[range.clone()]), Ok(()));
            for record in RecordSet::open(&body[range], 1 << 20).unwrap().iter().map(Result::unwrap) {
                let offset = next + i64::from(record.offset_delta);
                all.push((offset, (record.key.unwrap()[0], record.value.map(|value| value[0]))));
            }
            next += i64::from(header.offsets().unwrap());
        }
    }
    all
}

fn offsets(body: &[u8]) -> u32 {
    batches(body).map(|batch| batch.unwrap().0.offsets().unwrap()).sum()
}

fn clean(log: &mut [(i64, Bytes)], from: i64, below: i64, tombstones: i64, remembered: &HashSet<i64>) -> u64 {
    let mut last = LastOffsets::default();
    for (base, body) in log.iter().filter(|(base, _)| (from..below).contains(base)) {
        last.note(body, *base);
    }
    let record_filter = RecordFilter { last: &last, first: 0, below, tombstones, remembered };
    let mut left = 0;
    for (base, body) in log {
        let cleaned = record_filter.clean(body, *base);
        let new = cleaned.body.unwrap_or_else(|| body.clone());
        assert_eq!(offsets(&new), offsets(body));
        assert_eq!(record_filter.clean(&new, *base).body, None, "it is clean");
        left += cleaned.tombstones;
        *body = new;
    }
    left
}

#[test]
fn the_last_record_of_each_key_stays_at_its_offset() {
    let first = batch(&[(1, Some(1)), (2, Some(1)), (3, Some(1))], Codec::None, None);
    let second = batch(&[(1, Some(2)), (2, None)], Codec::Zstd, None);
    let mut log = [(0, first), (3, second), (5, batch(&[(3, Some(2))], Codec::None, None))];
    assert_eq!(clean(&mut log, 0, 5, 0, &HashSet::new()), 1);
    assert_eq!(records(&log), [(2, (3, Some(1))), (3, (1, Some(2))), (4, (2, None)), (5, (3, Some(2)))]);
    // The tombstone goes with the next cleaning, and so does what came later.
    assert_eq!(clean(&mut log, 5, 6, 5, &HashSet::new()), 0);
    assert_eq!(records(&log), [(3, (1, Some(2))), (5, (3, Some(2)))]);
    assert_eq!(log[0].1, gap(3), "one empty batch keeps the offsets");
}

#[test]
fn of_a_batch_that_may_come_again_the_header_stays() {
    let again = batch(&[(1, Some(1))], Codec::Gzip, Some((9, 7)));
    let mut log = [
        (0, batch(&[(1, Some(0))], Codec::None, Some((9, 6)))),
        (1, again),
        (2, batch(&[(1, None)], Codec::None, None)),
    ];
    clean(&mut log, 0, 3, 0, &HashSet::from([1]));
    let headers = log.each_ref().map(|(_, body)| BatchHeader::parse(body).unwrap());
    assert_eq!(headers.map(|header| (header.count, header.producer_id)), [(0, -1), (0, 9), (1, -1)]);
    assert_eq!((headers[1].base_sequence, headers[1].codec()), (7, Ok(Codec::None)));
    // A new replica is made of that. It knows the batch, and finds nothing out of sequence.
    let mut state = PartitionState::new();
    for (index, (base, body)) in (1..).zip(&log) {
        let position = Position { term: 1, leader: 1, index };
        let entry = AppliedEntry { position, base: *base, count: 1, body: std::slice::from_ref(body) };
        assert_eq!(state.apply(&entry), Ok(0));
    }
    assert_eq!(state.producers().remembered().collect::<Vec<_>>(), [1]);
}

#[test]
fn what_cannot_be_read_or_is_a_marker_stays() {
    let mut corrupt = BytesMut::from(&batch(&[(1, Some(1))], Codec::Zstd, None)[..]);
    corrupt[HEADER_LEN] ^= 0xff;
    let mut marker = BytesMut::from(&batch(&[(1, Some(1))], Codec::None, None)[..]);
    marker[22] |= 0x20;
    let last = LastOffsets { by_key: HashMap::from_iter([(digest(&[1]), 9)]), ..LastOffsets::default() };
    let record_filter =
        RecordFilter { last: &last, first: 0, below: 9, tombstones: 9, remembered: &HashSet::new() };
    assert_eq!(record_filter.clean(&corrupt, 0), Cleaned { body: None, tombstones: 0, unreadable: 1 });
    assert_eq!(record_filter.clean(&marker, 0), Cleaned { body: None, tombstones: 0, unreadable: 0 });
    assert!(record_filter.clean(&batch(&[(1, Some(1))], Codec::None, None), 0).body.is_some());
}

#[test]
fn tombstones_go_only_after_what_they_delete_was_to_be_removed() {
    let mut state = PartitionState::new();
    let body = batch(&[(1, Some(1)); 20], Codec::None, None);
    let entry = AppliedEntry {
        position: Position { index: 1, ..Position::default() },
        base: 0,
        count: 20,
        body: &[body],
    };
    state.apply(&entry).unwrap();
    let mut order = |index, below, tombstones, at_ms| {
        let control = Control::Clean { below, tombstones, at_ms }.encode();
        state.control(Position { index, ..Position::default() }, &control).unwrap();
        assert_eq!(PartitionState::decode(&state.encode()).unwrap(), state);
        let Cleaning { below, tombstones, next_tombstones, since_ms } = state.cleaning().unwrap();
        (below, tombstones, next_tombstones, since_ms)
    };
    assert_eq!(order(2, 10, 10, 100), (10, 0, 10, 100));
    assert_eq!(
        order(3, 15, 0, 200),
        (15, 0, 10, 100),
        "the first ones need not wait for those that come later"
    );
    assert_eq!(order(4, 18, 12, 300), (18, 10, 18, 300));
    assert_eq!(order(5, 7, 0, 400), (18, 10, 18, 300), "nothing goes back");
}

fn any_records() -> impl Strategy<Value = Vec<Given>> {
    prop::collection::vec((0..6u8, prop::option::of(any::<u8>())), 1..6)
}

proptest! {
    /// Whatever is cleaned, in whatever steps: the log gives the same last values.
    #[test]
    fn the_map_of_last_values_stays_the_same(
        written in prop::collection::vec((any_records(), 0..5u8), 1..20),
        steps in prop::collection::vec((any::<prop::sample::Index>(), any::<bool>()), 1..4),
    ) {
        let mut log = Vec::new();
        let mut end = 0;
        for (records, codec) in &written {
            log.push((end, batch(records, Codec::from_id(*codec).unwrap(), None)));
            end += records.len() as i64;
        }
        let values = |log: &[(i64, Bytes)]| {
            let mut map = BTreeMap::new();
            for (offset, (key, value)) in records(log) {
                map.insert(key, value.map(|value| (offset, value)));
            }
            map.retain(|_, value| value.is_some());
            map
        };
        let expected = values(&log);
        let mut cleaned = 0;
        for (at, with_tombstones) in steps {
            let below = log[at.index(log.len())].0;
            if below <= cleaned {
                continue;
            }
            let tombstones = if with_tombstones { cleaned } else { 0 };
            clean(&mut log, cleaned, below, tombstones, &HashSet::new());
            prop_assert_eq!(&values(&log), &expected);
            let left: Vec<u8> = records(&log).iter().filter(|one| one.0 < below).map(|one| one.1.0).collect();
            prop_assert_eq!(left.iter().collect::<HashSet<_>>().len(), left.len(), "each key is there once");
            cleaned = below;
        }
    }
}

#[test]
fn an_entry_keeps_its_offsets_if_its_gap_is_wider_than_a_batch() {
    let (last, remembered) = (&LastOffsets::default(), &HashSet::new());
    let filter = RecordFilter { last, first: 0, below: i64::MAX, tombstones: 0, remembered };
    let body = filter.clean(&[gap(5), gap(1 << 31)].concat(), 0).body.unwrap();
    let offsets: u32 = batches(&body).flatten().map(|(header, _)| header.offsets().unwrap()).sum();
    assert_eq!(offsets, (1 << 31) + 5);
}
