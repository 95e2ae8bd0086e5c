//! Requests with a few bytes changed, through guard, decoder and handler: a response or an error, never a
//! panic.

use bytes::Bytes;
use proptest::prelude::*;

use super::{fake::Fake, samples::SAMPLES};
use crate::testing::{Conversation, is_sound};

/// A frame whose body has some bytes replaced.
fn frame() -> impl Strategy<Value = Bytes> {
    let byte = prop_oneof![Just(0_u8), Just(1), Just(0xFF), Just(0x7F), any::<u8>()];
    let changes = prop::collection::vec((any::<prop::sample::Index>(), byte), 0..4);
    (0..SAMPLES.len(), changes).prop_map(|(index, changes)| {
        let sample = &SAMPLES[index];
        let mut frame = sample.frame(&sample.body);
        let body = frame.len() - sample.body.len();
        for (at, byte) in changes.into_iter().filter(|_| !sample.body.is_empty()) {
            frame[body + at.index(sample.body.len())] = byte;
        }
        frame.freeze()
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3_000))]

    #[test]
    fn a_request_with_changed_bytes_is_served_or_rejected(frame in frame()) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let response = runtime.block_on(Conversation::with(Fake::new()).respond(frame.clone()));
        prop_assert!(response.is_err() || response.is_ok_and(|response| is_sound(&response, &frame)));
    }
}
