//! The operator of the group.

use std::time::Duration;

use chronik_admin_types::ErrorCode::{self, ClassicGroup, GroupNotEmpty, Leaderless, UnknownGroup};
use chronik_admin_types::v1::{PauseGroupRequest, ResetOffsetsRequest, ResetTo};
use rand::RngExt;

use super::super::operator::PARTITIONS;
use super::super::session::Session;
use super::{GROUP, SharedNotes, TOPIC};
use crate::commands::Commands;

/// The problems after which the group is as it was.
const REJECTIONS: [ErrorCode; 4] = [ClassicGroup, UnknownGroup, Leaderless, GroupNotEmpty];

/// Pauses partitions for a while and sets offsets, until the run ends.
pub async fn steer(mut session: Session, notes: SharedNotes) {
    loop {
        tokio::time::sleep(Duration::from_secs(session.random.random_range(10..60))).await;
        let (partition, pauses) =
            (session.random.random_range(0..PARTITIONS), session.random.random_ratio(1, 3));
        if pauses {
            let (topics, partitions) = (Some(vec![TOPIC.to_owned()]), Some(vec![partition]));
            pause(
                &mut session,
                PauseGroupRequest { topics, partitions, ..PauseGroupRequest::default() },
                true,
            )
            .await;
            tokio::time::sleep(Duration::from_secs(session.random.random_range(0..10))).await;
        }
        reset(&mut session, &notes, partition).await;
        while pauses && !resume(&mut session).await {
            session.rest().await;
        }
    }
}

/// Returns whether nothing is paused any more.
pub async fn resume(session: &mut Session) -> bool {
    pause(session, PauseGroupRequest::default(), false).await
}

/// Returns whether the request was executed or rejected.
async fn pause(session: &mut Session, request: PauseGroupRequest, pauses: bool) -> bool {
    let Some((_, endpoint, _)) = session.connect(None) else { return false };
    let result = session
        .call(&endpoint, async move |node| node.pause_group(GROUP.into(), request, pauses).await)
        .await;
    result.is_some_and(|result| result.err().is_none_or(|problem| REJECTIONS.contains(&problem.code)))
}

/// Moves the group to the end of a partition.
async fn reset(session: &mut Session, notes: &SharedNotes, partition: i32) {
    let Some((_, endpoint, _)) = session.connect(None) else { return };
    let (topics, partitions, index) =
        (Some(vec![TOPIC.to_owned()]), Some(vec![partition]), partition as usize);
    let request =
        ResetOffsetsRequest { topics, partitions, to: ResetTo::Latest, dry_run: false, reason: None };
    notes.lock().resets[index] += 1;
    let result =
        session.call(&endpoint, async move |node| node.reset_live_offsets(GROUP.into(), request).await).await;
    let offset = match result {
        Some(Ok(done)) => done.changes.first().map(|change| change.to),
        Some(Err(problem)) if REJECTIONS.contains(&problem.code) => {
            return notes.lock().resets[index] -= 1;
        }
        _ => None,
    };
    session.trace(format_args!("sets {TOPIC}-{partition} of group {GROUP} to {offset:?}"));
    notes.lock().end_reset(index, offset);
}
