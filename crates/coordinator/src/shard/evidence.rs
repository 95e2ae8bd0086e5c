//! Notes the requests that events about a group need as evidence.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use tokio::time::Instant;

use super::offsets::Selection;
use super::{Entry, Shard};
use crate::consumer::Fetcher;
use crate::group::{Leave, LeaveResults};
use crate::incidents::{Eviction, EvictionCause};
use crate::recent_fetches::OffsetFetch;
use crate::wire::detached;

impl Shard {
    /// Handles a `LeaveGroup` whose members have exceeded `max.poll.interval.ms`.
    pub fn leave_after_poll_timeout(
        &mut self,
        group: &StrBytes,
        leaving: &[Leave],
    ) -> Result<LeaveResults, ResponseError> {
        let eviction = |leave: &Leave| poll_eviction(self.groups.get(group)?, &leave.member_id);
        let evictions: Vec<_> = leaving.iter().map(eviction).collect();
        let results = self.leave(group, leaving)?;
        let left = evictions.into_iter().zip(&results).filter(|(_, result)| result.is_ok());
        self.memory.incidents.note_evictions(group, left.filter_map(|(eviction, _)| eviction).collect());
        Ok(results)
    }

    /// Consumers name their partitions. A request for all of them comes from a tool, and is not remembered.
    pub(super) fn remember_fetch(&self, group: &StrBytes, by: &Fetcher, selection: &Selection) {
        let (Some(entry), Some(selected)) = (self.groups.get(group), selection) else { return };
        let of_topic = |(topic, partitions): &(StrBytes, Vec<i32>)| {
            let committed =
                |partition: &i32| Some((*partition, entry.offsets.get(topic, *partition)?.offset));
            let offsets: Vec<_> = partitions.iter().filter_map(committed).collect();
            (!offsets.is_empty()).then(|| (detached(topic), offsets))
        };
        let offsets: Vec<_> = selected.iter().filter_map(of_topic).collect();
        if !offsets.is_empty() {
            let (group, client_id) = (entry.group.id().clone(), by.client_id.clone());
            self.memory.fetches.lock().note(OffsetFetch { at: Instant::now(), group, client_id, offsets });
        }
    }
}

fn poll_eviction(entry: &Entry, member: &StrBytes) -> Option<Eviction> {
    match &entry.consumer {
        Some(consumer) => consumer.eviction(member, EvictionCause::Poll),
        None => entry.group.eviction(member, EvictionCause::Poll),
    }
}
