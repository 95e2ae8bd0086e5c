//! Which topics and groups a link copies.
//!
//! Must never: select an ordinary topic that exists here, or one that the link has promoted.

use chronik_metadata::link::Link;
pub use chronik_metadata::name_pattern::matches;
use chronik_metadata::name_pattern::matches_one;
use chronik_metadata::{MetadataImage, is_internal};

use crate::not_copied;
use crate::omission::Omission;
use crate::source::Topology;

/// Topics that describe the source cluster itself, although its metadata does not mark them as internal. Those of
/// schema registries, Connect and ksqlDB hold the state of applications, and are not among them.
const PROVIDER_TOPICS: &[&str] = &[
    "__amazon_msk_canary*",
    "__CruiseControlMetrics",
    "__KafkaCruiseControl*",
    "__redpanda.*",
    "__remote_log_metadata",
    "__strimzi*",
    "_confluent-command",
    "_confluent-controlcenter*",
    "_confluent-license",
    "_confluent-link-metadata",
    "_confluent-metadata-auth",
    "_confluent-metrics",
    "_confluent-monitoring",
    "_confluent-telemetry-metrics",
    "_confluent-tier-state",
    "_confluent_balancer_*",
    "_redpanda.*",
    "strimzi.cruisecontrol.*",
];

/// Whether the link selects a topic of this name.
pub fn is_selected(link: &Link, name: &str) -> bool {
    matches_patterns(link, name) && !is_left_to_provider(link, name)
}

fn matches_patterns(link: &Link, name: &str) -> bool {
    matches(&link.options.topics, name) && !matches(&link.options.exclude, name) && !is_internal(name)
}

/// Whether the topic is a provider's, and the link does not name it in full.
fn is_left_to_provider(link: &Link, name: &str) -> bool {
    PROVIDER_TOPICS.iter().any(|pattern| matches_one(pattern, name))
        && !link.options.topics.iter().any(|named| named == name)
}

/// Lists the provider's topics that the link's patterns would otherwise select.
pub fn provider_topics(image: &MetadataImage, link: &Link, source: &Topology) -> Vec<Omission> {
    let is_left_out = |name: &&String| {
        is_left_to_provider(link, name) && matches_patterns(link, name) && image.topic(name).is_none()
    };
    let reason = "it is internal to the source's provider; name it in full in --topics to have it copied";
    source
        .topics
        .keys()
        .filter(is_left_out)
        .map(|name| not_copied(format_args!("topic {name}"), reason))
        .collect()
}

/// Lists the topics that were excluded after the link had created them.
pub fn excluded_topics(image: &MetadataImage, link: &Link) -> Vec<Omission> {
    let attached = image.attached_to(link.id).map(|(topic, _)| &topic.name);
    let mut names: Vec<_> = attached.filter(|name| matches(&link.options.exclude, name)).collect();
    names.sort_unstable();
    let entry = |name: &String| {
        let reason = if image.excludes(link, name) {
            "it is excluded, and its copy stays read-only; delete it here, or remove it from --exclude"
        } else {
            "it is excluded, but the copying stops only when all nodes are upgraded, or when it is deleted here"
        };
        not_copied(format_args!("topic {name}"), reason)
    };
    names.into_iter().map(entry).collect()
}

/// Returns the source's topics that the link has yet to create or resume, and the selected ones that it cannot.
pub fn new_topics(image: &MetadataImage, link: &Link, source: &Topology) -> (Vec<String>, Vec<Omission>) {
    let (mut new, mut left_out) = (Vec::new(), Vec::new());
    for (name, topic) in &source.topics {
        if !is_selected(link, name) || topic.is_internal || link.promoted.contains_key(name) {
            continue;
        }
        match image.colliding_topic(name) {
            None if topic.leaders.is_empty() => {}
            None => new.push(name.clone()),
            Some(own) if own.name == *name && image.linked(&own.id).is_some_and(|it| it.link == link.id) => {}
            Some(own) if own.name == *name && image.can_resume(&own.id, topic.id) => new.push(name.clone()),
            Some(own) => left_out.push(not_copied(
                format_args!("topic {name}"),
                format_args!(
                    "this cluster already has a topic {}; delete it here to have it copied",
                    own.name
                ),
            )),
        }
    }
    (new, left_out)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{LINK, image};
    use crate::source::SourceTopic;

    #[test]
    fn a_topic_of_the_provider_is_selected_only_by_its_name() {
        let image = image(&[], &[]);
        let mut link = Link::clone(image.link(&LINK).unwrap());
        link.options.topics.push("_confluent-metrics".into());
        let topic = |name: &str| (name.to_owned(), SourceTopic { leaders: vec![None], ..Default::default() });
        let topics = ["__amazon_msk_canary", "_confluent-metrics", "_schemas"].map(topic).into();
        let source = Topology { topics, ..Topology::default() };
        assert_eq!(
            new_topics(&image, &link, &source),
            (vec!["_confluent-metrics".into(), "_schemas".into()], vec![])
        );
        let listed = provider_topics(&image, &link, &source);
        assert_eq!(listed.iter().map(|it| &it.object).collect::<Vec<_>>(), ["topic __amazon_msk_canary"]);
    }

    #[test]
    fn existing_internal_and_excluded_topics_are_not_selected() {
        let image = image(&["linked"], &["own", "a.b"]);
        let mut link = Link::clone(image.link(&LINK).unwrap());
        link.options.exclude = vec!["tmp*".into()];
        let topic = |name: &str| (name.to_owned(), SourceTopic { leaders: vec![None], ..Default::default() });
        let topics = ["linked", "own", "a_b", "new", "tmp1", "__consumer_offsets"].map(topic).into();
        let (new, left_out) = new_topics(&image, &link, &Topology { topics, ..Topology::default() });
        assert_eq!(new, ["new"]);
        assert_eq!(left_out.iter().map(|it| &it.object).collect::<Vec<_>>(), ["topic a_b", "topic own"]);
    }
}
