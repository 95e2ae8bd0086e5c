//! Producers that write to several partitions and commit offsets in transactions, in both protocols, and consumers that read with
//! `read_committed`. They have a topic and a history of their own.

pub mod producer;
pub mod reader;

use std::sync::Arc;

use chronik_checker::history::Name;
use chronik_checker::transactions::Event;
use parking_lot::Mutex;

use crate::network::MachineId;

const TOPIC: &str = "payments";
const PARTITIONS: i32 = 3;

/// What a producer is about to ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// `InitProducerId`, while a transaction is open.
    Init,
    /// `AddPartitionsToTxn`, in the older protocol.
    Add,
    /// `Produce`, and with it the registration of the partition.
    Produce,
    /// `TxnOffsetCommit`.
    Offsets,
    /// `EndTxn` that commits.
    Commit,
    /// `EndTxn` that aborts.
    Abort,
    /// Nothing: its commit was answered, and the markers are on their way.
    Markers,
}

/// The nodes that a transaction depends on: its coordinator, the leader of one of its partitions, and the coordinator of its group.
pub type Involved = [MachineId; 3];

/// A fault that waits for a step of the producer with this number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Trap {
    #[default]
    None,
    Set(usize, Step),
    Sprung(Involved),
}

/// What these clients share.
#[derive(Default)]
pub struct Notes {
    pub history: Vec<Event>,
    pub trap: Trap,
    /// How many commits each producer was acknowledged.
    pub commits: Vec<u64>,
    last_value: u64,
    last_read: Option<u64>,
}

/// The notes, shared by writers and readers.
pub type SharedNotes = Arc<Mutex<Notes>>;

/// Whether the producer with this number speaks `transaction.version` 2.
pub fn is_version_2(producer: usize) -> bool {
    producer.is_multiple_of(2)
}

/// The transactional id of the producer with this number, and the name of its group.
fn id_of(producer: usize) -> String {
    format!("teller-{producer}")
}

fn name_of(partition: i32) -> Name {
    format!("{TOPIC}-{partition}").into()
}
