//! Subscriptions: the configuration resources that request metrics from the clients that they match.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
    sync::Arc,
    time::Duration,
};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use kafka_protocol::error::ResponseError::{InvalidConfig, InvalidRequest};
use parking_lot::Mutex;
use regex_lite::{Regex, RegexBuilder};
use uuid::Uuid;

use crate::backend::{ConfigChange, ConfigEntry, ConfigKind, ConfigSource, Failure, items};

const INTERVAL: &str = "interval.ms";
const MATCH: &str = "match";
const METRICS: &str = "metrics";
/// The name, type, default and documentation of each setting.
const SETTINGS: [(&str, ConfigKind, &str, &str); 3] = [
    (INTERVAL, ConfigKind::Int, "300000", "The time between two pushes of a client."),
    (MATCH, ConfigKind::List, "", "Conditions such as client_id=billing.*, all of which a client must meet."),
    (METRICS, ConfigKind::List, "", "Prefixes of the names of the requested metrics, or * for all."),
];
const SELECTORS: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];
const ALL_METRICS: &str = "*";
const INTERVALS_MS: RangeInclusive<u64> = 100..=3_600_000;
/// How soon a client without a subscription checks again.
const UNSUBSCRIBED_INTERVAL: Duration = Duration::from_mins(1);
const MAX_NAME_BYTES: usize = 249;
const MAX_VALUE_BYTES: usize = 4_096;
const MAX_REGEX_BYTES: usize = 32 << 10;

/// The settings of one subscription.
type Values = BTreeMap<String, String>;
/// The settings of all subscriptions, by name.
type Configs = Arc<BTreeMap<String, Values>>;

/// What subscriptions select clients by.
pub(crate) struct ClientAttributes<'c> {
    pub(crate) instance_id: Uuid,
    pub(crate) client_id: &'c str,
    pub(crate) software: (&'c str, &'c str),
    pub(crate) host: &'c str,
    pub(crate) port: u16,
}

/// What all subscriptions together request from one client.
#[derive(Debug)]
pub(crate) struct Requested {
    /// A checksum of the other fields, so that all nodes agree on it.
    pub(crate) id: i32,
    pub(crate) metrics: BTreeSet<String>,
    pub(crate) interval: Duration,
}

#[derive(Debug)]
struct Subscription {
    metrics: Vec<String>,
    interval: Duration,
    /// By index in [`SELECTORS`].
    conditions: BTreeMap<usize, Regex>,
}

impl Subscription {
    fn parse(values: &Values) -> Result<Self, Failure> {
        let [interval, conditions, metrics] =
            SETTINGS.map(|(name, _, default, _)| values.get(name).map_or(default, String::as_str));
        let invalid_interval = |error| {
            let (least, most) = INTERVALS_MS.into_inner();
            Failure::new(error, format!("{INTERVAL} must be an integer from {least} to {most}"))
        };
        let interval: i32 = interval.trim().parse().map_err(|_| invalid_interval(InvalidConfig))?;
        let interval = u64::try_from(interval).ok().filter(|ms| INTERVALS_MS.contains(ms));
        Ok(Self {
            metrics: items(metrics).map(str::to_owned).collect(),
            interval: Duration::from_millis(interval.ok_or_else(|| invalid_interval(InvalidRequest))?),
            conditions: items(conditions).map(condition).collect::<Result<_, _>>()?,
        })
    }
}

fn condition(text: &str) -> Result<(usize, Regex), Failure> {
    let invalid =
        |cause: String| Failure::new(InvalidConfig, format!("{MATCH} {text:?} is invalid: {cause}"));
    let parts = text.split_once('=').and_then(|(selector, pattern)| {
        Some((SELECTORS.iter().position(|known| *known == selector.trim())?, pattern.trim()))
    });
    let (selector, pattern) =
        parts.ok_or_else(|| invalid(format!("write SELECTOR=REGEX with one of {}", SELECTORS.join(", "))))?;
    let compile = |pattern: &str| RegexBuilder::new(pattern).size_limit(MAX_REGEX_BYTES).build();
    // The first compilation rejects a pattern that would close the group around it.
    let whole = compile(pattern).and_then(|_| compile(&format!("^(?:{pattern})$")));
    Ok((selector, whole.map_err(|error| invalid(error.to_string()))?))
}

/// All subscriptions, with their patterns compiled.
#[derive(Debug, Default)]
pub struct Subscriptions(BTreeMap<String, Subscription>);

impl Subscriptions {
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.0.keys()
    }

    /// Combines the subscriptions that match a client: all their metrics, at the shortest interval.
    pub(crate) fn requested_from(&self, client: &ClientAttributes<'_>) -> Requested {
        let (instance, port) = (BASE64_URL_SAFE_NO_PAD.encode(client.instance_id), client.port.to_string());
        let values = [&instance, client.client_id, client.software.0, client.software.1, client.host, &port];
        let is_match =
            |it: &&Subscription| it.conditions.iter().all(|(at, regex)| regex.is_match(values[*at]));
        let matching: Vec<_> = self.0.values().filter(is_match).collect();
        let mut metrics: BTreeSet<String> = matching.iter().flat_map(|it| &it.metrics).cloned().collect();
        if metrics.contains(ALL_METRICS) || !metrics.is_empty() && mishandles_prefixes(client.software) {
            metrics = [ALL_METRICS.to_owned()].into();
        }
        let interval = matching.iter().map(|it| it.interval).min().unwrap_or(UNSUBSCRIBED_INTERVAL);
        let mut checksum = flate2::Crc::new();
        for part in metrics.iter().chain([&interval.as_millis().to_string()]) {
            checksum.update(part.as_bytes());
            checksum.update(b",");
        }
        Requested { id: checksum.sum() as i32, metrics, interval }
    }
}

/// Whether a client has librdkafka before 2.10.1, which matches only the last of several prefixes. Without a match,
/// 2.5.0 aborts the process and later versions send an invalid push. They have few metrics, so all are requested.
fn mishandles_prefixes((name, version): (&str, &str)) -> bool {
    // Bindings append the library's version to their own, as in `2.5.0-rdkafka-2.5.0`.
    let embedded = version.rsplit_once("rdkafka-").map(|(_, library)| library);
    let is_librdkafka = embedded.is_some() || name.contains("rdkafka") || name.starts_with("confluent-kafka");
    let numbers = embedded.unwrap_or(version).trim_start_matches('v').split(['.', '-']);
    is_librdkafka && numbers.map_while(|number| number.parse::<u32>().ok()).lt([2, 10, 1])
}

/// Compiles the subscriptions once per change.
#[derive(Debug, Default)]
pub struct SubscriptionCache(Mutex<(Configs, Arc<Subscriptions>)>);

impl SubscriptionCache {
    /// Returns the subscriptions that have these settings.
    pub fn compiled(&self, configs: &Configs) -> Arc<Subscriptions> {
        let mut cached = self.0.lock();
        if !Arc::ptr_eq(&cached.0, configs) {
            let parsed = configs
                .iter()
                .filter_map(|(name, values)| Some((name.clone(), Subscription::parse(values).ok()?)));
            *cached = (Arc::clone(configs), Arc::new(Subscriptions(parsed.collect())));
        }
        Arc::clone(&cached.1)
    }
}

/// Describes the settings of a subscription. One that does not exist has the defaults.
pub fn describe_subscription(name: &str, values: Option<&Values>) -> Result<Vec<ConfigEntry>, Failure> {
    if !(1..=MAX_NAME_BYTES).contains(&name.len()) {
        let message =
            format!("the name of a client metrics subscription must have 1 to {MAX_NAME_BYTES} bytes");
        return Err(Failure::new(InvalidRequest, message));
    }
    let entry = |(name, kind, default, documentation): (&str, _, &str, &str)| {
        let (own, source) = (values.and_then(|values| values.get(name)), ConfigSource::ClientMetrics);
        ConfigEntry {
            name: name.to_owned(),
            value: Some(own.map_or(default, String::as_str).to_owned()),
            read_only: false,
            sensitive: false,
            source: if own.is_some() { source } else { ConfigSource::Default },
            kind,
            documentation: Some(documentation.to_owned()),
            synonyms: own.map(|value| (name.to_owned(), Some(value.clone()), source)).into_iter().collect(),
        }
    };
    Ok(SETTINGS.map(entry).into())
}

/// Checks a change of a subscription, and returns the new value of each setting that it affects.
pub fn changed_subscription(
    name: &str,
    values: Option<&Values>,
    change: ConfigChange,
) -> Result<BTreeMap<String, Option<String>>, Failure> {
    let mut changes = change.settings(&describe_subscription(name, values)?, ConfigSource::ClientMetrics)?;
    let is_known = |name: &str| SETTINGS.iter().any(|(known, ..)| *known == name);
    changes.retain(|name, value| value.is_some() || is_known(name));
    for (name, value) in changes.iter().filter_map(|(name, value)| Some((name, value.as_ref()?))) {
        if !is_known(name) {
            let message = format!("a subscription has {INTERVAL}, {MATCH} and {METRICS}, but no {name:?}");
            return Err(Failure::new(InvalidRequest, message));
        }
        if value.len() > MAX_VALUE_BYTES {
            let message = format!("{name} is longer than {MAX_VALUE_BYTES} bytes: split the subscription");
            return Err(Failure::new(InvalidConfig, message));
        }
        Subscription::parse(&[(name.clone(), value.clone())].into())?;
    }
    Ok(changes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_gets_the_metrics_of_all_matching_subscriptions_at_the_shortest_interval() {
        let configs = [
            ["5000", "client_id=bill.*", "a, b"],
            ["900", "client_id=billing|x,client_software_name=librdkafka", "c"],
            ["100", "client_id=billing,client_source_port=2", "d"],
            ["7000", r"client_id=bills,client_source_address=10\..*,client_instance_id=A{21}Q", "*"],
        ];
        let configs = configs.map(|values| {
            let names = [INTERVAL, MATCH, METRICS].map(str::to_owned);
            (values[0].to_owned(), names.into_iter().zip(values.map(str::to_owned)).collect())
        });
        let subscriptions = SubscriptionCache::default().compiled(&Arc::new(configs.into()));
        let mut ids = BTreeSet::new();
        for (client_id, metrics, interval) in
            [("billing", "abc", 900), ("billing2", "ab", 5000), ("bills", "*", 5000), ("other", "", 60_000)]
        {
            let (instance_id, software) = (Uuid::from_u128(1), ("librdkafka", "2.12"));
            let client = ClientAttributes { instance_id, client_id, software, host: "10.0.0.1", port: 22 };
            let requested = subscriptions.requested_from(&client);
            assert_eq!(requested.interval.as_millis(), interval);
            assert_eq!(String::from_iter(requested.metrics), metrics);
            assert!(ids.insert(requested.id));
        }
    }

    #[test]
    fn old_versions_of_librdkafka_are_recognised_in_its_bindings() {
        for (software, expected) in [
            (("librdkafka", "2.5.0"), true),
            (("confluent-kafka-python", "2.10.0-rdkafka-2.10.0"), true),
            (("confluent-kafka-go", "v2.8.0"), true),
            (("other", "4.1.0-librdkafka-2.6.1"), true),
            (("confluent-kafka-javascript", "1.4.0-librdkafka-2.10.1"), false),
            (("apache-kafka-java", "2.8.0"), false),
        ] {
            assert_eq!(mishandles_prefixes(software), expected, "{software:?}");
        }
    }

    #[test]
    fn invalid_settings_are_rejected() {
        for (name, value, error) in [
            (INTERVAL, "soon", InvalidConfig),
            (INTERVAL, "99", InvalidRequest),
            ("other", "1", InvalidRequest),
            (MATCH, "client_id", InvalidConfig),
            (MATCH, "user=a", InvalidConfig),
            (MATCH, "client_id=a)|(b", InvalidConfig),
            (MATCH, "client_id=(a{999}){999}", InvalidConfig),
            (METRICS, &"m".repeat(MAX_VALUE_BYTES + 1), InvalidConfig),
        ] {
            let change = ConfigChange::Replace(vec![(name.to_owned(), value.to_owned())]);
            assert_eq!(changed_subscription("all", None, change).unwrap_err().error, error, "{value}");
        }
    }
}
