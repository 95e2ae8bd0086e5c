//! Whatever a correct client sends passes the check, and nothing else makes the decoder panic or take much
//! memory.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, RequestKind};
use proptest::prelude::*;

use super::{Checked, MAX_ELEMENTS, Malformed, replace_invalid_utf8};
use crate::{
    request::Incoming,
    testing::samples::SAMPLES,
    versions::{SERVED, served},
};

/// Returns how many elements the check counts in a body that it accepts.
fn check(api: ApiKey, version: i16, body: &[u8]) -> Result<u32, Malformed> {
    let checked = served(api as i16).unwrap().schema.check(version, Bytes::copy_from_slice(body));
    checked.map(|checked| checked.elements)
}

/// Decodes a body after the check.
fn decode(api: ApiKey, version: i16, body: &[u8]) -> RequestKind {
    let checked = served(api as i16).unwrap().schema.check(version, Bytes::copy_from_slice(body));
    let (mut rest, version) = native(api, version, checked.unwrap().body);
    let request = RequestKind::decode(api, &mut rest, version).unwrap();
    assert!(rest.is_empty());
    request
}

/// Returns a checked body in a version that the decoder has.
fn native(api: ApiKey, version: i16, body: Bytes) -> (Bytes, i16) {
    let served = served(api as i16).unwrap();
    let native = served.native(version);
    if version == native {
        return (body, version);
    }
    let mut out = BytesMut::new();
    served.schema.transcode(&body, version, native, &mut out).unwrap();
    (out.freeze(), native)
}

#[test]
fn every_request_of_a_correct_client_passes_in_every_version() {
    for sample in SAMPLES.iter() {
        decode(sample.served.api, sample.version, &sample.body);
    }
}

#[test]
fn bytes_after_the_last_field_are_ignored() {
    for sample in SAMPLES.iter() {
        let (api, version) = (sample.served.api, sample.version);
        let longer = [&sample.body[..], &[0, 0xFF, 7]].concat();
        assert_eq!(decode(api, version, &longer), decode(api, version, &sample.body), "{api:?} v{version}");
    }
}

#[test]
fn the_metadata_request_of_librdkafka_for_all_topics_is_read() {
    // librdkafka reserves four bytes for a count, fills one of them, and then adds
    // `allow_auto_topic_creation`.
    let body = [0, 0, 0, 0, 1, 0, 0];
    let RequestKind::Metadata(request) = decode(ApiKey::Metadata, 12, &body) else { panic!("not Metadata") };
    assert_eq!(request.topics, None);
}

#[test]
fn text_that_is_not_utf_8_is_read_with_replacements() {
    // "Büro" as Latin-1 has it.
    let latin = [0, 4, b'B', 0xFC, b'r', b'o'];
    let RequestKind::FindCoordinator(request) = decode(ApiKey::FindCoordinator, 0, &latin) else {
        panic!("not FindCoordinator")
    };
    assert_eq!(&*request.key, "B?ro");
    for (text, legible) in [
        (&b"\xFF"[..], "?"),
        (b"a\xC3", "a?"),
        (b"\xC3\xA4\xE2\x82b\xFF\xFF", "\u{e4}??b??"),
        (b"plain", "plain"),
    ] {
        let mut text = text.to_vec();
        replace_invalid_utf8(&mut text);
        assert_eq!(str::from_utf8(&text), Ok(legible));
    }
}

#[test]
fn every_api_that_is_served_has_samples_and_a_schema_as_flexible_as_the_decoder_takes_it() {
    for served in SERVED {
        for version in served.min..=served.max {
            assert!(SAMPLES.iter().any(|s| s.served.api == served.api && s.version == version));
            let flexible = version >= served.min_native && served.api.request_header_version(version) == 2;
            assert_eq!(served.schema.is_flexible(version), flexible, "{:?} v{version}", served.api);
        }
    }
}

#[test]
fn a_request_cut_short_anywhere_is_rejected() {
    for sample in SAMPLES.iter() {
        for end in 0..sample.body.len() {
            let cut = sample.body.slice(..end);
            assert!(
                sample.served.schema.check(sample.version, cut).is_err(),
                "{:?} at {end}",
                sample.served.api
            );
        }
    }
}

#[test]
fn five_bytes_cannot_request_two_billion_topics() {
    let error = check(ApiKey::Metadata, 0, &[0x7F, 0xFF, 0xFF, 0xFF, 0]).unwrap_err();
    assert_eq!(error, Malformed::Truncated { field: "topics", needed: 0x7FFF_FFFF, left: 1 });
    let error = check(ApiKey::Metadata, 9, &[0xFF, 0xFF, 0xFF, 0xFF, 0x0F]).unwrap_err();
    assert_eq!(error, Malformed::Truncated { field: "topics", needed: 0xFFFF_FFFE, left: 0 });
}

#[test]
fn a_frame_full_of_tiny_elements_is_rejected() {
    let count = MAX_ELEMENTS + 1;
    let mut body = count.to_be_bytes().to_vec();
    body.resize(4 + 2 * count as usize, 0);
    let error = check(ApiKey::DeleteGroups, 0, &body).unwrap_err();
    assert_eq!(error, Malformed::TooManyElements { limit: MAX_ELEMENTS });
}

#[test]
fn a_frame_full_of_partitions_that_each_have_a_response_is_rejected() {
    for (count, passes) in [(MAX_ELEMENTS - 1, true), (MAX_ELEMENTS, false)] {
        // One topic, which is an element too, of so many partitions; no timeout.
        let mut body = vec![0, 0, 0, 1, 0, 1, b'a'];
        body.extend(count.to_be_bytes());
        body.resize(body.len() + 4 * count as usize + 4, 0);
        let elements = check(ApiKey::ElectLeaders, 0, &body);
        assert_eq!(
            elements,
            if passes { Ok(MAX_ELEMENTS) } else { Err(Malformed::TooManyElements { limit: MAX_ELEMENTS }) }
        );
    }
}

#[test]
fn lengths_below_null_and_varints_without_an_end_are_rejected() {
    let error = check(ApiKey::FindCoordinator, 0, &[0xFF, 0xFE]).unwrap_err();
    assert_eq!(error, Malformed::BadLength { field: "key" });
    let error = check(ApiKey::FindCoordinator, 3, &[0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0, 0]).unwrap_err();
    assert_eq!(error, Malformed::BadLength { field: "key" });
}

#[test]
fn a_known_tag_is_read_whatever_length_it_announces() {
    // Fetch 12: five fixed fields and a session, no topics, no forgotten ones, no rack, and tag 0
    // (cluster id) of an announced length that its content does not have.
    let mut body = vec![0; 4 + 4 + 4 + 4 + 1 + 4 + 4];
    body.extend([1, 1, 1]);
    body.extend([1, 0, 3, 2, b'x']);
    let RequestKind::Fetch(request) = decode(ApiKey::Fetch, 12, &body) else { panic!("not Fetch") };
    assert_eq!(request.cluster_id.as_deref(), Some("x"));
}

fn any_served() -> impl Strategy<Value = (ApiKey, i16)> {
    prop::sample::select(SERVED).prop_flat_map(|served| (Just(served.api), served.min..=served.max))
}

/// A valid body with some of its bytes replaced, and cut off or extended.
fn mutated() -> impl Strategy<Value = (ApiKey, i16, Vec<u8>)> {
    let mutation =
        (any::<prop::sample::Index>(), prop_oneof![Just(0_u8), Just(0xFF), Just(0x7F), any::<u8>()]);
    let index = 0..SAMPLES.len();
    (index, prop::collection::vec(mutation, 1..6), prop::option::of(any::<prop::sample::Index>())).prop_map(
        |(index, mutations, cut)| {
            let sample = &SAMPLES[index];
            let mut body = sample.body.to_vec();
            body.push(0);
            for (at, byte) in mutations {
                let at = at.index(body.len());
                body[at] = byte;
            }
            let end = cut.map_or(body.len() - 1, |cut| cut.index(body.len()) + 1);
            body.truncate(end);
            (sample.served.api, sample.version, body)
        },
    )
}

/// Guard, then decoder: no panic, and no more elements than bytes.
fn survives(api: ApiKey, version: i16, body: Vec<u8>) {
    let size = body.len();
    let served = served(api as i16).unwrap();
    if let Ok(Checked { body, elements }) = served.schema.check(version, body.into()) {
        let (mut rest, version) = native(api, version, body);
        assert!(elements as usize <= size);
        if RequestKind::decode(api, &mut rest, version).is_ok() {
            // The guard and the decoder agree on where the request ends, hence on every length in it.
            assert!(rest.is_empty());
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4_000))]

    #[test]
    fn arbitrary_bodies_are_survived(
        (api, version) in any_served(),
        body in prop::collection::vec(prop_oneof![Just(0_u8), Just(1), Just(0xFF), any::<u8>()], 0..200),
    ) {
        survives(api, version, body);
    }

    #[test]
    fn mutated_requests_are_survived((api, version, body) in mutated()) {
        survives(api, version, body);
    }

    #[test]
    fn arbitrary_frames_are_survived(frame in prop::collection::vec(any::<u8>(), 0..100)) {
        let _ = Incoming::parse(Bytes::from(frame));
    }
}
