//! A member of a share group: it sends heartbeats, and keeps a fetcher running for each node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{GroupId, ShareGroupHeartbeatRequest, TopicName};
use kafka_protocol::protocol::StrBytes;
use parking_lot::Mutex;
use rand::RngExt;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::super::session::Session;
use super::fetcher::{Fetcher, Membership};
use super::wire::Wire;
use super::{Group, Partition, SharedNotes, TOPICS};
use crate::network::MachineId;

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(10);
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;

/// Consumes until the notes say to stop, and every fetch has ended.
pub async fn consume(mut session: Session, group: Group, notes: SharedNotes) {
    session.name = format!("{}-{:08x}", group.id(), session.random.random::<u32>()).into();
    let membership = Arc::new(Membership { group, assigned: Mutex::default(), notes });
    let mut fetchers: BTreeMap<MachineId, JoinHandle<()>> = BTreeMap::new();
    let mut epoch = JOIN_EPOCH;
    while !membership.notes.lock().is_stopping {
        if let Ok(Some(assigned)) =
            timeout(HEARTBEAT_TIMEOUT, heartbeat(&mut session, group, &mut epoch)).await
        {
            session.trace(format_args!("is assigned {assigned:?} in epoch {epoch}"));
            *membership.assigned.lock() = assigned;
        }
        fetchers.retain(|_, fetcher| !fetcher.is_finished());
        let endpoints = session.endpoints.lock().clone();
        for (node, endpoint) in endpoints {
            fetchers.entry(node).or_insert_with(|| {
                tokio::spawn(Fetcher::new(session.fork(), membership.clone(), node, endpoint).run())
            });
        }
        sleep(HEARTBEAT_INTERVAL).await;
    }
    futures::future::join_all(fetchers.into_values()).await;
    epoch = LEAVE_EPOCH;
    drop(timeout(HEARTBEAT_TIMEOUT, heartbeat(&mut session, group, &mut epoch)).await);
}

/// Returns the assigned partitions, if the response has an assignment.
async fn heartbeat(session: &mut Session, group: Group, epoch: &mut i32) -> Option<BTreeSet<Partition>> {
    let request = ShareGroupHeartbeatRequest::default()
        .with_group_id(GroupId(group.id().into()))
        .with_member_id(StrBytes::from_string(session.name.to_string()))
        .with_member_epoch(*epoch)
        .with_subscribed_topic_names(Some(TOPICS.map(|name| TopicName(name.into())).into()));
    let response = Wire::to_coordinator(session, group.id()).await?.call(1, &request).await?;
    if let Some(error) = ResponseError::try_from_code(response.error_code) {
        session.trace(format_args!("has a heartbeat of epoch {epoch} refused: {error:?}"));
        if !error.is_retriable() {
            *epoch = JOIN_EPOCH;
        }
        return None;
    }
    *epoch = response.member_epoch;
    let topics = response.assignment?.topic_partitions.into_iter();
    Some(topics.flat_map(|it| it.partitions.into_iter().map(move |index| (it.topic_id, index))).collect())
}
