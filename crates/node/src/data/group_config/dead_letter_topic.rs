//! Decides whether a topic can take dead letters, both before and when one is due.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::ErrorCode::DeadLetterTopic;
use chronik_config::settings;
use chronik_metadata::{
    DEAD_LETTERS_ENABLE, MetadataImage, Topic, TopicDefaults, compaction, max_message_bytes,
};
use chronik_util::CommandLine;

use super::dead_letter_prefix;
use super::dead_letter_rights::{copies, target};
use crate::base::context::Context;
use crate::base::errors::{ServiceError, conflict, shortened};

/// A batch of this size holds a letter without a copy, whatever the names of its group and topic.
const HEADERS_BYTES: usize = 1_024;

/// The groups that have a dead-letter topic, with its name.
pub fn configured(image: &MetadataImage) -> impl Iterator<Item = (&str, &str)> {
    image.group_configs().iter().filter_map(|(group, values)| Some((group.as_str(), target(values)?)))
}

/// Checks that dead letters may be written to the topic, or that the node may create it for them.
pub(crate) fn check(context: &Context, image: &MetadataImage, name: &str) -> Result<(), ServiceError> {
    let unusable = |cause: &str, remedy: String| {
        Err(conflict(DeadLetterTopic, format!("topic '{}' {cause}", shortened(name)), remedy))
    };
    let run = |words| {
        format!(
            "run {}",
            CommandLine::new(words).operand(name).option("--set", format!("{DEAD_LETTERS_ENABLE}=true"))
        )
    };
    let prefix = dead_letter_prefix(&context.config);
    if !name.starts_with(&prefix) {
        let remedy = "change the group's errors.deadletterqueue.topic.name".to_owned();
        return unusable(&format!("lacks the prefix '{prefix}'"), remedy);
    }
    match image.topic(name) {
        Some(topic) if accepts_letters(topic) => Ok(()),
        Some(_) => unusable("does not accept dead letters", run("chronikctl topic alter")),
        // Creating a topic that was just deleted would prevent its undeletion.
        None if context.config.get(&settings::AUTO_CREATE_DEAD_LETTER_TOPICS)
            && !context.blocks_auto_creation(name) =>
        {
            Ok(())
        }
        None => unusable("does not exist", run("chronikctl topic create")),
    }
}

/// The groups whose topic cannot take or keep every letter, with the cause and the remedy.
pub fn unusable<'a>(context: &Context, image: &'a MetadataImage) -> impl Iterator<Item = (&'a str, String)> {
    configured(image).filter_map(move |(group, name)| Some((group, flaw(context, image, name)?)))
}

/// Why a topic cannot take or keep every letter, with the remedy.
pub(crate) fn flaw(context: &Context, image: &MetadataImage, name: &str) -> Option<String> {
    match check(context, image, name) {
        Err(error) => Some(format!("{}; {}", error.message, error.remedy)),
        Ok(()) => flaw_in_settings(&context.topic_defaults(), image.topic(name)?),
    }
}

/// Like [`flaw`], for the settings of a topic alone.
pub fn flaw_in_settings(defaults: &TopicDefaults, topic: &Topic) -> Option<String> {
    let name = &topic.name;
    if !accepts_letters(topic) {
        Some(format!("topic '{name}' does not accept dead letters; set {DEAD_LETTERS_ENABLE}=true"))
    } else if compaction(topic, defaults).is_some() {
        let effect = "so it rejects letters without a key and keeps only one for each key";
        Some(format!("topic '{name}' is compacted, {effect}; set its cleanup.policy to delete"))
    } else if (max_message_bytes(topic, defaults) as usize) < HEADERS_BYTES {
        Some(format!(
            "topic '{name}' may reject a letter's headers; set its max.message.bytes to {HEADERS_BYTES} or more"
        ))
    } else {
        None
    }
}

/// Whether the topic has opted in.
pub(crate) fn accepts_letters(topic: &Topic) -> bool {
    topic.config.get(DEAD_LETTERS_ENABLE).is_some_and(|value| value == "true")
}

/// The warnings about the settings of a group that reads `sources`.
pub(crate) fn warnings(
    context: &Context,
    image: &MetadataImage,
    values: &BTreeMap<String, String>,
    sources: &BTreeSet<String>,
) -> Vec<String> {
    let Some(name) = target(values) else { return Vec::new() };
    let limit = |name: &str| Some(max_message_bytes(image.topic(name)?, &context.topic_defaults()));
    let larger =
        sources.iter().find(|source| copies(values) && limit(name).is_some() && limit(source) > limit(name));
    let truncation = larger.map(|source| {
        format!("topic '{name}' has a lower max.message.bytes than '{source}', so a letter may lack its copy; raise it")
    });
    flaw(context, image, name).into_iter().chain(truncation).collect()
}

/// Whether a letter in the topic `target` can become a record of one of `sources`, directly or as the letter of further
/// groups. `topics_of` returns the topics that a group reads.
pub async fn is_loop<F: Future<Output = Result<BTreeSet<String>, ServiceError>>>(
    image: &MetadataImage,
    sources: BTreeSet<String>,
    target: &str,
    topics_of: impl Fn(String) -> F,
) -> Result<bool, ServiceError> {
    let (mut pending, mut visited) = (Vec::from_iter(sources), BTreeSet::new());
    while let Some(topic) = pending.pop() {
        if topic == target {
            return Ok(true);
        }
        let writers = configured(image).filter(|(_, name)| *name == topic).map(|(group, _)| group.to_owned());
        for group in writers.filter(|group| visited.insert(group.clone())).collect::<Vec<_>>() {
            pending.extend(topics_of(group).await?);
        }
    }
    Ok(false)
}
