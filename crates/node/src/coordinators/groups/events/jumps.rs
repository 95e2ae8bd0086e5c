//! Finds the group of a consumer whose offset has left the log, and reports the offsets that it then skips.
//!
//! The group is looked up as soon as the consumer gets the error, because its next commit removes the evidence.
//!
//! Must never: name a group if another one fits as well, or report an offset that an operator has set.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::GroupEventKind;
use chronik_coordinator::{Position, PositionMatch};
use chronik_history::group_events::UnreadRange;
use chronik_kafka::OffsetReset;
use chronik_raft::GroupId;
use tokio::time::{Instant, sleep};

use super::GroupWatcher;
use crate::base::tasks::Task;

/// The least time between two lookups.
const LOOKUP_INTERVAL: Duration = Duration::from_millis(200);
/// A consumer that continues later than this after its error is not followed.
const MAX_AGE: Duration = Duration::from_mins(10);
const MAX_FOLLOWED: usize = 20_000;

/// A consumer that has not continued yet.
struct Stranded {
    group: Arc<str>,
    since: Instant,
    /// The log start offset at that time, and the end of the last record before it.
    log_start: i64,
    records_end: i64,
}

/// By connection, partition and the offset that was out of range.
type Followed = BTreeMap<(SocketAddr, GroupId, i64), Stranded>;

impl GroupWatcher {
    pub(super) async fn follow_jumps(self: Arc<Self>, task: Task) {
        let mut followed = Followed::new();
        loop {
            task.succeed();
            let resets = self.clients.resets().next().await;
            followed.retain(|_, stranded| stranded.since.elapsed() < MAX_AGE);
            task.pass(self.examine(resets, &mut followed)).await;
            sleep(LOOKUP_INTERVAL).await;
        }
    }

    async fn examine(&self, resets: Vec<OffsetReset>, followed: &mut Followed) {
        let (context, mut steps, mut positions) = (&self.groups.context, Vec::new(), Vec::new());
        let image = context.metadata.image();
        for OffsetReset { client_id, peer, partition: (topic, partition), from, to } in resets {
            let replica = context.group_of(&topic, partition).and_then(|it| context.partitions.get(it));
            let Some((topic, replica)) = image.topic_by_id(&topic).zip(replica) else { continue };
            let log_start = replica.bounds().0;
            if (0..log_start).contains(&from) {
                let (topic, offset) = (topic.name.clone(), to.unwrap_or(from));
                positions.push(Position { topic, partition, offset, client: Some((client_id, peer.ip())) });
                steps.push(((peer, replica.id(), from), to, log_start, Vec::new()));
            }
        }
        for reader in self.groups.readers(positions.clone()).await {
            let group = Arc::<str>::from(reader.group);
            for at in reader.matches {
                if let Some((.., candidates)) = steps.get_mut(at.index) {
                    candidates.push((group.clone(), at));
                }
            }
        }
        for ((key, to, log_start, candidates), Position { topic, partition, .. }) in
            steps.into_iter().zip(positions)
        {
            let (_, replica, from) = key;
            let Some(to) = to else {
                if let Some(group) =
                    best_candidate(&candidates, from).filter(|_| followed.len() < MAX_FOLLOWED)
                {
                    let records_end = context.deleted_ranges.records_end(replica, log_start);
                    followed.insert(key, Stranded { group, since: Instant::now(), log_start, records_end });
                }
                continue;
            };
            let Some(stranded) = followed.remove(&key) else { continue };
            // The consumer got this offset from its coordinator, so it was set or committed deliberately.
            if to <= from || candidates.iter().any(|(group, at)| *group == stranded.group && at.has_fetched) {
                continue;
            }
            let kept_from = self.first_record(replica, log_start.max(stranded.log_start), to).await;
            if kept_from.is_some() || from < stranded.records_end {
                let range = UnreadRange { topic, partition, offsets: from..to, kept_from };
                self.note_offsets(GroupEventKind::RecordsSkipped, &stranded.group, range);
            }
        }
    }

    /// The offset of the first record from `start` on, if it is before `end`. Only a leader can rule out markers
    /// and aborted records.
    async fn first_record(&self, partition: GroupId, start: i64, end: i64) -> Option<i64> {
        if start >= end {
            return None;
        }
        let unread = self.groups.unread_here(&[(partition, start)]).await;
        let markers = unread.first().map_or(0, |it| it.backlog(None).markers);
        Some(start + markers).filter(|first| *first < end)
    }
}

/// Returns the group with the best evidence for a client at `offset`; `None` if several have the same.
fn best_candidate(candidates: &[(Arc<str>, PositionMatch)], offset: i64) -> Option<Arc<str>> {
    let rank = |at: &PositionMatch| (at.committed <= offset, at.has_fetched, at.is_assigned);
    let best = candidates.iter().map(|(_, at)| rank(at)).max()?;
    let mut groups = candidates.iter().filter(|(_, at)| rank(at) == best).map(|(group, _)| group);
    groups.next().filter(|_| groups.next().is_none()).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_belongs_to_a_group_only_if_no_other_fits_as_well() {
        let candidate = |group: &str, committed, has_fetched, is_assigned| {
            (Arc::from(group), PositionMatch { index: 0, committed, has_fetched, is_assigned })
        };
        let (waiting, continued) =
            (candidate("waiting", 1, true, false), candidate("continued", 900, true, true));
        let best = |candidates: &[_]| best_candidate(candidates, 1).map(|group| group.to_string());
        assert_eq!(best(&[continued.clone(), waiting.clone()]).as_deref(), Some("waiting"));
        assert_eq!(best(&[continued]).as_deref(), Some("continued"));
        assert_eq!(best(&[waiting.clone(), candidate("member", 1, true, true)]).as_deref(), Some("member"));
        assert_eq!(best(&[waiting, candidate("twin", 1, true, false)]), None);
    }
}
