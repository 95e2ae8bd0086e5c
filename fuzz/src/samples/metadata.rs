//! See [`crate::metadata`].

use chronik_metadata::{Command, MetadataImage};
use serde_json::{Value, to_value};

use super::commands::{changes, founding};
use crate::input::piece;

fn image(commands: &[Command]) -> MetadataImage {
    let mut image = MetadataImage::new();
    for command in commands {
        image.apply(command.clone()).expect("a command that succeeds here");
    }
    image
}

/// The documents that are changed: a command of every kind, and snapshots.
pub fn documents() -> Vec<Value> {
    let (founding, changes) = (founding(), changes());
    let commands: Vec<_> = founding.iter().chain(&changes).cloned().collect();
    let snapshots = [image(&founding), image(&commands[..founding.len() + 9]), image(&commands)];
    let commands = commands.iter().map(to_value);
    commands
        .chain(snapshots.iter().map(to_value))
        .map(|document| document.expect("text and numbers"))
        .collect()
}

pub fn metadata() -> Vec<Vec<u8>> {
    let documents = documents();
    let (count, founding) = (documents.len() as u8, founding().len() as u8);
    let sample = |which: u8| piece(&[which]);
    let all: Vec<u8> = (0..count - 3).flat_map(sample).collect();
    let found: Vec<u8> = (0..founding).flat_map(sample).collect();
    let mut samples = vec![all];
    for which in founding..count {
        samples.push([found.clone(), sample(which)].concat());
        // After a snapshot, and as text.
        let text = documents[usize::from(which)].to_string();
        samples.push([sample(count - 3), piece(text.as_bytes()), sample(which)].concat());
    }
    samples
}
