//! Keeps the target assignment in step with the members, the topics and the settings. Only heartbeats start this.

use std::collections::BTreeSet;

use super::assignor::{Candidate, assign};
use super::{StreamsGroup, StreamsKey, StreamsMember, TASK_BYTES};
use crate::consumer::Environment;
use crate::{Catalog, StreamsSettings};

/// The settings on which a target assignment depends.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct AssignorSettings {
    pub standby_replicas: usize,
    pub rack_tags: Vec<String>,
}

impl StreamsGroup {
    /// Whether the topics differ from those that the group epoch stands for.
    pub fn has_topic_changes(&mut self, catalog: &dyn Catalog) -> bool {
        let version = catalog.version();
        if self.layout_version.replace(version) != Some(version) {
            self.endpoints.take();
            self.layout.update(&self.topology, catalog, self.limits.max_bytes / TASK_BYTES);
        }
        self.layout.hash() != self.topics_hash
    }

    /// Adopts the topics that were last looked up, and the settings. Returns whether they have changed.
    pub(super) fn adopt(&mut self, settings: &StreamsSettings) -> bool {
        let current = AssignorSettings {
            standby_replicas: settings.standby_replicas,
            rack_tags: settings.rack_tags.clone(),
        };
        let has_changed = self.topics_hash != self.layout.hash() || self.assignor_settings != current;
        (self.topics_hash, self.assignor_settings) = (self.layout.hash(), current);
        has_changed
    }

    /// Computes the target assignment if it is out of date. Returns false if it must wait.
    pub(super) fn update_assignment(&mut self, env: &Environment<'_>) -> bool {
        if self.epoch == self.assignment_epoch {
            return true;
        }
        if env.now.monotonic_ms < self.next_assignment_ms {
            return false;
        }
        let tasks = self.topology.subtopologies().iter().enumerate().flat_map(|(index, it)| {
            let has_state = !it.state_changelog_topics.is_empty();
            (0..self.layout.tasks(index)).map(move |partition| ((index, partition), has_state))
        });
        let candidates: Vec<_> = self.members().map(|member| self.candidate(member)).collect();
        let targets =
            assign(&candidates, &tasks.collect::<Vec<_>>(), self.assignor_settings.standby_replicas);
        self.target_tasks = targets.iter().map(BTreeSet::len).sum();
        let mut changed = Vec::new();
        for (member, target) in self.members.values_mut().zip(targets) {
            if member.target != target {
                member.target = target;
                changed.push(member.id.clone());
            }
        }
        for id in changed {
            self.mark(StreamsKey::Target(id));
        }
        (self.assignment_epoch, self.assigned_at_ms) = (self.epoch, env.now.unix_ms);
        self.next_assignment_ms = env.now.after(env.settings.assignment_interval_ms);
        self.mark(StreamsKey::AssignmentEpoch);
        true
    }

    fn candidate<'a>(&self, member: &'a StreamsMember) -> Candidate<'a> {
        let reported = self.task_offsets.get(&member.id).into_iter().flat_map(|it| &it.offsets);
        Candidate {
            process: &member.profile.process_id,
            location: self.assignor_settings.rack_tags.iter().map(|tag| member.profile.tag(tag)).collect(),
            previous: &member.target,
            local_state: reported.map(|(id, _)| *id).collect(),
        }
    }
}
