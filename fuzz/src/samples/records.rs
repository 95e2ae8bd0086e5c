//! See [`crate::records`].

use chronik_log::{
    AppliedEntry, BatchBuilder, BatchHeader, Control, PartitionState, Position, validate_produce,
};

use crate::input::piece;

/// Batches of the Java client, with every codec and kind of producer.
const JAVA_BATCHES: &str = include_str!("../../../crates/log/src/testdata/java-batches.txt");

fn java_batches() -> Vec<Vec<u8>> {
    let lines = JAVA_BATCHES.lines().filter(|line| !line.starts_with('#'));
    let digits = lines.filter_map(|line| Some(line.split_once(' ')?.1.as_bytes()));
    let byte = |pair: &[u8; 2]| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok();
    digits.map(|digits| digits.as_chunks::<2>().0.iter().filter_map(byte).collect()).collect()
}

fn small_batch() -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    builder.push(1_700_000_000_000, Some(b"key"), Some(b"value"));
    builder.push(1_700_000_000_005, Some(b""), None);
    builder.finish().expect("records").to_vec()
}

/// A state that has seen all of these batches, in several terms.
fn state(batches: &[Vec<u8>]) -> Vec<u8> {
    let mut state = PartitionState::new();
    for (index, batch) in (1..).zip(batches) {
        let count =
            validate_produce(batch, &chronik_log::Limits::default()).expect("a sound batch").count.into();
        let (base, position) = (state.high_watermark(), Position { term: index / 2 + 1, leader: 1, index });
        state.apply(&AppliedEntry { position, base, count, body: &[batch] }).expect("the next entry");
    }
    state.advance_log_start(25);
    state.encode().to_vec()
}

pub fn records() -> Vec<Vec<u8>> {
    let batches = [java_batches(), vec![small_batch()]].concat();
    let state = state(&batches);
    let step = |what: u8, number: u8, bytes: &[u8]| [&[what, number], &*piece(bytes)].concat();
    let mut samples = Vec::new();
    for batch in &batches {
        let codec = BatchHeader::parse(batch).expect("a batch").attributes & 7;
        if codec > 0 {
            samples.push([&[codec as u8 - 1], &batch[61..]].concat());
        }
        samples.push([&[4], &*piece(&[]), &step(4, 3, batch), &step(4, 3, batch)].concat());
        samples.push([&[4], &*piece(&state), &step(4, 3, batch)].concat());
        samples.push([&[7], &*step(1, 3, batch), &step(1, 3, batch)].concat());
    }
    let control = Control::LogStart(30).encode();
    let steps = [step(0, 9, &[]), step(1, 0, &control), step(2, 40, &[]), step(3, 2, &small_batch())];
    samples.push([&[4], &*piece(&state), &steps.concat()].concat());
    let mut shares = chronik_log::share::ShareLeader::new(PartitionState::new().shares());
    shares.start("queue", 30).expect("the first group");
    let entry = shares.take_entry().expect("a change");
    samples.push([&[4], &*piece(&state), &step(1, 0, &entry)].concat());
    samples.push([&[7], &*step(1, 3, &small_batch()), &step(0, 1, &small_batch())].concat());
    samples
}
