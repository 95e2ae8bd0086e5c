//! Cluster links and their topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_acl::Binding;
use uuid::Uuid;

use super::Applied;
use crate::broker::BrokerId;
use crate::command::{Assignment, Command};
use crate::error::MetadataError;
use crate::image::MetadataImage;
use crate::level::{RELINK_LEVEL, SAFEGUARD_LEVEL};
use crate::link::{Fault, Link, LinkChange, LinkedTopic, MAX_LINKS, Origin, PromotedTopic};
use crate::partition::GroupId;

type Changed = Result<(), MetadataError>;

fn rejected(reason: impl Into<String>) -> MetadataError {
    MetadataError::InvalidRequest { reason: reason.into() }
}

impl MetadataImage {
    pub(super) fn change_link(&mut self, change: LinkChange) -> Changed {
        match change {
            LinkChange::Create(link) => self.create_link(link)?,
            LinkChange::Alter(id, connection, options) => {
                let link = self.link_mut(id)?;
                if let Some(connection) = connection {
                    link.connection = connection;
                }
                if let Some(options) = options {
                    link.options = options;
                }
            }
            LinkChange::Pause(id) => self.link_mut(id)?.is_paused = true,
            LinkChange::Resume(id) => {
                self.link_mut(id)?.is_paused = false;
                for linked in Arc::make_mut(&mut self.links).topics.values_mut().filter(|it| it.link == id) {
                    Arc::make_mut(linked).faults.retain(|fault| fault.kind.survives_resume());
                }
            }
            LinkChange::Delete(id) => drop(Arc::make_mut(&mut self.links).by_id.remove(&id)),
            LinkChange::AddTopic { name, id, partitions, replication_factor, linked, unavailable } => {
                let assignment = Assignment::Automatic { partitions, replication_factor };
                self.add_linked_topic(name, id, assignment, linked, &unavailable)?;
            }
            LinkChange::UpdateTopic { id, partitions, settings, unavailable } => {
                self.update_linked_topic(id, partitions, settings, &unavailable)?;
            }
            LinkChange::AddFaults(faults) => {
                for (topic, fault) in faults {
                    self.add_fault(topic, fault);
                }
            }
            LinkChange::MarkExposed(topics) => {
                for (topic, is_exposed) in topics {
                    if let Some(linked) = self.linked_mut(topic) {
                        linked.is_exposed = is_exposed;
                    }
                }
            }
            LinkChange::Verified(group, below) => {
                if let Some(at) = self.partition_of_group(group)
                    && let Some(linked) = self.linked_mut(at.topic)
                {
                    let is_verified = |it: &Fault| it.partition == at.index && it.kind.needs_verification();
                    linked.faults.retain(|it| !is_verified(it) || it.offset > below);
                }
            }
            LinkChange::CopyAcls(id, mut bindings) => {
                let link = self.existing_link(id)?;
                bindings.retain(|binding| !link.acls.contains(binding));
                self.create_acls(bindings.clone())?;
                self.link_mut(id)?.acls.extend(bindings);
            }
            LinkChange::RevokeAcls(id, mut bindings) => {
                let link = self.link_mut(id)?;
                bindings.retain(|binding| link.acls.remove(binding) && !link.kept_acls.remove(binding));
                self.delete_acls(&bindings);
            }
            LinkChange::CopyQuotas(id, changes) => {
                self.existing_link(id)?;
                self.alter_quotas(changes.clone())?;
                let copied = &mut self.link_mut(id)?.quotas;
                for change in changes {
                    copied.make(change);
                }
            }
            LinkChange::Adopt(link, topic) => self.adopt(link, topic)?,
            LinkChange::FollowOrigin(topic, origin) => self.follow_origin(topic, origin),
            LinkChange::ForgetPromoted(link, names) => self.forget_promoted(link, names)?,
            LinkChange::Promote(topics) => self.promote(topics)?,
            LinkChange::Sealed(groups) => {
                for group in groups {
                    self.seal(group);
                }
            }
        }
        Ok(())
    }

    /// Creates ACLs for a client of this cluster. No link deletes them, even if it has copied the same ones before.
    pub(super) fn create_own_acls(&mut self, bindings: Vec<Binding>) -> Applied {
        let mut copied = Vec::new();
        for link in self.links().filter(|_| self.level() >= SAFEGUARD_LEVEL) {
            copied
                .extend(bindings.iter().filter(|it| link.acls.contains(it)).map(|it| (link.id, it.clone())));
        }
        let outcome = self.create_acls(bindings)?;
        for (link, binding) in copied {
            self.link_mut(link)?.kept_acls.insert(binding);
        }
        Ok(outcome)
    }

    /// Rejects a command that adds partitions to a linked topic: the source would not have them.
    pub(super) fn check_linked(&self, command: &Command) -> Changed {
        let (Command::CreatePartitions { topic, total, .. } | Command::AlterTopic { topic, total, .. }) =
            command
        else {
            return Ok(());
        };
        match self.linked(topic).and_then(|_| self.topic_by_id(topic)) {
            Some(topic) if topic.partitions.len() as i32 != *total => Err(rejected(format!(
                "topic '{}' is copied by a link: add partitions at the source, or promote the topic first",
                topic.name
            ))),
            _ => Ok(()),
        }
    }

    /// Takes deleted topics from their links, which then copy them again. One that is undeleted stays read-only.
    pub(super) fn unlink_deleted(&mut self) {
        let gone: Vec<_> =
            self.links.topics.keys().filter(|id| self.topic_by_id(id).is_none()).copied().collect();
        for id in gone {
            if !self.deleted.contains_key(&id) {
                Arc::make_mut(&mut self.links).topics.remove(&id);
            } else if let Some(linked) = self.linked_mut(id) {
                linked.link = Uuid::nil();
            }
        }
    }

    pub(super) fn link_restored(&mut self, id: Uuid, origin: Option<Box<Origin>>) {
        let Some((topic, origin)) = self.topic_by_id(&id).zip(origin) else { return };
        if self.link(&origin.link).is_none_or(|link| !link.promoted.contains_key(&topic.name)) {
            Arc::make_mut(&mut self.links).topics.insert(id, Arc::new((*origin).into()));
        }
    }

    fn adopt(&mut self, link: Uuid, topic: Uuid) -> Changed {
        self.existing_link(link)?;
        if self.linked(&topic).is_some_and(|linked| self.can_resume(&topic, linked.source_id))
            && let Some(linked) = self.linked_mut(topic)
        {
            linked.link = link;
        }
        Ok(())
    }

    fn follow_origin(&mut self, topic: Uuid, origin: Option<Origin>) {
        if self.following().is_some() && self.linked(&topic).is_some() {
            let topics = &mut Arc::make_mut(&mut self.links).topics;
            match origin {
                Some(origin) => topics.insert(topic, Arc::new(origin.into())),
                None => topics.remove(&topic),
            };
        }
    }

    fn forget_promoted(&mut self, id: Uuid, mut names: Vec<String>) -> Changed {
        self.existing_link(id)?;
        names.retain(|name| self.topic(name).is_none());
        let link = self.link_mut(id)?;
        for name in names {
            link.promoted.remove(&name);
        }
        Ok(())
    }

    fn existing_link(&self, id: Uuid) -> Result<&Arc<Link>, MetadataError> {
        self.link(&id).ok_or_else(|| rejected("the link has been deleted"))
    }

    fn link_mut(&mut self, id: Uuid) -> Result<&mut Link, MetadataError> {
        let link = Arc::make_mut(&mut self.links).by_id.get_mut(&id);
        link.map(Arc::make_mut).ok_or_else(|| rejected("the link has been deleted"))
    }

    fn linked_mut(&mut self, topic: Uuid) -> Option<&mut LinkedTopic> {
        Arc::make_mut(&mut self.links).topics.get_mut(&topic).map(Arc::make_mut)
    }

    fn create_link(&mut self, link: Link) -> Changed {
        if self.link(&link.id).is_some() {
            return Ok(());
        }
        if self.link_named(&link.name).is_some() {
            return Err(rejected(format!("link '{}' already exists", link.name)));
        }
        if self.links.by_id.len() >= MAX_LINKS {
            return Err(MetadataError::LimitReached {
                reason: format!("a cluster can have {MAX_LINKS} links"),
            });
        }
        Arc::make_mut(&mut self.links).by_id.insert(link.id, Arc::new(link));
        Ok(())
    }

    fn add_linked_topic(
        &mut self,
        name: String,
        id: Uuid,
        assignment: Assignment,
        linked: LinkedTopic,
        unavailable: &BTreeSet<BrokerId>,
    ) -> Changed {
        // A repeated proposal must not make a promoted topic read-only again.
        if self.topic_by_id(&id).is_some() {
            return Ok(());
        }
        if self.is_reserved(&name) || self.existing_link(linked.link)?.promoted.contains_key(&name) {
            return Err(rejected(format!("topic '{name}' is internal, or was promoted")));
        }
        self.create_topic(name, id, assignment, linked.settings.clone(), unavailable)?;
        Arc::make_mut(&mut self.links).topics.insert(id, Arc::new(linked));
        Ok(())
    }

    fn update_linked_topic(
        &mut self,
        id: Uuid,
        partitions: i32,
        settings: BTreeMap<String, String>,
        unavailable: &BTreeSet<BrokerId>,
    ) -> Changed {
        let linked = self.linked(&id).filter(|linked| linked.unsealed.is_none());
        let Some((topic, linked)) = self.topic_by_id(&id).zip(linked) else { return Ok(()) };
        let names = linked.settings.keys().chain(settings.keys());
        let changed = names.filter(|name| linked.settings.get(*name) != settings.get(*name));
        let changes = changed.map(|name| (name.clone(), settings.get(name).cloned())).collect();
        self.alter_topic(id, partitions.max(topic.partitions.len() as i32), changes, unavailable)?;
        if let Some(linked) = self.linked_mut(id) {
            linked.settings = settings;
        }
        Ok(())
    }

    fn add_fault(&mut self, topic: Uuid, fault: Fault) {
        let Some(linked) = self.linked_mut(topic) else { return };
        match linked.faults.iter_mut().find(|it| (it.partition, it.kind) == (fault.partition, fault.kind)) {
            Some(known) => known.offset = known.offset.max(fault.offset),
            None => linked.faults.push(fault),
        }
    }

    fn promote(&mut self, topics: Vec<(Uuid, Vec<i64>)>) -> Changed {
        for (id, ends) in &topics {
            let topic = self.topic_by_id(id).ok_or(MetadataError::UnknownTopic { id: *id })?;
            let is_restored = topic.partitions.iter().any(|partition| partition.restoring.is_some());
            if self.level() >= RELINK_LEVEL && self.linked(id).is_some() && is_restored {
                return Err(rejected(format!(
                    "topic '{}' still gets records from the archive: wait for the restore, or promote the standby first",
                    topic.name
                )));
            }
            if self.linked(id).is_some() && topic.partitions.len() != ends.len() {
                return Err(rejected(format!(
                    "topic '{}' has just got more partitions; try again",
                    topic.name
                )));
            }
        }
        for (id, ends) in topics {
            let Some(topic) = self.topic_by_id(&id).cloned() else { continue };
            let Some(linked) = self.linked_mut(id).filter(|linked| linked.unsealed.is_none()) else {
                continue;
            };
            linked.unsealed = Some(topic.partitions.iter().map(|partition| partition.group).collect());
            let (link, source_id) = (linked.link, linked.source_id);
            if let Ok(link) = self.link_mut(link) {
                link.promoted.insert(topic.name.clone(), PromotedTopic { id, source_id, ends });
            }
        }
        Ok(())
    }

    fn seal(&mut self, group: GroupId) {
        let Some(at) = self.partition_of_group(group) else { return };
        let Some(unsealed) = self.linked_mut(at.topic).and_then(|linked| linked.unsealed.as_mut()) else {
            return;
        };
        unsealed.remove(&group);
        if unsealed.is_empty() {
            Arc::make_mut(&mut self.links).topics.remove(&at.topic);
        }
    }
}
