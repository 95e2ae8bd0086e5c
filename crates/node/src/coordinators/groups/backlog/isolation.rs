//! Finds the isolation levels of groups: a share group's in its settings, and another group's in the connections of its
//! consumers, on all nodes.
//!
//! Must never: derive a level from connections while a running node has not reported its own.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use chronik_admin_types::v1::IsolationLevel;
use chronik_coordinator::GroupReport;
use chronik_status::consumers::{LastMembers, ReadersByClient};
use chronik_vitals::{ConsumerSelection, PartitionId};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::coordinators::groups::ConsumerGroups;
use crate::data::group_config::share_settings;

/// How long lags use a level, or the lack of one, before the nodes are queried again.
const MAX_AGE: Duration = Duration::from_secs(5);

/// The levels that are known, by group.
pub(crate) type IsolationLevels = HashMap<String, IsolationLevel>;

/// The results of recent searches, by group.
#[derive(Default)]
pub(crate) struct RecentLevels(Mutex<HashMap<String, (Instant, Option<IsolationLevel>)>>);

impl ConsumerGroups {
    /// Finds the levels of these groups.
    pub(crate) async fn isolation_levels(&self, groups: Vec<&GroupReport>) -> IsolationLevels {
        let (shares, others): (Vec<_>, Vec<_>) = groups.into_iter().partition(|it| it.is_share_group);
        let mut levels =
            if others.is_empty() { HashMap::new() } else { self.levels_of_consumers(&others).await };
        let image = self.context.metadata.image();
        for GroupReport { group, .. } in shares {
            let read_committed = share_settings(&self.context.config, &image, group).read_committed;
            let level =
                if read_committed { IsolationLevel::ReadCommitted } else { IsolationLevel::ReadUncommitted };
            levels.insert(group.clone(), level);
        }
        levels
    }

    /// Like [`Self::isolation_levels`], for callers that poll.
    pub(crate) async fn recent_isolation_levels(&self, groups: Vec<&GroupReport>) -> IsolationLevels {
        let (mut levels, mut missing) = (HashMap::new(), Vec::new());
        {
            let mut recent = self.recent_levels.0.lock();
            recent.retain(|_, (at, _)| at.elapsed() < MAX_AGE);
            for report in groups {
                match recent.get(&report.group).filter(|_| !report.is_share_group) {
                    Some((_, level)) => levels.extend(level.map(|level| (report.group.clone(), level))),
                    None => missing.push(report),
                }
            }
        }
        let (found, now) = (self.isolation_levels(missing.clone()).await, Instant::now());
        let results = missing.iter().map(|it| (it.group.clone(), (now, found.get(&it.group).copied())));
        self.recent_levels.0.lock().extend(results);
        levels.extend(found);
        levels
    }

    async fn levels_of_consumers(&self, groups: &[&GroupReport]) -> IsolationLevels {
        let image = self.context.metadata.image();
        let offsets_of = |report: &&GroupReport| -> BTreeMap<PartitionId, i64> {
            let offsets = report.offsets.iter();
            offsets
                .filter_map(|(topic, index, offset)| Some(((image.topic(topic)?.id, *index), *offset)))
                .collect()
        };
        let offsets: Vec<_> = groups.iter().map(offsets_of).collect();
        // An earlier coordinator still has the connections of consumers that had stopped before the group moved.
        let (members, has_all_members) = self.fetch_positions(ConsumerSelection::Members).await;
        let last_members = LastMembers::new(groups.iter().map(|report| report.group.as_str()), &members);
        let selection = last_members.readers(offsets.iter().flat_map(BTreeMap::keys).copied().collect());
        let Some(selection) = selection.filter(|_| has_all_members) else { return HashMap::new() };
        let (readers, true) = self.fetch_positions(selection).await else { return HashMap::new() };
        let readers = ReadersByClient::new(&readers);
        let levels = groups.iter().zip(&offsets).filter_map(|(GroupReport { group, .. }, committed)| {
            Some((group.clone(), last_members.isolation_level(group, committed, &readers)?))
        });
        levels.collect()
    }
}
