//! Renders operations in plain English for reports.

use std::fmt;

use crate::history::{Action, Operation, Outcome, Which};

/// How many records or partitions of an operation are named.
const NAMED: usize = 5;

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = |micros: u64| format!("{}.{:06}", micros / 1_000_000, micros % 1_000_000);
        write!(f, "{} to ", seconds(self.began))?;
        match self.ended {
            Some(ended) => write!(f, "{} s", seconds(ended))?,
            None => f.write_str("the end")?,
        }
        write!(f, ": {} ", self.client)?;
        match self.outcome {
            Outcome::Done => write!(f, "{}", self.action),
            Outcome::Refused => write!(f, "{}, and was rejected", Request(&self.action)),
            Outcome::Unknown => write!(f, "{}, with an unknown outcome", Request(&self.action)),
        }
    }
}

/// What was asked, without what was answered.
struct Request<'a>(&'a Action);

impl fmt::Display for Request<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Action::Produce { topic, partition, values, .. } => {
                write!(f, "sent {} to {topic}-{partition}", list(values, u64::to_string))
            }
            Action::Fetch { topic, partition, position, .. } => {
                write!(f, "fetched {topic}-{partition} from {position}")
            }
            Action::ListOffsets { topic, partition, which, .. } => {
                let which = if *which == Which::Latest { "latest" } else { "earliest" };
                write!(f, "asked for the {which} offset of {topic}-{partition}")
            }
            Action::DeleteRecords { topic, partition, before } => {
                write!(f, "deleted {topic}-{partition} up to {before}")
            }
            Action::AllowRetention { topic } => write!(f, "allowed retention for {topic}"),
            Action::CommitOffset { group, generation, topic, partition, offset } => {
                write!(f, "committed offset {offset} of {topic}-{partition} for group {group}")?;
                generation.map_or(Ok(()), |generation| write!(f, " in generation {generation}"))
            }
            Action::FetchOffset { group, topic, partition, .. } => {
                write!(f, "asked for the committed offset of {topic}-{partition} for group {group}")
            }
            Action::LearnAssignment { group, generation, .. } => {
                write!(f, "asked for its partitions in generation {generation} of group {group}")
            }
            Action::CreateTopic { topic, .. } => write!(f, "created topic {topic}"),
            Action::DeleteTopic { topic } => write!(f, "deleted topic {topic}"),
            Action::DescribeTopic { topic, .. } => write!(f, "asked for topic {topic}"),
            Action::AlterConfig { resource, name, value } => {
                write!(f, "set {name} of {resource} to {}", value.as_deref().unwrap_or("none"))
            }
            Action::DescribeConfig { resource, name, .. } => write!(f, "asked for {name} of {resource}"),
            Action::ReadLog { topic, partition, from, to, .. } => {
                write!(f, "read all of {topic}-{partition} from {from} to {to} after the run")
            }
            Action::ReadReplica { topic, partition, node, from, to, .. } => {
                write!(
                    f,
                    "read node {node}'s replica of {topic}-{partition} from {from} to {to} after the run"
                )
            }
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Request(self).fmt(f)?;
        match self {
            Self::Produce { offset: Some(offset), .. } => write!(f, ", acknowledged at offset {offset}"),
            Self::Produce { .. } => f.write_str(", acknowledged"),
            Self::Fetch { records, high_watermark, log_start, .. } => {
                write!(f, " and got {}", list(records, |(offset, value)| format!("{value} at {offset}")))?;
                high_watermark.map_or(Ok(()), |end| write!(f, ", high watermark {end}"))?;
                log_start.map_or(Ok(()), |start| write!(f, ", log start offset {start}"))
            }
            Self::ListOffsets { offset, .. } => write!(f, ": {offset}"),
            Self::FetchOffset { offset, .. } => match offset {
                Some(offset) => write!(f, ": {offset}"),
                None => f.write_str(": none"),
            },
            Self::LearnAssignment { partitions, .. } => {
                write!(f, ": {}", list(partitions, |(topic, partition)| format!("{topic}-{partition}")))
            }
            Self::CreateTopic { id: Some(id), .. } => write!(f, " with id {id}"),
            Self::DescribeTopic { id, .. } => write!(f, ": {}", id.as_deref().unwrap_or("there is none")),
            Self::DescribeConfig { value, .. } => write!(f, ": {}", value.as_deref().unwrap_or("none")),
            _ => Ok(()),
        }
    }
}

fn list<T>(items: &[T], show: impl Fn(&T) -> String) -> String {
    let mut shown: Vec<String> = items.iter().take(NAMED).map(show).collect();
    match items.len() {
        0 => return "nothing".to_owned(),
        many if many > NAMED => shown.push(format!("{} more", many - NAMED)),
        _ => (),
    }
    shown.join(", ")
}
