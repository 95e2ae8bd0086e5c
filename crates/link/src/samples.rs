//! Batches, responses and metadata for the tests.

use std::collections::BTreeSet;

use bytes::Bytes;
use chronik_log::batch::PREFIX_LEN;
use chronik_log::{BatchBuilder, patched_prefix};
use chronik_metadata::link::{Link, LinkChange, LinkedTopic, Options};
use chronik_metadata::{Assignment, Command, Endpoints, LEVELS, MIN_SERVING_LEVEL, MetadataImage, Standing};
use chronik_util::HostPort;
use uuid::Uuid;

pub const LINK: Uuid = Uuid::from_u128(100);

/// The batch as a broker serves it.
pub fn served(batch: &[u8], base: i64, epoch: i32) -> Bytes {
    [&patched_prefix(batch, base, epoch).unwrap()[..], &batch[PREFIX_LEN..]].concat().into()
}

/// A batch of leader epoch 3 with a record for each character.
pub fn batch(base: i64, values: &str) -> Bytes {
    let mut builder = BatchBuilder::new();
    values.bytes().for_each(|value| builder.push(1_000, None, Some(&[value])));
    served(&builder.finish().unwrap(), base, 3)
}

/// A cluster with one link, which copies the `linked` topics. Each topic has one partition.
pub fn image(linked: &[&str], own: &[&str]) -> MetadataImage {
    let at = |port| HostPort::new("host", port);
    let options = Options { topics: vec!["*".into()], groups: vec!["*".into()], ..Options::default() };
    let mut commands = vec![
        Command::RegisterBroker {
            id: 1,
            directory_id: Uuid::from_u128(1),
            endpoints: Endpoints { kafka: at(1), wal: at(2), raft: at(3), admin: at(4) },
            rack: None,
            version: String::new(),
            levels: LEVELS,
            standing: Standing::InitialVoter,
        },
        Command::RaiseLevel { level: MIN_SERVING_LEVEL },
        LinkChange::Create(Link { id: LINK, name: "old".into(), options, ..Link::default() }).into(),
    ];
    for (number, name) in (1..).zip(linked.iter().chain(own)) {
        let (id, unavailable) = (Uuid::from_u128(number), BTreeSet::new());
        commands.push(if linked.contains(name) {
            let (name, linked) = ((*name).to_owned(), LinkedTopic { link: LINK, ..LinkedTopic::default() });
            LinkChange::AddTopic { name, id, partitions: 1, replication_factor: 1, linked, unavailable }
                .into()
        } else {
            let assignment = Assignment::Automatic { partitions: 1, replication_factor: 1 };
            Command::CreateTopic { name: (*name).to_owned(), id, assignment, config: [].into(), unavailable }
        });
    }
    let mut image = MetadataImage::new();
    for command in commands {
        image.apply(command).unwrap();
    }
    image
}
