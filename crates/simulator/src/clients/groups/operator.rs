//! The operator, who creates the topic, steers the groups and monitors their offsets.

use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::CoordinatorUnavailable;
use chronik_admin_types::v1::{PauseGroupRequest, ResetOffsetsRequest, ResetTo};
use chronik_checker::history::Outcome;
use chronik_log::BatchBuilder;
use rand::RngExt;
use tokio::time::sleep;
use uuid::Uuid;

use super::model::Pause;
use super::{BACKOFF, Group, PARTITIONS, STRIDE, TOPIC, offsets};
use crate::clients::producer::{SendOutcome, send};
use crate::clients::session::Session;
use crate::clients::table::create;
use crate::commands::Commands;
use crate::system::date_ms;

/// Creates and fills the topic, and returns its id.
pub async fn create_topic(mut session: Session) -> Uuid {
    let mut builder = BatchBuilder::new();
    for _ in 0..STRIDE {
        builder.push(date_ms(), None, None);
    }
    let (batch, mut filled) = (builder.finish().unwrap_or_default(), 0);
    loop {
        match session.topic(TOPIC).await {
            Some(topic) if filled == PARTITIONS => return topic.id,
            Some(topic) => {
                let result = send(&mut session, topic, filled, batch.clone()).await;
                filled += i32::from(matches!(result, SendOutcome::Appended(_)));
            }
            None => create(&mut session, TOPIC, PARTITIONS, &[("retention.ms", "-1")]).await,
        }
        sleep(BACKOFF).await;
    }
}

/// Fetches all offsets, as a lag monitor does.
pub async fn monitor(mut session: Session, group: Arc<Group>) {
    loop {
        sleep(Duration::from_secs(2)).await;
        offsets::fetch(&mut session, &group, None, (0..PARTITIONS).collect()).await;
    }
}

/// Resets, pauses and resumes partitions in every phase with changes.
pub async fn steer(mut session: Session, group: Arc<Group>) {
    for offset in 1..STRIDE {
        sleep(Duration::from_millis(session.random.random_range(0..8_000))).await;
        while !group.phase().has_changes {
            sleep(BACKOFF).await;
        }
        let index = session.random.random_range(0..PARTITIONS);
        let runs = group.model.lock().partition(index).pause == Pause::Off;
        if session.random.random_bool(if runs { 0.8 } else { 0.3 }) {
            reset(&mut session, &group, index, offset).await;
        } else if pause(&mut session, &group, index, runs).await.is_none() {
            // The request may still be executed, and must not overtake another.
            while group.phase().has_changes {
                sleep(BACKOFF).await;
            }
        }
    }
}

async fn pause(session: &mut Session, group: &Group, index: i32, pauses: bool) -> Option<()> {
    let ((_, endpoint, _), id) = (session.connect(None)?, group.id.to_owned());
    let (topics, partitions) = (Some(vec![TOPIC.to_owned()]), Some(vec![index]));
    let request = PauseGroupRequest { topics, partitions, ..PauseGroupRequest::default() };
    session.trace(format_args!("pauses partition {index}: {pauses}"));
    group.model.lock().partition(index).pause = Pause::Unknown;
    session.call(&endpoint, async move |node| node.pause_group(id, request, pauses).await).await?.ok()?;
    group.model.lock().partition(index).pause = if pauses { Pause::On } else { Pause::Off };
    Some(())
}

async fn reset(session: &mut Session, group: &Group, index: i32, offset: i64) {
    let Some((_, endpoint, _)) = session.connect(None) else { return };
    let (id, topics, partitions) = (group.id.to_owned(), Some(vec![TOPIC.to_owned()]), Some(vec![index]));
    let request =
        ResetOffsetsRequest { topics, partitions, to: ResetTo::Offset(offset), dry_run: false, reason: None };
    let write = group.model.lock().partition(index).offset.begin(offset, session.now());
    let reset = group.model.lock().partition(index).reset.begin(offset, session.now());
    let outcome =
        match session.call(&endpoint, async move |node| node.reset_live_offsets(id, request).await).await {
            Some(Ok(_)) => Outcome::Done,
            Some(Err(problem)) if problem.code != CoordinatorUnavailable => Outcome::Refused,
            _ => Outcome::Unknown,
        };
    session.trace(format_args!("resets partition {index} to {offset}: {outcome:?}"));
    let mut model = group.model.lock();
    model.resets += u64::from(outcome == Outcome::Done);
    model.partition(index).offset.end(write, outcome, session.now());
    model.partition(index).reset.end(reset, outcome, session.now());
}
