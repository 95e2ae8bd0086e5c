//! A partition: its Raft group, its replicas, and the change of replicas that is in progress.
//!
//! Must never: store the leader, which only the partition's own Raft group knows.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::broker::BrokerId;

/// The number of a Raft group.
pub type GroupId = u64;

/// The Raft group that holds the metadata itself.
pub const METADATA_GROUP: GroupId = 0;
/// The first number that a partition gets. Numbers are never used twice.
pub const FIRST_PARTITION_GROUP: GroupId = 1;

/// A replica, identified by its Raft node id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Replica {
    /// The broker.
    pub broker: BrokerId,
    /// The broker's own incarnation if the replica was placed when the partition was created; otherwise one
    /// allocated for this replica.
    pub incarnation: u32,
}

impl Replica {
    /// Stands for the empty log in a [`Recovery`] of a partition of which no snapshot has one.
    pub fn without_log(broker: BrokerId) -> Self {
        Self { broker, incarnation: 0 }
    }
}

/// A partition and the Raft group behind it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(from = "DeserializeView")]
pub struct Partition {
    /// Its Raft group.
    pub group: GroupId,
    /// Its replicas, the preferred leader first. While it moves: those before the move.
    pub replicas: Vec<Replica>,
    /// The replicas that initialised the Raft group. A replica that joins later must not initialise it. The
    /// list only changes if the group is re-bootstrapped.
    pub founders: Vec<Replica>,
    /// The replicas that receive the log without voting. None is on the broker of a voter, present or planned.
    pub read_replicas: Vec<Replica>,
    /// The change of replicas that is in progress.
    pub moving: Option<Move>,
    /// An operator has chosen the replicas, and has not asked for a rebalance since. A rebalance that the cluster
    /// starts by itself leaves the partition where it is.
    pub pinned: bool,
    /// The pin is the assignment at creation, which fixes the brokers but not the leader.
    pub pinned_at_creation: bool,
    /// How the partition was recovered, if a majority of its replicas has been permanently lost.
    pub recovery: Option<Recovery>,
    /// The records that the partition gets from an archive before it takes any from producers.
    pub restoring: Option<Restoring>,
}

/// Records of an archive, which a partition gets at the offsets that they had.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Restoring {
    /// The id of the cluster that archived them.
    pub cluster: String,
    /// The id that their topic had there.
    pub topic: Uuid,
    /// Their partition there.
    pub partition: i32,
    /// Offset of the first record: the log will begin here.
    pub start: i64,
    /// Offset after the last record.
    pub end: i64,
    /// How many of the offsets between have no record in the archive.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub missing: i64,
    /// The cluster is a standby: the partition also gets what is archived later, until the cluster is
    /// promoted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows: bool,
    /// The time in the name of the compacted copy that has the first records; `None` if they come from the original objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_ms: Option<i64>,
    /// The time whose state the share groups get; `None` for the latest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_ms: Option<i64>,
    /// The transactions that the archive does not have whole, ordered by producer id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub aborted: Vec<AbortedAfter>,
    /// The operator has accepted the loss of the missing and corrupt records below this offset.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub accepted_below: i64,
    /// The offset up to which a promotion has examined the transactions. The primary may archive more, which is not copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_end: Option<i64>,
    /// The followed cluster protects the topic and this one does not, so the partition gets no further records.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_exposed: bool,
}

/// The last transactions of a producer, whose commit markers a restore replaces with abort markers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AbortedAfter {
    /// The producer id.
    pub producer_id: i64,
    /// The greatest serial that stays committed.
    pub serial: i64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
fn is_zero(number: &i64) -> bool {
    *number == 0
}

/// The recovery of a partition from one surviving log. Records that were acknowledged beyond the end of that log are
/// lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    /// The replica whose log was used. Its broker continues that log under a new Raft node id, as the group's
    /// only initial voter.
    pub copy: Replica,
    /// The lost replicas whose committed entries are a prefix of that log. Their successors begin with those entries.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reused: Vec<Replica>,
    /// The end of that log.
    pub end_offset: i64,
    /// The end of that log with the records from the archive. New records get the offsets from here on, which lost
    /// records may have had. `None` below feature level 16.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reused_from: Option<i64>,
    /// `reused_from` and `at_ms` of the earlier recoveries that reused lower offsets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<(i64, i64)>,
    /// The transactions that the recovery aborts, whatever their coordinators have logged.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub aborted: Vec<AbortedAfter>,
    /// The transactions that were open at the end of that log, and were aborted although their outcome is unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_outcomes: Vec<crate::UnknownOutcome>,
    /// When, in milliseconds since 1970.
    pub at_ms: i64,
    /// Whether the partition has all its other replicas again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_over: bool,
}

impl Recovery {
    /// The first reused offset and the time, of the earlier recoveries and of this one.
    pub fn reuses(&self) -> impl Iterator<Item = (i64, i64)> {
        self.earlier.iter().copied().chain(self.reused_from.map(|from| (from, self.at_ms)))
    }
}

/// A change of a partition's replicas. The partition's leader drives the membership of the Raft group to exactly
/// `target` and then proposes [`super::Command::FinishMove`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// The replicas afterwards, the preferred leader first.
    pub target: Vec<Replica>,
    /// Replicas that a cancelled or superseded move was adding. They may be members of the Raft group, although
    /// neither the partition's `replicas` nor `target` names them.
    #[serde(default)]
    pub leaving: Vec<Replica>,
    /// Whether only read replicas are added or removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_voters: bool,
}

/// The brokers that these replicas are on, in the same order.
pub fn brokers_of(replicas: &[Replica]) -> Vec<BrokerId> {
    replicas.iter().map(|replica| replica.broker).collect()
}

impl Partition {
    /// A partition that starts with these replicas.
    pub fn new(group: GroupId, replicas: Vec<Replica>) -> Self {
        Self {
            group,
            founders: replicas.clone(),
            replicas,
            read_replicas: Vec::new(),
            moving: None,
            pinned: false,
            pinned_at_creation: false,
            recovery: None,
            restoring: None,
        }
    }

    /// The replicas that the partition should have: the target of its move, or its present replicas if it
    /// does not move.
    pub fn target(&self) -> &[Replica] {
        self.moving.as_ref().map_or(&self.replicas, |m| &m.target)
    }

    /// Every replica that may be a member of the Raft group, each once: the present ones, the added ones, the
    /// leaving ones and the read replicas. A node runs the group if and only if one of them is its own.
    pub fn members(&self) -> impl Iterator<Item = Replica> + '_ {
        let lists = [self.replicas.as_slice(), self.added(), self.leaving(), &self.read_replicas];
        let earlier = move |list: usize, r: &Replica| lists[..list].iter().any(|l| l.contains(r));
        (0..lists.len()).flat_map(move |list| lists[list].iter().copied().filter(move |r| !earlier(list, r)))
    }

    /// The replica that a broker runs, which is its newest one. An older replica of the same broker has lost its log,
    /// or gives it up for the newer one.
    pub fn replica_on(&self, broker: BrokerId) -> Option<Replica> {
        self.members().filter(|r| r.broker == broker).max()
    }

    /// Returns the replica whose log `replica` continues, if `replica` re-bootstrapped the group.
    pub fn predecessor(&self, replica: Replica) -> Option<Replica> {
        let copy = self.recovery.as_ref().filter(|_| self.founders == [replica])?.copy;
        (copy != Replica::without_log(copy.broker)).then_some(copy)
    }

    /// Returns the lost replica with whose committed entries a new follower on the broker begins.
    pub fn reused_log(&self, broker: BrokerId) -> Option<Replica> {
        self.recovery.as_ref()?.reused.iter().copied().find(|replica| replica.broker == broker)
    }

    /// Whether the partition was recovered from one log and does not have its other replicas yet. Such a move cannot
    /// be cancelled.
    pub fn is_recovering(&self) -> bool {
        self.recovery.as_ref().is_some_and(|recovery| !recovery.is_over)
    }

    /// Whether an operator has chosen the leader, which overrides the racks that the topic prefers.
    pub fn has_pinned_leader(&self) -> bool {
        self.pinned && !self.pinned_at_creation
    }

    /// Whether the partition's voters are changing.
    pub fn is_reassigning(&self) -> bool {
        self.moving.as_ref().is_some_and(|m| !m.keeps_voters)
    }

    /// Whether the partition has, gets or gives up a replica on the broker.
    pub fn involves(&self, broker: BrokerId) -> bool {
        self.members().any(|r| r.broker == broker)
    }

    fn added(&self) -> &[Replica] {
        self.moving.as_ref().map_or(&[], |m| &m.target)
    }

    fn leaving(&self) -> &[Replica] {
        self.moving.as_ref().map_or(&[], |m| &m.leaving)
    }

    /// Gives the partition another target. Replicas that only the old move wanted are leaving, and a read replica
    /// gives way to a voter on its broker.
    pub(super) fn redirect(&mut self, target: Vec<Replica>) {
        let mut read_replicas = self.read_replicas.clone();
        read_replicas.retain(|r| target.iter().all(|voter| voter.broker != r.broker));
        self.start_move(target, read_replicas, false);
    }

    /// Gives a partition that does not move other read replicas.
    pub(super) fn replace_read_replicas(&mut self, read_replicas: Vec<Replica>) {
        self.start_move(self.replicas.clone(), read_replicas, true);
    }

    fn start_move(&mut self, target: Vec<Replica>, read_replicas: Vec<Replica>, keeps_voters: bool) {
        let stays =
            |r: &Replica| self.replicas.contains(r) || target.contains(r) || read_replicas.contains(r);
        let leaving = self.members().filter(|r| !stays(r)).collect();
        self.moving = Some(Move { target, leaving, keeps_voters });
        self.read_replicas = read_replicas;
    }
}

/// A partition as it is serialised. `founders` is left out if it equals `replicas`, which halves the size for
/// partitions that never moved and is what earlier versions wrote.
#[derive(Serialize)]
struct SerializeView<'a> {
    group: GroupId,
    replicas: &'a [Replica],
    #[serde(skip_serializing_if = "Option::is_none")]
    founders: Option<&'a [Replica]>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    read_replicas: &'a [Replica],
    #[serde(skip_serializing_if = "Option::is_none")]
    moving: Option<&'a Move>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pinned: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pinned_at_creation: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    recovery: Option<&'a Recovery>,
    #[serde(skip_serializing_if = "Option::is_none")]
    restoring: Option<&'a Restoring>,
}

/// A partition as it is read.
#[derive(Deserialize)]
struct DeserializeView {
    group: GroupId,
    replicas: Vec<Replica>,
    #[serde(default)]
    founders: Vec<Replica>,
    #[serde(default)]
    read_replicas: Vec<Replica>,
    #[serde(default)]
    moving: Option<Move>,
    #[serde(default)]
    pinned: bool,
    #[serde(default)]
    pinned_at_creation: bool,
    #[serde(default)]
    recovery: Option<Recovery>,
    #[serde(default)]
    restoring: Option<Restoring>,
}

impl Serialize for Partition {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        SerializeView {
            group: self.group,
            replicas: &self.replicas,
            founders: (self.founders != self.replicas).then_some(&self.founders),
            read_replicas: &self.read_replicas,
            moving: self.moving.as_ref(),
            pinned: self.pinned,
            pinned_at_creation: self.pinned_at_creation,
            recovery: self.recovery.as_ref(),
            restoring: self.restoring.as_ref(),
        }
        .serialize(serializer)
    }
}

impl From<DeserializeView> for Partition {
    fn from(read: DeserializeView) -> Self {
        Self {
            group: read.group,
            founders: if read.founders.is_empty() { read.replicas.clone() } else { read.founders },
            replicas: read.replicas,
            read_replicas: read.read_replicas,
            moving: read.moving,
            pinned: read.pinned,
            pinned_at_creation: read.pinned_at_creation,
            recovery: read.recovery,
            restoring: read.restoring,
        }
    }
}
