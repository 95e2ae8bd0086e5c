//! Settings that are declared once. The file, the environment, `chronikctl config` and the reference in
//! `docs/configuration.md` all follow from a [`Declaration`].

use std::collections::BTreeMap;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::outside::{Environment, boolean, whole_number};
use super::section::Section;

/// A setting whose value is stored in a `T`.
pub(super) struct Declaration<T> {
    /// The key in the file.
    pub name: &'static str,
    pub variable: &'static str,
    pub values: Values,
    pub default: i64,
    pub set: fn(&mut T, i64),
    pub get: fn(&T) -> i64,
    #[cfg_attr(not(test), expect(dead_code, reason = "a test writes the reference"))]
    pub description: &'static str,
}

/// The values that a setting accepts.
#[derive(Clone, Copy)]
pub(super) enum Values {
    /// An integer between these two, inclusive.
    Integer(i64, i64),
    /// A positive integer, or -1 for no limit.
    RetentionLimit,
    /// Stored as 0 or 1.
    Boolean,
}

impl<T> Declaration<T> {
    fn read_key(&self, section: &mut Section<'_>) -> Result<Setting<i64>, ConfigError> {
        match self.values {
            Values::Integer(min, max) => section.number(self.name, min..=max),
            Values::RetentionLimit => reject_zero(section.number(self.name, -1..=i64::MAX)?),
            Values::Boolean => section.boolean(self.name).map(as_integer),
        }
    }

    fn read_variable(&self, environment: &Environment) -> Result<Setting<i64>, ConfigError> {
        let text = environment.setting(self.variable);
        match self.values {
            Values::Integer(min, max) => whole_number(text, min..=max),
            Values::RetentionLimit => reject_zero(whole_number(text, -1..=i64::MAX)?),
            Values::Boolean => boolean(text).map(as_integer),
        }
    }

    /// Formats a value as the file has it.
    pub fn format(&self, value: i64) -> String {
        match self.values {
            Values::Boolean => (value != 0).to_string(),
            Values::Integer(..) | Values::RetentionLimit => value.to_string(),
        }
    }
}

/// The values that one source gives to declared settings.
#[derive(Debug, Clone, Default)]
pub(super) struct DeclaredValues(BTreeMap<&'static str, Located<i64>>);

impl DeclaredValues {
    pub fn from_section<T>(
        settings: &[Declaration<T>],
        section: &mut Section<'_>,
    ) -> Result<Self, ConfigError> {
        Self::read(settings, |setting| setting.read_key(section))
    }

    pub fn from_environment<T>(
        settings: &[Declaration<T>],
        environment: &Environment,
    ) -> Result<Self, ConfigError> {
        Self::read(settings, |setting| setting.read_variable(environment))
    }

    fn read<T>(
        settings: &[Declaration<T>],
        mut read: impl FnMut(&Declaration<T>) -> Result<Setting<i64>, ConfigError>,
    ) -> Result<Self, ConfigError> {
        let mut values = BTreeMap::new();
        for setting in settings {
            values.extend(read(setting)?.map(|value| (setting.name, value)));
        }
        Ok(Self(values))
    }

    /// Adds the values of the `[cluster]` table. A key that is set in both places is rejected.
    pub fn with_cluster_table(mut self, inner: Self) -> Result<Self, ConfigError> {
        for (name, value) in inner.0 {
            let value = either(name, self.0.remove(name), Some(value))?;
            self.0.extend(value.map(|value| (name, value)));
        }
        Ok(self)
    }

    /// Merges these values over `lower`, which supplies those that are not set here.
    pub fn over(self, mut lower: Self) -> Self {
        lower.0.extend(self.0);
        lower
    }

    /// Returns the source of each value, by its key.
    pub fn origins(&self) -> impl Iterator<Item = (&'static str, Option<&Origin>)> {
        self.0.iter().map(|(name, value)| (*name, Some(&value.origin)))
    }

    /// Stores the value or the default of each setting in `target`.
    pub fn apply<T>(&self, settings: &[Declaration<T>], mut target: T) -> T {
        for setting in settings {
            (setting.set)(&mut target, self.0.get(setting.name).map_or(setting.default, |set| set.value));
        }
        target
    }
}

/// Returns the value of a key that may stand at the top or in `[cluster]`, but not in both.
pub(super) fn either<T>(key: &str, top: Setting<T>, inner: Setting<T>) -> Result<Setting<T>, ConfigError> {
    match (&top, &inner) {
        (Some(_), Some(inner)) => Err(ConfigError::new(
            Kind::Contradiction,
            &inner.origin,
            format!("{key} is also set at the top of the file"),
            "keep one of the two",
        )),
        _ => Ok(top.or(inner)),
    }
}

fn as_integer(setting: Setting<bool>) -> Setting<i64> {
    setting.map(|set| Located::new(set.value.into(), set.origin))
}

/// Rejects the limit 0, as Kafka does: every topic without a limit of its own would be emptied.
fn reject_zero(setting: Setting<i64>) -> Result<Setting<i64>, ConfigError> {
    match setting {
        Some(Located { value: 0, origin }) => Err(ConfigError::new(
            Kind::BadValue,
            &origin,
            "0 would delete every record at once",
            "use -1 to delete nothing, or a number from 1 on",
        )),
        other => Ok(other),
    }
}
