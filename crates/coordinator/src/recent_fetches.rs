//! The committed offsets that consumers have fetched in the last minute. A Fetch request names no group, so they are
//! the evidence for which group a client reads.
//!
//! Must never: grow with the number of requests.

use std::collections::VecDeque;
use std::time::Duration;

use kafka_protocol::protocol::StrBytes;
use tokio::time::Instant;

const MAX_AGE: Duration = Duration::from_mins(1);
const MAX_BYTES: usize = 4 << 20;

/// One `OffsetFetch` of one group.
#[derive(Debug)]
pub(crate) struct OffsetFetch {
    pub at: Instant,
    pub group: StrBytes,
    pub client_id: StrBytes,
    /// By topic: partition and offset.
    pub offsets: Vec<(StrBytes, Vec<(i32, i64)>)>,
}

impl OffsetFetch {
    fn bytes(&self) -> usize {
        let topics = self.offsets.iter().map(|(topic, all)| 100 + topic.len() + size_of_val(all.as_slice()));
        200 + self.group.len() + self.client_id.len() + topics.sum::<usize>()
    }
}

/// The fetches of all groups of a node, oldest first.
#[derive(Debug, Default)]
pub(crate) struct RecentFetches {
    fetches: VecDeque<OffsetFetch>,
    bytes: usize,
}

impl RecentFetches {
    pub(crate) fn note(&mut self, fetch: OffsetFetch) {
        self.bytes += fetch.bytes();
        self.fetches.push_back(fetch);
        while let Some(oldest) = self.fetches.front()
            && (self.bytes > MAX_BYTES || oldest.at.elapsed() >= MAX_AGE)
        {
            self.bytes -= oldest.bytes();
            self.fetches.pop_front();
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &OffsetFetch> {
        self.fetches.iter().filter(|fetch| fetch.at.elapsed() < MAX_AGE)
    }
}
