//! Restores the values that an audited change replaced.
//!
//! For settings, ACLs and quotas, a single metadata command compares and restores the values. Group offsets are
//! compared and restored at their coordinator.
//!
//! Must never: skip a check that the equivalent change is subject to.

use std::sync::Arc;

use chronik_common::admin::v1::{AlterSettingsRequest, AlterTopicRequest, ChangedValue, UndoAnswer};
use chronik_history::ExactChange;
use chronik_metadata::{Command, Revision, Subject};
use tokio::time::Instant;

use crate::context::Context;
use crate::errors::{ServiceError, TIMEOUT, already_undone, conflict, topic_replaced};
use crate::groups::ConsumerGroups;
use crate::node_settings;
use crate::topic_changes::TopicChanges;

/// The service that undoes changes.
pub(crate) struct Undo {
    context: Arc<Context>,
    topic_changes: Arc<TopicChanges>,
    consumer_groups: Arc<ConsumerGroups>,
}

impl Undo {
    pub(crate) fn new(
        context: Arc<Context>,
        topic_changes: Arc<TopicChanges>,
        consumer_groups: Arc<ConsumerGroups>,
    ) -> Self {
        Self { context, topic_changes, consumer_groups }
    }

    /// Undoes a change of `object`, which is named as in the audit log. The response lacks the fields that describe
    /// the audit entry.
    pub(crate) async fn undo(
        &self,
        object: &str,
        change: &ExactChange,
        dry_run: bool,
    ) -> Result<UndoAnswer, ServiceError> {
        // The change may have been made through another node a moment ago.
        self.context.metadata.catch_up(TIMEOUT).await?;
        match change {
            ExactChange::Metadata(revision) => self.revert(object, revision, dry_run).await,
            ExactChange::Offsets(revision) => self.consumer_groups.revert_offsets(revision, dry_run).await,
            ExactChange::TooLarge | ExactChange::Unknown => Err(conflict(
                "no_earlier_values",
                "the earlier values are unknown",
                "set the values directly",
            )),
        }
    }

    async fn revert(
        &self,
        object: &str,
        revision: &Revision,
        dry_run: bool,
    ) -> Result<UndoAnswer, ServiceError> {
        let image = self.context.metadata.image();
        let topic = object.strip_prefix("topic ").unwrap_or(object);
        if let Subject::Topic { id } = revision.subject
            && image.topic(topic).is_none_or(|found| found.id != id)
        {
            return Err(topic_replaced(&image, topic));
        }
        let command = Command::Revert { revision: revision.clone() };
        (*image).clone().apply(command.clone())?;
        if image.is_reverted(revision) {
            return Err(already_undone(object));
        }
        let plan = self.plan(topic, revision).await?;
        if dry_run {
            return Ok(plan);
        }
        self.context.propose_tracked(command, TIMEOUT).await?;
        self.context.metadata.wait_for(Instant::now() + TIMEOUT, |image| image.is_reverted(revision)).await;
        self.context.live_config.refresh();
        Ok(UndoAnswer { effect: None, ..plan })
    }

    /// Dry-runs the equivalent change. `topic` matters only for the settings of a topic.
    async fn plan(&self, topic: &str, revision: &Revision) -> Result<UndoAnswer, ServiceError> {
        let Revision { subject, values } = revision;
        let text = |value: &Option<String>| value.clone().or_else(|| Some(subject.no_value().to_owned()));
        let reversed = |value: &ChangedValue| ChangedValue {
            name: value.name.clone(),
            old: text(&value.new),
            new: text(&value.old),
        };
        let mut plan = UndoAnswer { changes: values.iter().map(reversed).collect(), ..UndoAnswer::default() };
        match subject {
            Subject::Topic { .. } => {
                let config = revision.earlier();
                let request = AlterTopicRequest { config, dry_run: true, ..AlterTopicRequest::default() };
                let altered = self.topic_changes.alter_topic(topic.to_owned(), request).await?;
                (plan.changes, plan.effect) = (altered.changes, altered.effect);
                plan.destructive = plan
                    .effect
                    .as_ref()
                    .is_some_and(|it| it.records > 0 || !it.unknown_partitions.is_empty());
            }
            Subject::Brokers { broker } => {
                plan.effect = self.topic_changes.effect_of_defaults(*broker, revision.earlier()).await;
                plan.destructive =
                    plan.effect.as_ref().is_some_and(|it| it.records > 0 || !it.missing_nodes.is_empty());
            }
            Subject::Nodes { node } => {
                let request = AlterSettingsRequest {
                    node_id: *node,
                    settings: revision.earlier(),
                    dry_run: true,
                    reason: None,
                };
                for own in node_settings::alter(&self.context, request).await?.overridden_by {
                    plan.warnings
                        .extend(own.node_id.map(|id| format!("Node {id} keeps its own {}.", own.name)));
                }
            }
            Subject::Quota { .. } | Subject::Acl { .. } => {
                plan.destructive = values.iter().any(|value| value.old.is_none());
            }
        }
        Ok(plan)
    }
}
