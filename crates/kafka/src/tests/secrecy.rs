//! A client that may not see a topic or a group cannot find out whether it exists.

use std::{collections::BTreeSet, sync::Arc};

use kafka_protocol::messages::ApiKey;

use super::{
    fake::Fake,
    samples::{SAMPLES, Sample},
};
use crate::{response::Response, testing::Conversation};

/// What there is, and what there is not.
const NAMES: [(&[u8], &[u8]); 2] = [(b"topic", b"tupic"), (b"group", b"graup")];

fn renamed(bytes: &[u8], from: &[u8], to: &[u8]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    let starts = (0..bytes.len()).filter(|at| bytes[*at..].starts_with(from)).collect::<Vec<_>>();
    for at in starts {
        bytes[at..at + to.len()].copy_from_slice(to);
    }
    bytes
}

/// Returns the bytes of the response, or `None` if the connection ends.
async fn response_bytes(node: Arc<Fake>, sample: &Sample, body: &[u8]) -> Option<Vec<u8>> {
    match Conversation::with(node).respond(sample.frame(body).freeze()).await.expect("the request is sound") {
        Response::Frame { pieces, .. } => Some(pieces.concat()),
        Response::Nothing | Response::Close => None,
    }
}

/// Returns the APIs whose response differs by more than the name if what the request names does not exist.
async fn leaking_apis(node: impl Fn() -> Arc<Fake>) -> BTreeSet<i16> {
    let mut leaking = BTreeSet::new();
    for sample in SAMPLES.iter() {
        let mut absent = sample.body.to_vec();
        for (name, other) in NAMES {
            absent = renamed(&absent, name, other);
        }
        let of_existing = response_bytes(node(), sample, &sample.body).await;
        let mut of_absent = response_bytes(node(), sample, &absent).await;
        for (name, other) in NAMES {
            of_absent = of_absent.map(|bytes| renamed(&bytes, other, name));
        }
        if of_existing != of_absent {
            leaking.insert(sample.served.api as i16);
        }
    }
    leaking
}

#[tokio::test]
async fn a_hidden_resource_is_indistinguishable_from_a_missing_one() {
    let closed = || {
        let node = Fake::new();
        node.acls().allow("");
        node
    };
    assert_eq!(leaking_apis(closed).await, BTreeSet::new());
    // Where everything is open these and others reveal what exists.
    let open = leaking_apis(Fake::new).await;
    for api in [ApiKey::Produce, ApiKey::Metadata, ApiKey::DeleteTopics, ApiKey::FindCoordinator] {
        assert!(open.contains(&(api as i16)), "{api:?}");
    }
}
