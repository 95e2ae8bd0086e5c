//! How each [`Command`] changes the [`MetadataImage`], one file per subject.
//!
//! Every function checks first and changes afterwards, so that a rejected command leaves no trace.

mod acls;
mod brokers;
mod keys;
mod levels;
mod links;
mod moves;
mod operations;
mod quotas;
mod recovery;
mod revisions;
mod settings;
mod topics;
mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_util::invariant;

use super::broker::Broker;
use super::command::{Command, Outcome};
use super::error::MetadataError;
use super::image::{AdminKey, MetadataImage};
use super::level::{Level, REPAIR_LEVEL};

pub use acls::{MAX_ACLS, check_acl};
pub use quotas::MAX_QUOTAS;
pub(crate) use topics::MAX_PARTITIONS;
pub use topics::MAX_PARTITIONS_PER_TOPIC;

/// Most producer ids in one range.
const MAX_PRODUCER_ID_RANGE: u32 = 1_000_000;

type Applied = Result<Outcome, MetadataError>;

impl MetadataImage {
    /// Applies the next command of the log. The result depends only on the image and the command.
    ///
    /// # Errors
    /// The command is rejected and the image unchanged.
    pub fn apply(&mut self, command: Command) -> Applied {
        let (level, group, incarnation) = (self.level, self.next_group, self.next_incarnation);
        let (producer_id, operation) = (self.next_producer_id, self.next_operation);
        let result = self.dispatch(command);
        invariant!(level <= self.level, "the feature level fell from {level} to {}", self.level);
        invariant!(group <= self.next_group, "the next Raft group fell from {group} to {}", self.next_group);
        invariant!(
            incarnation <= self.next_incarnation,
            "the next incarnation fell from {incarnation} to {}",
            self.next_incarnation
        );
        invariant!(
            producer_id <= self.next_producer_id,
            "the next producer id fell from {producer_id} to {}",
            self.next_producer_id
        );
        invariant!(
            operation <= self.next_operation,
            "the next operation fell from {operation} to {}",
            self.next_operation
        );
        result
    }

    fn dispatch(&mut self, command: Command) -> Applied {
        self.check_level(&command)?;
        self.check_linked(&command)?;
        match command {
            Command::SetClusterId { cluster_id, level } => self.set_cluster_id(cluster_id, level),
            Command::RaiseLevel { level } => self.raise_level(level),
            Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing } => {
                let broker = Broker {
                    id,
                    incarnation: 0,
                    metadata_incarnation: None,
                    directory_id,
                    endpoints,
                    listeners: BTreeMap::new(),
                    rack,
                    version,
                    levels,
                    draining: false,
                    drained: false,
                    unmet_policy: BTreeSet::new(),
                };
                self.register_broker(broker, standing)
            }
            Command::RenewBroker { id, directory_id, replaces, renewal } => {
                self.renew_broker(id, directory_id, replaces, renewal)
            }
            Command::SetListeners { id, listeners } => self.set_listeners(id, listeners),
            Command::ReportPolicy { id, report, unmet } => self.report_policy(id, report, unmet),
            Command::InviteBroker { id, endpoints } => self.invite_broker(id, endpoints),
            Command::CancelInvitation { id } => Ok(self.cancel_invitation(id)),
            Command::RemoveBroker { id } => self.remove_broker(id),
            Command::RemoveInitialVoter { id, directory_id } => self.remove_initial_voter(id, directory_id),
            Command::SetRepairPhase { id, phase } => Ok(self.set_repair_phase(id, phase)),
            Command::SetDrained { id, drained } => self.set_drained(id, drained),
            Command::CreateTopic { name, id, assignment, config, unavailable } => {
                self.create_topic(name, id, assignment, config, &unavailable)
            }
            Command::DeleteTopic { id } => self.delete_topic(id).inspect(|_| self.unlink_deleted()),
            Command::SetTopicAside { id, now_ms } => {
                self.set_topic_aside(id, now_ms).inspect(|_| self.unlink_deleted())
            }
            Command::ForgetTopics { topics } => {
                Ok(self.forget_topics(&topics)).inspect(|_| self.unlink_deleted())
            }
            Command::EraseTopics { topics } => self.erase_topics(topics).inspect(|_| self.unlink_deleted()),
            Command::ConfirmErasure { topics, broker, unverified } => {
                Ok(self.confirm_erasure(&topics, broker, unverified.as_deref()))
            }
            Command::UndeleteTopic { id, name } => self.undelete_topic(id, name),
            Command::RestoreTopic {
                name,
                id,
                replication_factor,
                config,
                partitions,
                origin,
                unavailable,
            } => {
                let origin = origin.filter(|_| self.topic_by_id(&id).is_none());
                self.restore_topic(name, id, replication_factor, config, partitions, &unavailable)
                    .inspect(|_| self.link_restored(id, origin))
            }
            Command::Link { change } => self.change_link(*change).map(|()| Outcome::LinkChanged),
            Command::AcceptGaps { partitions } => Ok(self.accept_gaps(partitions)),
            Command::FinishRestore { group } => Ok(self.finish_restores(&[group])),
            Command::FinishRestores { groups } => Ok(self.finish_restores(&groups)),
            Command::SetArchiveId { id } => {
                self.archive_id.get_or_insert(id);
                Ok(Outcome::ArchiveIdSet)
            }
            Command::ChangeTimelines { current, change } => Ok(self.change_timelines(&current, change)),
            Command::RecordTransactionCheck { check } => Ok(self.record_transaction_check(check)),
            Command::RecordUnknownOutcome { group, outcome } => {
                Ok(self.record_unknown_outcome(group, outcome))
            }
            Command::RecordEvictions { changes } => Ok(self.record_evictions(changes)),
            Command::AcknowledgeTransactions { until_ms } => Ok(self.acknowledge_transactions(until_ms)),
            Command::MarkExposed { partitions } => Ok(self.mark_exposed(partitions)),
            Command::AcceptExposure => {
                self.accepts_exposure = self.following.is_some();
                Ok(Outcome::FollowingChanged)
            }
            Command::Promote { aborted, max_ends } => Ok(self.promote_standby(aborted, max_ends)),
            Command::SuspendFollowing { until_ms } => {
                self.suspended_until_ms = self.following.as_ref().map(|_| until_ms);
                Ok(Outcome::FollowingChanged)
            }
            Command::Follow { cluster } => {
                self.accepts_exposure &= self.following == cluster;
                (self.following, self.suspended_until_ms) = (cluster, None);
                Ok(Outcome::FollowingChanged)
            }
            Command::CreatePartitions { topic, total, replicas, unavailable } => {
                self.create_partitions(topic, total, replicas, &unavailable)
            }
            Command::AlterTopicConfig { topic, changes } => self.alter_topic_config(topic, changes),
            Command::AlterTopic { topic, total, changes, unavailable } => {
                self.alter_topic(topic, total, changes, &unavailable)
            }
            Command::MoveReplicas { moves } => self.move_replicas(&moves),
            Command::FinishMove { group, target, read_replicas } => {
                self.finish_move(group, &target, &read_replicas)
            }
            Command::SetReadReplicas { changes } => self.set_read_replicas(&changes),
            Command::CancelMoves { groups, by_operator } => Ok(self.cancel_moves(&groups, by_operator)),
            Command::Recover { lost, partitions, metadata_from, now_ms } => {
                self.recover(&lost, &partitions, metadata_from, now_ms)
            }
            Command::StartOperation { kind, now_ms, partitions, by_operator } => {
                self.start_operation(kind, now_ms, partitions, by_operator)
            }
            Command::FinishOperation { id, result, now_ms } => self.finish_operation(id, result, now_ms),
            Command::NoteProgress { id, progress } => self.note_progress(id, progress),
            Command::AllocateProducerIds { count } => self.allocate_producer_ids(count),
            Command::SetAdminKey { key } => self.set_admin_key(key),
            Command::CreateKey { key } => self.create_key(key),
            Command::AlterUsers { changes, hiding_key } => self.alter_users(changes, hiding_key),
            Command::RevokeKey { id } => Ok(self.revoke_key(&id)),
            Command::Tracked { command } => self.apply_tracked(*command),
            Command::Revert { revision } => self.revert(&revision),
            Command::CreateAcls { bindings } => self.create_own_acls(bindings),
            Command::DeleteAcls { bindings } => Ok(self.delete_acls(&bindings)),
            Command::ConfirmAclAudit { total, at_ms } => Ok(self.confirm_acl_audit(total, at_ms)),
            Command::AlterQuotas { changes } => self.alter_quotas(changes),
            Command::AlterBrokerConfig { broker, changes } => self.alter_broker_config(broker, changes),
            Command::AlterClientMetrics { name, changes } => self.alter_client_metrics(name, changes),
            Command::AlterGroupConfig { group, changes } => self.alter_group_config(group, changes),
            Command::AlterNodeSettings { node, changes } => self.alter_node_settings(node, changes),
        }
    }

    fn set_cluster_id(&mut self, proposed: String, level: Level) -> Applied {
        if self.cluster_id.is_none() {
            self.raise_level(level)?;
            Arc::make_mut(&mut self.repairs).is_default = level >= REPAIR_LEVEL;
            self.has_strict_defaults = level >= crate::SAFEGUARD_LEVEL;
        }
        Ok(Outcome::ClusterId { cluster_id: self.cluster_id.get_or_insert(proposed).clone() })
    }

    fn set_admin_key(&mut self, proposed: AdminKey) -> Applied {
        if proposed.reveal().is_empty() {
            return Err(MetadataError::InvalidRequest { reason: "the admin key is empty".into() });
        }
        Ok(Outcome::AdminKey { key: self.admin_key.get_or_insert(proposed).clone() })
    }

    fn allocate_producer_ids(&mut self, count: u32) -> Applied {
        let first = self.next_producer_id.max(self.lowest_producer_id());
        if !(1..=MAX_PRODUCER_ID_RANGE).contains(&count) {
            return Err(MetadataError::InvalidRequest {
                reason: format!(
                    "{count} producer ids requested; the count must be 1 to {MAX_PRODUCER_ID_RANGE}"
                ),
            });
        }
        self.next_producer_id = first
            .checked_add(i64::from(count))
            .ok_or_else(|| MetadataError::LimitReached { reason: "producer ids are exhausted".into() })?;
        Ok(Outcome::ProducerIds { first, count })
    }
}
