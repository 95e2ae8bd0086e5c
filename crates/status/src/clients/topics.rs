//! Diagnoses the names of topics: those that do not exist, and misspelt ones that were created automatically.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

use chronik_acl::{Operation, ResourceType, Who, host_text};
use chronik_admin_types::v1::{Diagnosis, streams_application_ids};
use chronik_metadata::Topic;
use chronik_util::nearest;
use chronik_vitals::ErrorCount;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::ApiKey;

use super::{Client, Evidence, GroupState, access};
use crate::advice::{APPLICATION_ID, Suggestion, diagnosis};

/// The most searches through all topics for one list of clients.
const MAX_SEARCHES: u32 = 40;
const UNCHECKED: &str =
    "Whether the name is misspelt was not checked, because the list has many such clients.";
const SEPARATORS: [char; 3] = ['-', '_', '.'];
/// Shorter words, such as `eu` and `us`, resemble each other by chance.
const MIN_MISSPELT_LETTERS: usize = 4;

/// Finds the topics that clients may have meant, with a bounded effort for all clients together.
pub(super) struct Topics<'a> {
    evidence: &'a Evidence<'a>,
    /// The topics that groups read.
    consumed: BTreeSet<&'a str>,
    /// The topic that an automatically created one is a misspelling of.
    originals: HashMap<&'a str, Option<&'a Topic>>,
    searches_left: u32,
    /// Whether a name was not compared with the topics.
    pub(super) has_skipped: bool,
}

struct SearchSkipped;

impl<'a> Topics<'a> {
    pub(super) fn new(evidence: &'a Evidence<'a>) -> Self {
        let consumed =
            evidence.groups.values().flat_map(GroupState::read_topics).map(String::as_str).collect();
        Self {
            evidence,
            consumed,
            originals: HashMap::new(),
            searches_left: MAX_SEARCHES,
            has_skipped: false,
        }
    }

    /// Whether the client can learn of the topic itself. Otherwise it cannot have meant it.
    fn may_describe(&self, client: &Client, topic: &str) -> bool {
        let (Some(authorizer), Some(principal)) = (self.evidence.authorizer, &client.key.principal) else {
            return (self.evidence.sees_topic)(topic);
        };
        (self.evidence.sees_topic)(topic)
            && client.activity.hosts.iter().any(|host| {
                let who = Who { principal, host: &host_text(*host) };
                authorizer.may(&who, Operation::Describe, ResourceType::Topic, topic)
            })
    }

    fn begin_search(&mut self) -> Result<(), SearchSkipped> {
        self.has_skipped = self.searches_left == 0;
        self.searches_left = self.searches_left.checked_sub(1).ok_or(SearchSkipped)?;
        Ok(())
    }

    fn nearest(&mut self, client: &Client, name: &str) -> Result<Option<&'a str>, SearchSkipped> {
        self.begin_search()?;
        let names = self.evidence.snapshot.image.topics().map(|topic| topic.name.as_str());
        Ok(nearest(name, &names.filter(|name| self.may_describe(client, name)).collect::<Vec<_>>()))
    }

    /// Diagnoses a denied name that does not exist, and is a misspelling of a topic that the client may use.
    pub(super) fn denied_misspelling(&mut self, client: &Client, name: &str) -> Option<Diagnosis> {
        if self.evidence.snapshot.image.topic(name).is_some() {
            return None;
        }
        let Ok(meant) = self.nearest(client, name) else {
            let cause = format!("It is denied the topic {name}, which does not exist.");
            return Some(diagnosis(
                "unknown_topic",
                cause,
                UNCHECKED,
                Some(Suggestion::WhyClient(&client.key.client_id)),
            ));
        };
        let meant = meant.filter(|meant| is_misspelling(name, meant))?;
        let cause = format!("It is denied the topic {name}, which does not exist. It may use {meant}.");
        let remedy = format!(
            "Correct the name in the client (did it mean {meant}?). A new topic would need an ACL too."
        );
        Some(diagnosis("unknown_topic", cause, remedy, None))
    }

    pub(super) fn diagnose(&mut self, client: &Client) -> Option<Diagnosis> {
        let mut errors: Vec<_> = client.errors().iter().filter(|error| is_unknown_topic(error)).collect();
        errors.sort_by_key(|error| Reverse(error.count));
        let not_created =
            client.activity.denials.iter().filter(|denial| access::is_auto_creation(client, denial));
        let missing =
            errors.iter().map(|error| &error.resource).chain(not_created.map(|denial| &denial.name));
        let image = &self.evidence.snapshot.image;
        let missing = missing.filter(|name| !name.is_empty() && image.topic(name).is_none());
        // A missing source topic is the reason why a Streams application has not created its own.
        match missing.min_by_key(|name| is_streams_topic(name)) {
            Some(name) => self.unknown(client, name),
            None => self.created_by_mistake(client),
        }
    }

    fn unknown(&mut self, client: &Client, name: &str) -> Option<Diagnosis> {
        let cause = format!("It uses the topic {name}, which does not exist.");
        let (remedy, suggestion) = if self.evidence.snapshot.image.deleted_topic(name).is_some() {
            let remedy = "The topic was deleted. Stop the client, or restore the topic.";
            (remedy.to_owned(), Some(Suggestion::UndeleteTopic(name)))
        } else if is_streams_topic(name) {
            if client.activity.denials.iter().any(|denial| is_streams_topic(&denial.name)) {
                return None;
            }
            let remedy = format!(
                "Kafka Streams creates such topics itself, with the partitions that it needs. Check that the application's source topics exist, and that it may create topics that begin with its {APPLICATION_ID}."
            );
            (remedy, None)
        } else if let Ok(meant) = self.nearest(client, name) {
            let hint = meant.map_or_default(|meant| format!(" (did it mean {meant}?)"));
            // To create a misspelt topic would only hide the error.
            let create = meant
                .is_none_or(|meant| !is_misspelling(name, meant))
                .then_some(Suggestion::CreateTopic(name));
            (format!("Correct the name in the client{hint}, or create the topic."), create)
        } else {
            (UNCHECKED.to_owned(), Some(Suggestion::WhyClient(&client.key.client_id)))
        };
        Some(diagnosis("unknown_topic", cause, remedy, suggestion))
    }

    /// Finds an automatically created topic that the client only writes to, or only waits on.
    fn created_by_mistake(&mut self, client: &Client) -> Option<Diagnosis> {
        let Evidence { snapshot, groups, is_auto_created, .. } = *self.evidence;
        let image = &snapshot.image;
        let is_default = |topic: &&Topic| is_auto_created(topic.id) && topic.config.is_empty();
        let written = client.produced_topics.iter().filter_map(|id| image.topic_by_id(id)).map(|it| &**it);
        let unread = written.filter(is_default).filter(|topic| !self.consumed.contains(&*topic.name));
        let members =
            client.activity.groups.keys().filter_map(|group| groups.get(group)).flat_map(|it| &it.members);
        let assigned =
            members.filter(|member| member.belongs_to(client)).flat_map(|member| &member.assignment);
        let assigned: BTreeSet<_> = assigned.map(|(topic, _)| topic).collect();
        let is_empty = |topic: &&Topic| {
            topic
                .partitions
                .iter()
                .all(|it| snapshot.group(it.group).is_some_and(|led| led.group.high_watermark == 0))
        };
        let empty = assigned
            .iter()
            .filter_map(|name| image.topic(name))
            .map(|it| &**it)
            .filter(is_default)
            .filter(is_empty);
        let unread = unread.map(|topic| (topic, "writes to", "No group reads it"));
        let suspects: Vec<_> =
            unread.chain(empty.map(|topic| (topic, "reads", "It has never had a record"))).collect();
        suspects.into_iter().find_map(|(topic, verb, symptom)| {
            let meant = self.original(topic).filter(|meant| self.may_describe(client, &meant.name))?;
            if client.produced_topics.contains(&meant.id) || assigned.contains(&meant.name) {
                return None;
            }
            let (name, meant) = (&topic.name, &meant.name);
            let cause = format!(
                "It {verb} the topic {name}, which was created automatically. {symptom}, and its name resembles {meant}."
            );
            let remedy = format!("Correct the name in the client (did it mean {meant}?). Then copy any records of {name}, and delete it.");
            Some(diagnosis("misspelt_topic", cause, remedy, Some(Suggestion::DescribeTopic(name))))
        })
    }

    /// Raft groups are numbered in the order of their creation, and the misspelt topic is the later one.
    fn original(&mut self, topic: &'a Topic) -> Option<&'a Topic> {
        if let Some(known) = self.originals.get(&*topic.name) {
            return *known;
        }
        self.begin_search().ok()?;
        let number = |topic: &Topic| topic.partitions.first().map(|partition| partition.group);
        let mut older =
            self.evidence.snapshot.image.topics().map(|it| &**it).filter(|it| number(it) < number(topic));
        let found = older.find(|other| is_misspelling(&topic.name, &other.name));
        self.originals.insert(&topic.name, found);
        found
    }
}

pub(super) fn is_unknown_topic(error: &ErrorCount) -> bool {
    error.error() == ResponseError::UnknownTopicOrPartition
        && matches!(error.api_key(), Some(ApiKey::Metadata | ApiKey::Produce | ApiKey::Fetch))
}

fn is_streams_topic(name: &str) -> bool {
    streams_application_ids(name).next().is_some()
}

/// Whether two names differ only in case and separators, or by one slip among the letters of one word.
fn is_misspelling(one: &str, other: &str) -> bool {
    if one == other || one.len().abs_diff(other.len()) > 3 {
        return false;
    }
    let (one, other) = (one.to_ascii_lowercase(), other.to_ascii_lowercase());
    let digits = |word: &str| word.bytes().filter(u8::is_ascii_digit).collect::<Vec<_>>();
    let [words, other_words] = [&one, &other].map(|name| name.split(SEPARATORS).collect::<Vec<_>>());
    let differing: Vec<_> = words.iter().zip(&other_words).filter(|(a, b)| a != b).collect();
    match differing[..] {
        _ if words.concat() == other_words.concat() => digits(&one).is_empty() || differing.is_empty(),
        [(a, b)] if words.len() == other_words.len() => {
            a.len().min(b.len()) >= MIN_MISSPELT_LETTERS
                && digits(a) == digits(b)
                && strsim::osa_distance(a, b) == 1
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::is_misspelling;

    #[test]
    fn the_topics_of_a_series_are_no_misspellings() {
        for name in ["ordres-eu", "order-eu", "Orders_EU", "orderseu"] {
            assert!(is_misspelling(name, "orders-eu"), "{name}");
        }
        for name in ["orders-eu", "orders-es", "orders2-eu", "orders-eu-2", "orders", "borders.us"] {
            assert!(!is_misspelling(name, "orders-eu"), "{name}");
        }
    }
}
