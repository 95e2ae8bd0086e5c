//! Judges which topics would work, by the rules that Chronik's nodes have for settings.

use std::collections::{BTreeMap, BTreeSet};

use chronik_metadata::{ConfigError, Effect, REMOTE_STORAGE_ENABLE, built_in, effect, validate_config};
use serde::Serialize;

use super::facts::{Facts, Topic};
use super::finding::{Finding, Verdict};

/// The setting that decides which records remain, and which other settings matter.
const CLEANUP_POLICY: &str = "cleanup.policy";

/// A topic and whether it would work.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TopicView {
    pub name: String,
    pub partitions: usize,
    /// `None` if the topic's settings were not reported.
    pub verdict: Option<Verdict>,
}

/// Judges all topics. The verdict on a topic is the worst of those on its settings. Topics with the same problem share
/// one finding.
pub fn topics(facts: &Facts) -> (Vec<TopicView>, Vec<Finding>) {
    let mut troubles: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut idle = BTreeSet::new();
    let judge = |topic: &Topic| {
        let mut worst = Verdict::Works;
        let is_compacted = is_compacted(topic, facts);
        for (name, value) in topic.settings.iter().flatten() {
            if let Some(message) = refusal(name, value) {
                worst = Verdict::Change;
                troubles.entry(message).or_default().push(topic.name.clone());
            } else if is_idle(name, is_compacted) {
                idle.insert(name.clone());
            }
        }
        let verdict = topic.settings.is_some().then_some(worst);
        TopicView { name: topic.name.clone(), partitions: topic.partitions, verdict }
    };
    let views = facts.topics.iter().map(judge).collect();
    let finding = |(message, topics)| Finding::new(Verdict::Change, message).about("topics", topics);
    let mut findings: Vec<_> = troubles.into_iter().map(finding).collect();
    if !idle.is_empty() {
        let finding = Finding::new(Verdict::Note, "settings that Chronik accepts and ignores");
        findings.push(finding.about("settings", idle.into_iter().collect()));
    }
    (views, findings)
}

/// Whether the topic is compacted, by its own policy or by that of the brokers.
fn is_compacted(topic: &Topic, facts: &Facts) -> bool {
    let own = topic.settings.as_ref().and_then(|own| own.get(CLEANUP_POLICY));
    own.or_else(|| facts.defaults.get(CLEANUP_POLICY)).is_some_and(|policies| policies.contains("compact"))
}

fn is_idle(setting: &str, is_compacted: bool) -> bool {
    match effect(setting) {
        Some(Effect::ChangesCompacted) => !is_compacted,
        effect => effect == Some(Effect::None),
    }
}

/// Returns a node's objection to a setting; `None` if a node accepts the setting.
fn refusal(name: &str, value: &str) -> Option<String> {
    if (name, value) == (REMOTE_STORAGE_ENABLE, "true") {
        return Some(format!("{name}={value}: configure an object store on the Chronik nodes first"));
    }
    let setting = BTreeMap::from([(name.to_owned(), value.to_owned())]);
    Some(match validate_config(&setting).err()? {
        ConfigError::BadValue { name, value, remedy } => format!("{name}={value}: {remedy}"),
        ConfigError::NoEffect { name } => format!("{name}: Chronik would ignore it; leave it out"),
        ConfigError::Unknown { name, .. } => format!("{name}: Chronik has no such setting; leave it out"),
    })
}

/// Judges the settings that topics without any of their own get from the brokers, and would have to get from Chronik's
/// nodes.
pub fn defaults(facts: &Facts) -> Vec<Finding> {
    let (mut kept, mut findings) = (Vec::new(), Vec::new());
    for (name, value) in &facts.defaults {
        if matches!(effect(name), None | Some(Effect::None)) {
            continue;
        }
        if let Some(message) = refusal(name, value) {
            findings.push(Finding::new(Verdict::Note, format!("the brokers have {message}")));
        } else if built_in(name) != Some(value) {
            kept.push(format!("{name}={value}"));
        }
    }
    if !kept.is_empty() {
        let finding =
            Finding::new(Verdict::Note, "topics without an override inherit these from the brokers");
        let instead = "set the same in the configuration of Chronik's nodes, or on the topics";
        findings.push(finding.about("settings", kept).instead(instead));
    }
    findings
}
