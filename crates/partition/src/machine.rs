//! The partition as a Raft state machine.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::BoxFuture;
use tracing::error;

use super::LivePartition;
use super::copying::is_copied;
use chronik_log::{AppliedEntry, PartitionState, Position};
use chronik_raft::{Applied, Payload, RaftNodeId, Reply, StateMachine};
use chronik_util::invariant;

/// The state machine that a partition's Raft group applies its entries to.
pub struct PartitionMachine(pub Arc<LivePartition>);

impl PartitionMachine {
    fn report_change(&self) {
        self.0.count_producer_bytes(self.0.state.lock().producers().bytes());
        self.0.report_change();
    }

    fn advance(&self, entry: &Applied<'_>) -> Result<Reply, String> {
        // Raft's first index is 0; here 0 means "nothing applied yet".
        let position = Position { term: entry.term, leader: 0, index: entry.index + 1 };
        let mut state = self.0.state.lock();
        let Payload::Data(command) = entry.payload else {
            return state.advance(position).map(|()| Reply::None).map_err(|e| e.to_string());
        };
        if command.count == 0 && !command.body.is_empty() {
            let applied = state.control(position, &command.body.to_bytes());
            return applied.map(|()| Reply::None).map_err(|e| e.to_string());
        }
        let applied = AppliedEntry {
            position,
            base: command.base as i64,
            count: u64::from(command.count),
            body: command.body.chunks(),
        };
        let out_of_sequence = state.apply(&applied).map_err(|e| e.to_string())?;
        drop(state);
        // Compaction leaves gaps in the sequences, so only the leader that has accepted the batches can check them.
        invariant!(
            out_of_sequence == 0 || is_copied(command.body.chunks()) || !self.leads_in(entry.term),
            "the leader of group {} has accepted {out_of_sequence} batches out of sequence in entry {}",
            self.0.id,
            entry.index
        );
        Ok(Reply::BaseOffset(command.base))
    }

    fn leads_in(&self, term: u64) -> bool {
        self.0.group.load().as_ref().is_some_and(|group| group.leads() == Some(term))
    }
}

impl StateMachine for PartitionMachine {
    fn apply(&self, entry: &Applied<'_>) -> Option<Reply> {
        if self.0.broken.get().is_some() {
            return None;
        }
        let applied = self.advance(entry).inspect_err(|why| {
            error!(group = self.0.id, topic = %self.0.topic, partition = self.0.index, "this replica is damaged and has stopped serving: {why}");
            self.0.node.is_any_broken.store(true, Ordering::Release);
            drop(self.0.broken.set(why.clone()));
        });
        self.report_change();
        if matches!(applied, Ok(Reply::None)) {
            self.0.report_share_changes(entry.term);
        }
        applied.ok()
    }

    fn settled(&self) {
        self.0.applied.notify_waiters();
        self.0.waiters.wake_all();
    }

    fn end_offset(&self) -> u64 {
        self.0.state.lock().high_watermark() as u64
    }

    fn reset(&self) {
        *self.0.state.lock() = PartitionState::new();
        self.report_change();
    }

    fn encode(&self) -> Bytes {
        self.0.state.lock().encode()
    }

    fn restore(&self, state: &[u8]) -> io::Result<()> {
        let restored = PartitionState::decode(state)
            .map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e.to_string()))?;
        *self.0.state.lock() = restored;
        self.report_change();
        Ok(())
    }

    fn prepare_transfer(&self, targets: &[RaftNodeId]) -> Option<BoxFuture<'static, Box<dyn Send>>> {
        self.0.prepare_share_transfer(targets.iter().map(|target| target.broker()).collect())
    }
}
