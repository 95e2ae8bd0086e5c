//! Compares what is not records: topics, partition counts, log starts and group offsets. A promotion and a
//! verification use the same rules.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use chronik_admin_types::units::count;
use chronik_metadata::link::Link;
use chronik_metadata::{MetadataImage, Topic, TopicDefaults, compaction};

use crate::source::{Offset, Topology};
use crate::{selection, settings, shown};

/// Describes the topics that the link selects and has not created.
pub fn missing_topics(image: &MetadataImage, link: &Link, source: &Topology) -> Vec<String> {
    let (new, left_out) = selection::new_topics(image, link, source);
    let new = new
        .iter()
        .map(|name| shown(format_args!("topic {name}: it is missing here; wait for the link to create it")));
    let left_out = left_out.iter().map(|it| format!("{}: it is not copied: {}", it.object, it.reason));
    new.chain(left_out).collect()
}

/// Describes how a linked or promoted topic differs from its source as a whole.
pub fn topic_difference(
    image: &MetadataImage,
    topic: &Topic,
    source: &Topology,
    defaults: &TopicDefaults,
) -> Option<String> {
    let (name, here, there) =
        (&topic.name, topic.partitions.len(), source.topics.get(&topic.name)?.leaders.len());
    if there > here {
        return Some(format!(
            "topic {name}: the source has {}, and the copy has {here}",
            count(there as u64, "partition")
        ));
    }
    let config = image.linked(&topic.id)?.settings.clone();
    let theirs = Topic { name: name.clone(), partitions: Vec::new(), config, ..*topic };
    let is_kept_there = theirs.config != settings::when_unknown() && compaction(&theirs, defaults).is_none();
    (is_kept_there && compaction(topic, defaults).is_some()).then(|| {
        format!("topic {name}: it is compacted here and not at the source, so records may be missing")
    })
}

/// Describes a log start outside those that the source had before and after it was read.
pub fn log_start_difference(here: i64, source: RangeInclusive<i64>) -> Option<String> {
    let (before, after) = source.into_inner();
    if here > after {
        Some(format!("offsets {after} to {} are deleted here, and the source still has them", here - 1))
    } else {
        (here < before.min(after))
            .then(|| format!("the log starts at offset {here} here, and at {after} at the source"))
    }
}

/// An offset of the source that its group does not have here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OffsetDifference {
    /// The partition and both offsets.
    pub text: String,
    /// Whether the group has read at least as far here.
    pub is_ahead: bool,
}

/// Compares a group's offsets with two readings of the source's. A group that commits meanwhile may have any offset
/// between them. Returns the worst difference.
pub fn offset_difference(here: &[Offset], first: &[Offset], last: &[Offset]) -> Option<OffsetDifference> {
    fn by_partition(offsets: &[Offset]) -> BTreeMap<(&str, i32), (i64, &str)> {
        offsets
            .iter()
            .map(|(topic, partition, offset, metadata)| ((&**topic, *partition), (*offset, &**metadata)))
            .collect()
    }
    let (here, last) = (by_partition(here), by_partition(last));
    let differences = by_partition(first).into_iter().filter_map(|(at, first)| {
        let (own, last) = (here.get(&at).copied(), last.get(&at).copied().unwrap_or(first));
        let found = match own {
            Some(own) if own == first || own == last || (first.0 < own.0 && own.0 < last.0) => return None,
            Some((offset, _)) if offset == last.0 => "has other metadata".to_owned(),
            Some((offset, _)) => offset.to_string(),
            None => "missing".to_owned(),
        };
        let text = format!("its offset in {}-{} is {} at the source, and {found} here", at.0, at.1, last.0);
        Some(OffsetDifference { text, is_ahead: own.is_some_and(|own| own.0 >= last.0) })
    });
    differences.min_by_key(|difference| difference.is_ahead)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{LINK, image};
    use crate::source::SourceTopic;

    #[test]
    fn new_topics_taken_names_and_further_partitions_are_named() {
        let image = image(&["linked"], &["own"]);
        let topic =
            |name: &str| (name.to_owned(), SourceTopic { leaders: vec![None; 2], ..Default::default() });
        let source = Topology { topics: ["linked", "own", "new"].map(topic).into(), ..Topology::default() };
        let missing = missing_topics(&image, image.link(&LINK).unwrap(), &source);
        assert_eq!(missing.iter().map(|it| &it[..9]).collect::<Vec<_>>(), ["topic new", "topic own"]);
        let (min_insync_replicas, max_message_bytes, retention_ms, retention_bytes) = Default::default();
        let at_run_time = chronik_metadata::DynamicDefaults::NOTHING;
        let defaults = TopicDefaults {
            min_insync_replicas,
            max_message_bytes,
            retention_ms,
            retention_bytes,
            at_run_time,
        };
        let difference = topic_difference(&image, image.topic("linked").unwrap(), &source, &defaults);
        assert_eq!(difference.unwrap(), "topic linked: the source has 2 partitions, and the copy has 1");
    }

    #[test]
    fn the_log_start_may_be_any_that_the_source_had_meanwhile() {
        let differs = |here| log_start_difference(here, 5..=7).is_some();
        assert_eq!([4, 5, 7, 8].map(differs), [true, false, false, true]);
    }

    #[test]
    fn an_offset_is_equal_only_if_the_source_may_have_had_it_meanwhile() {
        let at = |offset| [("t".to_owned(), 0, offset, String::new())];
        let is_ahead =
            |here: &[Offset], last| offset_difference(here, &at(5), &at(last)).map(|it| it.is_ahead);
        assert_eq!(
            [4, 5, 6, 7, 8].map(|here| is_ahead(&at(here), 7)),
            [Some(false), None, None, None, Some(true)]
        );
        assert_eq!(is_ahead(&[], 5), Some(false));
        assert_eq!(is_ahead(&[("t".into(), 0, 5, "other".into())], 5), Some(true));
    }
}
