//! Decides whether a topic can take dead letters, both before and when one is due.

use chronik_common::CommandLine;
use chronik_common::config::settings;
use chronik_metadata::{DEAD_LETTERS_ENABLE, MetadataImage, compaction};

use super::dead_letter_prefix;
use super::dead_letter_rights::target;
use crate::base::context::Context;
use crate::base::errors::{ServiceError, conflict, shortened};

/// The groups that have a dead-letter topic, with its name.
pub(crate) fn configured(image: &MetadataImage) -> impl Iterator<Item = (&str, &str)> {
    image.group_configs().iter().filter_map(|(group, values)| Some((group.as_str(), target(values)?)))
}

/// Checks that dead letters may be written to the topic, or that the node may create it for them.
pub(crate) fn check(context: &Context, image: &MetadataImage, name: &str) -> Result<(), ServiceError> {
    let unusable = |cause: &str, remedy: String| {
        Err(conflict("dead_letter_topic", format!("topic '{}' {cause}", shortened(name)), remedy))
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
        Some(topic) if topic.config.get(DEAD_LETTERS_ENABLE).is_some_and(|value| value == "true") => Ok(()),
        Some(_) => unusable("does not accept dead letters", run("chronikctl topic alter")),
        // Creating a topic that was just deleted would prevent its undeletion.
        None if context.config.get(&settings::AUTO_CREATE_DEAD_LETTER_TOPICS)
            && !context.metadata.was_deleted_lately(name) =>
        {
            Ok(())
        }
        None => unusable("does not exist", run("chronikctl topic create")),
    }
}

/// The groups whose topic cannot take or keep every letter, with the cause and the remedy.
pub(crate) fn unusable<'a>(
    context: &Context,
    image: &'a MetadataImage,
) -> impl Iterator<Item = (&'a str, String)> {
    let defaults = context.topic_defaults();
    configured(image).filter_map(move |(group, name)| {
        if let Err(error) = check(context, image, name) {
            return Some((group, format!("{}; {}", error.message, error.remedy)));
        }
        compaction(image.topic(name)?, &defaults)?;
        let effect = "so it rejects letters without a key and keeps only one for each key";
        Some((group, format!("topic '{name}' is compacted, {effect}; set its cleanup.policy to delete")))
    })
}
