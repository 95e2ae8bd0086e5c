//! A member of a consumer group (the classic protocol): it joins, learns its partitions, commits offsets for them, and now and then
//! leaves or falls silent.

use std::time::Duration;

use bytes::Bytes;
use chronik_checker::history::{Action, Name, Outcome};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    GroupId, HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, SyncGroupRequest,
};
use kafka_protocol::protocol::StrBytes;
use rand::RngExt;

use super::offsets::{call_coordinator, commit_request, text};
use super::operator::PARTITIONS;
use super::session::{Session, name_of};
use crate::activity;
use crate::parts::Part;

const GROUP: &str = "team";
const TOPIC: &str = "topic-0";
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);

/// The version of each API that the member speaks.
const JOIN: i16 = 5;
const SYNC: i16 = 3;
const HEARTBEAT: i16 = 3;
const LEAVE: i16 = 2;
const COMMIT: i16 = 7;

/// What a member knows between two requests.
#[derive(Default)]
struct Standing {
    id: StrBytes,
    generation: i32,
    owned: Vec<i32>,
}

/// Takes part until the run ends.
pub async fn run(mut session: Session) {
    let (mut standing, mut next) = (Standing::default(), 0);
    loop {
        session.rest().await;
        let Some(topic) = session.topic(TOPIC).await else { continue };
        let topic = name_of(&topic);
        if join(&mut session, &mut standing, &topic).await.is_none() {
            continue;
        }
        while heartbeat(&mut session, &standing).await {
            next += 1;
            commit(&mut session, &standing, &topic, next).await;
            match session.random.random_range(0..200) {
                0 => leave(&mut session, &mut standing).await,
                1 => tokio::time::sleep(SESSION_TIMEOUT * 2).await,
                _ => tokio::time::sleep(Duration::from_secs(1)).await,
            }
        }
    }
}

/// Joins the group and learns which partitions are this member's.
async fn join(session: &mut Session, standing: &mut Standing, topic: &Name) -> Option<()> {
    let protocol = JoinGroupRequestProtocol::default().with_name(text("by-hand")).with_metadata(Bytes::new());
    let request = JoinGroupRequest::default()
        .with_group_id(GroupId(text(GROUP)))
        .with_session_timeout_ms(SESSION_TIMEOUT.as_millis() as i32)
        .with_rebalance_timeout_ms(SESSION_TIMEOUT.as_millis() as i32)
        .with_member_id(standing.id.clone())
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![protocol]);
    let joined = call_coordinator(session, GROUP, JOIN, request).await?;
    match ResponseError::try_from_code(joined.error_code) {
        None => standing.id = joined.member_id.clone(),
        Some(ResponseError::MemberIdRequired) => {
            standing.id = joined.member_id;
            return None;
        }
        Some(_) => {
            standing.id = StrBytes::default();
            return None;
        }
    }
    standing.generation = joined.generation_id;
    let request = SyncGroupRequest::default()
        .with_group_id(GroupId(text(GROUP)))
        .with_generation_id(joined.generation_id)
        .with_member_id(joined.member_id.clone())
        .with_assignments(assign(&joined));
    let began = session.now();
    let synced =
        call_coordinator(session, GROUP, SYNC, request).await.filter(|synced| synced.error_code == 0)?;
    standing.owned = synced.assignment.iter().map(|partition| i32::from(*partition)).collect();
    let partitions = standing.owned.iter().map(|partition| (topic.clone(), *partition as u32)).collect();
    let (group, generation) = (GROUP.into(), standing.generation as u64);
    session.note(began, Outcome::Done, Action::LearnAssignment { group, generation, partitions });
    Some(())
}

/// The leader of the group deals out the partitions. What it says about each member is one byte for each of them.
fn assign(joined: &JoinGroupResponse) -> Vec<SyncGroupRequestAssignment> {
    let count = joined.members.len();
    let shares = joined.members.iter().enumerate().map(|(nth, member)| {
        let share = (0..PARTITIONS as u8).filter(|partition| usize::from(*partition) % count == nth);
        SyncGroupRequestAssignment::default()
            .with_member_id(member.member_id.clone())
            .with_assignment(share.collect())
    });
    shares.collect()
}

/// Whether the member may continue.
async fn heartbeat(session: &mut Session, standing: &Standing) -> bool {
    let request = HeartbeatRequest::default()
        .with_group_id(GroupId(text(GROUP)))
        .with_generation_id(standing.generation)
        .with_member_id(standing.id.clone());
    call_coordinator(session, GROUP, HEARTBEAT, request)
        .await
        .is_some_and(|response| response.error_code == 0)
}

async fn leave(session: &mut Session, standing: &mut Standing) {
    let request = LeaveGroupRequest::default()
        .with_group_id(GroupId(text(GROUP)))
        .with_member_id(std::mem::take(&mut standing.id));
    call_coordinator(session, GROUP, LEAVE, request).await;
}

async fn commit(session: &mut Session, standing: &Standing, topic: &Name, offset: i64) {
    let Some(partition) = standing.owned.first().copied() else { return };
    let request = commit_request(GROUP, TOPIC, partition, offset)
        .with_generation_id_or_member_epoch(standing.generation)
        .with_member_id(standing.id.clone());
    let begun = session.begin(Action::CommitOffset {
        group: GROUP.into(),
        generation: Some(standing.generation as u64),
        topic: topic.clone(),
        partition: partition as u32,
        offset: offset as u64,
    });
    let response = call_coordinator(session, GROUP, COMMIT, request).await;
    let is_done = response.is_some_and(|response| response.topics[0].partitions[0].error_code == 0);
    activity::note_if(is_done, Part::ClassicGroups);
    session.end(begun, if is_done { Outcome::Done } else { Outcome::Unknown }, |_| {});
}
