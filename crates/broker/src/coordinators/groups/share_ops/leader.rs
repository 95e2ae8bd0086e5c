//! What a partition's leader reports about a share group, and the changes that it makes for operators.
//!
//! Must never: wake an idle partition for a status, or report a change that is not committed.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;

use chronik_cluster::calls::Timeouts;
use chronik_cluster::now_ms;
use chronik_common::admin::v1::{DiscardFilter, InFlightRecords, InFlightState, SharePartition};
use chronik_log::share::{Cause, DeliveryState, Discarded, InFlight, ShareView};
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use futures::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::ranges::{self, discard_cause};
use crate::coordinators::groups::ConsumerGroups;
use crate::coordinators::groups::bounds::raft_group;
use crate::coordinators::groups::queries::{GroupQuery, GroupReply};
use crate::data::group_config::{auto_offset, share_settings};

/// The most share partitions in [`QuietTimes`].
const MAX_QUIET: usize = 20_000;

/// A request about one group in one partition.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ShareTask {
    /// Identifies the reply.
    index: usize,
    partition: GroupId,
    group: String,
    action: Action,
}

impl ShareTask {
    pub(crate) fn is_read(&self) -> bool {
        use Action::{Discarded, Redeliver, Skip, Status};
        matches!(
            self.action,
            Status(_) | Discarded(_) | Redeliver { dry_run: true, .. } | Skip { dry_run: true, .. }
        )
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Action {
    /// Report the status, with up to this many ranges in flight.
    Status(usize),
    Discarded(DiscardFilter),
    Redeliver {
        filter: DiscardFilter,
        dry_run: bool,
    },
    Pause(bool),
    Skip {
        offsets: Range<i64>,
        dry_run: bool,
    },
    /// Set the start offset.
    Reset(i64),
}

/// The result of a [`ShareTask`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ShareReply {
    Status(Box<ShareStatus>),
    Discarded {
        ranges: Vec<Discarded>,
        log_start: i64,
        unlisted: u64,
    },
    Redelivered {
        records: u64,
        offsets: String,
        deleted: u64,
        deferred: u64,
        #[serde(default)]
        unlisted: u64,
    },
    Skipped(u64),
    Changed,
}

/// The status of a group in a partition.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ShareStatus {
    /// `None` before the group's first fetch.
    pub(super) start_offset: Option<i64>,
    /// Where the first fetch would begin, if that is before the end of the log.
    #[serde(default)]
    pub(super) auto_offset: Option<i64>,
    #[serde(default)]
    pub(super) window_start: Option<i64>,
    /// The records that wait for a retry.
    #[serde(default)]
    pub(super) delayed: u64,
    pub(super) lag: Option<i64>,
    /// The start offset has not moved since this time.
    pub(super) since_ms: Option<i64>,
    /// The caller fills in the topic and the number.
    pub(super) partition: SharePartition,
}

/// For share partitions with a backlog, the revision of their state and when this node first saw it. The state has
/// no time of its own, so this is the only evidence that a group without deliveries is not advancing.
#[derive(Default)]
pub(crate) struct QuietTimes(Mutex<HashMap<(GroupId, String), (u64, i64)>>);

impl QuietTimes {
    fn since_ms(&self, partition: GroupId, group: &str, revision: u64, now_ms: i64) -> i64 {
        let mut times = self.0.lock();
        if times.len() >= MAX_QUIET {
            times.clear();
        }
        let entry = times.entry((partition, group.to_owned())).or_insert((revision, now_ms));
        if entry.0 != revision {
            *entry = (revision, now_ms);
        }
        entry.1
    }
}

impl ConsumerGroups {
    /// Sends each group, topic, partition and action to its leader. Returns the replies in order; `None` where the
    /// leader did not confirm.
    pub(super) async fn at_leaders(
        &self,
        actions: Vec<(&str, &str, i32, Action)>,
        timeouts: Timeouts,
    ) -> Vec<Option<ShareReply>> {
        let image = self.context.metadata.image();
        let groups: BTreeMap<usize, _> = (0..)
            .zip(&actions)
            .filter_map(|(index, (_, topic, partition, _))| {
                Some((index, raft_group(&image, topic, *partition)?))
            })
            .collect();
        let task = |index: usize| {
            let (group, .., action) = &actions[index];
            ShareTask { index, partition: groups[&index], group: (*group).to_owned(), action: action.clone() }
        };
        let request = |led: Vec<usize>| GroupQuery::Share(led.into_iter().map(task).collect());
        let results = |_, _, reply| if let GroupReply::Share(results) = reply { results } else { Vec::new() };
        let (mut replies, _unconfirmed) =
            self.context.caller.call_leaders(&groups, timeouts, request, results).await.split();
        (0..actions.len()).map(|index| replies.remove(&index)).collect()
    }

    pub(in crate::coordinators::groups) async fn share_tasks_here(
        &self,
        tasks: Vec<ShareTask>,
    ) -> Vec<(usize, ShareReply)> {
        let each =
            tasks.into_iter().map(|task| async move { Some((task.index, self.share_task(task).await?)) });
        join_all(each).await.into_iter().flatten().collect()
    }

    async fn share_task(
        &self,
        ShareTask { partition: id, group, action, .. }: ShareTask,
    ) -> Option<ShareReply> {
        let partition = match action {
            Action::Status(_) => self.context.partitions.get(id).filter(|it| it.ready_term().is_some())?,
            _ => self.context.confirmed_leader(id).await?,
        };
        let settings = share_settings(&self.context.config, &self.context.metadata.image(), &group);
        let view = partition.share_view(&group, settings.max_record_locks);
        let log_start = view.as_ref().map_or(0, |view| view.log.start);
        let select =
            |filter| ranges::select(view.iter().flat_map(|view| view.state.discarded()), &filter, log_start);
        Some(match action {
            Action::Status(most) => {
                let mut status = view.map(|view| self.status(id, &group, &view, most)).unwrap_or_default();
                if status.start_offset.is_none() {
                    let end = partition.bounds().1;
                    let offset = partition.auto_offset(auto_offset(settings.offset_reset)).await.ok()?;
                    status.auto_offset = (offset < end).then_some(offset);
                }
                ShareReply::Status(Box::new(status))
            }
            Action::Discarded(filter) => {
                let ranges = select(filter);
                ShareReply::Discarded {
                    ranges,
                    log_start,
                    unlisted: view.map_or(0, |view| view.state.unlisted()),
                }
            }
            Action::Redeliver { filter, dry_run } => {
                let selected = select(filter.clone());
                let unlisted =
                    view.as_ref().map_or(0, |view| ranges::unlisted(&view.state, &filter, &selected));
                redeliver(&partition, &group, selected, unlisted, log_start, dry_run).await?
            }
            Action::Pause(pauses) => {
                partition.pause_share(&group, pauses).await.map(|()| ShareReply::Changed).ok()?
            }
            Action::Skip { offsets, dry_run: true } => {
                ShareReply::Skipped(view?.state.lag(offsets)?.unsigned_abs())
            }
            Action::Skip { offsets, dry_run: false } => {
                ShareReply::Skipped(ranges::count(&partition.skip_share(&group, offsets).await.ok()?))
            }
            Action::Reset(offset) => {
                partition.reset_share(&group, offset, None).await.map(|()| ShareReply::Changed).ok()?
            }
        })
    }

    fn status(&self, id: GroupId, group: &str, view: &ShareView, max_ranges: usize) -> ShareStatus {
        let (state, now_ms) = (&view.state, now_ms());
        let lag = state.lag(view.log.clone());
        let quiet_since =
            (lag > Some(0)).then(|| self.quiet_times.since_ms(id, group, state.revision(), now_ms));
        let stalled_since = view.stalled_for.map(|time| now_ms - time.as_millis() as i64);
        let count =
            |state| ranges::count(view.in_flight.iter().filter(|it| it.state == state).map(|it| &it.offsets));
        let archiving = count(DeliveryState::Archiving);
        let totals =
            Cause::ALL.map(|cause| (discard_cause(cause).name().to_owned(), state.discarded_total(cause)));
        let partition = SharePartition {
            paused: state.is_paused(),
            window_full: view.is_window_full,
            acquired: count(DeliveryState::Acquired),
            archiving,
            in_flight: view.in_flight.iter().take(max_ranges).map(in_flight).collect(),
            in_flight_omitted: view.in_flight.len().saturating_sub(max_ranges) as u64,
            discarded: ranges::count(state.discarded().map(|range| &range.offsets)),
            last_discarded_ms: state.discarded().map(|range| range.at_ms).max(),
            discarded_total: totals.into(),
            dead_letter_error: self.dead_letter_errors.get(id, group).filter(|_| archiving > 0),
            ..SharePartition::default()
        };
        let delayed =
            view.in_flight.iter().filter(|it| it.state == DeliveryState::Available && it.lock_left.is_some());
        ShareStatus {
            start_offset: state.start_offset(),
            lag,
            auto_offset: None,
            window_start: Some(view.window_start),
            delayed: ranges::count(delayed.map(|it| &it.offsets)),
            since_ms: stalled_since.or(quiet_since),
            partition,
        }
    }
}

async fn redeliver(
    partition: &Arc<LivePartition>,
    group: &str,
    selected: Vec<Discarded>,
    unlisted: u64,
    log_start: i64,
    dry_run: bool,
) -> Option<ShareReply> {
    let (deleted, mut offsets): (Vec<_>, Vec<_>) =
        selected.into_iter().map(|range| range.offsets).partition(|range| range.start < log_start);
    let requested = ranges::count(&offsets);
    if !dry_run && requested > 0 {
        offsets.sort_by_key(|range| range.start);
        offsets = partition.redeliver_share(group, &offsets).await.ok()?;
    }
    let records = ranges::count(&offsets);
    Some(ShareReply::Redelivered {
        records,
        offsets: ranges::render(offsets),
        deleted: ranges::count(&deleted),
        deferred: requested.saturating_sub(records),
        unlisted,
    })
}

fn in_flight(range: &InFlight) -> InFlightRecords {
    InFlightRecords {
        first_offset: range.offsets.start,
        last_offset: range.offsets.end - 1,
        state: match range.state {
            DeliveryState::Acquired => InFlightState::Acquired,
            DeliveryState::Archiving => InFlightState::Archiving,
            _ => InFlightState::Available,
        },
        delivery_count: range.delivery_count,
        member_id: range.member.clone(),
        lock_left_ms: range.lock_left.map(|left| left.as_millis() as u64),
    }
}
