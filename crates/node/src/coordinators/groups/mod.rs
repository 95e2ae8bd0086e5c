//! Consumer groups: those that this node coordinates, and where the coordinators of the others are.
//!
//! - [`queries`]: the call to other nodes; [`reports`]: all groups of the cluster; [`bounds`]: the logs that they read;
//! - [`reset`], [`offsets`]: where a reset takes their offsets; [`steering`]: changes to running groups;
//! - [`restore`], [`linked`]: offsets from a backup or a link; [`share`]: share groups at their coordinator;
//! - [`offset_changes`], [`offset_deletion`]: operators' changes of offsets; [`revisions`]: their execution at the coordinator;
//! - [`lags`]: how far they are behind; [`share_ops`]: share groups for operators; [`configs`]: changes of their settings;
//! - [`backlog`]: the records that they will receive; [`assessments`]: why their consumers do not advance;
//! - [`events`]: evictions, expired offsets and unread records; [`readers`]: the groups that are at an offset.

mod assessments;
mod backlog;
mod bounds;
mod configs;
mod events;
mod lags;
mod linked;
mod offset_changes;
mod offset_deletion;
mod offsets;
mod queries;
mod readers;
mod reports;
mod requests;
mod reset;
mod restore;
mod revisions;
mod share;
mod share_ops;
mod steering;
mod visible;

use std::sync::Arc;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::delete_groups_response::DeletableGroupResult;
use kafka_protocol::messages::{
    DeleteGroupsRequest, DeleteGroupsResponse, GroupId, OffsetDeleteRequest, OffsetDeleteResponse,
};
use tracing::warn;

use crate::base::audit::Audit;
use crate::base::context::Context;
use crate::coordinators::dead_letters::DeadLetterErrors;
use crate::coordinators::share_partitions::SharePartitions;
use crate::coordinators::state_topic::StateTopic;
use crate::data::records::Records;
use crate::data::topics::Topics;
use chronik_admin_types::v1::{DELETE_GROUP, DELETE_OFFSETS, Object};
use chronik_config::settings;
use chronik_coordinator::{Coordinator, CoordinatorConfig, GroupDeletion};
use chronik_history::Note;
use chronik_kafka::backend::Identity;
use chronik_kafka::{ShareSessions, Traffic};
use chronik_metadata::CONSUMER_OFFSETS;

pub use backlog::{GroupRange, RecordCount};
pub use events::GroupWatcher;
use lags::Lags;
pub use lags::{TopicLag, TopicLags, USABLE, expiring, share_findings, stuck_groups};
pub use share_ops::UNATTENDED_POLL_INTERVAL;

/// The service for consumer groups: this node's coordinator, and the way to the others.
pub struct ConsumerGroups {
    /// The parts of the node that all services share.
    pub context: Arc<Context>,
    /// Records changes in the audit log.
    pub audit: Audit,
    pub(super) topics: Arc<Topics>,
    pub(super) records: Arc<Records>,
    traffic: Arc<Traffic>,
    /// The sessions of the share consumers that fetch from this node.
    pub share_sessions: ShareSessions,
    /// Coordinates the groups whose partition of `__consumer_offsets` this node leads.
    pub coordinator: Coordinator<StateTopic>,
    lags: Lags,
    recent_levels: backlog::RecentLevels,
    quiet_times: share_ops::QuietTimes,
    /// The last failure to write dead letters, by partition and group.
    pub dead_letter_errors: Arc<DeadLetterErrors>,
    /// Held while this node reads and replaces offsets for an operator.
    changing_offsets: tokio::sync::Mutex<()>,
}

impl ConsumerGroups {
    /// Creates the service and its coordinator from the node's group settings.
    pub fn new(
        context: Arc<Context>,
        audit: Audit,
        topics: Arc<Topics>,
        records: Arc<Records>,
        traffic: Arc<Traffic>,
    ) -> Self {
        let offsets_retention = context.live_config.get().offsets_retention;
        let config = CoordinatorConfig {
            initial_rebalance_delay: context.config.group_initial_rebalance_delay,
            min_session_timeout: context.config.get(&settings::GROUP_MIN_SESSION_TIMEOUT),
            max_session_timeout: context.config.get(&settings::GROUP_MAX_SESSION_TIMEOUT),
            group_max_size: context.config.get(&settings::GROUP_MAX_SIZE),
            consumer_group_max_size: context.config.get(&settings::GROUP_CONSUMER_MAX_SIZE),
            share_group_max_size: context.config.get(&settings::GROUP_SHARE_MAX_SIZE),
            offset_metadata_max_bytes: context.config.get(&settings::OFFSET_METADATA_MAX_BYTES),
            offsets_retention,
            retention_check_interval: CoordinatorConfig::default()
                .retention_check_interval
                .min(offsets_retention / 2),
            members_max_bytes: context.resources.group_members(),
            offsets_max_bytes: context.resources.committed_offsets(),
            ..CoordinatorConfig::default()
        };
        let store = StateTopic::new(&context, CONSUMER_OFFSETS);
        let coordinator = Coordinator::new(Arc::new(store), config)
            .with_share_partitions(Arc::new(SharePartitions::new(context.clone())));
        Self {
            share_sessions: ShareSessions::new(context.config.get(&settings::GROUP_SHARE_MAX_SHARE_SESSIONS)),
            context,
            audit,
            topics,
            records,
            traffic,
            coordinator,
            lags: Lags::default(),
            recent_levels: backlog::RecentLevels::default(),
            quiet_times: share_ops::QuietTimes::default(),
            dead_letter_errors: Arc::default(),
            changing_offsets: tokio::sync::Mutex::default(),
        }
    }

    /// Loads or drops groups at once when the leadership of their partition moved.
    pub fn leadership_changed(&self) {
        let count = self.context.metadata.image().topic(CONSUMER_OFFSETS).map_or(0, |t| t.partitions.len());
        (0..count as u32).for_each(|p| self.coordinator.leadership_changed(p));
    }

    /// Lets the groups that this node coordinates forget the offsets of topics that have been deleted.
    pub async fn forget_deleted_topics(self: Arc<Self>) {
        if let Err(e) = self.coordinator.forget_deleted_topics().await {
            warn!("offsets of deleted topics are kept until the next topic is deleted: {e}");
        }
    }

    /// `DeleteGroups`, for a Kafka client.
    pub async fn delete_groups(&self, by: &Identity, request: DeleteGroupsRequest) -> DeleteGroupsResponse {
        let absent = self.coordinator.are_absent(&request.groups_names).await;
        let knows_topics = absent.contains(&false) && self.coordinator.confirm_topics().await;
        let groups = request.groups_names.into_iter().zip(absent).collect();
        let results = chronik_util::concurrently(groups, |(id, is_absent): (GroupId, bool)| async move {
            let (action, object) = (DELETE_GROUP.action(), Object::Group(id.as_str().to_owned()));
            let error = if is_absent {
                self.audit.reject(by, action, object, ResponseError::GroupIdNotFound);
                Some(ResponseError::GroupIdNotFound)
            } else {
                self.delete_and_audit(&id, self.audit.note(by, action, object, false), knows_topics).await
            };
            let code = error.map_or(0, |error| error.code());
            DeletableGroupResult::default().with_group_id(id).with_error_code(code)
        });
        DeleteGroupsResponse::default().with_results(results.await)
    }

    /// Without `knows_topics` the deleted offsets may be incomplete, so the audit entry offers no undo.
    async fn delete_and_audit(
        &self,
        id: &GroupId,
        mut note: Note,
        knows_topics: bool,
    ) -> Option<ResponseError> {
        match self.coordinator.delete_group(id).await {
            GroupDeletion::Offsets(result) => {
                let error = result.as_ref().err().copied();
                let deleted = result.ok().filter(|_| knows_topics);
                note.set_exact(deleted.map(|offsets| self.group_deletion(id, offsets)));
                self.audit.end(note, error);
                error
            }
            GroupDeletion::ShareGroup(result) => {
                self.audit.end(note, result.err().map(share::audited_error));
                result.err()
            }
        }
    }

    /// `OffsetDelete`, for a Kafka client.
    pub async fn delete_offsets(&self, by: &Identity, request: OffsetDeleteRequest) -> OffsetDeleteResponse {
        let changes_something = !request.topics.is_empty();
        let object = Object::Group(request.group_id.as_str().to_owned());
        let note = changes_something.then(|| self.audit.note(by, DELETE_OFFSETS.action(), object, false));
        let group = request.group_id.clone();
        let before = self.before_deletion(&group, &request.topics).await;
        let response = self.coordinator.offset_delete(request).await;
        if let Some(mut note) = note {
            self.note_deletion(&mut note, &group, before, &response);
            let of_partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            let mut codes = of_partitions.map(|partition| partition.error_code);
            // If only some offsets were rejected, the others were deleted: that counts as a change.
            let rejection = codes.clone().all(|code| code != 0).then(|| codes.next()).flatten();
            let code = if response.error_code == 0 { rejection.unwrap_or(0) } else { response.error_code };
            self.audit.end(note, ResponseError::try_from_code(code));
        }
        response
    }
}
