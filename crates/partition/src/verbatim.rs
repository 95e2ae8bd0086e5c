//! Proposes the entries of a link or a restore unchanged, without a round trip between them.
//!
//! An entry is proposed when the one before it is in the leader's log, though perhaps on no disk. Raft commits them
//! in that order, so after any failure the log has the first few of them. The caller continues at its end.
//!
//! Must never: propose an entry unless the log ends at its first offset.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use chronik_util::retry::Backoff;
use futures::StreamExt;
use futures::stream::FuturesOrdered;

use super::accumulator::wait_for_disk;
use super::{AppendError, LivePartition};
use chronik_raft::{Command, Group, ProposeError, Reply};
use chronik_wal::Body;

/// How often the log is checked while openraft has yet to append a proposal.
const LOG_CHECK_INTERVAL: Duration = Duration::from_millis(2);

impl LivePartition {
    /// Appends entries, each with its number of offsets and its batches. Returns once a quorum has them all.
    pub(super) async fn propose_as_is(
        self: &Arc<Self>,
        term: u64,
        first: i64,
        entries: Vec<(u32, Vec<Bytes>)>,
    ) -> Result<(), AppendError> {
        wait_for_disk(self).await;
        let (group, now) = self.ready().await?;
        if now != term {
            return Err(AppendError::NotLeader);
        }
        let mut proposals = tokio::spawn(propose_all(group.clone(), term, first as u64, entries));
        let result = tokio::select! {
            result = &mut proposals => result.unwrap_or(Err(AppendError::NotLeader)),
            () = group.steps_down(term) => {
                // As with the records of producers: the entries may still be committed, and nothing may be
                // appended until the outcome is known.
                self.unsettled.store(true, Ordering::Release);
                let partition = self.clone();
                tokio::spawn(async move {
                    drop(proposals.await);
                    partition.unsettled.store(false, Ordering::Release);
                });
                Err(AppendError::NotLeader)
            }
        };
        result.map_err(|error| if self.broken().is_some() { AppendError::Unavailable } else { error })
    }
}

/// Returns when the outcome of every proposal is known.
async fn propose_all(
    group: Arc<Group>,
    term: u64,
    mut offset: u64,
    entries: Vec<(u32, Vec<Bytes>)>,
) -> Result<(), AppendError> {
    let (group, mut in_flight, mut result) = (&group, FuturesOrdered::new(), Ok(()));
    let ends_at = |offset| group.log().state().end == offset;
    for (count, batches) in entries {
        let mut backoff = Backoff::fixed(LOG_CHECK_INTERVAL);
        while result.is_ok() && !ends_at(offset) {
            // The steady state appends a proposal when it is first polled.
            let appended = async {
                if !ends_at(offset) {
                    backoff.pause().await;
                }
            };
            tokio::select! {
                biased;
                ended = in_flight.next() => result = ended.unwrap_or(Err(AppendError::NotLeader)),
                () = appended => {}
            }
        }
        if result.is_err() {
            break;
        }
        let command = Command { count, base: 0, body: Body::Many(batches.into()) };
        in_flight.push_back(async move {
            match group.propose(term, command).await {
                Ok(Reply::BaseOffset(base)) if base == offset => Ok(()),
                Ok(_) => Err(AppendError::Unavailable),
                Err(ProposeError::NotLeader { .. } | ProposeError::Stopped { .. }) => {
                    Err(AppendError::NotLeader)
                }
            }
        });
        offset += u64::from(count);
    }
    while let Some(ended) = in_flight.next().await {
        result = result.and(ended);
    }
    result
}
