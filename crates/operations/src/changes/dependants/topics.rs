//! The dependants of topics, and what a change of a topic means for each. Pure.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::ResourceType;
use chronik_admin_types::v1::{Dependant, DependantKind, streams_application_ids};
use chronik_coordinator::GroupReport;
use chronik_metadata::{MetadataImage, Topic, TopicDefaults, compaction, retention_bytes, retention_ms};

use super::Snapshot;
use chronik_node::data::group_config::dead_letter_topic;

/// The assignment protocol of a Streams application in a classic group.
const STREAMS_PROTOCOL: &str = "stream";

/// A change of one topic.
#[derive(Clone, Copy)]
pub(crate) struct TopicChange<'a> {
    pub(super) before: &'a Topic,
    /// The topic with its new settings; `None` if it is deleted.
    pub(super) after: Option<&'a Topic>,
    /// The new number of partitions.
    pub(super) partitions: usize,
}

/// What a topic is to a Streams application.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// An input, and whether the application has internal topics.
    Source {
        has_state: bool,
    },
    Changelog,
    Repartition,
}

impl<'a> TopicChange<'a> {
    pub(crate) fn alteration(before: &'a Topic, after: &'a Topic) -> Self {
        Self { before, after: Some(after), partitions: after.partitions.len() }
    }

    pub(crate) fn deletion(before: &'a Topic) -> Self {
        Self { before, after: None, partitions: 0 }
    }

    /// For a lookup that only lists the dependants.
    pub(crate) fn none(topic: &'a Topic) -> Self {
        Self::alteration(topic, topic)
    }

    fn adds_partitions(&self) -> bool {
        self.partitions > self.before.partitions.len()
    }

    fn expires_earlier(&self, defaults: &TopicDefaults) -> bool {
        let limits = |topic| [retention_ms(topic, defaults), retention_bytes(topic, defaults)];
        let is_lower =
            |(new, old): (Option<u64>, Option<u64>)| new.unwrap_or(u64::MAX) < old.unwrap_or(u64::MAX);
        self.after.is_some_and(|after| limits(after).into_iter().zip(limits(self.before)).any(is_lower))
    }

    /// Whether the topic is compacted afterwards; `None` if that stays as it is.
    fn new_compaction(&self, defaults: &TopicDefaults) -> Option<bool> {
        let is_compacted = |topic| compaction(topic, defaults).is_some();
        self.after.map(is_compacted).filter(|after| *after != is_compacted(self.before))
    }

    pub(super) fn can_affect_streams(&self, defaults: &TopicDefaults) -> bool {
        let roles = [Role::Source { has_state: true }, Role::Changelog, Role::Repartition];
        let is_internal = streams_application_ids(&self.before.name).next().is_some();
        roles[..if is_internal { 3 } else { 1 }]
            .iter()
            .any(|role| self.for_streams(*role, defaults).is_some())
    }

    fn for_streams(&self, role: Role, defaults: &TopicDefaults) -> Option<String> {
        let (topic, compacts) = (&self.before.name, self.new_compaction(defaults));
        Some(match role {
            Role::Source { .. } if self.after.is_none() => {
                format!("would stop without its source topic {topic}")
            }
            Role::Changelog if self.after.is_none() => {
                format!("would lose the state in its changelog {topic}, and continue with an empty topic")
            }
            Role::Repartition if self.after.is_none() => {
                format!("would lose the unprocessed records in its internal topic {topic}")
            }
            Role::Source { has_state: true } if self.adds_partitions() => format!(
                "can stop until it is reset, because its internal topics are sized for the present partitions of {topic}"
            ),
            Role::Changelog | Role::Repartition if self.adds_partitions() => format!(
                "would stop until it is reset, because it needs the present number of partitions in its internal topic {topic}"
            ),
            Role::Changelog if self.expires_earlier(defaults) => {
                format!("would lose the state that retention deletes from its changelog {topic}")
            }
            Role::Changelog if compacts == Some(false) => {
                format!(
                    "would restore its state ever more slowly, because its changelog {topic} is no longer compacted"
                )
            }
            Role::Repartition if compacts == Some(true) || self.expires_earlier(defaults) => {
                format!("can lose records in its internal topic {topic} before it has processed them")
            }
            _ => return None,
        })
    }

    fn for_dead_letters(&self, defaults: &TopicDefaults) -> Option<String> {
        let topic = &self.before.name;
        let Some(after) = self.after else {
            return Some(format!("would lose its dead letters in topic {topic}"));
        };
        let flaw = dead_letter_topic::flaw_in_settings(defaults, after);
        flaw.map(|flaw| format!("cannot keep dead letters here: {flaw}")).or_else(|| {
            self.expires_earlier(defaults).then(|| format!("loses its dead letters in topic {topic} earlier"))
        })
    }

    fn for_link(&self) -> Option<String> {
        let topic = &self.before.name;
        match self.after {
            None => {
                Some(format!("would copy topic {topic} again, as far as its source still has the records"))
            }
            Some(after) if after.config == self.before.config => None,
            Some(_) => Some(format!(
                "replaces a changed setting of topic {topic} when its source changes the same one"
            )),
        }
    }

    /// The consequence for a dependant that only a deletion affects.
    fn if_deleted(&self, phrase: &str) -> Option<String> {
        self.after.is_none().then(|| format!("{phrase} topic {}", self.before.name))
    }

    fn dependant(&self, kind: DependantKind, name: &str, consequence: Option<String>) -> Dependant {
        let unaffected = Dependant::new(kind, name, ResourceType::Topic, &self.before.name);
        Dependant { consequence: consequence.unwrap_or_default(), ..unaffected }
    }
}

/// Returns the dependants of the changed topics, including those that are not affected.
pub(super) fn dependants(
    defaults: &TopicDefaults,
    snapshot: &Snapshot,
    changes: &[TopicChange<'_>],
) -> Vec<Dependant> {
    let (image, mut all) = (&snapshot.image, Vec::new());
    if changes.is_empty() {
        return all;
    }
    let changes: BTreeMap<&str, _> =
        changes.iter().map(|change| (change.before.name.as_str(), change)).collect();
    for change in changes.values() {
        let restoring = change.before.partitions.iter().find_map(|partition| partition.restoring.as_ref());
        if let Some(link) = image.linked(&change.before.id).and_then(|linked| image.link(&linked.link)) {
            all.push(change.dependant(DependantKind::Link, &link.name, change.for_link()));
        } else if let Some(source) = restoring {
            let consequence = change.if_deleted("would lose what it has copied to");
            all.push(change.dependant(DependantKind::Restore, &source.cluster, consequence));
        }
    }
    for (group, topic) in dead_letter_topic::configured(image) {
        let change = changes.get(topic);
        all.extend(
            change.map(|it| it.dependant(DependantKind::DeadLetters, group, it.for_dead_letters(defaults))),
        );
    }
    let internal = internal_topics(snapshot);
    for report in &snapshot.groups {
        let by_name = internal.get(report.group.as_str()).map_or(&[][..], Vec::as_slice);
        let is_certain = report.streams.is_some() || report.protocol == STREAMS_PROTOCOL;
        for (topic, role) in roles(report, by_name) {
            let Some(change) = changes.get(topic) else { continue };
            all.push(if is_certain || !by_name.is_empty() {
                let doubt = if is_certain { "" } else { " (judging by the names of topics)" };
                let consequence = change.for_streams(role, defaults).map(|text| text + doubt);
                change.dependant(DependantKind::StreamsApplication, &report.group, consequence)
            } else {
                change.dependant(
                    DependantKind::Group,
                    &report.group,
                    change.if_deleted("would lose its position in"),
                )
            });
        }
    }
    for (topic, client) in &snapshot.recent {
        let Some(change) = image.topic_by_id(topic).and_then(|it| changes.get(it.name.as_str())) else {
            continue;
        };
        let phrase = if client.write_age_ms.is_some() { "still writes to" } else { "still reads" };
        all.push(Dependant {
            principal: Some(client.principal.clone()),
            host: Some(client.host.clone()),
            ..change.dependant(DependantKind::Client, &client.client_id, change.if_deleted(phrase))
        });
    }
    all
}

/// Returns, by group, the topics whose names are those of its internal topics. With the classic protocol, only the
/// clients know the topology.
fn internal_topics(snapshot: &Snapshot) -> BTreeMap<&str, Vec<&str>> {
    let groups: BTreeSet<&str> = snapshot.groups.iter().map(|report| report.group.as_str()).collect();
    let mut topics = BTreeMap::<_, Vec<_>>::new();
    for &group in &groups {
        for topic in named_after(&snapshot.image, group) {
            if streams_application_ids(topic).find(|id| groups.contains(id)) == Some(group) {
                topics.entry(group).or_default().push(topic);
            }
        }
    }
    topics
}

/// Returns the ids of the further groups that would, if they exist, own a topic that is named after one of `groups`.
pub(super) fn rival_applications(image: &MetadataImage, groups: &[GroupReport]) -> BTreeSet<String> {
    let known: BTreeSet<&str> = groups.iter().map(|report| report.group.as_str()).collect();
    let topics = known.iter().flat_map(|group| named_after(image, group));
    let ids = topics.flat_map(|topic| streams_application_ids(topic).take_while(|id| !known.contains(id)));
    ids.map(str::to_owned).collect()
}

/// The topics whose names begin like those of a group's internal topics.
fn named_after<'a>(image: &'a MetadataImage, group: &str) -> Vec<&'a str> {
    let prefix = format!("{group}-");
    let names = image.topics_from(&prefix).map(|topic| topic.name.as_str());
    names.take_while(|name| name.starts_with(&prefix)).collect()
}

/// Returns the topics of a group, with their roles if it is a Streams application.
fn roles<'a>(report: &'a GroupReport, internal: &[&'a str]) -> BTreeMap<&'a str, Role> {
    let subtopologies = || report.streams.iter().flat_map(|streams| &streams.subtopologies);
    let changelogs =
        || subtopologies().flat_map(|it| &it.changelogs).map(|topic| (topic.as_str(), Role::Changelog));
    let source = Role::Source { has_state: !internal.is_empty() || changelogs().next().is_some() };
    let assigned = report.members.iter().flat_map(|member| &member.assignment).map(|(topic, _)| topic);
    let read = report.offsets.iter().map(|(topic, ..)| topic).chain(assigned);
    let sources = read.chain(subtopologies().flat_map(|it| &it.inputs)).map(|topic| (topic.as_str(), source));
    let by_name = |topic: &&'a str| {
        (*topic, if topic.ends_with("-changelog") { Role::Changelog } else { Role::Repartition })
    };
    let mut roles = BTreeMap::new();
    // A later role replaces an earlier one.
    roles.extend(sources.chain(internal.iter().map(by_name)).chain(changelogs()));
    roles
}
