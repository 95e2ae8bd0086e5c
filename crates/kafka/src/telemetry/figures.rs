//! The fixed set of figures that a node keeps of a client's metrics.

use std::collections::BTreeMap;

/// The most client ids that have Prometheus metrics.
const MAX_CLIENT_IDS: usize = 500;

macro_rules! figures {
    ($($(#[$doc:meta])+ $figure:ident: $name:literal = $metrics:pat,)*) => {
        /// Something that a client measures. Averages, maxima and rates cover a period that the client chooses.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Figure {
            $($(#[$doc])+ $figure,)*
        }

        impl Figure {
            /// Its name in the admin API.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$figure => $name,)*
                }
            }

            /// Returns the figure that a metric of this name provides.
            pub(super) fn of_metric(name: &str) -> Option<Self> {
                match name.strip_prefix("org.apache.kafka.")? {
                    $($metrics => Some(Self::$figure),)*
                    _ => None,
                }
            }
        }
    };
}

figures! {
    /// The average duration of a Produce request.
    ProduceLatency: "produce_latency_ms" = "producer.request.latency.avg",
    /// The longest duration of a Produce request.
    ProduceLatencyMax: "produce_latency_max_ms" = "producer.request.latency.max",
    /// The average time that records wait in the producer.
    QueueTime: "queue_time_ms" = "producer.record.queue.time.avg",
    /// Records that have failed since the producer started.
    RecordErrors: "record_errors" = "producer.record.error.total",
    /// Failed records per second.
    RecordErrorRate: "record_errors_per_second" = "producer.record.error.rate",
    /// Retries of records since the producer started.
    RecordRetries: "record_retries" = "producer.record.retry.total",
    /// Retries of records per second.
    RecordRetryRate: "record_retries_per_second" = "producer.record.retry.rate",
    /// The average duration of a Fetch request, including the wait for records.
    FetchLatency: "fetch_latency_ms" = "consumer.fetch.manager.fetch.latency.avg",
    /// The average duration of an offset commit.
    CommitLatency: "commit_latency_ms" = "consumer.coordinator.commit.latency.avg",
    /// The average duration of a rebalance.
    RebalanceLatency: "rebalance_latency_ms" = "consumer.coordinator.rebalance.latency.avg",
    /// The fraction of its time that the application waits for records.
    PollIdleRatio: "poll_idle_ratio" = "consumer.poll.idle.ratio.avg",
    /// The longest time between two polls.
    PollIntervalMax: "poll_interval_max_ms" = "consumer.time.between.poll.max",
    /// The average delay by a quota.
    ThrottleTime: "throttle_time_ms" =
        "producer.produce.throttle.time.avg" | "consumer.fetch.manager.fetch.throttle.time.avg",
}

/// The values of the figures that were reported. All are finite, and none is negative.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Figures(BTreeMap<Figure, f64>);

impl Figures {
    /// Adds a measurement. Counts and rates add up; of other figures, the worst value is kept.
    pub fn add(&mut self, figure: Figure, value: f64) {
        use Figure::{PollIdleRatio, RecordErrorRate, RecordErrors, RecordRetries, RecordRetryRate};
        // The Java client reports NaN while it has no samples. The upper bound keeps sums finite.
        if !(0.0..1e18).contains(&value) {
            return;
        }
        let merged = self.get(figure).map_or(value, |known| match figure {
            RecordErrors | RecordErrorRate | RecordRetries | RecordRetryRate => known + value,
            PollIdleRatio => known.min(value),
            _ => known.max(value),
        });
        self.0.insert(figure, merged);
    }

    /// Returns the value of a figure.
    pub fn get(&self, figure: Figure) -> Option<f64> {
        self.0.get(&figure).copied()
    }

    /// Returns all values.
    pub fn values(&self) -> impl Iterator<Item = (Figure, f64)> {
        self.0.iter().map(|(figure, value)| (*figure, *value))
    }
}

/// What is kept of one push.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ClientReport {
    /// The consumer group that the client names.
    pub group: Option<String>,
    /// Its measurements.
    pub figures: Figures,
}

/// The figures of a node's clients, merged by client id.
#[derive(Debug, Clone, Default)]
pub struct FiguresByClient {
    /// The figures of a bounded number of client ids.
    pub clients: BTreeMap<String, Figures>,
    /// The number of clients that are left out.
    pub omitted: u64,
}

impl FiguresByClient {
    /// Adds a client, unless its id is new and the limit is reached.
    pub fn add(&mut self, client_id: &str, figures: &Figures) {
        if self.clients.len() >= MAX_CLIENT_IDS && !self.clients.contains_key(client_id) {
            self.omitted += 1;
            return;
        }
        let merged = self.clients.entry(client_id.to_owned()).or_default();
        for (figure, value) in figures.values() {
            merged.add(figure, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_of_one_id_are_merged_and_the_ids_are_bounded() {
        let all = [Figure::ProduceLatency, Figure::RecordErrors, Figure::PollIdleRatio];
        let figures = |value| Figures(all.map(|figure| (figure, value)).into());
        let mut merged = FiguresByClient::default();
        for id in 0..MAX_CLIENT_IDS + 7 {
            merged.add(&id.to_string(), &figures(0.25));
        }
        merged.add("0", &figures(0.5));
        assert_eq!((merged.clients.len(), merged.omitted), (MAX_CLIENT_IDS, 7));
        assert_eq!(all.map(|figure| merged.clients["0"].get(figure)), [0.5, 0.75, 0.25].map(Some));
    }
}
