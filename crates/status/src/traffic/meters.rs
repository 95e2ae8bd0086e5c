//! The traffic that one node has counted.
//!
//! Must never: grow with the names that clients invent, or leave out bytes because a table is full.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_admin_types::v1::{OTHER_NAME, TrafficFlow, TrafficKind, TrafficPath};

use crate::measurements::Measure;

/// After this time, traffic counts half as much in a rate.
const HALF_LIFE: Duration = Duration::from_mins(1);
/// A flow, topic or client is forgotten after this time without traffic.
pub(super) const RETENTION: Duration = Duration::from_hours(1);
/// The most flows with a topic or a client. Further ones are added up by kind and racks.
pub(super) const MAX_FLOWS: usize = 5000;
/// The most counters of topics, and of clients. The help texts of the metrics name this number too.
pub(super) const MAX_COUNTERS: usize = 500;
/// The most counters of the usage of topics, and of principals.
const MAX_USAGE_COUNTERS: usize = 2000;

#[derive(Debug, Default)]
struct Meter {
    bytes: u64,
    rate: f64,
    idle: Duration,
}

/// The meters of one node. The caller limits the racks to those that an operator has named.
#[derive(Debug, Default)]
pub struct Meters {
    flows: BTreeMap<TrafficPath, Meter>,
    /// The counters are no sums of `flows`, because they must not decrease when a flow is forgotten.
    pairs: BTreeMap<TrafficPath, u64>,
    topics: BTreeMap<(TrafficKind, String), Meter>,
    clients: BTreeMap<(TrafficKind, String), Meter>,
    /// The traffic of topics and of principals with clients, by [`Measure::BytesIn`] or [`Measure::BytesOut`].
    usage: [BTreeMap<(Measure, String), Meter>; 2],
}

/// The counters for the metrics, in bytes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Counters {
    /// All traffic, by kind, sending rack and receiving rack. The name of an unknown rack is empty.
    pub pairs: Vec<([String; 3], u64)>,
    /// The traffic between different racks, by kind and topic.
    pub topics: Vec<([String; 2], u64)>,
    /// The traffic between different racks, by kind and client id.
    pub clients: Vec<([String; 2], u64)>,
    /// The bytes in and out, by topic.
    pub topic_usage: [Vec<([String; 1], u64)>; 2],
    /// The bytes in and out, by principal.
    pub principal_usage: [Vec<([String; 1], u64)>; 2],
}

impl Meters {
    /// Records the bytes that took each path in the time `elapsed` since the last call.
    pub fn record(&mut self, elapsed: Duration, traffic: impl IntoIterator<Item = (TrafficPath, u64)>) {
        let seconds = elapsed.as_secs_f64().max(1e-6);
        let decay = (-seconds / HALF_LIFE.as_secs_f64()).exp2();
        let age = |meter: &mut Meter| {
            meter.rate *= decay;
            meter.idle += elapsed;
            meter.idle < RETENTION
        };
        self.flows.retain(|_, meter| age(meter));
        self.topics.retain(|_, meter| age(meter));
        self.clients.retain(|_, meter| age(meter));
        self.usage.iter_mut().for_each(|table| table.retain(|_, meter| age(meter)));
        for (path, bytes) in traffic {
            let count = |meter: &mut Meter| {
                meter.bytes += bytes;
                meter.rate += bytes as f64 / seconds * (1.0 - decay);
                meter.idle = Duration::ZERO;
            };
            *self.pairs.entry(path.pair()).or_default() += bytes;
            for (table, name) in [(&mut self.topics, &path.topic), (&mut self.clients, &path.client_id)] {
                if let Some(name) = name.as_ref().filter(|_| path.crosses_racks() == Some(true)) {
                    count(meter(table, MAX_COUNTERS, (path.kind, name.clone()), |(kind, _)| {
                        (*kind, OTHER_NAME.into())
                    }));
                }
            }
            count(meter(&mut self.flows, MAX_FLOWS, path, TrafficPath::pair));
        }
    }

    /// Records the bytes that a principal has written to a topic or read from it.
    pub fn record_usage(&mut self, measure: Measure, topic: &str, principal: &str, bytes: u64) {
        for (table, name) in self.usage.iter_mut().zip([topic, principal]) {
            let others = |(measure, _): &(Measure, String)| (*measure, OTHER_NAME.into());
            let meter = meter(table, MAX_USAGE_COUNTERS, (measure, name.to_owned()), others);
            (meter.bytes, meter.idle) = (meter.bytes + bytes, Duration::ZERO);
        }
    }

    /// Forgets the other topics.
    pub fn retain_topics(&mut self, keep: impl Fn(&str) -> bool) {
        self.flows.retain(|path, _| path.topic.as_deref().is_none_or(&keep));
        self.topics.retain(|(_, name), _| keep(name));
        self.usage[0].retain(|(_, name), _| keep(name));
    }

    /// The flows of one topic, or all flows.
    pub fn flows(&self, topic: Option<&str>) -> Vec<TrafficFlow> {
        let selected =
            self.flows.iter().filter(|(path, _)| topic.is_none() || path.topic.as_deref() == topic);
        let flow = |(path, meter): (&TrafficPath, &Meter)| TrafficFlow {
            path: path.clone(),
            bytes: meter.bytes,
            bytes_per_second: meter.rate.round() as u64,
        };
        selected.map(flow).collect()
    }

    /// The counters for the metrics.
    pub fn counters(&self) -> Counters {
        let [topics, clients] = [&self.topics, &self.clients].map(|table| {
            table
                .iter()
                .map(|((kind, name), meter)| ([kind.name().into(), name.clone()], meter.bytes))
                .collect()
        });
        let pairs = self.pairs.iter().map(|(path, bytes)| {
            let [from, to] = [&path.from_rack, &path.to_rack].map(|rack| rack.clone().unwrap_or_default());
            ([path.kind.name().into(), from, to], *bytes)
        });
        let [topic_usage, principal_usage] = self.usage.each_ref().map(|table| {
            [Measure::BytesIn, Measure::BytesOut].map(|direction| {
                let selected = table.iter().filter(|((measure, _), _)| *measure == direction);
                selected.map(|((_, name), meter)| ([name.clone()], meter.bytes)).collect()
            })
        });
        Counters { pairs: pairs.collect(), topics, clients, topic_usage, principal_usage }
    }
}

/// Returns the meter of the key, or that of its `overflow` if the key is new and the table is full.
fn meter<K: Ord>(table: &mut BTreeMap<K, Meter>, limit: usize, key: K, overflow: fn(&K) -> K) -> &mut Meter {
    let fits = table.len() < limit || table.contains_key(&key);
    table.entry(if fits { key } else { overflow(&key) }).or_default()
}
