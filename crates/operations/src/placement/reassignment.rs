//! Moves replicas and leaderships for Kafka clients (KIP-455, KIP-460) and for the admin API. The metadata records the replicas
//! that are wanted; the partitions' leaders carry out the moves.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use tokio::time::Instant;

use super::Placement;
use chronik_admin_types::v1::{Object, TRANSFER_LEADER};
use chronik_cluster::calls::{Call, CodecError, Message, Method, PeerError, Raw};
use chronik_history::{Consequences, redundancy};
use chronik_kafka::backend::{Failure, Identity, Reassign, Reassignment, TopicInfo};
use chronik_metadata::{BrokerId, Command, MetadataImage, MoveRequest, Outcome, Partition, brokers_of};
use chronik_node::base::errors::{call_failure, failure};
use chronik_node::data::topics::reassignment;
use chronik_raft::{GroupId, METADATA_GROUP};

/// How long to wait for a transfer of leadership before it is requested again. The leader that was asked may
/// have just stepped down, may not know the transfer target as a voter yet, or may have chosen another target
/// because this one did not take the leadership.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// How long a leader may take to offer the leadership to all its replicas.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a leader may take to respond if it has nothing to do.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);

/// Asks the leader of a group to hand it over.
pub struct HandOver {
    group: GroupId,
    /// The broker that is to lead.
    transferee: BrokerId,
}

/// The request is the group's id, followed by the transfer target's id. The reply is empty.
impl Call for HandOver {
    const METHOD: Method = Method::HandOver;
    type Reply = ();
    type ReplyCodec = Raw;

    fn encode(self) -> Result<Message, CodecError> {
        let mut header = self.group.to_be_bytes().to_vec();
        header.extend(self.transferee.to_be_bytes());
        Ok(Message { header: header.into(), body: Vec::new() })
    }

    fn decode(message: Message) -> Result<Self, CodecError> {
        let unreadable = || CodecError::Invalid("the request has no group or no broker id");
        let (group, transferee) = message.header.split_first_chunk().ok_or_else(unreadable)?;
        let transferee = BrokerId::from_be_bytes(transferee.try_into().map_err(|_| unreadable())?);
        Ok(Self { group: GroupId::from_be_bytes(*group), transferee })
    }
}

impl Placement {
    /// Starts or cancels the reassignment of one partition.
    pub async fn reassign(
        &self,
        change: Reassign,
        any_factor: bool,
        timeout: Duration,
        consequences: &Consequences,
    ) -> Result<(), Failure> {
        let unknown = || Failure::from(ResponseError::UnknownTopicOrPartition);
        let group = self.context.group_of(&change.topic.id, change.partition).ok_or_else(unknown)?;
        let plan = |image: &MetadataImage| {
            let (_, _, partition) = image.partition(group).ok_or_else(unknown)?;
            reassigning(partition, change.replicas.as_deref(), any_factor).map(Some)
        };
        let target = |image: &MetadataImage| image.partition(group).map(|(_, _, p)| brokers_of(p.target()));
        // The items of a request must not each keep another version of the topic while they wait.
        let (was_moving, wanted) = {
            let image = self.context.metadata.image();
            let (_, _, partition) = image.partition(group).ok_or_else(unknown)?;
            consequences.add_hazards(
                change.replicas.as_ref().and_then(|to| redundancy::of_move(partition, to.len())),
            );
            let mut expected = (*image).clone();
            let applied = plan(&image).ok().flatten().and_then(|command| expected.apply(command).ok());
            (partition.moving.is_some(), applied.and_then(|_| target(&expected)))
        };
        // This node may not know the newest state of the partition yet, so the outcome of the command decides.
        let outcome = self.context.metadata.propose_planned(timeout, plan, failure).await?;
        if outcome == Some(Outcome::MovesCancelled { groups: Vec::new() }) && !was_moving {
            let what = "no reassignment of this partition is in progress";
            return Err(Failure::new(ResponseError::NoReassignmentInProgress, what));
        }
        // The client is likely to ask this node next, so wait until this node knows the change.
        let shown = |image: &MetadataImage| {
            target(image).zip(wanted.as_ref()).is_none_or(|(now, wanted)| now == *wanted)
        };
        self.context.wait_until_applied(timeout, shown).await;
        Ok(())
    }

    /// Lists the partitions that are being reassigned, ordered by topic and number.
    pub fn list_reassignments(&self) -> Vec<Reassignment> {
        let image = self.context.metadata.image();
        let moving =
            image.moves().filter_map(|group| image.partition(group)).filter(|(_, _, p)| p.is_reassigning());
        let mut all: Vec<Reassignment> =
            moving.map(|(topic, index, p)| reassignment(topic.name.clone(), index, p)).collect();
        all.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        all
    }

    /// Transfers leadership to the preferred replicas, whichever node leads now, and waits until they lead.
    pub async fn elect_leaders(
        &self,
        by: &Identity,
        partitions: Vec<(Arc<TopicInfo>, i32)>,
        timeout: Duration,
    ) -> Vec<Result<(), Failure>> {
        let deadline = Instant::now() + timeout;
        let elections = partitions.into_iter().map(|(topic, partition)| {
            let object = Object::Partition(topic.name.clone(), partition);
            let election = async move {
                let unknown = || Failure::from(ResponseError::UnknownTopicOrPartition);
                let group = self.context.group_of(&topic.id, partition).ok_or_else(unknown)?;
                self.elect_one(group, deadline).await
            };
            self.audit.audited(by, TRANSFER_LEADER.action(), object, false, election)
        });
        futures::future::join_all(elections).await
    }

    async fn elect_one(&self, group: GroupId, deadline: Instant) -> Result<(), Failure> {
        let preferred =
            self.context.metadata.image().partition(group).and_then(|(.., it)| it.replicas.first().copied());
        self.make_leader(group, preferred.ok_or(ResponseError::UnknownTopicOrPartition)?.broker, deadline)
            .await
    }

    /// Makes the broker `transferee` lead the group, whichever node leads now, and waits until this node sees
    /// it lead. The leader is asked only while the transfer target is in sync: a leader whose transfer target
    /// does not answer hands over to another replica, so requests for a transfer target that is gone would
    /// only pass the leadership around among the others.
    pub(crate) async fn make_leader(
        &self,
        group: GroupId,
        transferee: BrokerId,
        deadline: Instant,
    ) -> Result<(), Failure> {
        loop {
            let result = match self.context.leadership(group) {
                Some(now) if now.leader != transferee && now.isr.contains(&transferee) => {
                    // The leader may not know yet which replica the metadata prefers.
                    let call = HandOver { group, transferee };
                    self.context
                        .caller
                        .call_node(now.leader, call, HAND_OVER_TIMEOUT)
                        .await
                        .map_err(call_failure)
                }
                _ => Ok(()),
            };
            let again = deadline.min(Instant::now() + RETRY_INTERVAL);
            if self.context.wait_for_leadership(group, again, |now| now.leader == transferee).await {
                return Ok(());
            }
            if Instant::now() >= deadline {
                let what = format!("broker {transferee} did not take the leadership in time");
                return result.and(Err(Failure::new(ResponseError::PreferredLeaderNotAvailable, what)));
            }
        }
    }

    /// Checks that a leader has not failed unnoticed. A transfer to itself changes nothing.
    pub(super) async fn confirm_leader(&self, group: GroupId, leader: BrokerId) -> Result<(), Failure> {
        let call = HandOver { group, transferee: leader };
        self.context.caller.call_node(leader, call, RESPONSE_TIMEOUT).await.map_err(call_failure)
    }

    /// Returns those of the brokers that have failed, perhaps unnoticed. Any group serves for that check.
    pub async fn unresponsive_brokers(&self, brokers: BTreeSet<BrokerId>) -> BTreeSet<BrokerId> {
        let checks = brokers.into_iter().map(|broker| async move {
            self.confirm_leader(METADATA_GROUP, broker).await.is_err().then_some(broker)
        });
        let unresponsive = futures::future::join_all(checks).await;
        unresponsive.into_iter().flatten().collect()
    }

    /// Hands a group that this node leads to its replica on the requested broker.
    pub async fn hand_over_here(self: Arc<Self>, call: HandOver) -> Result<(), PeerError> {
        if let Some(group) = self.context.groups.get(call.group)
            && let Some(transferee) =
                group.voters().into_iter().find(|voter| voter.broker() == call.transferee)
            && transferee != group.me()
        {
            group.hand_over(&[transferee]).await;
        }
        Ok(())
    }
}

/// The command for a client's reassignment of a partition: a move to `replicas`, or without them the end of the current move.
/// Unless `any_factor` is set, the client relies on the number of replicas, and the command applies only while the partition has
/// the replicas that are known here.
fn reassigning(
    partition: &Partition,
    replicas: Option<&[BrokerId]>,
    any_factor: bool,
) -> Result<Command, Failure> {
    let group = partition.group;
    let Some(replicas) = replicas else {
        return Ok(Command::CancelMoves { groups: vec![group], by_operator: true });
    };
    let now = partition.target().len();
    if !any_factor && replicas.len() != now {
        let what = format!("{} replicas instead of {now}", replicas.len());
        return Err(Failure::new(ResponseError::InvalidReplicationFactor, what));
    }
    let from = (!any_factor).then(|| partition.target().to_vec());
    let request = MoveRequest { from, ..MoveRequest::by_operator(group, replicas.to_vec()) };
    Ok(Command::MoveReplicas { moves: vec![request] })
}
