//! Remembers what a connection was recently answered, for each partition that it produces to.
//!
//! A client sends batches before the ones ahead of them are answered. Suppose that leadership changes while
//! three batches are in flight. The first may fail here although the next leader commits it. The second is
//! rejected. The third reaches the next leader (passed on by this node, or because the client asks there by
//! now), which lacks the second: the third is out of sequence. A client that gets this error assumes that the
//! first batch was not written, begins a new producer epoch and sends all three again, and the first is in
//! the log twice (librdkafka does that for all its partitions: "skipped sequence numbers"). A client that
//! gets a wrong-leader error instead sends the same batches again, in order, and the leader recognizes those
//! that were committed.
//!
//! So `OUT_OF_ORDER_SEQUENCE_NUMBER` is returned only to a client that stays out of sequence: after as many batches as it can
//! have in flight were out of sequence, one after the other, with no other result in between.
//!
//! A batch of a producer that the partition does not know is out of sequence unless the producer begins at 0:
//! earlier batches may have been rejected and be on their way again. Clients send rejected batches again in
//! order. So if the same batch comes again and no earlier one has, there is no earlier one: the partition has
//! forgotten the producer, or the topic is not the one that the producer wrote to ([`Pipeline::arrives`]).
//!
//! Must never: hide a gap that the client made for longer than that.

#[cfg(test)]
mod tests;

use std::collections::HashMap;

use parking_lot::Mutex;

use super::overlap::Overlap;
use chronik_log::Sequenced;
use chronik_raft::GroupId;

/// The most batches of an idempotent producer that a client may have in flight (`max.in.flight.requests.per.connection`). The
/// client may have sent this many before it learns of a failure.
const IN_FLIGHT: u32 = 5;
/// How many requests for one partition are passed on to its leader before the client is redirected there.
const MAX_FORWARDS: u32 = 5;

/// What one connection was answered for one partition.
#[derive(Debug, Default)]
struct Line {
    /// How many batches were out of sequence, one after the other, up to the latest one.
    out_of_order: u32,
    /// The first of these batches that the producer has to send again.
    gap: Option<Sequenced>,
    /// How many requests were passed on to another node.
    forwards: u32,
}

/// What a connection was recently answered, by partition.
#[derive(Debug, Default)]
pub struct Pipeline {
    lines: Mutex<HashMap<GroupId, Line>>,
    /// Held by the request of this connection that is next to be [prepared](super::preparing).
    pub(super) awaits_worker: tokio::sync::Mutex<()>,
    pub(super) overlap: Overlap,
}

impl Pipeline {
    /// Notes that a batch has arrived. Returns whether its producer insists on it: the batch was out of sequence before, and is
    /// sent again with no earlier batch ahead of it. Must be called in the order of the requests.
    pub(crate) fn arrives(&self, group: GroupId, batch: &Sequenced) -> bool {
        let mut lines = self.lines.lock();
        let Some(gap) = lines.get_mut(&group).and_then(|line| line.gap.take_if(|gap| !is_after(batch, gap)))
        else {
            return false;
        };
        gap == *batch
    }

    /// Notes that a batch is out of sequence. Returns whether to report that to the client; otherwise the
    /// client is asked to send it again.
    pub(crate) fn reports_out_of_order(&self, group: GroupId, batch: Sequenced) -> bool {
        let mut lines = self.lines.lock();
        let line = lines.entry(group).or_default();
        line.out_of_order = line.out_of_order.saturating_add(1);
        if line.gap.is_none_or(|gap| !is_after(&batch, &gap)) {
            line.gap = Some(batch);
        }
        line.out_of_order > IN_FLIGHT
    }

    /// Notes that a batch was appended, or has failed for another reason. That explains gaps in what the client had sent after
    /// it.
    pub(crate) fn moves_on(&self, group: GroupId) {
        let mut lines = self.lines.lock();
        if let Some(line) = lines.get_mut(&group) {
            (line.out_of_order, line.gap) = (0, None);
            if line.forwards == 0 {
                lines.remove(&group);
            }
        }
    }

    /// Counts a request for a partition that this node does not lead. Returns whether to pass it on to the leader.
    pub(crate) fn may_forward(&self, group: GroupId) -> bool {
        let mut lines = self.lines.lock();
        let line = lines.entry(group).or_default();
        line.forwards = line.forwards.saturating_add(1);
        line.forwards <= MAX_FORWARDS
    }
}

/// Whether `batch` comes after `other` in the sequence of the same producer.
fn is_after(batch: &Sequenced, other: &Sequenced) -> bool {
    (batch.producer_id, batch.epoch) == (other.producer_id, other.epoch) && batch.first > other.first
}
