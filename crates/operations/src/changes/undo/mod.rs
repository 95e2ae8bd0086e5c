//! Restores the values that an audited change replaced.
//!
//! For settings, ACLs and quotas, a single metadata command compares and restores the values. Group offsets are
//! compared and restored at their coordinator. After settings, the partitions' leaders restore the deleted [`records`].
//!
//! Must never: skip a check that the equivalent change is subject to, or report a change as undone without
//! evidence that no record is missing.

mod records;
mod report;

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::ErrorCode::NoEarlierValues;
use chronik_admin_types::v1::{
    AlterSettingsRequest, AlterTopicRequest, ChangedValue, Hazard, Object, UndoResult,
};
use chronik_history::exact::TopicMarks;
use chronik_history::{Consequences, ExactChange, destructive};
use chronik_metadata::{Command, Revision, Subject};
use uuid::Uuid;

use crate::changes::dependants::{Changes, Dependants};
use crate::changes::node_settings;
use crate::changes::topic_changes::TopicChanges;
use chronik_node::base::caller::Caller;
use chronik_node::base::context::Context;
use chronik_node::base::errors::{ServiceError, TIMEOUT, conflict, topic_replaced};
use chronik_node::coordinators::groups::ConsumerGroups;
use chronik_registry_service::Registry;

/// The service that undoes changes.
pub struct Undo {
    pub(crate) context: Arc<Context>,
    pub(crate) topic_changes: Arc<TopicChanges>,
    pub(crate) consumer_groups: Arc<ConsumerGroups>,
    pub(crate) dependants: Arc<Dependants>,
    pub(crate) registry: Arc<Registry>,
}

impl Undo {
    /// Undoes a change of `object`. The response lacks the fields that describe the audit entry.
    pub async fn undo(
        &self,
        object: &Object,
        change: &ExactChange,
        dry_run: bool,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<UndoResult, ServiceError> {
        // The change may have been made through another node a moment ago.
        self.context.metadata.catch_up(TIMEOUT).await?;
        match change {
            ExactChange::Metadata(revision) => {
                self.revert(object, revision, BTreeMap::new(), dry_run, caller, consequences).await
            }
            ExactChange::Destructive { revision, logs } => {
                self.revert(object, revision, logs.clone(), dry_run, caller, consequences).await
            }
            ExactChange::Offsets(revision) => {
                let response =
                    self.consumer_groups.revert_offsets(revision, dry_run, caller, consequences).await?;
                Ok(report::build(response, Vec::new(), dry_run))
            }
            ExactChange::Schemas(revision) => {
                self.registry.undo(revision, dry_run, caller, consequences).await
            }
            ExactChange::TooLarge | ExactChange::Unknown => {
                Err(conflict(NoEarlierValues, "the earlier values are unknown", "set the values directly"))
            }
        }
    }

    async fn revert(
        &self,
        object: &Object,
        revision: &Revision,
        mut logs: BTreeMap<Uuid, TopicMarks>,
        dry_run: bool,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<UndoResult, ServiceError> {
        let image = self.context.metadata.image();
        let topic = &object.name();
        if let Subject::Topic { id } = revision.subject
            && image.topic(topic).is_none_or(|found| found.id != id)
        {
            return Err(topic_replaced(&image, topic));
        }
        let command = Command::Revert { revision: revision.clone() };
        let mut reverted = (*image).clone();
        reverted.apply(command.clone())?;
        let of_policy = super::policy::hazards(&image, &reverted);
        consequences.add_hazards(of_policy.iter().copied());
        // The change may affect topics for which its entry has no marks, such as those that were created later.
        let defaults = self.context.topic_defaults();
        for (id, hazards) in destructive::between(&reverted, &image, &revision.subject, &defaults) {
            logs.entry(id).or_default().hazards.extend(hazards);
        }
        let mut plan = UndoResult::default();
        if image.is_reverted(revision) {
            // An undo that did not reach every leader can be repeated.
            let records = self.restore_records(revision, &logs, true).await;
            if records.iter().all(|topic| topic.restored == 0 && topic.unavailable_partitions.is_empty()) {
                return Err(report::nothing_left(&object.to_string(), &records));
            }
        } else {
            plan = self.plan(topic, revision, caller, consequences).await?;
            plan.destructive |= self
                .context
                .classify(&command, consequences)
                .values()
                .any(|it| it.contains(&Hazard::Compaction));
        }
        plan.destructive |= !of_policy.is_empty();
        if !dry_run {
            self.context.propose_tracked(command, TIMEOUT, consequences).await?;
            self.context.wait_until_applied(TIMEOUT, |image| image.is_reverted(revision)).await;
            self.context.live_config.refresh();
            plan.effect = None;
        }
        Ok(report::build(plan, self.restore_records(revision, &logs, dry_run).await, dry_run))
    }

    /// Dry-runs the equivalent change. `topic` matters only for the settings of a topic.
    async fn plan(
        &self,
        topic: &str,
        revision: &Revision,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<UndoResult, ServiceError> {
        let Revision { subject, values } = revision;
        let text = |value: &Option<String>| value.clone().or_else(|| Some(subject.no_value().to_owned()));
        let reversed = |value: &ChangedValue| ChangedValue {
            name: value.name.clone(),
            old: text(&value.new),
            new: text(&value.old),
        };
        let mut plan = UndoResult { changes: values.iter().map(reversed).collect(), ..UndoResult::default() };
        match subject {
            Subject::Topic { .. } => {
                let config = revision.earlier();
                let request = AlterTopicRequest { config, dry_run: true, ..AlterTopicRequest::default() };
                let (altered, dependants) = self
                    .topic_changes
                    .alter_with_dependants(topic.to_owned(), request, caller, consequences)
                    .await?;
                (plan.changes, plan.effect, plan.dependants) = (altered.changes, altered.effect, dependants);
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
                for own in node_settings::alter(&self.context, request, consequences).await?.overridden_by {
                    plan.warnings
                        .extend(own.node_id.map(|id| format!("Node {id} keeps its own {}.", own.name)));
                }
            }
            Subject::Quota { .. } => plan.destructive = values.iter().any(|value| value.old.is_none()),
            Subject::Acl { binding } => {
                plan.destructive = values.iter().any(|value| value.old.is_none());
                let (entry, none) = (vec![binding.clone()], Vec::new());
                let changes = if plan.destructive {
                    Changes::of_acls(none, entry)
                } else {
                    Changes::of_acls(entry, none)
                };
                plan.dependants = self.dependants.find(changes, caller).await.affected();
            }
        }
        Ok(plan)
    }
}
