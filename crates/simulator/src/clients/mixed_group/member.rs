//! A member of the group. It commits the next offset of its partitions after every heartbeat.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::{BufMut, Bytes};
use chronik_coordinator::records::assigned_partitions;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, GroupId, HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest,
    SyncGroupRequest, TopicName,
};
use kafka_protocol::protocol::StrBytes;
use rand::RngExt;
use uuid::Uuid;

use super::super::offsets::{call_coordinator, commit_request, fetch_request, text};
use super::super::operator::PARTITIONS;
use super::super::session::Session;
use super::{GROUP, SharedNotes, TOPIC, Tenure};

/// The session timeout of classic members, and the rebalance timeout of all. Longer than a client waits for a response.
const TIMEOUT_MS: i32 = 45_000;
const INTERVAL: Duration = Duration::from_secs(2);

struct Member {
    session: Session,
    notes: SharedNotes,
    is_classic: bool,
    topic_id: Uuid,
    id: StrBytes,
    epoch: i32,
    /// Whether a classic member has to join, or another one has to send all fields.
    must_resend: bool,
    assigned: BTreeMap<i32, Assigned>,
    /// [`Notes::resets`](super::Notes::resets) when the current request was sent.
    resets: [u64; PARTITIONS as usize],
}

#[derive(Clone, Copy)]
struct Assigned {
    /// The operator's resets of the partition before the request that returned it.
    resets: u64,
    /// The index of the tenure and the position, once the offset is fetched.
    reading: Option<(usize, i64)>,
}

/// Takes part until the run ends. Now and then the member restarts, maybe with the other protocol, or falls silent.
pub async fn run(session: Session, notes: SharedNotes) {
    let mut member = Member::new(session, notes).await;
    loop {
        // Two thirds are classic, so that the group often has no others.
        let is_classic = member.session.random.random_ratio(2, 3);
        member.restart(is_classic);
        for _ in 0..member.session.random.random_range(1..60) {
            member.poll().await;
        }
        match member.session.random.random_range(0..10) {
            0 => {}
            1 => {
                tokio::time::sleep(Duration::from_mins(1)).await;
                member.commit().await;
            }
            _ => member.leave().await,
        }
    }
}

/// Takes part with one protocol, and never leaves.
pub async fn stay(session: Session, notes: SharedNotes, is_classic: bool) {
    let mut member = Member::new(session, notes).await;
    member.restart(is_classic);
    loop {
        member.poll().await;
    }
}

/// Returns `Err(None)` if there was no response.
fn checked<T>(response: Option<T>, code: impl Fn(&T) -> i16) -> Result<T, Option<ResponseError>> {
    let response = response.ok_or(None)?;
    ResponseError::try_from_code(code(&response)).map_or(Ok(response), |error| Err(Some(error)))
}

/// Encodes a subscription to the topic, or an assignment of these partitions.
fn embedded(partitions: Option<Vec<i32>>) -> Bytes {
    let mut bytes = vec![0, 0, 0, 0, 0, 1, 0, TOPIC.len() as u8];
    bytes.put_slice(TOPIC.as_bytes());
    if let Some(partitions) = partitions {
        bytes.put_i32(partitions.len() as i32);
        bytes.extend(partitions.into_iter().flat_map(i32::to_be_bytes));
    }
    bytes.put_i32(-1);
    bytes.into()
}

impl Member {
    async fn new(mut session: Session, notes: SharedNotes) -> Self {
        loop {
            if let Some(topic) = session.topic(TOPIC).await {
                let (id, assigned, resets) = Default::default();
                return Self {
                    session,
                    notes,
                    is_classic: false,
                    topic_id: topic.id,
                    id,
                    epoch: 0,
                    must_resend: true,
                    assigned,
                    resets,
                };
            }
            session.rest().await;
        }
    }

    fn restart(&mut self, is_classic: bool) {
        self.id = if is_classic {
            StrBytes::default()
        } else {
            text(&format!("{:x}", self.session.random.random::<u64>()))
        };
        (self.is_classic, self.epoch, self.must_resend) = (is_classic, 0, true);
        self.assigned.clear();
    }

    async fn poll(&mut self) {
        self.resets = self.notes.lock().resets;
        let result = match (self.is_classic, self.must_resend) {
            (false, _) => self.consumer_heartbeat().await,
            (true, true) => self.join().await,
            (true, false) => self.classic_heartbeat().await,
        };
        if let Err(error) = result {
            self.session.trace(format_args!("of group {GROUP} gets {error:?}"));
            self.must_resend = true;
            match error {
                // Not all nodes are upgraded.
                Some(ResponseError::UnsupportedVersion) => self.restart(true),
                Some(
                    ResponseError::UnknownMemberId
                    | ResponseError::FencedMemberEpoch
                    | ResponseError::GroupIdNotFound,
                ) => {
                    let id = self.id.clone();
                    self.restart(self.is_classic);
                    if !self.is_classic {
                        self.id = id;
                    }
                }
                _ => {}
            }
        }
        self.fetch().await;
        self.commit().await;
        tokio::time::sleep(if self.must_resend { INTERVAL / 4 } else { INTERVAL }).await;
    }

    fn assign(&mut self, partitions: &[i32]) {
        self.session.trace(format_args!("of group {GROUP} has {partitions:?} in epoch {}", self.epoch));
        let new = |partition: i32| Assigned { resets: self.resets[partition as usize], reading: None };
        self.assigned =
            partitions.iter().map(|p| (*p, self.assigned.get(p).copied().unwrap_or(new(*p)))).collect();
    }

    async fn consumer_heartbeat(&mut self) -> Result<(), Option<ResponseError>> {
        let mut request = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(GroupId(text(GROUP)))
            .with_member_id(self.id.clone())
            .with_member_epoch(self.epoch);
        if self.must_resend {
            let owned = TopicPartitions::default()
                .with_topic_id(self.topic_id)
                .with_partitions(self.assigned.keys().copied().collect());
            request.rebalance_timeout_ms = TIMEOUT_MS;
            request.subscribed_topic_names = Some(vec![TopicName(text(TOPIC))]);
            request.topic_partitions = Some(if self.assigned.is_empty() { Vec::new() } else { vec![owned] });
        }
        let response =
            checked(call_coordinator(&mut self.session, GROUP, 1, request).await, |r| r.error_code)?;
        (self.epoch, self.must_resend) = (response.member_epoch, false);
        if let Some(assignment) = response.assignment {
            let partitions: Vec<i32> =
                assignment.topic_partitions.into_iter().flat_map(|topic| topic.partitions).collect();
            self.must_resend = !self.assigned.keys().eq(&partitions);
            self.assign(&partitions);
        }
        Ok(())
    }

    /// Gives up all partitions, joins, and learns the new ones.
    async fn join(&mut self) -> Result<(), Option<ResponseError>> {
        self.assigned.clear();
        let protocol =
            JoinGroupRequestProtocol::default().with_name(text("roundrobin")).with_metadata(embedded(None));
        let request = JoinGroupRequest::default()
            .with_group_id(GroupId(text(GROUP)))
            .with_session_timeout_ms(TIMEOUT_MS)
            .with_rebalance_timeout_ms(TIMEOUT_MS)
            .with_member_id(self.id.clone())
            .with_protocol_type(text("consumer"))
            .with_protocols(vec![protocol]);
        let joined = call_coordinator(&mut self.session, GROUP, 5, request).await;
        if let Some(joined) =
            joined.as_ref().filter(|r| r.error_code == ResponseError::MemberIdRequired.code())
        {
            self.id = joined.member_id.clone();
        }
        let joined = checked(joined, |r| r.error_code)?;
        self.epoch = joined.generation_id;
        let shares = joined.members.iter().enumerate().map(|(rank, member)| {
            let share =
                (0..PARTITIONS).filter(|partition| *partition as usize % joined.members.len() == rank);
            SyncGroupRequestAssignment::default()
                .with_member_id(member.member_id.clone())
                .with_assignment(embedded(Some(share.collect())))
        });
        let request = SyncGroupRequest::default()
            .with_group_id(GroupId(text(GROUP)))
            .with_generation_id(self.epoch)
            .with_member_id(self.id.clone())
            .with_assignments(shares.collect());
        let synced = checked(call_coordinator(&mut self.session, GROUP, 3, request).await, |r| r.error_code)?;
        let partitions = assigned_partitions(&synced.assignment).unwrap_or_default();
        self.assign(&partitions.into_iter().map(|(_, partition)| partition).collect::<Vec<_>>());
        self.must_resend = false;
        Ok(())
    }

    async fn classic_heartbeat(&mut self) -> Result<(), Option<ResponseError>> {
        let request = HeartbeatRequest::default()
            .with_group_id(GroupId(text(GROUP)))
            .with_generation_id(self.epoch)
            .with_member_id(self.id.clone());
        checked(call_coordinator(&mut self.session, GROUP, 3, request).await, |r| r.error_code).map(drop)
    }

    async fn leave(&mut self) {
        let (group, id) = (GroupId(text(GROUP)), self.id.clone());
        if self.is_classic {
            call_coordinator(
                &mut self.session,
                GROUP,
                2,
                LeaveGroupRequest::default().with_group_id(group).with_member_id(id),
            )
            .await;
        } else {
            let request = ConsumerGroupHeartbeatRequest::default()
                .with_group_id(group)
                .with_member_id(id)
                .with_member_epoch(-1);
            call_coordinator(&mut self.session, GROUP, 1, request).await;
        }
    }

    /// Fetches the offsets of newly assigned partitions.
    async fn fetch(&mut self) {
        for (partition, held) in self.assigned.iter_mut().filter(|(_, held)| held.reading.is_none()) {
            let (from, index) = (self.session.now(), *partition as usize);
            let acknowledged = self.notes.lock().acknowledged[index];
            let response =
                call_coordinator(&mut self.session, GROUP, 7, fetch_request(GROUP, TOPIC, *partition)).await;
            let Ok(response) = checked(response, |r| r.error_code) else { continue };
            let fetched = response.topics[0].partitions[0].committed_offset.max(0);
            let (mut notes, member) = (self.notes.lock(), self.session.name.clone());
            held.reading = Some((notes.tenures.len(), fetched));
            notes.tenures.push(Tenure {
                member,
                partition: *partition,
                from,
                until: None,
                fetched,
                acknowledged,
            });
        }
    }

    async fn commit(&mut self) {
        for (partition, held) in &mut self.assigned {
            let Some((tenure, position)) = &mut held.reading else { continue };
            *position += 1;
            let request = commit_request(GROUP, TOPIC, *partition, *position)
                .with_generation_id_or_member_epoch(self.epoch)
                .with_member_id(self.id.clone());
            let (sent, index) = (self.session.now(), *partition as usize);
            let response = call_coordinator(&mut self.session, GROUP, 9, request).await;
            let mut notes = self.notes.lock();
            // A commit that an operator's offset may have followed proves nothing.
            let may_be_replaced = held.resets != notes.resets[index] || notes.resets[index] % 2 == 1;
            if checked(response, |r| r.topics[0].partitions[0].error_code).is_ok() && !may_be_replaced {
                notes.tenures[*tenure].until = Some(sent);
                notes.acknowledged[index] = notes.acknowledged[index].max(*position);
            }
        }
    }
}
