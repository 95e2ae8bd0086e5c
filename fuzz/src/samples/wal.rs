//! See [`crate::wal`].

use chronik_cluster::identity::Identity;
use chronik_metadata::{FIRST_INCARNATION, FIRST_LEVEL};
use chronik_raft::transport::hello::InitialVoter;
use uuid::Uuid;

use crate::input::piece;

/// A frame of a group as the target reads it; the type is that of the WAL's format.
fn frame(frame: u8, group: u8, index: u8, body: &[u8]) -> Vec<u8> {
    let numbers = [frame, 0, 1, group, 1, 1, index, index, u8::from(index.is_multiple_of(2))];
    [&numbers[..], &piece(body)].concat()
}

fn file(frames: &[Vec<u8>]) -> Vec<u8> {
    [vec![frames.len() as u8], frames.concat(), piece(&[])].concat()
}

pub fn wal() -> Vec<Vec<u8>> {
    // A file begins with a checkpoint, here of no group.
    let checkpoint = [frame(8, 0, 0, &[]), frame(10, 0, 1, &[])];
    let entries: Vec<_> = (0..8).map(|index| frame(1, index % 2, index / 2, b"body")).collect();
    let whole = [&checkpoint[..], &entries].concat();
    let mut samples = vec![
        [vec![0, 0, 0], file(&whole)].concat(),
        [vec![0, 1, 2], file(&entries), file(&entries), file(&whole), file(&whole)].concat(),
        [vec![4], vec![0; 5000]].concat(),
    ];
    // Every type of frame, between entries.
    samples.extend((0..16).map(|kind| {
        let one = [frame(kind, 0, 1, &[1; 40]), entries[2].clone()];
        [vec![0, 0, 0], file(&[&whole[..3], &one].concat())].concat()
    }));
    // Patches to the header page, to the frames after it, and to none.
    for mode in [5, 6] {
        samples.push(vec![mode]);
        samples.push(vec![mode, 0, 9, 1, 0, 200, 2]);
        samples.push(vec![mode, 0x10, 9, 1, 0x11, 200, 2]);
    }
    let directory_id = Uuid::from_u128(2);
    let identity = Identity {
        metadata_incarnation: None,
        snapshot_mark: None,
        cluster_id: "cluster".into(),
        node_id: 1,
        incarnation: FIRST_INCARNATION,
        directory_id,
        registered: true,
        founders: vec![InitialVoter { id: 1, directory_id }],
        founding_level: FIRST_LEVEL,
    };
    let identity = serde_json::to_vec(&identity).expect("text and numbers");
    let directory = format!(r#"{{"directory_id":"{directory_id}"}}"#);
    samples.push([vec![7], piece(&identity), directory.into_bytes()].concat());
    samples
}
