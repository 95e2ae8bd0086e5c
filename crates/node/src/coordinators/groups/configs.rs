//! Changes of a group's settings that depend on the topics that it reads.
//!
//! Must never: let an API key without the rights to records direct records to a dead-letter topic, if ACLs are enabled.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::acl_view::AclView;
use chronik_acl::ResourceType;
use chronik_admin_types::ErrorCode::{AclDenied, DeadLetterLoop, DeadLetterRights, InvalidConfig};
use chronik_admin_types::v1::{AlterGroupRequest, AlteredGroup, ChangedValue};
use chronik_kafka::backend::{ConfigChange, ConfigOp, Failure, Identity};
use chronik_metadata::group_overrides;
use kafka_protocol::error::ResponseError;

use super::ConsumerGroups;
use crate::base::caller::Caller;
use crate::base::errors::{ErrorKind, ServiceError, conflict, invalid};
use crate::data::group_config::{self, dead_letter_rights, dead_letter_topic};

const LOOP_REMEDY: &str = "choose a topic that does not lead back to the group";

impl ConsumerGroups {
    /// Checks a Kafka client's change for a loop. Returns the topics that the group reads, if the change concerns dead letters.
    pub async fn check_change(
        &self,
        group: &str,
        change: &ConfigChange,
    ) -> Result<BTreeSet<String>, Failure> {
        let values: BTreeMap<_, _> = match change {
            ConfigChange::Replace(values) => values.iter().cloned().collect(),
            ConfigChange::Incremental(operations) => {
                let value =
                    |op: &ConfigOp| if let ConfigOp::Set(value) = op { value.clone() } else { String::new() };
                operations.iter().map(|(name, op)| (name.clone(), value(op))).collect()
            }
        };
        if !values.keys().any(|name| dead_letter_rights::is_setting(name)) {
            return Ok(BTreeSet::new());
        }
        let unavailable = |error: ServiceError| {
            Failure::new(
                ResponseError::CoordinatorNotAvailable,
                format!("{}; {}", error.message, error.remedy),
            )
        };
        let sources = self.share_topics(group).await.map_err(unavailable)?;
        match self.new_loop(group, &values, &sources).await.map_err(unavailable)? {
            Some(cause) => Err(Failure::new(ResponseError::InvalidConfig, format!("{cause}; {LOOP_REMEDY}"))),
            None => Ok(sources),
        }
    }

    /// Describes the loop that these values would close.
    async fn new_loop(
        &self,
        group: &str,
        values: &BTreeMap<String, String>,
        sources: &BTreeSet<String>,
    ) -> Result<Option<String>, ServiceError> {
        let image = self.context.metadata.image();
        let present = image.group_configs().get(group).and_then(dead_letter_rights::target);
        let target = dead_letter_rights::target(values).map(str::trim).filter(|new| Some(*new) != present);
        let Some(target) = target else { return Ok(None) };
        let topics_of = |other: String| async move { self.share_topics(&other).await };
        Ok(dead_letter_topic::is_loop(&image, sources.clone(), target, topics_of).await?.then(|| {
            format!(
                "the letters in topic '{target}' would return to the group, directly or through other groups"
            )
        }))
    }

    /// Changes a group's settings for an API key.
    pub async fn alter_group(
        &self,
        group: String,
        AlterGroupRequest { config, dry_run, .. }: AlterGroupRequest,
        caller: &Caller,
    ) -> Result<AlteredGroup, ServiceError> {
        let rejected = |failure: Failure| {
            invalid(InvalidConfig, failure.message.unwrap_or_default(), "see chronikctl group alter --help")
        };
        group_config::check_id(&group).map_err(rejected)?;
        let image = self.context.current_image().await?;
        let before = image.group_configs().get(&group);
        let mut changes =
            group_config::validated(&self.context.config, &image, &group, config).map_err(rejected)?;
        let bound = caller.view.as_ref().map(|view| (view, changes.clone()));
        if dead_letter_rights::disown(before, &mut changes)
            && self.context.live_config.get().acl.enabled
            && !caller.has_record_rights()
        {
            let cause = "with ACLs, a key needs records:read and records:write to configure dead letters";
            return Err(conflict(DeadLetterRights, cause, "use such a key, or kafka-configs"));
        }
        if let Some((view, requested)) = bound {
            changes = self.authorized(view, &group, requested).await?;
        }
        let (after, mut sources) = (group_config::changed(before, &changes), BTreeSet::new());
        let mut unchecked = None;
        if let Some(target) = dead_letter_rights::target(&after) {
            match self.share_topics(&group).await {
                Ok(topics) => sources = topics,
                // Only a new target can close a loop, so other settings can change without the coordinator.
                Err(error) if before.and_then(dead_letter_rights::target) == Some(target) => {
                    unchecked = Some(format!("the group's topics were not checked: {}", error.message));
                }
                Err(error) => return Err(error),
            }
        }
        if let Some(cause) = self.new_loop(&group, &after, &sources).await? {
            return Err(conflict(DeadLetterLoop, cause, LOOP_REMEDY));
        }
        let after = self.topics.store_group_config(group.clone(), changes, dry_run).await?;
        sources.retain(|topic| caller.sees_topic(topic));
        let mut warnings = dead_letter_topic::warnings(&self.context, &image, &after, &sources);
        warnings.retain(|_| dead_letter_rights::target(&after).is_some_and(|topic| caller.sees_topic(topic)));
        warnings.extend(unchecked);
        let (old, new) = (before.map_or_default(group_overrides), group_overrides(&after));
        let names: BTreeSet<_> = old.keys().chain(new.keys()).collect();
        let changes = names.into_iter().filter(|name| old.get(*name) != new.get(*name)).map(|name| {
            ChangedValue { name: name.clone(), old: old.get(name).cloned(), new: new.get(name).cloned() }
        });
        Ok(AlteredGroup { group, changes: changes.collect(), warnings })
    }

    /// A bound caller configures dead letters with the rights of its principal, and becomes their owner.
    async fn authorized(
        &self,
        view: &AclView,
        group: &str,
        mut changes: BTreeMap<String, Option<String>>,
    ) -> Result<BTreeMap<String, Option<String>>, ServiceError> {
        if !changes.keys().any(|name| dead_letter_rights::is_setting(name)) {
            return Ok(changes);
        }
        let sources = self.share_topics(group).await?;
        let (image, who) = (self.context.metadata.image(), view.who());
        let by = Identity { principal: who.principal.into(), host: who.host.into() };
        let rules = dead_letter_rights::Rules::new(&self.context.config, &image, Some(view.authorizer()));
        rules.authorize(&by, group, &sources, &mut changes).map_err(|failure| {
            let remedy = rules
                .missing_for(&who, group, &sources, &changes)
                .and_then(|right| Some(view.remedy(right.operation, ResourceType::Topic, &right.topic?)))
                .unwrap_or_else(|| "ask an administrator to make the change".to_owned());
            ServiceError::new(ErrorKind::Forbidden, AclDenied, failure.message.unwrap_or_default(), remedy)
        })?;
        Ok(changes)
    }
}
