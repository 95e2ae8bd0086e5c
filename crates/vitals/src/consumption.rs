//! The fetch positions and group memberships of one connection. Unlike an [`Activity`](crate::Activity), they describe
//! the present, so they also show a consumer that has stopped sending requests.
//!
//! Nodes of different versions exchange these types, so a field is never renamed. Times are in milliseconds since 1970.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{ClientKey, MAX_TEXT, prefix, stem};

const MAX_POSITIONS: usize = 1024;
/// The most positions that are kept of a closed connection.
const MAX_CLOSED_POSITIONS: usize = 32;
const MAX_MEMBERSHIPS: usize = 4;
/// The most partitions that are kept of a membership.
const MAX_ASSIGNED: usize = 8;

/// A topic's id and a partition's index.
pub type PartitionId = (Uuid, i32);

/// Where a connection fetches from in one partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Position {
    /// The offset of its last request.
    pub offset: i64,
    /// When that offset last changed, or first returned records.
    pub changed_ms: i64,
    /// The first request that returned records.
    pub first: Option<Read>,
    /// The offset of the last request that returned records.
    pub last_read: Option<i64>,
    /// The offset to which it last went back.
    pub reread: Option<Read>,
    /// The offset of its first request, and the number of offsets that the log had before it.
    pub start: Option<(i64, i64)>,
    /// The time of that request.
    pub started_ms: i64,
}

/// Requests that returned the records at one offset.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Read {
    /// The offset.
    pub offset: i64,
    /// Their number.
    pub count: u64,
    /// The time of the last.
    pub at_ms: i64,
}

/// The reason why a member has left its group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaveReason {
    /// The request states that the application has exceeded `max.poll.interval.ms`.
    PollTimeout,
    /// The coordinator has removed the member.
    Removed,
    /// The request states another reason.
    Deliberate,
    /// The request states none.
    #[default]
    #[serde(other)]
    Unstated,
}

impl LeaveReason {
    /// Interprets the free text of a `LeaveGroup` request.
    pub fn parse(text: Option<&str>) -> Self {
        let text = prefix(text.unwrap_or_default(), MAX_TEXT).to_ascii_lowercase();
        if text.is_empty() {
            Self::Unstated
        } else if text.contains("poll")
            && ["timeout", "expired", "exceeded"].iter().any(|it| text.contains(it))
        {
            Self::PollTimeout
        } else {
            Self::Deliberate
        }
    }
}

/// The end of a membership.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Departure {
    /// Its time.
    pub at_ms: i64,
    /// Its reason.
    pub reason: LeaveReason,
    /// Whether the membership had lasted long enough to exceed `max.poll.interval.ms`.
    pub may_be_overdue: bool,
}

/// The requests of a connection to one group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Membership {
    /// The group.
    pub group: String,
    /// Whether it has not left since it last joined. The coordinator may have removed it without its knowledge.
    pub is_member: bool,
    /// When it first became a member.
    pub first_joined_ms: i64,
    /// When it last became a member.
    pub joined_ms: i64,
    /// The time of its last request.
    pub last_request_ms: i64,
    /// Its rebalance timeout, which is `max.poll.interval.ms` in most libraries.
    pub poll_interval_ms: Option<i64>,
    /// Its last departure.
    pub departure: Option<Departure>,
    /// How often the coordinator has removed it.
    pub removals: u64,
    /// How often it has returned after a departure.
    pub returns: u64,
    /// Some of the partitions whose committed offsets it has requested, as members do for their assignment.
    pub partitions: Vec<(String, i32)>,
    /// Some of those that had no committed offset.
    pub new_partitions: Vec<(String, i32)>,
    /// The time of its last request before it learned of the first of these.
    pub new_since_ms: i64,
}

/// What one connection consumes.
#[derive(Debug, Clone, Default)]
pub struct Consumption {
    positions: BTreeMap<PartitionId, Position>,
    memberships: Vec<Membership>,
    fetched_ms: Option<i64>,
    read_committed: Option<bool>,
}

impl Consumption {
    /// Records a Fetch response, and the isolation level of its request.
    pub fn note_fetch(&mut self, read_committed: bool, now_ms: i64) {
        (self.fetched_ms, self.read_committed) = (Some(now_ms), Some(read_committed));
    }

    /// Records one partition of a Fetch response.
    pub fn note_position(
        &mut self,
        partition: PartitionId,
        offset: i64,
        log_start: i64,
        has_records: bool,
        now_ms: i64,
    ) {
        if self.positions.len() >= MAX_POSITIONS && !self.positions.contains_key(&partition) {
            return;
        }
        let start = Some((offset, offset.saturating_sub(log_start)));
        let new =
            || Position { offset, changed_ms: now_ms, start, started_ms: now_ms, ..Position::default() };
        let position = self.positions.entry(partition).or_insert_with(new);
        if offset != position.offset || (has_records && position.last_read != Some(offset)) {
            (position.offset, position.changed_ms) = (offset, now_ms);
        }
        if has_records {
            let read = Read { offset, count: 1, at_ms: now_ms };
            position.first.get_or_insert(read);
            if position.last_read.replace(offset).is_some_and(|last| offset <= last) {
                let earlier = position.reread.filter(|it| it.offset == offset).map_or(0, |it| it.count);
                position.reread = Some(Read { count: earlier + 1, ..read });
            }
        }
    }

    /// Records a successful join or heartbeat. Returns whether the member returns from a departure that may have been due
    /// to `max.poll.interval.ms`.
    pub fn note_member(&mut self, group: &str, poll_interval_ms: Option<i64>, now_ms: i64) -> bool {
        let group = prefix(group, MAX_TEXT);
        if self.membership(group).is_none() && self.memberships.len() < MAX_MEMBERSHIPS {
            self.memberships.push(Membership {
                group: group.to_owned(),
                first_joined_ms: now_ms,
                ..Membership::default()
            });
        }
        let Some(membership) = self.membership(group) else { return false };
        membership.last_request_ms = now_ms;
        membership.poll_interval_ms = poll_interval_ms.or(membership.poll_interval_ms);
        if std::mem::replace(&mut membership.is_member, true) {
            return false;
        }
        membership.joined_ms = now_ms;
        membership.returns += u64::from(membership.departure.is_some());
        membership.departure.is_some_and(|it| it.reason == LeaveReason::Unstated && it.may_be_overdue)
    }

    /// Whether the group's last response on this connection has confirmed the membership.
    pub fn is_member(&mut self, group: &str) -> bool {
        self.membership(prefix(group, MAX_TEXT)).is_some_and(|it| it.is_member)
    }

    /// Records the end of a membership.
    pub fn note_departure(&mut self, group: &str, reason: LeaveReason, now_ms: i64) {
        if let Some(membership) = self.membership(prefix(group, MAX_TEXT)).filter(|it| it.is_member) {
            // The client's timer starts before the coordinator responds to its join.
            let duration_ms = now_ms.saturating_sub(membership.joined_ms);
            let may_be_overdue = membership.poll_interval_ms.is_some_and(|limit| duration_ms >= limit / 2);
            membership.departure = Some(Departure { at_ms: now_ms, reason, may_be_overdue });
            membership.removals += u64::from(reason == LeaveReason::Removed);
            (membership.is_member, membership.last_request_ms) = (false, now_ms);
        }
    }

    /// Records the committed offsets that a member has received for some partitions of a topic. A negative one is missing.
    pub fn note_offsets(&mut self, group: &str, topic: &str, offsets: impl IntoIterator<Item = (i32, i64)>) {
        let Some(membership) = self.membership(prefix(group, MAX_TEXT)) else { return };
        let Membership { partitions, new_partitions, new_since_ms, last_request_ms, .. } = membership;
        if new_partitions.is_empty() {
            *new_since_ms = *last_request_ms;
        }
        for (index, offset) in offsets {
            for list in
                [Some(&mut *partitions), (offset < 0).then_some(&mut *new_partitions)].into_iter().flatten()
            {
                let topic = prefix(topic, MAX_TEXT);
                if list.len() < MAX_ASSIGNED && !list.iter().any(|it| it.0 == topic && it.1 == index) {
                    list.push((topic.to_owned(), index));
                }
            }
        }
    }

    /// Forgets a group that has another coordinator.
    pub fn forget(&mut self, group: &str) {
        self.memberships.retain(|it| it.group != prefix(group, MAX_TEXT));
    }

    fn membership(&mut self, group: &str) -> Option<&mut Membership> {
        self.memberships.iter_mut().find(|it| it.group == group)
    }

    /// Describes an open connection, if it is selected.
    pub fn report(&self, selection: &ConsumerSelection, client_id: &str) -> Option<ConsumerState> {
        let (positions, memberships) = match selection {
            ConsumerSelection::Members if !self.memberships.is_empty() => {
                (Vec::new(), self.memberships.clone())
            }
            ConsumerSelection::Readers { stems, partitions }
                if self.fetched_ms.is_some() && stems.contains(stem(client_id)) =>
            {
                let selected = self.positions.iter().filter(|(partition, _)| partitions.contains(partition));
                (selected.map(|(partition, position)| (*partition, *position)).collect(), Vec::new())
            }
            _ => return None,
        };
        Some(ConsumerState {
            positions,
            memberships,
            fetched_ms: self.fetched_ms,
            read_committed: self.read_committed,
            lacks_positions: self.positions.len() >= MAX_POSITIONS,
            closed_ms: None,
        })
    }

    /// Describes a connection that ends, if it has been a member or has received records.
    pub fn close(self, now_ms: i64) -> Option<ConsumerState> {
        let read = self.positions.into_iter().filter(|(_, position)| position.first.is_some());
        let positions: Vec<_> = read.take(MAX_CLOSED_POSITIONS).collect();
        (!positions.is_empty() || !self.memberships.is_empty()).then(|| ConsumerState {
            positions,
            memberships: self.memberships,
            fetched_ms: self.fetched_ms,
            read_committed: self.read_committed,
            closed_ms: Some(now_ms),
            ..ConsumerState::default()
        })
    }
}

/// Selects connections of consumers.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ConsumerSelection {
    /// Those that have been members of groups.
    Members,
    /// Those that have fetched.
    Readers {
        /// The [`stem`]s of their client ids.
        stems: BTreeSet<String>,
        /// The partitions whose positions an open connection reports.
        partitions: BTreeSet<PartitionId>,
    },
}

/// The reported part of a [`Consumption`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ConsumerState {
    /// Its positions, ordered by partition.
    pub positions: Vec<(PartitionId, Position)>,
    /// Its groups.
    pub memberships: Vec<Membership>,
    /// The time of its last Fetch response.
    pub fetched_ms: Option<i64>,
    /// Whether its last Fetch request had `read_committed`. A node of version 2.6 does not report it.
    pub read_committed: Option<bool>,
    /// Whether it may fetch more partitions than are recorded.
    pub lacks_positions: bool,
    /// When the connection ended.
    pub closed_ms: Option<i64>,
}

impl ConsumerState {
    /// Its position in a partition.
    pub fn position(&self, partition: PartitionId) -> Option<&Position> {
        let index = self.positions.binary_search_by_key(&partition, |(id, _)| *id).ok()?;
        Some(&self.positions[index].1)
    }
}

/// A connection of a consumer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsumerConnection {
    /// Its client.
    pub key: ClientKey,
    /// Its address.
    pub host: IpAddr,
    /// Its positions or memberships.
    pub state: ConsumerState,
}

impl ConsumerConnection {
    /// Whether a closed connection is selected.
    pub fn is_selected(&self, selection: &ConsumerSelection) -> bool {
        match selection {
            ConsumerSelection::Members => !self.state.memberships.is_empty(),
            ConsumerSelection::Readers { stems, .. } => {
                !self.state.positions.is_empty() && stems.contains(stem(&self.key.client_id))
            }
        }
    }

    /// Converts the times of its fetches and of its requests to groups to a clock that is `ahead_ms` ahead.
    pub fn shift(&mut self, ahead_ms: i64) {
        let ConsumerState { positions, memberships, fetched_ms, closed_ms, .. } = &mut self.state;
        let of_positions = positions.iter_mut().flat_map(|(_, it)| {
            let reads = it.first.iter_mut().chain(&mut it.reread).map(|read| &mut read.at_ms);
            reads.chain([&mut it.changed_ms])
        });
        let of_groups = memberships.iter_mut().flat_map(|it| {
            let departure = it.departure.iter_mut().map(|departure| &mut departure.at_ms);
            departure.chain([&mut it.first_joined_ms, &mut it.joined_ms, &mut it.last_request_ms])
        });
        for time in of_positions.chain(of_groups).chain(fetched_ms).chain(closed_ms) {
            *time = time.saturating_add(ahead_ms);
        }
    }
}
