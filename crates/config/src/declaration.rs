//! Settings that are declared once. The key in the file, the environment variable, `chronikctl config` and the
//! reference in `docs/reference/configuration.md` all follow from a [`Declaration`] in [`settings`](super::settings).

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::time::Duration;

use chronik_util::HostPort;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Located, Origin, Setting};
use super::outside::{Environment, boolean, host, whole_number};
use super::section::{Section, parse};
use super::settings::ALL;
use super::{LogLevels, Secret, client_racks, log_level};

/// The length of the shortest secret. A proof of a shorter one could be used to guess it.
const MIN_SECRET_LENGTH: usize = 16;

/// A setting whose value is read as a `T`, with [`NodeConfig::get`](super::NodeConfig::get).
#[derive(Debug)]
pub struct Key<T>(pub(super) Declaration, pub(super) PhantomData<T>);

#[derive(Debug, Clone, Copy)]
pub(super) struct Declaration {
    /// The key in the file, with its tables: `broker.rack`.
    pub name: &'static str,
    pub variable: &'static str,
    pub values: Values,
    /// Whether it can be changed at run time.
    pub is_live: bool,
    #[cfg_attr(not(test), expect(dead_code, reason = "a test writes the reference"))]
    pub description: &'static str,
}

/// The values that a setting accepts, and its default. Texts have no default.
#[derive(Debug, Clone, Copy)]
pub(super) enum Values {
    Integer {
        min: i64,
        max: i64,
        default: i64,
    },
    /// A positive integer, or -1 for no limit.
    RetentionLimit(i64),
    Boolean(bool),
    Text,
    /// A host name or an IP address, which may contain placeholders.
    Host,
    /// `host:port`, which may contain placeholders.
    Address,
    /// A log level, and levels for modules.
    LogLevels,
    /// Address ranges with their racks.
    ClientRacks,
    /// It cannot be set in the file, and is never shown.
    Secret,
}

/// The value of a setting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Value {
    Integer(i64),
    Boolean(bool),
    Text(String),
    Secret(Secret),
}

/// A type that the value of a setting is read as.
pub trait FromValue: Default {
    /// Returns `None` if the value is of another type.
    fn from_value(value: Value) -> Option<Self>;
}

macro_rules! from_value {
    ($($type:ty: $variant:ident => $convert:expr,)*) => {$(
        impl FromValue for $type {
            fn from_value(value: Value) -> Option<Self> {
                let Value::$variant(value) = value else { return None };
                $convert(value)
            }
        }
    )*};
}

from_value! {
    bool: Boolean => Some,
    u16: Integer => |n| u16::try_from(n).ok(),
    i32: Integer => |n| i32::try_from(n).ok(),
    u64: Integer => |n| u64::try_from(n).ok(),
    usize: Integer => |n| usize::try_from(n).ok(),
    Duration: Integer => |ms| u64::try_from(ms).ok().map(Duration::from_millis),
    Option<String>: Text => |text| Some(Some(text)),
    Option<HostPort>: Text => |text: String| Some(text.parse().ok()),
    Option<Secret>: Secret => |secret| Some(Some(secret)),
}

impl FromValue for Option<LogLevels> {
    fn from_value(value: Value) -> Option<Self> {
        Some(Option::<String>::from_value(value)??.parse().ok())
    }
}

/// 0 and -1 mean "none".
impl FromValue for Option<u64> {
    fn from_value(value: Value) -> Option<Self> {
        Some(u64::from_value(value).filter(|n| *n > 0))
    }
}

/// 0 means "never".
impl FromValue for Option<Duration> {
    fn from_value(value: Value) -> Option<Self> {
        Some(Duration::from_value(value).filter(|duration| !duration.is_zero()))
    }
}

impl Declaration {
    fn read_key(&self, key: &'static str, section: &mut Section<'_>) -> Result<Setting<Value>, ConfigError> {
        Ok(match self.values {
            Values::Integer { min, max, .. } => wrap(section.number(key, min..=max)?, Value::Integer),
            Values::RetentionLimit(_) => reject_zero(section.number(key, -1..=i64::MAX)?)?,
            Values::Boolean(_) => wrap(section.boolean(key)?, Value::Boolean),
            Values::Text => wrap(section.text(key)?, Value::Text),
            Values::LogLevels => wrap(section.text(key)?.map(log_level::read).transpose()?, Value::Text),
            Values::ClientRacks => wrap(section.text(key)?.map(client_racks::read).transpose()?, Value::Text),
            Values::Host => wrap(section.expanded(key)?.map(host).transpose()?, Value::Text),
            Values::Address => wrap(section.address(key)?, address),
            Values::Secret => {
                let Some(origin) = section.origin_of(key) else { return Ok(None) };
                let remedy =
                    format!("set {0}, or {0}_FILE to the path of a file with the secret", self.variable);
                return Err(ConfigError::new(
                    Kind::BadValue,
                    &origin,
                    "it cannot be set in the file",
                    remedy,
                ));
            }
        })
    }

    pub(super) fn read_variable(&self, environment: &Environment) -> Result<Setting<Value>, ConfigError> {
        let text = environment.setting(self.variable);
        Ok(match self.values {
            Values::Integer { min, max, .. } => wrap(whole_number(text, min..=max)?, Value::Integer),
            Values::RetentionLimit(_) => reject_zero(whole_number(text, -1..=i64::MAX)?)?,
            Values::Boolean(_) => wrap(boolean(text)?, Value::Boolean),
            Values::Text => wrap(text, Value::Text),
            Values::LogLevels => wrap(text.map(log_level::read).transpose()?, Value::Text),
            Values::ClientRacks => wrap(text.map(client_racks::read).transpose()?, Value::Text),
            Values::Host => wrap(environment.expanded(self.variable)?.map(host).transpose()?, Value::Text),
            Values::Address => {
                let text = environment.expanded(self.variable)?;
                wrap(text.map(|text| parse(text, "write it as host:port")).transpose()?, address)
            }
            Values::Secret => wrap(text.map(secret).transpose()?, Value::Secret),
        })
    }

    fn default(&self) -> Option<Value> {
        match self.values {
            Values::Integer { default, .. } | Values::RetentionLimit(default) => {
                Some(Value::Integer(default))
            }
            Values::Boolean(default) => Some(Value::Boolean(default)),
            Values::Text
            | Values::Host
            | Values::Address
            | Values::LogLevels
            | Values::ClientRacks
            | Values::Secret => None,
        }
    }

    /// Returns the part of the name that follows `table`, which is empty for the top of the file.
    fn name_within(&self, table: &str) -> Option<&'static str> {
        if table.is_empty() { Some(self.name) } else { self.name.strip_prefix(table)?.strip_prefix('.') }
    }
}

/// The values that were given to declared settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct DeclaredValues(BTreeMap<&'static str, Located<Value>>);

impl DeclaredValues {
    pub fn from_environment(environment: &Environment) -> Result<Self, ConfigError> {
        let mut values = BTreeMap::new();
        for setting in ALL {
            values.extend(setting.read_variable(environment)?.map(|value| (setting.name, value)));
        }
        Ok(Self(values))
    }

    /// Reads the declared settings of a table and of the tables that remain in it, and rejects all other keys.
    pub fn finish(&mut self, mut section: Section<'_>) -> Result<(), ConfigError> {
        let table = section.path().to_owned();
        for setting in ALL {
            let Some(key) = setting.name_within(&table) else { continue };
            match key.split_once('.') {
                None => self.read(setting, key, &mut section)?,
                Some((inner, _)) => section.table(inner)?.map_or(Ok(()), |inner| self.finish(inner))?,
            }
        }
        section.finish()
    }

    /// Reads the settings of the top level from `[cluster]`, where they may stand instead.
    pub fn read_top_level(&mut self, cluster: &mut Section<'_>) -> Result<(), ConfigError> {
        let mut top_level = ALL.iter().filter(|setting| !setting.name.contains('.'));
        top_level.try_for_each(|setting| self.read(setting, setting.name, cluster))
    }

    fn read(
        &mut self,
        setting: &Declaration,
        key: &'static str,
        section: &mut Section<'_>,
    ) -> Result<(), ConfigError> {
        // `[cluster]` is read before the top level.
        let value = either(setting.name, setting.read_key(key, section)?, self.0.remove(setting.name))?;
        self.0.extend(value.map(|value| (setting.name, value)));
        Ok(())
    }

    /// Replaces the value of a setting.
    pub fn set(&mut self, setting: &Declaration, value: Located<Value>) {
        self.0.insert(setting.name, value);
    }

    /// Restores the default of a setting.
    pub fn remove(&mut self, name: &str) {
        self.0.remove(name);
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

    /// Returns the source of a value; `None` if the setting has its default.
    pub fn origin<T>(&self, key: &Key<T>) -> Option<&Origin> {
        self.0.get(key.0.name).map(|set| &set.origin)
    }

    /// Returns the value that was set, or else the default.
    pub fn get<T: FromValue>(&self, key: &Key<T>) -> T {
        self.value(&key.0).and_then(T::from_value).unwrap_or_default()
    }

    /// Formats a value for operators. A secret has none.
    pub fn format(&self, setting: &Declaration) -> Option<String> {
        match self.value(setting)? {
            Value::Integer(value) => Some(value.to_string()),
            Value::Boolean(value) => Some(value.to_string()),
            Value::Text(value) => Some(value),
            Value::Secret(_) => None,
        }
    }

    fn value(&self, setting: &Declaration) -> Option<Value> {
        self.0.get(setting.name).map(|set| set.value.clone()).or_else(|| setting.default())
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

fn wrap<T>(setting: Setting<T>, variant: fn(T) -> Value) -> Setting<Value> {
    setting.map(|set| Located::new(variant(set.value), set.origin))
}

fn address(address: HostPort) -> Value {
    Value::Text(address.to_string())
}

fn secret(text: Located<String>) -> Result<Located<Secret>, ConfigError> {
    let secret = text.value.trim();
    if secret.chars().count() < MIN_SECRET_LENGTH {
        let remedy =
            format!("use at least {MIN_SECRET_LENGTH} characters, for example from: openssl rand -hex 16");
        return Err(ConfigError::new(Kind::BadValue, &text.origin, "the secret is too short", remedy));
    }
    Ok(Located::new(Secret::new(secret), text.origin))
}

/// Rejects the limit 0, as Kafka does: every topic without a limit of its own would be emptied.
fn reject_zero(setting: Setting<i64>) -> Result<Setting<Value>, ConfigError> {
    match setting {
        Some(Located { value: 0, origin }) => Err(ConfigError::new(
            Kind::BadValue,
            &origin,
            "0 would delete every record at once",
            "use -1 to delete nothing, or a number from 1 on",
        )),
        other => Ok(wrap(other, Value::Integer)),
    }
}
