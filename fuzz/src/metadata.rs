//! The metadata log and its snapshots: a command that is in the log is applied on every node, at every start.

use std::sync::LazyLock;

use bytes::Bytes;
use chronik_cluster::metadata_state::MetadataState;
use chronik_metadata::{LEVELS, MetadataImage};
use chronik_raft::{Applied, Command, Payload, StateMachine};
use chronik_wal::Body;
use serde_json::Value;

use crate::input::Input;
use crate::json::document;
use crate::samples;
use crate::simulation::run;

static DOCUMENTS: LazyLock<Vec<Value>> = LazyLock::new(samples::documents);

/// The input is a list of documents, as `json` makes them: commands, which are applied, and snapshots, which take the place
/// of everything before.
pub fn metadata(input: &[u8]) {
    run(async { replay(&mut Input::new(input)) });
}

fn replay(input: &mut Input<'_>) {
    let mut state = MetadataState::new(LEVELS);
    for index in 0.. {
        if input.is_empty() {
            break;
        }
        let document = document(input.piece(), &DOCUMENTS);
        if is_snapshot(&document) {
            let _ = state.restore(&document);
            continue;
        }
        let (before, count) = (state.image(), 0);
        let entry = Command { count, base: 0, body: Body::One(Bytes::from(document)) };
        if state.apply(&Applied { index, term: 1, payload: Payload::Data(&entry) }).is_none() {
            // No node can go on after such an entry. Another one begins where this one ended.
            state = MetadataState::new(LEVELS);
            state.restore(&encoded(&before)).expect("a node must be able to read what it keeps");
        }
    }
    let image = state.image();
    let again = MetadataState::new(LEVELS);
    again.restore(&state.encode()).expect("a node must be able to read what it keeps");
    assert_eq!(again.image(), image);
    look(&image);
}

fn is_snapshot(document: &[u8]) -> bool {
    document.windows(12).any(|part| part == b"\"next_group\"")
}

fn encoded(image: &MetadataImage) -> Vec<u8> {
    serde_json::to_vec(image).expect("an image can always be written")
}

/// Queries an image as the rest of a node does.
fn look(image: &MetadataImage) {
    for broker in image.brokers().keys() {
        let _ = (image.load(*broker), image.replicas_on(*broker).count());
    }
    for topic in image.topics() {
        assert!(image.topic(&topic.name).is_some());
        for partition in &topic.partitions {
            let _ = (image.has_majority(partition, &[1]), image.partition(partition.group));
        }
    }
    let _ = (
        image.moves().count(),
        image.lost_groups().count(),
        image.without_running_operation(),
        image.common_level(),
    );
}
