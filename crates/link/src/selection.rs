//! Which topics and groups a link copies.
//!
//! Must never: select an ordinary topic that exists here, or one that the link has promoted.

use chronik_admin_types::v1::NotCopied;
use chronik_metadata::link::Link;
use chronik_metadata::{MetadataImage, is_internal};

use crate::not_copied;
use crate::source::Topology;

/// Whether a name matches one of the patterns, in which `*` stands for any text.
pub fn matches(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| matches_one(pattern, name))
}

fn matches_one(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(rest) = name.strip_prefix(parts.next().unwrap_or_default()) else { return false };
    let Some(last) = parts.next_back() else { return rest.is_empty() };
    let rest = parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1));
    rest.is_some_and(|rest| rest.ends_with(last))
}

/// Whether the link's patterns select a topic of this name.
pub fn is_selected(link: &Link, name: &str) -> bool {
    matches(&link.options.topics, name) && !matches(&link.options.exclude, name) && !is_internal(name)
}

/// Returns the source's topics that the link has yet to create or resume, and the selected ones that it cannot.
pub fn new_topics(image: &MetadataImage, link: &Link, source: &Topology) -> (Vec<String>, Vec<NotCopied>) {
    let (mut new, mut left_out) = (Vec::new(), Vec::new());
    for (name, topic) in &source.topics {
        let is_selected = matches(&link.options.topics, name) && !matches(&link.options.exclude, name);
        if !is_selected || topic.is_internal || is_internal(name) || link.promoted.contains_key(name) {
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
    fn a_star_stands_for_any_text() {
        for (pattern, name, expected) in [
            ("*", "", true),
            ("orders", "orders", true),
            ("orders", "orders2", false),
            ("orders.*", "orders.eu", true),
            ("orders.*", "ordersXeu", false),
            ("*-changelog", "app-changelog", true),
            ("a*b*c", "aXbYbc", true),
            ("ab*ba", "aba", false),
            ("a**", "a", true),
        ] {
            assert_eq!(matches_one(pattern, name), expected, "{pattern} {name}");
        }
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
