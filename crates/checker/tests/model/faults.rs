//! Ways to break one promise in a history that keeps all of them, as if the cluster had done it.

#![expect(clippy::ptr_arg, reason = "all faults have one signature")]

use chronik_checker::Kind;
use chronik_checker::history::{Action, Operation, Outcome};

use super::at_the_end;

/// Changes the history; `pick` chooses where. Returns `None` if the history offers no opportunity.
pub type Fault = fn(&mut Vec<Operation>, pick: usize) -> Option<()>;

pub const FAULTS: [(Kind, Fault); 12] = [
    (Kind::Lost, loses_a_record),
    (Kind::Duplicated, writes_a_record_again),
    (Kind::NeverSent, |history, _| append(history, 0, u64::MAX)),
    (Kind::RefusedButThere, writes_what_it_refused),
    (Kind::Misplaced, reports_a_wrong_offset),
    (Kind::Skipped, leaves_out_a_record),
    (Kind::ImpossibleFetch, returns_records_out_of_order),
    (Kind::ReplicasDiffer, damages_a_replica),
    (Kind::CommittedOffset, |history, pick| returns_an_outdated_value(history, pick, committed)),
    (Kind::Topic, |history, pick| returns_an_outdated_value(history, pick, created)),
    (Kind::Setting, |history, pick| returns_an_outdated_value(history, pick, set)),
    (Kind::TwoOwners, assigns_partitions_twice),
];

fn loses_a_record(history: &mut Vec<Operation>, pick: usize) -> Option<()> {
    let (partition, value) = sent_once(history, Outcome::Done, pick)?;
    let (records, _) = last_log(history, partition)?;
    let at = records.iter().position(|record| record.1 == value)?;
    records.remove(at);
    Some(())
}

fn writes_a_record_again(history: &mut Vec<Operation>, pick: usize) -> Option<()> {
    let (partition, value) = sent_once(history, Outcome::Done, pick)?;
    last_log(history, partition)?.0.iter().find(|record| record.1 == value)?;
    append(history, partition, value)
}

fn writes_what_it_refused(history: &mut Vec<Operation>, pick: usize) -> Option<()> {
    let (partition, value) = sent_once(history, Outcome::Refused, pick)?;
    append(history, partition, value)
}

fn reports_a_wrong_offset(history: &mut Vec<Operation>, pick: usize) -> Option<()> {
    let (partition, value) = sent_once(history, Outcome::Done, pick)?;
    last_log(history, partition)?.0.iter().find(|record| record.1 == value)?;
    history.iter_mut().find_map(|operation| match &mut operation.action {
        Action::Produce { values, offset: Some(offset), .. } if values.contains(&value) => {
            *offset += 1000;
            Some(())
        }
        _ => None,
    })
}

fn leaves_out_a_record(history: &mut Vec<Operation>, pick: usize) -> Option<()> {
    let record = fetched(history, pick)?.remove(1);
    // Otherwise it may never be seen at this offset: a retried record is acknowledged at another one.
    let acknowledged = |operation: &Operation| match &operation.action {
        Action::Produce { values, offset: Some(base), .. } if operation.outcome == Outcome::Done => {
            (*base..).zip(values.iter().copied()).any(|place| place == record)
        }
        _ => false,
    };
    history.iter().any(acknowledged).then_some(())
}

fn returns_records_out_of_order(history: &mut Vec<Operation>, pick: usize) -> Option<()> {
    fetched(history, pick)?.swap(1, 2);
    Some(())
}

fn damages_a_replica(history: &mut Vec<Operation>, pick: usize) -> Option<()> {
    let replicas = history.iter_mut().filter_map(|operation| match &mut operation.action {
        Action::ReadReplica { records, .. } => records.last_mut(),
        _ => None,
    });
    chosen(replicas, pick)?.1 += 1;
    Some(())
}

fn assigns_partitions_twice(history: &mut Vec<Operation>, pick: usize) -> Option<()> {
    let owners = history.iter().filter(|operation| match &operation.action {
        Action::LearnAssignment { partitions, .. } => {
            operation.outcome == Outcome::Done && !partitions.is_empty()
        }
        _ => false,
    });
    let second = Operation { client: "another client".into(), ..chosen(owners, pick)?.clone() };
    history.push(second);
    Some(())
}

/// In the end, what was written once is read although something else was written after it. `read` makes a read of a write.
fn returns_an_outdated_value(
    history: &mut Vec<Operation>,
    pick: usize,
    read: fn(Action) -> Option<Action>,
) -> Option<()> {
    let writes: Vec<_> = history
        .iter()
        .filter(|operation| operation.outcome != Outcome::Refused)
        .filter_map(|operation| Some((operation, read(operation.action.clone())?)))
        .collect();
    let outdated = writes.iter().filter(|(old, response)| {
        let replaced = |new: &Operation| new.outcome == Outcome::Done && old.settled() < new.began;
        writes.iter().any(|(new, _)| replaced(new))
            && writes.iter().filter(|write| write.1 == *response).count() == 1
    });
    let response = chosen(outdated, pick)?.1.clone();
    history.push(at_the_end(response));
    Some(())
}

fn committed(write: Action) -> Option<Action> {
    let Action::CommitOffset { group, topic, partition, offset, .. } = write else { return None };
    Some(Action::FetchOffset { group, topic, partition, offset: Some(offset) })
}

fn created(write: Action) -> Option<Action> {
    let Action::CreateTopic { topic, id } = write else { return None };
    Some(Action::DescribeTopic { topic, id })
}

fn set(write: Action) -> Option<Action> {
    let Action::AlterConfig { resource, name, value } = write else { return None };
    Some(Action::DescribeConfig { resource, name, value })
}

/// Partition and value of a record that one operation sent, with this outcome.
fn sent_once(history: &[Operation], outcome: Outcome, pick: usize) -> Option<(u32, u64)> {
    let sent = |operation: &Operation| match &operation.action {
        Action::Produce { partition, values, .. } => Some((*partition, values[0])),
        _ => None,
    };
    let of_outcome = history.iter().filter(|operation| operation.outcome == outcome).filter_map(sent);
    let once =
        of_outcome.filter(|record| history.iter().filter(|o| sent(o).as_ref() == Some(record)).count() == 1);
    chosen(once, pick)
}

/// The records that a fetch returned, at least three.
fn fetched(history: &mut [Operation], pick: usize) -> Option<&mut Vec<(u64, u64)>> {
    let fetches = history.iter_mut().filter(|operation| operation.outcome == Outcome::Done);
    let records = fetches.filter_map(|operation| match &mut operation.action {
        Action::Fetch { records, .. } => Some(records),
        _ => None,
    });
    chosen(records.filter(|records| records.len() > 2), pick)
}

/// What a partition has in the end, and where it ends.
fn last_log(history: &mut [Operation], of: u32) -> Option<(&mut Vec<(u64, u64)>, &mut u64)> {
    history.iter_mut().find_map(|operation| match &mut operation.action {
        Action::ReadLog { partition, records, to, .. } if *partition == of => Some((records, to)),
        _ => None,
    })
}

fn append(history: &mut [Operation], partition: u32, value: u64) -> Option<()> {
    let (records, end) = last_log(history, partition)?;
    records.push((*end, value));
    *end += 1;
    Some(())
}

fn chosen<T>(from: impl Iterator<Item = T>, pick: usize) -> Option<T> {
    let mut from: Vec<T> = from.collect();
    (!from.is_empty()).then(|| from.swap_remove(pick % from.len()))
}
