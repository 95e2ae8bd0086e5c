//! Finds the groups that are at certain offsets, at all coordinators.

use chronik_cluster::calls::Timeouts;
use chronik_coordinator::{Position, Reader};

use super::ConsumerGroups;
use super::requests::Readers;

impl ConsumerGroups {
    /// The groups that the positions select, sorted by name. Those of a coordinator that does not respond
    /// are missing.
    pub(super) async fn readers(&self, positions: Vec<Position>) -> Vec<Reader> {
        if positions.is_empty() {
            return Vec::new();
        }
        let request = |led| Readers(led, positions.clone());
        let (found, silent) =
            self.query_coordinators(Timeouts::DEFAULT, request, |it: &Reader| &it.group).await;
        if !silent.is_empty() {
            tracing::debug!(
                partitions = silent.len(),
                "the events of groups without a coordinator are missing"
            );
        }
        let mut readers: Vec<Reader> = found.into_iter().map(|(_, reader)| reader).collect();
        readers.sort_by(|a, b| a.group.cmp(&b.group));
        readers
    }
}
