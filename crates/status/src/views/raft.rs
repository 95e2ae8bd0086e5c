//! Views of Raft groups, from the reports of their leaders.

use chronik_admin_types::v1::{Follower, RaftView, partition_named};

use super::partitions::{name, name_of};
use crate::messages::{FollowerReport, RaftGroupReport};
use crate::snapshot::LedGroup;
use crate::{ClusterSnapshot, MergedReport};
use chronik_raft::METADATA_GROUP;

/// The name of the metadata group.
pub const METADATA_NAME: &str = "__metadata";

/// Returns all groups whose leaders answered: the metadata group first, then by topic and number.
pub fn raft_groups(snapshot: &ClusterSnapshot) -> Vec<RaftView> {
    let led = snapshot.groups();
    let mut groups: Vec<(Option<(String, i32)>, RaftView)> = led
        .iter()
        .filter_map(|(group, led)| {
            if *group == METADATA_GROUP {
                return Some((None, raft_view(METADATA_NAME.to_owned(), *led)));
            }
            let (topic, index, _) = snapshot.image.partition(*group)?;
            let view = raft_view(name_of(snapshot, *group)?, *led);
            Some((Some((topic.name.clone(), index)), view))
        })
        .collect();
    groups.sort_by(|a, b| a.0.cmp(&b.0));
    groups.into_iter().map(|(_, view)| view).collect()
}

/// Returns the names of the groups that no leader has reported, in the order of [`raft_groups`].
pub fn unreported_groups(snapshot: &ClusterSnapshot) -> Vec<String> {
    let led = snapshot.groups();
    let mut partitions = Vec::new();
    for topic in snapshot.image.topics() {
        let unreported = (0..).zip(&topic.partitions).filter(|(_, it)| !led.contains_key(&it.group));
        partitions.extend(unreported.map(|(index, _)| (&topic.name, index)));
    }
    partitions.sort_unstable();
    let metadata = (!led.contains_key(&METADATA_GROUP)).then(|| METADATA_NAME.to_owned());
    metadata.into_iter().chain(partitions.into_iter().map(|(topic, index)| name(topic, index))).collect()
}

/// Returns the metadata group, if its leader answered.
pub fn metadata_raft(snapshot: &ClusterSnapshot) -> Option<RaftView> {
    Some(raft_view(METADATA_NAME.to_owned(), snapshot.group(METADATA_GROUP)?))
}

/// Returns the group of that name, if its leader responded.
pub fn raft_group(snapshot: &ClusterSnapshot, group: &str) -> Option<RaftView> {
    if group == METADATA_NAME {
        return metadata_raft(snapshot);
    }
    let (topic, index) = partition_named(group)?;
    let partition = snapshot.image.topic(topic)?.partitions.get(usize::try_from(index).ok()?)?;
    Some(raft_view(name(topic, index), snapshot.group(partition.group)?))
}

/// Whether there is a group of that name, with or without a leader.
pub fn is_group(snapshot: &ClusterSnapshot, name: &str) -> bool {
    let partition = || {
        let (topic, index) = name.rsplit_once('-')?;
        snapshot.image.topic(topic)?.partitions.get(index.parse::<usize>().ok()?)
    };
    name == METADATA_NAME || partition().is_some()
}

pub(super) fn raft_view(name: String, LedGroup { by, group: report }: LedGroup<'_>) -> RaftView {
    let mut followers: Vec<Follower> = report.followers.iter().map(|f| follower(f, report, by)).collect();
    followers.sort_by_key(|f| f.node_id);
    RaftView {
        name,
        group: report.group,
        leader: by.node.node,
        term: report.term,
        first_index: report.first,
        last_index: report.last,
        committed_index: report.committed,
        applied_index: report.applied,
        snapshot_at_ms: report.snapshot_at_ms,
        snapshot_age_ms: report
            .snapshot_at_ms
            .map(|at| u64::try_from(by.node.now_ms.saturating_sub(at)).unwrap_or(0)),
        followers,
    }
}

fn follower(report: &FollowerReport, group: &RaftGroupReport, by: &MergedReport) -> Follower {
    let next = report.matched.map_or(group.first, |m| m + 1);
    Follower {
        node_id: report.node,
        votes: report.votes,
        match_index: report.matched,
        trails_by: (group.last + 1).saturating_sub(next),
        trails_by_bytes: report.lacks_bytes,
        acked_ms: report.acked_at_ms.map(|at| by.ago(at)),
    }
}
