//! The history of a run: each client's requests, their times, and the responses.
//!
//! A history is a list of [`Operation`]s in any order. In a file each is one line of JSON, such as
//!
//! ```json
//! {"client": "p1", "began": 120, "ended": 340, "did": "produce", "topic": "t", "partition": 0, "values": [1, 2], "offset": 7}
//! ```
//!
//! Unknown fields are ignored. Three rules hold for every history:
//! - All times are from one clock. Of two operations the first came before the other only if it ended earlier than the other began.
//! - A value is a number that stands for one record in the whole history. It may be sent again, never for another record.
//! - `topic` stands for one topic from its creation to its deletion. One that is created again under its old name has other
//!   records and other committed offsets: there, write its id instead of its name.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// The name of a client, topic, group or setting. It is shared, because a history repeats its names.
pub type Name = Arc<str>;

/// One request of a client, and what became of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    /// The client that sent the request. Each group member needs its own client name.
    pub client: Name,
    /// When the request was sent, in microseconds since the start of the run.
    pub began: u64,
    /// When its response came. Absent: no response ever came.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<u64>,
    /// What the client knows about the effect.
    #[serde(default)]
    pub outcome: Outcome,
    /// What was asked, and what was answered.
    #[serde(flatten)]
    pub action: Action,
}

impl Operation {
    /// Returns when it had certainly happened. An operation of which that is not known may still happen at any time.
    pub fn settled(&self) -> u64 {
        self.ended.filter(|_| self.outcome == Outcome::Done).unwrap_or(u64::MAX)
    }
}

/// What a client knows about the effect of its request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// It was answered with success, and has happened.
    #[default]
    Done,
    /// It was answered with an error after which it certainly has no effect, now or later.
    Refused,
    /// It may have happened, may happen later, or never: there was no response, or one that leaves it open.
    Unknown,
}

/// What was asked. What was answered counts only if the outcome is [`Outcome::Done`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "did", rename_all = "snake_case")]
pub enum Action {
    /// One attempt to send records to a partition. A retry is a separate operation with the same values.
    Produce {
        /// The topic.
        topic: Name,
        /// The partition.
        partition: u32,
        /// The records, in their order.
        values: Vec<u64>,
        /// The idempotent producer, if it was one: a producer id and epoch, under any name. It gives each of its records a
        /// greater value than the one before. Its library may send a request more than once, and this is still one operation. The
        /// library of another producer must not do that by itself.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        producer: Option<Name>,
        /// The offset of the first record, if the response had it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        offset: Option<u64>,
    },
    /// Records were read.
    Fetch {
        /// The topic.
        topic: Name,
        /// The partition.
        partition: u32,
        /// The offset from which the client wanted to read.
        position: u64,
        /// Offset and value of each record from `position` on, as they were returned.
        #[serde(default)]
        records: Vec<(u64, u64)>,
        /// The high watermark, if reported.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        high_watermark: Option<u64>,
        /// The log start offset, if reported.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        log_start: Option<u64>,
    },
    /// The leader of a partition was asked where its log starts or ends.
    ListOffsets {
        /// The topic.
        topic: Name,
        /// The partition.
        partition: u32,
        /// Which offset was asked for.
        which: Which,
        /// The response. The latest offset is that of the next record.
        offset: u64,
    },
    /// The records below an offset were to be deleted.
    DeleteRecords {
        /// The topic.
        topic: Name,
        /// The partition.
        partition: u32,
        /// The first offset that was to remain.
        before: u64,
    },
    /// Retention was allowed for a topic: since then the cluster may delete its oldest records by itself.
    AllowRetention {
        /// The topic.
        topic: Name,
    },
    /// A group's offset was committed.
    CommitOffset {
        /// The group.
        group: Name,
        /// The generation that the member gave, if it was a member.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        generation: Option<u64>,
        /// The topic.
        topic: Name,
        /// The partition.
        partition: u32,
        /// The offset.
        offset: u64,
    },
    /// A group's committed offset was asked for.
    FetchOffset {
        /// The group.
        group: Name,
        /// The topic.
        topic: Name,
        /// The partition.
        partition: u32,
        /// The response. Absent: no offset is committed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        offset: Option<u64>,
    },
    /// A member of a group learned which partitions are its own. The operation begins when it asks for them (`SyncGroup`).
    LearnAssignment {
        /// The group.
        group: Name,
        /// The generation.
        generation: u64,
        /// Topic and partition of each that the member owns in this generation.
        partitions: Vec<(Name, u32)>,
    },
    /// A topic was created.
    CreateTopic {
        /// Its name.
        topic: Name,
        /// The topic id, if the response had it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        id: Option<Name>,
    },
    /// A topic was deleted.
    DeleteTopic {
        /// Its name.
        topic: Name,
    },
    /// A node was asked for a topic, in a way that promises the newest answer.
    DescribeTopic {
        /// Its name.
        topic: Name,
        /// Its id. Absent: there is no such topic.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        id: Option<Name>,
    },
    /// A setting was changed.
    AlterConfig {
        /// Whose setting it is, such as a topic.
        resource: Name,
        /// The setting.
        name: Name,
        /// Its new value. Absent: it was reset.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        value: Option<Name>,
    },
    /// A node was asked for a setting, in a way that promises the newest answer.
    DescribeConfig {
        /// Whose setting it is.
        resource: Name,
        /// The setting.
        name: Name,
        /// Its value. Absent: it is not set.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        value: Option<Name>,
    },
    /// After the run, a client read all that a partition holds, or a part of it. The parts follow each other without a gap, from
    /// the log start offset to the high watermark.
    ReadLog {
        /// The topic.
        topic: Name,
        /// The partition.
        partition: u32,
        /// The first offset of this part.
        from: u64,
        /// The offset after this part.
        to: u64,
        /// Offset and value of each record in this part.
        records: Vec<(u64, u64)>,
    },
    /// After the run, the same was read from one replica.
    ReadReplica {
        /// The topic.
        topic: Name,
        /// The partition.
        partition: u32,
        /// The node that has the replica.
        node: u64,
        /// The first offset of this part.
        from: u64,
        /// The offset after this part.
        to: u64,
        /// An offset, and the value or a checksum of what is stored there. Only replicas are compared by it, with each other.
        records: Vec<(u64, u64)>,
    },
}

/// The two ends of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Which {
    /// The log start offset.
    Earliest,
    /// The high watermark: the offset of the next record.
    Latest,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_is_one_flat_object() {
        let line = r#"{"client":"p1","began":120,"ended":340,"outcome":"done","did":"produce","topic":"t","partition":0,"values":[1,2],"offset":7}"#;
        let read: Operation = serde_json::from_str(line).unwrap();
        let Action::Produce { values, producer: None, offset: Some(7), .. } = &read.action else {
            unreachable!("{read:?}")
        };
        assert_eq!(*values, [1, 2]);
        assert_eq!(serde_json::to_string(&read).unwrap(), line);
    }

    #[test]
    fn unknown_values_may_be_left_out_and_extra_fields_are_ignored() {
        let line =
            r#"{"client":"c","began":1,"did":"fetch","topic":"t","partition":3,"position":9,"node":2}"#;
        let read: Operation = serde_json::from_str(line).unwrap();
        assert_eq!(read.outcome, Outcome::Done);
        assert!(matches!(read.action, Action::Fetch { position: 9, high_watermark: None, .. }));
    }
}
