//! Short ways to write a history. Times are those between which an operation was under way; the partition is t-0.

use std::ops::Range;

use chronik_checker::history::{Action, Name, Operation, Outcome, Which};

pub fn operation(client: &str, when: Range<u64>, action: Action) -> Operation {
    Operation {
        client: client.into(),
        began: when.start,
        ended: Some(when.end),
        outcome: Outcome::Done,
        action,
    }
}

/// The outcome is unknown.
pub fn unknown(operation: Operation) -> Operation {
    Operation { outcome: Outcome::Unknown, ended: None, ..operation }
}

pub fn refused(operation: Operation) -> Operation {
    Operation { outcome: Outcome::Refused, ..operation }
}

/// The producer is not idempotent. `offset` is the acknowledged offset.
pub fn send(when: Range<u64>, values: &[u64], offset: Option<u64>) -> Operation {
    let (topic, values) = ("t".into(), values.to_vec());
    operation("p", when, Action::Produce { topic, partition: 0, values, producer: None, offset })
}

/// The producer is idempotent, and has this name.
pub fn send_once(name: &str, when: Range<u64>, values: &[u64], offset: Option<u64>) -> Operation {
    let (topic, values, producer) = ("t".into(), values.to_vec(), Some(name.into()));
    operation(name, when, Action::Produce { topic, partition: 0, values, producer, offset })
}

pub fn fetch(when: Range<u64>, position: u64, records: &[(u64, u64)]) -> Operation {
    fetch_within(when, position, records, None, None)
}

pub fn fetch_within(
    when: Range<u64>,
    position: u64,
    records: &[(u64, u64)],
    log_start: Option<u64>,
    high_watermark: Option<u64>,
) -> Operation {
    let (topic, records) = ("t".into(), records.to_vec());
    operation("r", when, Action::Fetch { topic, partition: 0, position, records, high_watermark, log_start })
}

pub fn list(when: Range<u64>, which: Which, offset: u64) -> Operation {
    operation("r", when, Action::ListOffsets { topic: "t".into(), partition: 0, which, offset })
}

pub fn delete_before(when: Range<u64>, before: u64) -> Operation {
    operation("a", when, Action::DeleteRecords { topic: "t".into(), partition: 0, before })
}

/// What a client read after the run: the values at the offsets from `from` on.
pub fn last(from: u64, values: &[u64]) -> Operation {
    let to = from + values.len() as u64;
    last_within(from..to, &(from..).zip(values.iter().copied()).collect::<Vec<_>>())
}

pub fn last_within(offsets: Range<u64>, records: &[(u64, u64)]) -> Operation {
    let (topic, records) = ("t".into(), records.to_vec());
    let action = Action::ReadLog { topic, partition: 0, from: offsets.start, to: offsets.end, records };
    operation("r", 1000..1001, action)
}

/// What a node's replica has after the run.
pub fn replica(node: u64, from: u64, checksums: &[u64]) -> Operation {
    let records: Vec<_> = (from..).zip(checksums.iter().copied()).collect();
    let to = from + records.len() as u64;
    let action = Action::ReadReplica { topic: "t".into(), partition: 0, node, from, to, records };
    operation("r", 1000..1001, action)
}

pub fn commit(when: Range<u64>, offset: u64) -> Operation {
    commit_in(None, when, offset)
}

pub fn commit_in(generation: Option<u64>, when: Range<u64>, offset: u64) -> Operation {
    let (group, topic) = ("g".into(), "t".into());
    operation("m", when, Action::CommitOffset { group, generation, topic, partition: 0, offset })
}

pub fn committed(when: Range<u64>, offset: Option<u64>) -> Operation {
    operation("m", when, Action::FetchOffset { group: "g".into(), topic: "t".into(), partition: 0, offset })
}

pub fn owns(member: &str, when: Range<u64>, generation: u64, partitions: &[u32]) -> Operation {
    let partitions = partitions.iter().map(|&partition| ("t".into(), partition)).collect();
    operation(member, when, Action::LearnAssignment { group: "g".into(), generation, partitions })
}

pub fn create(when: Range<u64>, id: Option<&str>) -> Operation {
    operation("a", when, Action::CreateTopic { topic: "t".into(), id: id.map(Name::from) })
}

pub fn delete(when: Range<u64>) -> Operation {
    operation("a", when, Action::DeleteTopic { topic: "t".into() })
}

pub fn describe(when: Range<u64>, id: Option<&str>) -> Operation {
    operation("a", when, Action::DescribeTopic { topic: "t".into(), id: id.map(Name::from) })
}

pub fn set(when: Range<u64>, value: &str) -> Operation {
    let (resource, name) = ("t".into(), "retention.ms".into());
    operation("a", when, Action::AlterConfig { resource, name, value: Some(value.into()) })
}

pub fn get(when: Range<u64>, value: &str) -> Operation {
    let (resource, name) = ("t".into(), "retention.ms".into());
    operation("a", when, Action::DescribeConfig { resource, name, value: Some(value.into()) })
}
