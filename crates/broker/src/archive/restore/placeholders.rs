//! Removes *placeholders*: topics that a client created automatically before the restore, and that never had
//! a record.
//!
//! Must never: delete a topic permanently, because a record may arrive between the check and the deletion.

use chronik_common::admin::v1::AuditEntry;
use tokio::time::{Instant, sleep};

use super::TIMEOUT;
use crate::archive::Archive;
use crate::context::LEADERSHIP_POLL;
use crate::errors::{ServiceError, failure};
use crate::topics::auto_created::is_auto_created;
use chronik_admin::Requester;
use chronik_cluster::now_ms;
use chronik_metadata::{Command, Topic};

impl Archive {
    /// Whether the topic is a placeholder. Without a response from all leaders it is not.
    pub(super) async fn is_placeholder(&self, topic: &Topic) -> bool {
        if topic.internal || !is_auto_created(topic.id) || !topic.config.is_empty() {
            return false;
        }
        let groups: Vec<_> = topic.partitions.iter().map(|partition| partition.group).collect();
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            let bounds = self.consumer_groups.confirmed_bounds(&groups).await;
            if bounds.len() == groups.len() {
                return bounds.values().all(|bounds| bounds.high_watermark == 0);
            }
            sleep(LEADERSHIP_POLL).await;
        }
        false
    }

    /// Deletes the topic of this name if it is a placeholder, and returns whether it is one. Clients cannot
    /// create a topic automatically that was just deleted.
    pub(super) async fn remove_placeholder(
        &self,
        name: &str,
        by: &Requester,
        dry_run: bool,
    ) -> Result<bool, ServiceError> {
        let Some(topic) = self.context.metadata.image().topic(name).cloned() else { return Ok(false) };
        let is_placeholder = self.is_placeholder(&topic).await;
        if is_placeholder && !dry_run {
            let note = self.audit.note_entry(AuditEntry {
                key_id: by.key_id.clone(),
                key_name: by.key_name.clone(),
                action: "topic.delete".to_owned(),
                object: format!("topic {name}"),
                reason: "a restore replaces this empty, automatically created topic".to_owned(),
                ..AuditEntry::default()
            });
            let command = Command::SetTopicAside { id: topic.id, now_ms: now_ms() };
            let done = self.context.metadata.propose(command, TIMEOUT).await.map(drop);
            self.audit.end_all(vec![note], &done.clone().map_err(failure));
            done?;
        }
        Ok(is_placeholder)
    }
}
