//! What a partition's leader reports about a share group, and the changes that it makes for operators.
//!
//! Must never: wake an idle partition for a status, or report a change that is not committed.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{DiscardFilter, InFlightRecords, InFlightState, SharePartition};
use chronik_cluster::calls::Timeouts;
use chronik_cluster::now_ms;
use chronik_kafka::backend::ShareSettings;
use chronik_log::gaps::Gaps;
use chronik_log::share::{
    Cause, DeliveryState, Discarded, InFlight, OffsetOutcomes, OffsetRedelivery, ShareView,
};
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use futures::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use strum::VariantArray;
use tokio::time::Instant;

use super::ranges::{self, discard_cause};
use crate::coordinators::groups::ConsumerGroups;
use crate::coordinators::groups::requests::Share;
use crate::data::group_config::{auto_offset, share_policy, share_settings};

/// The most share partitions in [`QuietTimes`].
const MAX_QUIET: usize = 20_000;
/// How long the tasks of one request search for gaps.
const GAP_SCAN_TIMEOUT: Duration = Duration::from_millis(200);
/// A skip lists its records without the gaps between them only up to this number, since each gap adds a range.
const MAX_SKIPPED_GAPS: usize = 500;

/// A request about one group in one partition.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ShareTask {
    /// Identifies the reply.
    index: usize,
    partition: GroupId,
    group: String,
    action: Action,
}

impl ShareTask {
    pub(crate) fn is_read(&self) -> bool {
        use Action::{Discarded, FirstAvailable, Pause, Redeliver, RedeliverOffsets, Reset, Skip, Status};
        match self.action {
            Status(_) | FirstAvailable | Discarded(_) => true,
            Redeliver { dry_run, .. } | RedeliverOffsets { dry_run, .. } | Skip { dry_run, .. } => dry_run,
            Pause(_) | Reset(_) => false,
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Action {
    /// Report the status, with up to this many ranges in flight, and the first range of the window.
    Status(usize),
    Discarded(DiscardFilter),
    Redeliver {
        filter: DiscardFilter,
        dry_run: bool,
    },
    RedeliverOffsets {
        request: OffsetRedelivery,
        dry_run: bool,
    },
    /// Report the first offset that a member could acquire.
    FirstAvailable,
    Pause(bool),
    Skip {
        offsets: Range<i64>,
        /// If present, the offsets outside these ranges stay.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        only: Option<Vec<Range<i64>>>,
        dry_run: bool,
    },
    /// Set the start offset.
    Reset(i64),
}

/// The result of a [`ShareTask`].
#[derive(Debug, Serialize, Deserialize)]
pub enum ShareReply {
    /// The group's progress in the partition.
    Status(Box<ShareStatus>),
    /// The discarded records that the filter selects.
    Discarded {
        /// Their ranges of offsets.
        ranges: Vec<Discarded>,
        /// The log start offset. Earlier records cannot be delivered again.
        log_start: i64,
        /// The number of discarded records that newer ones have displaced from the list.
        unlisted: u64,
    },
    /// The result of a redelivery by filter.
    Redelivered {
        /// The number of records that are available to the group again.
        records: u64,
        /// The first of their ranges, such as `7, 12-15`.
        offsets: String,
        /// The number of selected records that are no longer in the log.
        deleted: u64,
        /// The number of selected records that stay discarded because too many others wait for redelivery.
        deferred: u64,
        /// The number of records that are displaced from the list, and that the filter may select.
        unlisted: u64,
    },
    /// The outcomes of a redelivery by offset.
    OffsetsRedelivered(OffsetOutcomes),
    /// The first offset that a member could acquire, if any.
    FirstAvailable(Option<i64>),
    /// The number of records that were skipped; for a dry run, that would be.
    Skipped(u64),
    /// A pause, a resumption or a reset has taken effect.
    Changed,
}

/// The status of a group in a partition.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ShareStatus {
    /// `None` before the group's first fetch.
    pub(super) start_offset: Option<i64>,
    /// Where the first fetch would begin, if that is before the end of the log.
    pub(super) auto_offset: Option<i64>,
    pub(super) window_start: Option<i64>,
    /// The records that wait for a retry.
    pub(super) delayed: u64,
    pub(super) lag: Option<i64>,
    /// The unfinished offsets that `lag` omits because they have no record.
    pub(super) gaps: i64,
    /// The finished records after the start offset.
    pub(super) finished: u64,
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
            .filter_map(|(index, (_, topic, partition, _))| Some((index, image.group_of(topic, *partition)?)))
            .collect();
        let task = |index: usize| {
            let (group, .., action) = &actions[index];
            ShareTask { index, partition: groups[&index], group: (*group).to_owned(), action: action.clone() }
        };
        let request = |led: Vec<usize>| Share(led.into_iter().map(task).collect());
        let (mut replies, _unconfirmed) =
            self.query_leaders(&groups, timeouts, request, |_, results| results).await.split();
        (0..actions.len()).map(|index| replies.remove(&index)).collect()
    }

    pub(crate) async fn share_tasks_here(&self, tasks: Vec<ShareTask>) -> Vec<(usize, ShareReply)> {
        let deadline = Instant::now() + GAP_SCAN_TIMEOUT;
        let each = tasks
            .into_iter()
            .map(|task| async move { Some((task.index, self.share_task(task, deadline).await?)) });
        join_all(each).await.into_iter().flatten().collect()
    }

    /// The search for gaps ends at `deadline`.
    async fn share_task(
        &self,
        ShareTask { partition: id, group, action, .. }: ShareTask,
        deadline: Instant,
    ) -> Option<ShareReply> {
        let partition = match action {
            Action::Status(_) | Action::FirstAvailable => self.context.partitions.ready_leader(id)?,
            _ => self.context.confirmed_leader(id).await?,
        };
        let settings = share_settings(&self.context.config, &self.context.metadata.image(), &group);
        let share = LedShare { partition, group, settings, deadline };
        let LedShare { partition, group, settings, .. } = &share;
        Some(match action {
            Action::Status(most) => ShareReply::Status(Box::new(self.counted_status(&share, most).await?)),
            Action::FirstAvailable => {
                ShareReply::FirstAvailable(partition.first_available(group, share_policy(settings)))
            }
            Action::Discarded(filter) => {
                let (state, log_start) = share.view().map_or_default(|it| (it.state, it.log.start));
                let ranges = ranges::select(state.discarded(), &filter, log_start);
                ShareReply::Discarded { ranges, log_start, unlisted: state.unlisted() }
            }
            Action::Redeliver { filter, dry_run } => share.redeliver(&filter, dry_run).await?,
            Action::RedeliverOffsets { request, dry_run } => {
                share.redeliver_offsets(&request, dry_run).await?
            }
            Action::Pause(pauses) => {
                partition.pause_share(group, pauses).await.map(|()| ShareReply::Changed).ok()?
            }
            Action::Skip { offsets, only, dry_run } => {
                ShareReply::Skipped(share.skip(&ranges::restrict(offsets, only), dry_run).await?)
            }
            Action::Reset(offset) => {
                partition.reset_share(group, offset, None).await.map(|()| ShareReply::Changed).ok()?
            }
        })
    }

    /// The status, with a backlog that counts records instead of offsets.
    async fn counted_status(&self, share: &LedShare, max_ranges: usize) -> Option<ShareStatus> {
        let LedShare { partition, group, settings, .. } = share;
        let view = share.view();
        let mut status =
            view.as_ref().map_or_default(|view| self.status(partition.id(), group, view, max_ranges));
        let (unfinished, end): (Vec<_>, _) =
            if let Some(view) = view.filter(|_| status.start_offset.is_some()) {
                (view.state.unfinished(view.log.clone()).collect(), view.log.end)
            } else {
                let end = partition.bounds().1;
                let offset = partition.auto_offset(auto_offset(settings.offset_reset)).await.ok()?;
                status.auto_offset = (offset < end).then_some(offset);
                (status.auto_offset.map(|offset| offset..end).into_iter().collect(), end)
            };
        let Some(first) = unfinished.first() else { return Some(status) };
        let span = first.start..end;
        let span = std::slice::from_ref(&span);
        let (lag, all) = share.with_gaps(span, |gaps| (gaps.records(&unfinished), gaps.records(span))).await;
        (status.lag, status.finished) = (Some(lag), (all - lag).unsigned_abs());
        status.gaps = ranges::count(&unfinished) as i64 - lag;
        Some(status)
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
        let totals = Cause::VARIANTS
            .iter()
            .map(|&cause| (discard_cause(cause).name().to_owned(), state.discarded_total(cause)));
        let (oldest, others) = view.in_flight.split_at(max_ranges.min(view.in_flight.len()));
        let first_of_window = others.iter().find(|it| it.offsets.contains(&view.window_start));
        let shown: Vec<_> = oldest.iter().chain(first_of_window).map(in_flight).collect();
        let partition = SharePartition {
            paused: state.is_paused(),
            window_full: view.is_window_full,
            acquired: count(DeliveryState::Acquired),
            archiving,
            in_flight_omitted: (view.in_flight.len() - shown.len()) as u64,
            in_flight: shown,
            discarded: ranges::count(state.discarded().map(|range| &range.offsets)),
            last_discarded_ms: state.discarded().map(|range| range.at_ms).max(),
            discarded_total: totals.collect(),
            dead_letter_error: self.dead_letter_errors.get(id, group).filter(|_| archiving > 0),
            ..SharePartition::default()
        };
        let delayed =
            view.in_flight.iter().filter(|it| it.state == DeliveryState::Available && it.lock_left.is_some());
        ShareStatus {
            start_offset: state.start_offset(),
            lag,
            window_start: Some(view.window_start),
            delayed: ranges::count(delayed.map(|it| &it.offsets)),
            since_ms: stalled_since.or(quiet_since),
            partition,
            ..ShareStatus::default()
        }
    }
}

/// A share group in a partition that this node leads.
pub(super) struct LedShare {
    pub(super) partition: Arc<LivePartition>,
    pub(super) group: String,
    settings: ShareSettings,
    deadline: Instant,
}

impl LedShare {
    pub(super) fn view(&self) -> Option<ShareView> {
        self.partition.share_view(&self.group, self.settings.max_record_locks)
    }

    /// See [`LivePartition::with_gaps`].
    pub(super) async fn with_gaps<T>(&self, ranges: &[Range<i64>], query: impl FnOnce(&Gaps) -> T) -> T {
        self.partition.with_gaps(ranges, self.settings.read_committed, self.deadline, query).await
    }

    pub(super) async fn count_records(&self, ranges: &[Range<i64>]) -> u64 {
        self.with_gaps(ranges, |gaps| gaps.records(ranges).unsigned_abs()).await
    }

    async fn skip(&self, ranges: &[Range<i64>], dry_run: bool) -> Option<u64> {
        let view = self.view().filter(|view| view.state.start_offset().is_some())?;
        let unfinished: Vec<_> =
            ranges.iter().flat_map(|offsets| view.state.unfinished(offsets.clone())).collect();
        if dry_run {
            return Some(self.count_records(&unfinished).await);
        }
        let within = |gaps: &Gaps| ranges.iter().flat_map(|offsets| gaps.within(offsets.clone())).collect();
        let gaps: Vec<_> = self.with_gaps(&unfinished, within).await;
        let omitted = if gaps.len() <= MAX_SKIPPED_GAPS { &gaps[..] } else { &[] };
        let skipped = self.partition.skip_share(&self.group, ranges, omitted).await.ok()?;
        Some(self.count_records(&skipped).await)
    }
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
