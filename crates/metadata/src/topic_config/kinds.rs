//! What a setting can be: its type, its valid values, and on which topics it acts.

use chronik_config::ConfigKind;

/// The most racks with read replicas of one topic. A leader sends every record to each of them.
const MAX_RACKS: usize = 8;

/// The effect of an accepted setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// It changes the topic's behaviour.
    Changes,
    /// It changes the behaviour of compacted topics.
    ChangesCompacted,
    /// It states how every topic behaves anyway.
    Describes,
    /// None: what it is about in Kafka does not exist here.
    None,
}

/// What values a setting takes.
#[derive(Clone, Copy)]
pub(super) enum Accepts {
    /// A whole number in a range.
    Number { min: i64, max: i64 },
    /// A whole number in a range, or -1.
    Level { min: i64, max: i64 },
    /// A fraction from 0 to 1.
    Ratio,
    /// true or false.
    Boolean,
    /// One of these words.
    OneOf(&'static [&'static str]),
    /// `delete`, `compact`, both, or nothing.
    Policies,
    /// Partitions with their brokers (`0:1,0:2`), or `*` for all of them.
    Replicas,
    /// The names of racks, or nothing.
    Racks,
    /// Only false, because every topic behaves like that.
    OnlyFalse { otherwise: &'static str },
}

impl Accepts {
    /// Checks a value.
    ///
    /// # Errors
    /// What to use instead.
    pub(super) fn check(self, value: &str) -> Result<(), String> {
        let is_within = |min, max| value.parse::<i64>().is_ok_and(|number| (min..=max).contains(&number));
        let (is_valid, remedy) = match self {
            Self::Number { min, max } => {
                (is_within(min, max), format!("use a whole number from {min} to {max}"))
            }
            Self::Level { min, max } => (
                value == "-1" || is_within(min, max),
                format!("use a whole number from {min} to {max}, or -1"),
            ),
            Self::Ratio => {
                let ratio = value.parse::<f64>();
                (ratio.is_ok_and(|ratio| (0.0..=1.0).contains(&ratio)), "use a number from 0 to 1".into())
            }
            Self::Boolean => (matches!(value, "true" | "false"), "use 'true' or 'false'".into()),
            Self::OneOf(words) => (words.contains(&value), format!("use '{}'", words.join("', '"))),
            Self::Policies => {
                let are_policies =
                    || value.split(',').all(|policy| matches!(policy.trim(), "compact" | "delete"));
                (value.is_empty() || are_policies(), "use 'delete', 'compact' or 'compact,delete'".into())
            }
            Self::Replicas => {
                let is_all = value.is_empty() || value == "*";
                let remedy = "use '*', or partitions with their brokers, such as '0:1,0:2'";
                (is_all || value.split(',').all(is_replica), remedy.into())
            }
            Self::Racks => {
                let are_racks = || value.split(',').all(|rack| !rack.trim().is_empty());
                let remedy = format!("use up to {MAX_RACKS} values of broker.rack, separated by commas");
                (value.is_empty() || (are_racks() && value.split(',').count() <= MAX_RACKS), remedy)
            }
            Self::OnlyFalse { otherwise } => (value == "false", otherwise.into()),
        };
        if is_valid { Ok(()) } else { Err(remedy) }
    }
}

fn is_replica(text: &str) -> bool {
    let is_number = |part: &str| part.parse::<u32>().is_ok();
    text.trim().split_once(':').is_some_and(|(partition, broker)| is_number(partition) && is_number(broker))
}

/// One setting.
pub(super) struct Definition {
    pub(super) name: &'static str,
    pub(super) kind: ConfigKind,
    pub(super) accepts: Accepts,
    /// The value of topics that do not set it, unless the node's configuration has another.
    pub(super) default: &'static str,
    /// The setting of Kafka's brokers that topics without a value of their own follow.
    pub(super) of_brokers: Option<&'static str>,
    /// Whether that one has a default. If not, it is shown only while it is set.
    pub(super) brokers_have_default: bool,
    pub(super) effect: Effect,
    pub(super) documentation: &'static str,
}

impl Definition {
    const fn new(name: &'static str, kind: ConfigKind, accepts: Accepts, default: &'static str) -> Self {
        let (effect, documentation) = (Effect::Changes, "");
        Self {
            name,
            kind,
            accepts,
            default,
            of_brokers: None,
            brokers_have_default: false,
            effect,
            documentation,
        }
    }

    pub(super) const fn int(name: &'static str, accepts: Accepts, default: &'static str) -> Self {
        Self::new(name, ConfigKind::Int, accepts, default)
    }

    pub(super) const fn long(name: &'static str, accepts: Accepts, default: &'static str) -> Self {
        Self::new(name, ConfigKind::Long, accepts, default)
    }

    pub(super) const fn double(name: &'static str, accepts: Accepts, default: &'static str) -> Self {
        Self::new(name, ConfigKind::Double, accepts, default)
    }

    pub(super) const fn string(name: &'static str, accepts: Accepts, default: &'static str) -> Self {
        Self::new(name, ConfigKind::String, accepts, default)
    }

    pub(super) const fn list(name: &'static str, accepts: Accepts, default: &'static str) -> Self {
        Self::new(name, ConfigKind::List, accepts, default)
    }

    /// A switch that is off unless it is set.
    pub(super) const fn boolean(name: &'static str) -> Self {
        Self::new(name, ConfigKind::Boolean, Accepts::Boolean, "false")
    }

    pub(super) const fn of_brokers(self, name: &'static str) -> Self {
        Self { of_brokers: Some(name), brokers_have_default: true, ..self }
    }

    pub(super) const fn of_brokers_if_set(self, name: &'static str) -> Self {
        Self { of_brokers: Some(name), ..self }
    }

    pub(super) const fn doc(self, documentation: &'static str) -> Self {
        Self { documentation, ..self }
    }

    pub(super) const fn on_compacted(self, documentation: &'static str) -> Self {
        Self { documentation, effect: Effect::ChangesCompacted, ..self }
    }

    pub(super) const fn without_effect(self, documentation: &'static str) -> Self {
        Self { documentation, effect: Effect::None, ..self }
    }

    pub(super) const fn only_false(self, otherwise: &'static str) -> Self {
        Self { accepts: Accepts::OnlyFalse { otherwise }, effect: Effect::Describes, ..self }
    }
}
