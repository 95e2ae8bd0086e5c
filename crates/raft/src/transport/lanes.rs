//! Decides which of a link's messages are sent next.
//!
//! Messages that must keep their order form a *flow*: those to one replica, or the calls of one method. The
//! first message of a flow waits in its [`Lane`], where the flows take turns. Each lane sends one frame at a
//! time, and the pieces of different lanes' frames interleave.
//!
//! Must never: do I/O, starve a lane, or let a message arrive before an earlier one of its flow.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};

use strum::VariantArray;

use super::wire::envelope::Body;
use super::wire::{Append, Envelope};

/// Frames are filled up to this size while messages wait.
pub const FRAME_BYTES: usize = 1024 * 1024;
const FRAME_MESSAGES: usize = 1024;
/// How many queues of ended flows a link keeps for new ones.
const MAX_SPARE_QUEUES: usize = 256;
/// This takes 20 ms at 100 Mbit/s.
const MAX_SMALL_BYTES: usize = 256 * 1024;
/// Only a batch above the default of `max.message.bytes` makes a larger message.
const MAX_MEDIUM_BYTES: usize = 2 * FRAME_BYTES + MAX_SMALL_BYTES;

/// The priority of a message on a bulk stream. All lanes but the first are *paced*: their frames travel in
/// pieces, and wait for the stream's window. The order of the variants is that of their numbers, which are sent
/// between nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::VariantArray)]
pub enum Lane {
    /// Pings, most calls, and small new entries.
    Small,
    /// New entries and calls of up to about 2 MB.
    Medium,
    /// Larger ones.
    Large,
    /// Snapshots, and entries that are committed already.
    CatchUp,
}

impl Lane {
    pub(super) fn of(body: &Body, size: usize) -> Self {
        match body {
            Body::Append(append) => Self::of_append(append, size),
            Body::Snapshot(_) => Self::CatchUp,
            _ => Self::of_size(size),
        }
    }

    pub(crate) fn of_append(append: &Append, size: usize) -> Self {
        let ends = append.entries.last().zip(append.commit);
        let is_committed = ends.is_some_and(|(last, commit)| last.index <= commit.index);
        if is_committed { Self::CatchUp } else { Self::of_size(size) }
    }

    pub(crate) fn of_size(size: usize) -> Self {
        match size {
            _ if size <= MAX_SMALL_BYTES => Self::Small,
            _ if size <= MAX_MEDIUM_BYTES => Self::Medium,
            _ => Self::Large,
        }
    }

    /// The lane's part of a link's budget for unsent bytes.
    pub(super) fn budget(self, of_link: usize) -> usize {
        if self == Self::Medium { of_link / 5 * 2 } else { of_link / 5 }
    }

    /// Busy paced lanes share the bandwidth in inverse proportion to this. Catch-up keeps a small share, because
    /// a quorum may need its replica.
    fn cost_per_byte(self) -> u64 {
        if self == Self::CatchUp { 8 } else { 1 }
    }
}

/// Identifies messages that keep their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Flow {
    Replica {
        group: u64,
        to: u64,
    },
    Calls {
        method: u32,
    },
    /// Pings, and everything on a control stream.
    Other,
}

impl Flow {
    pub fn of(envelope: &Envelope) -> Self {
        match (&envelope.body, envelope.to) {
            (Some(Body::Call(call)), _) => Self::Calls { method: call.method },
            (_, 0) => Self::Other,
            (_, to) => Self::Replica { group: envelope.group, to },
        }
    }
}

struct Queued<T> {
    lane: Lane,
    size: usize,
    message: T,
}

#[derive(Default)]
struct LaneState {
    ready: VecDeque<Flow>,
    /// Flows whose next message, if any, waits until the lane's frame is sent.
    blocked: Vec<Flow>,
    has_frame: bool,
    /// The lane's virtual time in start-time fair queueing.
    cost: u64,
}

impl LaneState {
    fn is_busy(&self) -> bool {
        self.has_frame || !self.ready.is_empty()
    }
}

/// The unsent messages of a link.
pub(super) struct Lanes<T> {
    /// Each of these flows is ready or blocked in exactly one lane.
    flows: HashMap<Flow, VecDeque<Queued<T>>>,
    /// Empty queues for one message each. Most flows end after one message.
    spare: Vec<VecDeque<Queued<T>>>,
    states: [LaneState; Lane::VARIANTS.len()],
    /// The cost of the paced lane that has sent last, before it did.
    cost: u64,
    was_small_last: bool,
}

impl<T> Lanes<T> {
    pub fn new() -> Self {
        let (flows, spare, states) = Default::default();
        Self { flows, spare, states, cost: 0, was_small_last: false }
    }

    pub fn push(&mut self, flow: Flow, lane: Lane, size: usize, message: T) {
        let queue = self.flows.entry(flow);
        if matches!(queue, Entry::Vacant(_)) {
            self.states[lane as usize].ready.push_back(flow);
        }
        let empty = || self.spare.pop().unwrap_or_else(|| VecDeque::with_capacity(1));
        queue.or_insert_with(empty).push_back(Queued { lane, size, message });
    }

    /// Removes the messages of a flow that are in no frame yet.
    pub fn discard(&mut self, flow: Flow) -> impl Iterator<Item = T> + use<T> {
        self.flows.get_mut(&flow).map(std::mem::take).into_iter().flatten().map(|queued| queued.message)
    }

    /// The paced lane whose turn it is, if any has work.
    pub fn next_paced(&self) -> Option<Lane> {
        let busy = Lane::VARIANTS[1..].iter().filter(|lane| self.states[**lane as usize].is_busy());
        busy.min_by_key(|lane| self.states[**lane as usize].cost).copied()
    }

    /// The lane that sends next. A frame of small messages waits for at most one piece.
    pub fn next(&self, is_window_open: bool) -> Option<Lane> {
        let small = self.states[Lane::Small as usize].is_busy().then_some(Lane::Small);
        let paced = self.next_paced().filter(|_| is_window_open);
        if self.was_small_last { paced.or(small) } else { small.or(paced) }
    }

    /// Returns the messages of the lane's next frame, possibly none; `None` while it has an unfinished one.
    pub fn begin_frame(&mut self, lane: Lane) -> Option<Vec<T>> {
        let state = &mut self.states[lane as usize];
        if std::mem::replace(&mut state.has_frame, true) {
            return None;
        }
        let (mut messages, mut size) = (Vec::with_capacity(state.ready.len().min(FRAME_MESSAGES)), 0);
        state.blocked.reserve(messages.capacity());
        while size < FRAME_BYTES
            && messages.len() < FRAME_MESSAGES
            && let Some(flow) = state.ready.pop_front()
        {
            let queue = self.flows.entry(flow).or_default();
            let is_next = |queue: &VecDeque<Queued<T>>| queue.front().is_some_and(|first| first.lane == lane);
            if is_next(queue)
                && let Some(first) = queue.pop_front()
            {
                size += first.size;
                messages.push(first.message);
            }
            if is_next(queue) {
                state.ready.push_back(flow);
            } else {
                state.blocked.push(flow);
            }
        }
        Some(messages)
    }

    /// Notes that bytes of the lane's frame were sent.
    pub fn advance(&mut self, lane: Lane, bytes: usize, is_frame_sent: bool) {
        let state = &mut self.states[lane as usize];
        self.was_small_last = lane == Lane::Small;
        if lane != Lane::Small {
            self.cost = self.cost.max(state.cost);
            state.cost = self.cost + bytes as u64 * lane.cost_per_byte();
        }
        if is_frame_sent {
            state.has_frame = false;
            for flow in std::mem::take(&mut state.blocked) {
                if let Some(first) = self.flows.get(&flow).and_then(VecDeque::front) {
                    self.states[first.lane as usize].ready.push_back(flow);
                } else {
                    let is_kept = self.spare.len() < MAX_SPARE_QUEUES;
                    self.spare.extend(self.flows.remove(&flow).filter(|it| is_kept && it.capacity() == 1));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn flow(group: u64) -> Flow {
        Flow::Replica { group, to: 1 }
    }

    #[test]
    fn a_small_message_overtakes_a_large_one_of_another_flow_only() {
        let mut lanes = Lanes::new();
        lanes.push(flow(1), Lane::Large, 50 << 20, "large");
        assert_eq!(lanes.begin_frame(Lane::Large), Some(vec!["large"]));
        lanes.advance(Lane::Large, 1, false);
        lanes.push(flow(1), Lane::Small, 1, "same flow");
        lanes.push(flow(2), Lane::Small, 1, "other flow");
        assert_eq!(lanes.next(true), Some(Lane::Small));
        assert_eq!(lanes.begin_frame(Lane::Small), Some(vec!["other flow"]));
        lanes.advance(Lane::Small, 1, true);
        assert_eq!((lanes.next(false), lanes.next(true)), (None, Some(Lane::Large)));
        lanes.advance(Lane::Large, 1, true);
        assert_eq!(lanes.begin_frame(Lane::Small), Some(vec!["same flow"]));
    }

    #[test]
    fn catch_up_gets_a_ninth_beside_live_entries_whatever_was_sent_before() {
        let mut lanes = Lanes::new();
        lanes.push(flow(1), Lane::Medium, 1, ());
        (0..1000).for_each(|_| lanes.advance(Lane::Medium, 100, false));
        lanes.push(flow(2), Lane::CatchUp, 1, ());
        let turns =
            (0..900).filter_map(|_| lanes.next(true).inspect(|lane| lanes.advance(*lane, 100, false)));
        assert!(turns.filter(|lane| *lane == Lane::CatchUp).count().abs_diff(100) <= 1);
    }

    proptest! {
        #[test]
        fn each_flow_arrives_in_order_and_lacks_only_discarded_messages(
            steps in prop::collection::vec((0..8_u8, 0..3_usize, 0..4_usize), 0..200),
        ) {
            let mut lanes = Lanes::new();
            let mut frames: [Vec<(usize, usize)>; 4] = Default::default();
            let mut expected: [VecDeque<usize>; 3] = Default::default();
            let rest = std::iter::repeat_n((7, 0, 0), 500);
            for (serial, (action, group, lane)) in steps.into_iter().chain(rest).enumerate() {
                if action < 3 {
                    lanes.push(flow(group as u64), Lane::VARIANTS[lane], FRAME_BYTES / 2, (group, serial));
                    expected[group].push_back(serial);
                } else if action == 3 {
                    let kept = expected[group].len() - lanes.discard(flow(group as u64)).count();
                    expected[group].truncate(kept);
                } else if let Some(lane) = lanes.next(action != 4) {
                    frames[lane as usize].extend(lanes.begin_frame(lane).into_iter().flatten());
                    lanes.advance(lane, 1, action == 7);
                    for (group, serial) in frames[lane as usize].extract_if(.., |_| action == 7) {
                        prop_assert_eq!(expected[group].pop_front(), Some(serial));
                    }
                }
            }
            prop_assert!(expected.iter().all(VecDeque::is_empty) && lanes.flows.is_empty());
        }
    }
}
