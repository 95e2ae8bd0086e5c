//! A cluster that keeps every promise, as simple as can be, and clients whose requests overtake each other and get lost.

pub mod faults;

use std::ops::Range;

use chronik_checker::history::{Action, Name, Operation, Outcome, Which};
use proptest::prelude::*;

/// When everything is over, and is read once more.
pub const END: u64 = 1_000_000;
const PARTITIONS: u32 = 2;

/// What a client does next.
#[derive(Debug, Clone)]
pub struct Step {
    client: usize,
    request: Request,
    /// Chooses what the request leaves open.
    pick: u64,
    /// How long after the step before.
    after: u64,
    /// How long the request is in flight, and then its response.
    under_way: (u64, u64),
    fate: Fate,
}

#[derive(Debug, Clone, Copy)]
enum Request {
    Send,
    SendAgain,
    Fetch,
    Latest,
    Earliest,
    DeleteRecords,
    Commit,
    Committed,
    Join,
    Sync,
    Create,
    Delete,
    Describe,
    Set,
    Get,
}

#[derive(Debug, Clone, Copy)]
enum Fate {
    Completed,
    ResponseLost,
    RequestLost,
    Refused,
}

pub fn steps(range: Range<usize>) -> impl Strategy<Value = Vec<Step>> {
    use Request::*;
    let request = prop_oneof![
        12 => Just(Send),
        2 => Just(SendAgain),
        8 => Just(Fetch),
        2 => Just(DeleteRecords),
        8 => prop::sample::select(vec![Latest, Earliest, Join, Sync]),
        8 => prop::sample::select(vec![Commit, Committed, Create, Delete, Describe, Set, Get]),
    ];
    let fate = prop_oneof![
        8 => Just(Fate::Completed),
        1 => Just(Fate::ResponseLost),
        1 => Just(Fate::RequestLost),
        1 => Just(Fate::Refused),
    ];
    let step = (0..4usize, request, 0..100u64, 0..10u64, (0..30u64, 0..30u64), fate);
    let step = step.prop_map(|(client, request, pick, after, under_way, fate)| Step {
        client,
        request,
        pick,
        after,
        under_way,
        fate,
    });
    prop::collection::vec(step, range)
}

/// Lets the clients do all that, and reads what is there in the end.
pub fn run(steps: &[Step]) -> Vec<Operation> {
    let mut began = 0;
    let mut arrivals = Vec::new();
    let mut sent = [const { None }; 4];
    for (number, step) in steps.iter().enumerate() {
        began += step.after;
        let mut action = action(step, number as u64);
        match step.request {
            Request::Send => sent[step.client] = Some(action.clone()),
            Request::SendAgain => action = sent[step.client].clone().unwrap_or(action),
            _ => (),
        }
        arrivals.push((began + step.under_way.0, began, step, action));
    }
    arrivals.sort_by_key(|arrival| arrival.0);

    let mut cluster = Cluster::default();
    let mut history = Vec::new();
    for (arrived, began, step, mut action) in arrivals {
        let happens = !matches!(step.fate, Fate::RequestLost | Fate::Refused);
        let accepted = happens && cluster.serve(step.client, &mut action);
        let outcome = match step.fate {
            Fate::ResponseLost | Fate::RequestLost => Outcome::Unknown,
            Fate::Completed if accepted => Outcome::Done,
            Fate::Completed | Fate::Refused => Outcome::Refused,
        };
        let ended = (outcome != Outcome::Unknown).then_some(arrived + step.under_way.1);
        history.push(Operation { client: name(step.client), began, ended, outcome, action });
    }
    history.extend(cluster.read_to_the_end());
    history
}

fn name(client: usize) -> Name {
    format!("client-{client}").into()
}

/// The request of a step. The cluster fills in what it answers. `number` makes unique what must be.
fn action(step: &Step, number: u64) -> Action {
    let topic: Name = "t".into();
    let partition = (step.pick % u64::from(PARTITIONS)) as u32;
    let group: Name = "g".into();
    let (resource, name): (Name, Name) = ("t".into(), "retention.ms".into());
    match step.request {
        Request::Send | Request::SendAgain => {
            let values = (0..=step.pick % 3).map(|i| number * 10 + i).collect();
            let producer = (step.client < 2).then(|| self::name(step.client));
            Action::Produce { topic, partition, values, producer, offset: None }
        }
        Request::Fetch => {
            let position = step.pick / 2;
            Action::Fetch {
                topic,
                partition,
                position,
                records: vec![],
                high_watermark: None,
                log_start: None,
            }
        }
        Request::Latest => Action::ListOffsets { topic, partition, which: Which::Latest, offset: 0 },
        Request::Earliest => Action::ListOffsets { topic, partition, which: Which::Earliest, offset: 0 },
        Request::DeleteRecords => Action::DeleteRecords { topic, partition, before: step.pick / 8 },
        // Now and then an offset is committed again.
        Request::Commit => {
            let offset = if step.pick < 20 { 1 } else { number };
            Action::CommitOffset { group, generation: Some(0), topic, partition: 0, offset }
        }
        Request::Committed => Action::FetchOffset { group, topic, partition: 0, offset: None },
        // Number 0 asks for a new generation, number 1 for the partitions in the newest one.
        Request::Join => Action::LearnAssignment { group, generation: 0, partitions: vec![] },
        Request::Sync => Action::LearnAssignment { group, generation: 1, partitions: vec![] },
        Request::Create => Action::CreateTopic { topic, id: Some(format!("id-{number}").into()) },
        Request::Delete => Action::DeleteTopic { topic },
        Request::Describe => Action::DescribeTopic { topic, id: None },
        Request::Set => Action::AlterConfig { resource, name, value: Some(number.to_string().into()) },
        Request::Get => Action::DescribeConfig { resource, name, value: None },
    }
}

#[derive(Default)]
struct Cluster {
    logs: [Log; PARTITIONS as usize],
    committed: Option<u64>,
    generation: u64,
    id: Option<Name>,
    setting: Option<Name>,
}

#[derive(Default)]
struct Log {
    start: u64,
    /// Each value, with its producer if that is idempotent.
    records: Vec<(u64, Option<Name>)>,
}

impl Cluster {
    /// Does what is asked, all at once, and fills in the response. Returns whether it was accepted.
    fn serve(&mut self, client: usize, action: &mut Action) -> bool {
        match action {
            Action::Produce { partition, values, producer, offset, .. } => {
                *offset = self.logs[*partition as usize].append(values, producer.as_ref());
                return offset.is_some();
            }
            Action::Fetch { partition, position, records, high_watermark, log_start, .. } => {
                let log = &self.logs[*partition as usize];
                *records = log.read(*position).take(4).collect();
                (*log_start, *high_watermark) = (Some(log.start), Some(log.end()));
                return (log.start..=log.end()).contains(position);
            }
            Action::ListOffsets { partition, which, offset, .. } => {
                let log = &self.logs[*partition as usize];
                *offset = if *which == Which::Latest { log.end() } else { log.start };
            }
            Action::DeleteRecords { partition, before, .. } => {
                let log = &mut self.logs[*partition as usize];
                if *before > log.end() {
                    return false;
                }
                log.start = log.start.max(*before);
            }
            Action::CommitOffset { generation, offset, .. } => {
                *generation = Some(self.generation);
                self.committed = Some(*offset);
            }
            Action::FetchOffset { offset, .. } => *offset = self.committed,
            Action::LearnAssignment { generation, partitions, .. } => {
                self.generation += u64::from(*generation == 0);
                *generation = self.generation;
                let owner = |partition: &u32| (self.generation as usize + *partition as usize) % 4;
                let own = (0..8).filter(|partition| owner(partition) == client);
                *partitions = own.map(|partition| ("t".into(), partition)).collect();
            }
            Action::CreateTopic { id, .. } if self.id.is_none() => self.id.clone_from(id),
            Action::DeleteTopic { .. } => return self.id.take().is_some(),
            Action::DescribeTopic { id, .. } => id.clone_from(&self.id),
            Action::AlterConfig { value, .. } => self.setting.clone_from(value),
            Action::DescribeConfig { value, .. } => value.clone_from(&self.setting),
            _ => return false,
        }
        true
    }

    fn read_to_the_end(&self) -> Vec<Operation> {
        let mut reads = Vec::new();
        for (partition, log) in (0..).zip(&self.logs) {
            let records: Vec<_> = log.read(log.start).collect();
            let (from, to) = (log.start, log.end());
            for node in 1..=3 {
                let (topic, records) = ("t".into(), records.clone());
                reads.push(Action::ReadReplica { topic, partition, node, from, to, records });
            }
            reads.push(Action::ReadLog { topic: "t".into(), partition, from, to, records });
        }
        reads.into_iter().map(at_the_end).collect()
    }
}

/// Something that one client did after everything else.
pub fn at_the_end(action: Action) -> Operation {
    Operation { client: name(9), began: END, ended: Some(END), outcome: Outcome::Done, action }
}

impl Log {
    fn end(&self) -> u64 {
        self.records.len() as u64
    }

    fn read(&self, from: u64) -> impl Iterator<Item = (u64, u64)> {
        (0..).zip(&self.records).map(|(offset, record)| (offset, record.0)).skip(from as usize)
    }

    /// Returns the offset of the first record, also of an idempotent producer's that is there already. `None`: the producer has sent
    /// later ones since.
    fn append(&mut self, values: &[u64], producer: Option<&Name>) -> Option<u64> {
        if producer.is_some() {
            if let Some(there) = self.records.iter().position(|record| record.0 == values[0]) {
                return Some(there as u64);
            }
            if self.records.iter().any(|record| record.1.as_ref() == producer && record.0 > values[0]) {
                return None;
            }
        }
        let base = self.end();
        self.records.extend(values.iter().map(|&value| (value, producer.cloned())));
        Some(base)
    }
}
