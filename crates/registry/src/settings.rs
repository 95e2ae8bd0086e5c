//! The compatibility level, the mode and the other settings of the registry or one subject.

use chronik_formats::Direction;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use strum::{Display, EnumString, VariantNames};

use crate::{Feature, Metadata};

/// Which earlier versions a new one must be compatible with, and in which direction.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantNames,
)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE", ascii_case_insensitive)]
pub enum Level {
    /// Every change is allowed.
    None,
    /// It reads the records of the latest version.
    #[default]
    Backward,
    /// It reads the records of all versions.
    BackwardTransitive,
    /// The latest version reads its records.
    Forward,
    /// All versions read its records.
    ForwardTransitive,
    /// Both directions, with the latest version.
    Full,
    /// Both directions, with all versions.
    FullTransitive,
}

impl Level {
    /// The directions that it checks.
    pub fn directions(self) -> &'static [Direction] {
        match self {
            Self::None => &[],
            Self::Backward | Self::BackwardTransitive => &[Direction::Backward],
            Self::Forward | Self::ForwardTransitive => &[Direction::Forward],
            Self::Full | Self::FullTransitive => &[Direction::Backward, Direction::Forward],
        }
    }

    /// Whether it checks all versions.
    pub fn is_transitive(self) -> bool {
        matches!(self, Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive)
    }
}

/// Which changes are accepted.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantNames,
)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE", ascii_case_insensitive)]
pub enum Mode {
    /// The registry chooses ids and versions.
    #[default]
    Readwrite,
    /// Only the mode can change.
    Readonly,
    /// Like `Readonly`. As the registry's mode, it overrides those of the subjects.
    ReadonlyOverride,
    /// The caller chooses ids and versions, and compatibility is not checked.
    Import,
}

impl Mode {
    /// Whether it allows changes other than of the mode.
    pub fn is_writable(self) -> bool {
        matches!(self, Self::Readwrite | Self::Import)
    }
}

/// Settings. A subject inherits those that it lacks from the registry.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Config {
    /// The compatibility level.
    #[serde(rename = "compatibilityLevel", skip_serializing_if = "Option::is_none")]
    pub level: Option<Level>,
    /// Whether schemas are normalised even if the request does not ask for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
    /// A property of the metadata. Only versions with the same value are compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compatibility_group: Option<String>,
    /// Metadata that a new version's own metadata overrides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_metadata: Option<Metadata>,
    /// Metadata that overrides a new version's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub override_metadata: Option<Metadata>,
    // Only another registry can have stored the rest.
    #[serde(skip_serializing_if = "Option::is_none")]
    alias: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    validate_fields: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    default_rule_set: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    override_rule_set: Option<Value>,
}

impl Config {
    /// Fills its gaps from the registry's settings.
    pub(crate) fn or(self, global: Self) -> Self {
        Self {
            level: self.level.or(global.level),
            normalize: self.normalize.or(global.normalize),
            compatibility_group: self.compatibility_group.or(global.compatibility_group),
            default_metadata: self.default_metadata.or(global.default_metadata),
            override_metadata: self.override_metadata.or(global.override_metadata),
            alias: self.alias,
            validate_fields: self.validate_fields.or(global.validate_fields),
            default_rule_set: self.default_rule_set.or(global.default_rule_set),
            override_rule_set: self.override_rule_set.or(global.override_rule_set),
        }
    }

    /// An omitted feature that it turns on.
    pub(crate) fn omitted_feature(&self) -> Option<Feature> {
        if self.alias.as_ref().is_some_and(|alias| !alias.is_empty()) {
            Some(Feature::Aliases)
        } else if has_rules(self.default_rule_set.as_ref()) || has_rules(self.override_rule_set.as_ref()) {
            Some(Feature::RuleSets)
        } else {
            (self.validate_fields == Some(true)).then_some(Feature::ReservedFields)
        }
    }
}

/// Whether a rule set has any rules. Clients send empty ones.
pub(crate) fn has_rules(rule_set: Option<&Value>) -> bool {
    let is_empty = |rules: &Value| rules.is_null() || rules.as_array().is_some_and(Vec::is_empty);
    rule_set.is_some_and(|set| set.as_object().map_or(!is_empty(set), |lists| !lists.values().all(is_empty)))
}

/// The change of one setting. In JSON, an absent field keeps it and `null` removes it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Update<T> {
    /// It stays.
    #[default]
    Keep,
    /// It is inherited again.
    Remove,
    /// It gets this value.
    Set(T),
}

impl<T: Clone> Update<T> {
    fn apply(&self, setting: &mut Option<T>) {
        match self {
            Self::Keep => {}
            Self::Remove => *setting = None,
            Self::Set(value) => *setting = Some(value.clone()),
        }
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Update<T> {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Option::deserialize(deserializer)?.map_or(Self::Remove, Self::Set))
    }
}

/// Changes of the fields of a [`Config`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "they are those of `Config`")]
pub struct ConfigUpdate {
    pub level: Update<Level>,
    pub normalize: Update<bool>,
    pub compatibility_group: Update<String>,
    pub default_metadata: Update<Metadata>,
    pub override_metadata: Update<Metadata>,
}

impl ConfigUpdate {
    /// The update that results in these settings.
    pub(crate) fn to(config: Config) -> Self {
        fn exactly<T>(value: Option<T>) -> Update<T> {
            value.map_or(Update::Remove, Update::Set)
        }
        Self {
            level: exactly(config.level),
            normalize: exactly(config.normalize),
            compatibility_group: exactly(config.compatibility_group),
            default_metadata: exactly(config.default_metadata),
            override_metadata: exactly(config.override_metadata),
        }
    }

    pub(crate) fn apply(&self, config: &mut Config) {
        self.level.apply(&mut config.level);
        self.normalize.apply(&mut config.normalize);
        self.compatibility_group.apply(&mut config.compatibility_group);
        self.default_metadata.apply(&mut config.default_metadata);
        self.override_metadata.apply(&mut config.override_metadata);
    }
}
