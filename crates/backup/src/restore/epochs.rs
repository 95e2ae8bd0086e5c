//! Keeps the leader epochs of restored partitions above those of their originals, for clients that keep
//! running. The rule is that of [links](chronik_link::epochs).

use chronik_archive::search::Search;
use chronik_link::epochs;
use chronik_log::epochs::leader_epoch;
use futures::{StreamExt, stream};

use super::records::LedPartition;
use crate::Archive;

/// How many partitions hold an election at the same time.
const AT_ONCE: usize = 64;

impl Archive {
    /// Raises the leader epochs that are too low. That ends the terms of these partitions.
    pub(crate) async fn raise_leader_epochs(&self, search: &Search, led: &[LedPartition]) {
        let raise = async |LedPartition { partition, term, from, .. }: &LedPartition| {
            let original = leader_epoch(search.bounds(from.topic, from.partition).term());
            if let Some(epoch) = epochs::required(*term, original) {
                partition.raise_leader_epoch(epoch).await;
            }
        };
        stream::iter(led).for_each_concurrent(AT_ONCE, raise).await;
    }
}
