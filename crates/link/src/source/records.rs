//! Fetches batches and looks up offsets at the source's leaders, as a consumer without a group.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{BrokerId, FetchRequest, ListOffsetsRequest};
use tokio::time::Instant;

use super::{Place, Source, SourceError, SourceFuture, topic_name};

/// The versions of `Fetch` that introduced the current leader epoch, the last fetched epoch, and topic ids.
const WITH_LEADER_EPOCH: i16 = 9;
const WITH_LAST_EPOCH: i16 = 12;
const WITH_TOPIC_IDS: i16 = 13;
/// The replica ids of `ListOffsets`. Kafka limits a consumer to the high watermark, and a debugging tool to the log
/// end. Neither id changes any state, or needs more than `Describe`.
const CONSUMER: BrokerId = BrokerId(-1);
const DEBUGGING: BrokerId = BrokerId(-2);
/// The most names whose permissions one request tests.
const PROBED_AT_ONCE: usize = 1_000;

/// What is fetched of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Position {
    /// The first offset.
    pub offset: i64,
    /// The leader epoch of the record before it; −1 if it is unknown.
    pub last_epoch: i32,
    /// The most bytes.
    pub max_bytes: usize,
}

/// What applies to a whole fetch.
#[derive(Debug, Clone, Copy)]
pub struct FetchOptions {
    /// The most bytes.
    pub max_bytes: usize,
    /// How long the source waits for records.
    pub wait: Duration,
    /// Whether the fetch ends at the last stable offset, and lists the aborted transactions.
    pub read_committed: bool,
}

/// The response for one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fetched {
    /// −1 if the source does not report it.
    pub log_start_offset: i64,
    /// The high watermark.
    pub high_watermark: i64,
    /// −1 if the source does not report it.
    pub last_stable_offset: i64,
    /// Whether the source's log lacks the record before the position, by its leader epoch.
    pub diverges: bool,
    /// The first offset and the producer id of each aborted transaction.
    pub aborted: Vec<(i64, i64)>,
    /// Batches, of which the last may be incomplete.
    pub records: Bytes,
}

/// Which offset of a partition is looked up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Which {
    /// The log start offset.
    Start,
    /// The first offset on the leader's disks. Earlier records are in the source's remote storage.
    LocalStart,
    /// The high watermark.
    End,
    /// The last stable offset.
    Stable,
    /// The leader's log end offset. Kafka acknowledges `acks=1` up to there, even if the high watermark is stuck.
    LogEnd,
}

/// The offsets of a partition at its leader. They are read by concurrent requests, so they may disagree under load.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Bounds {
    /// The log start offset.
    pub log_start: i64,
    /// The last stable offset.
    pub last_stable_offset: i64,
    /// The high watermark.
    pub high_watermark: i64,
    /// The log end offset.
    pub log_end: i64,
    /// The leader's epoch; −1 if the source has none.
    pub leader_epoch: i32,
}

impl Source {
    /// Fetches partitions that one broker leads. Returns a result for each; `None` if the response leaves it out, as it does
    /// when a quota is exceeded.
    pub fn fetch<'a>(
        &'a self,
        broker: i32,
        partitions: &'a [(Place, Position)],
        options: FetchOptions,
    ) -> SourceFuture<'a, Vec<Option<Result<Fetched, SourceError>>>> {
        Box::pin(async move {
            let size = self.state.lock().fetch_sizes.get(&broker).copied().unwrap_or_default();
            let options = FetchOptions { max_bytes: options.max_bytes.min(size.0), ..options };
            let has_ids = partitions.iter().all(|(place, _)| !place.id.is_nil());
            let request = |newest: i16| {
                let version = if has_ids { newest } else { newest.min(WITH_TOPIC_IDS - 1) };
                (version, fetch_request(version, partitions, options))
            };
            let sent = Instant::now();
            let response = self.call_throttled(broker, request, |response| response.throttle_time_ms).await;
            let all = response.iter().flat_map(|it| &it.responses).flat_map(|topic| &topic.partitions);
            let bytes: usize = all.filter_map(|data| data.records.as_ref()).map(Bytes::len).sum();
            {
                let mut state = self.state.lock();
                let size = state.fetch_sizes.entry(broker).or_default();
                match &response {
                    Ok(_) if bytes > 0 => size.observe(bytes, sent.elapsed()),
                    Ok(response) if response.throttle_time_ms <= 0 => {}
                    _ => size.shrink(),
                }
            }
            let response = response?;
            SourceError::check(response.error_code)?;
            let (mut by_id, mut by_name) = (HashMap::new(), HashMap::new());
            for topic in &response.responses {
                for data in &topic.partitions {
                    if topic.topic_id.is_nil() {
                        by_name.insert((topic.topic.as_str(), data.partition_index), data);
                    } else {
                        by_id.insert((topic.topic_id, data.partition_index), data);
                    }
                }
            }
            let result = |(place, _): &(Place, Position)| {
                let data = by_id.get(&(place.id, place.partition));
                data.or_else(|| by_name.get(&(&*place.topic, place.partition))).map(|data| fetched(data))
            };
            Ok(partitions.iter().map(result).collect())
        })
    }

    /// Looks up all offsets of each partition at its leader.
    pub fn bounds<'a>(&'a self, places: &'a [Place]) -> BoxFuture<'a, Vec<Result<Bounds, SourceError>>> {
        Box::pin(async move {
            let (starts, stable, high, ends) = tokio::join!(
                self.offsets(places, Which::Start),
                self.offsets(places, Which::Stable),
                self.offsets(places, Which::End),
                self.offsets(places, Which::LogEnd)
            );
            let all = starts.into_iter().zip(stable).zip(high).zip(ends).zip(places);
            all.map(|((((start, stable), high), end), place)| {
                let high_watermark = high?;
                Ok(Bounds {
                    log_start: start?,
                    last_stable_offset: stable?,
                    high_watermark,
                    log_end: end?.max(high_watermark),
                    leader_epoch: place.leader.epoch,
                })
            })
            .collect()
        })
    }

    /// Returns those of these topic names that the link's user may not describe. The topics need not exist, and
    /// unlike a metadata request this one never creates them.
    pub fn denied_topics<'a>(&'a self, names: &'a [String]) -> SourceFuture<'a, Vec<String>> {
        Box::pin(async move {
            let mut denied = Vec::new();
            for names in names.chunks(PROBED_AT_ONCE) {
                let topic = |name: &String| {
                    let partition = ListOffsetsPartition::default().with_timestamp(-1);
                    ListOffsetsTopic::default().with_name(topic_name(name)).with_partitions(vec![partition])
                };
                let request = ListOffsetsRequest::default()
                    .with_replica_id(CONSUMER)
                    .with_topics(names.iter().map(topic).collect());
                let response = self.call_any(|version| (version, request.clone())).await?;
                let is_allowed = |code| !SourceError::check(code).is_err_and(|error| error.is_refusal);
                let allowed = response
                    .topics
                    .iter()
                    .filter(|it| it.partitions.iter().any(|it| is_allowed(it.error_code)));
                let allowed: BTreeSet<&str> = allowed.map(|topic| topic.name.as_str()).collect();
                denied.extend(names.iter().filter(|name| !allowed.contains(name.as_str())).cloned());
            }
            Ok(denied)
        })
    }

    /// Looks up an offset of each partition at its leader.
    pub fn offsets<'a>(
        &'a self,
        places: &'a [Place],
        which: Which,
    ) -> BoxFuture<'a, Vec<Result<i64, SourceError>>> {
        Box::pin(async move {
            let mut by_broker: BTreeMap<i32, Vec<&Place>> = BTreeMap::new();
            for place in places {
                by_broker.entry(place.leader.broker).or_default().push(place);
            }
            let calls = by_broker.iter().map(|(broker, places)| self.offsets_at(*broker, places, which));
            let responses: BTreeMap<_, _> = by_broker.keys().zip(join_all(calls).await).collect();
            let result = |place: &Place| {
                let response = responses
                    .get(&place.leader.broker)
                    .map(Result::as_ref)
                    .transpose()
                    .map_err(Clone::clone)?;
                let found = response.and_then(|response| response.get(&*place.topic)?.get(&place.partition));
                let &(code, offset) =
                    found.ok_or_else(|| SourceError::new("the source left out the partition"))?;
                SourceError::check(code)?;
                if offset < 0 { Err(SourceError::new("the source reports no offset")) } else { Ok(offset) }
            };
            places.iter().map(result).collect()
        })
    }

    /// Returns the error code and the offset, by topic and partition.
    async fn offsets_at(
        &self,
        broker: i32,
        places: &[&Place],
        which: Which,
    ) -> Result<HashMap<String, HashMap<i32, (i16, i64)>>, SourceError> {
        let request = |version: i16| {
            let timestamp = match which {
                Which::LocalStart if version >= 8 => -4,
                Which::Start | Which::LocalStart => -2,
                Which::End | Which::Stable | Which::LogEnd => -1,
            };
            let mut topics: BTreeMap<&str, Vec<ListOffsetsPartition>> = BTreeMap::new();
            for place in places {
                topics.entry(&place.topic).or_default().push(
                    ListOffsetsPartition::default()
                        .with_partition_index(place.partition)
                        .with_current_leader_epoch(if version >= 4 { place.leader.epoch } else { -1 })
                        .with_timestamp(timestamp),
                );
            }
            let topic = |(name, partitions)| {
                ListOffsetsTopic::default().with_name(topic_name(name)).with_partitions(partitions)
            };
            let request = ListOffsetsRequest::default()
                .with_replica_id(if which == Which::LogEnd { DEBUGGING } else { CONSUMER })
                .with_isolation_level((which == Which::Stable && version >= 2).into())
                .with_topics(topics.into_iter().map(topic).collect());
            (version, request)
        };
        let mut found: HashMap<String, HashMap<_, _>> = HashMap::new();
        for topic in self.call(broker, request).await?.topics {
            let partitions =
                topic.partitions.iter().map(|it| (it.partition_index, (it.error_code, it.offset)));
            found.entry(topic.name.as_str().to_owned()).or_default().extend(partitions);
        }
        Ok(found)
    }
}

/// The partitions keep their order, in which the source fills the response.
fn fetch_request(version: i16, partitions: &[(Place, Position)], options: FetchOptions) -> FetchRequest {
    let bytes = |bytes: usize| i32::try_from(bytes).unwrap_or(i32::MAX);
    let partition = |(place, position): &(Place, Position)| {
        let has_epochs = version >= WITH_LAST_EPOCH && place.leader.epoch >= 0;
        FetchPartition::default()
            .with_partition(place.partition)
            .with_current_leader_epoch(if version >= WITH_LEADER_EPOCH { place.leader.epoch } else { -1 })
            .with_fetch_offset(position.offset)
            .with_last_fetched_epoch(if has_epochs { position.last_epoch } else { -1 })
            .with_partition_max_bytes(bytes(position.max_bytes))
    };
    let topics = partitions.chunk_by(|one, next| one.0.topic == next.0.topic).filter_map(|run| {
        let (place, _) = run.first()?;
        let topic = FetchTopic::default().with_partitions(run.iter().map(partition).collect());
        Some(if version >= WITH_TOPIC_IDS {
            topic.with_topic_id(place.id)
        } else {
            topic.with_topic(topic_name(&place.topic))
        })
    });
    FetchRequest::default()
        .with_max_wait_ms(options.wait.as_millis() as i32)
        .with_min_bytes(1)
        .with_max_bytes(bytes(options.max_bytes))
        .with_isolation_level(options.read_committed.into())
        .with_topics(topics.collect())
}

fn fetched(data: &PartitionData) -> Result<Fetched, SourceError> {
    SourceError::check(data.error_code)?;
    let aborted = data.aborted_transactions.iter().flatten();
    Ok(Fetched {
        log_start_offset: data.log_start_offset,
        high_watermark: data.high_watermark,
        last_stable_offset: data.last_stable_offset,
        diverges: data.diverging_epoch.end_offset >= 0,
        aborted: aborted.map(|it| (it.first_offset, it.producer_id.0)).collect(),
        records: data.records.clone().unwrap_or_default(),
    })
}
