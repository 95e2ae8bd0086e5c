//! The clients and keys behind the load of a partition. The keys come from an ordinary read of its last records, so
//! the nodes check and audit the right to see them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chronik_admin_types::v1::{
    ClientActivity, IsolationLevel, ReadRecordsRequest, RecordBytes, RecordOffsetsRequest, RecordView,
};
use chronik_common::admin::AdminClient;
use chronik_common::record_text::escaped;
use chronik_util::screen::hanging;
use chronik_util::units::{bytes, count};
use serde::Serialize;

use crate::support::call::Call;
use crate::support::table::{Column, number, prose, quantity, render};
use crate::support::vitals;

const MAX_CLIENTS: usize = 10;
const MAX_KEYS: usize = 5;
const SAMPLE_RECORDS: u32 = 1000;

#[derive(Serialize)]
pub(super) struct PartitionLoad {
    #[serde(flatten)]
    clients: ClientActivity,
    #[serde(skip_serializing_if = "Option::is_none")]
    sample: Option<KeySample>,
    /// Why there is no sample although clients are producing.
    #[serde(skip_serializing_if = "Option::is_none")]
    sample_error: Option<String>,
}

#[derive(Serialize)]
struct KeySample {
    records: u64,
    bytes: u64,
    distinct_keys: u64,
    /// Those with the most bytes.
    keys: Vec<KeyLoad>,
}

#[derive(Default, Serialize)]
struct KeyLoad {
    key: Option<RecordBytes>,
    records: u64,
    bytes: u64,
}

impl KeySample {
    fn of(records: Vec<RecordView>) -> Self {
        let mut loads = BTreeMap::<_, KeyLoad>::new();
        for RecordView { key, value, .. } in records {
            let size: usize = key.iter().chain(&value).map(|part| part.0.len()).sum();
            let load = loads.entry(key.map(|key| key.0)).or_default();
            load.records += 1;
            load.bytes += size as u64;
        }
        let mut keys: Vec<_> =
            loads.into_iter().map(|(key, it)| KeyLoad { key: key.map(RecordBytes), ..it }).collect();
        keys.sort_by_key(|load| Reverse(load.bytes));
        Self {
            records: keys.iter().map(|load| load.records).sum(),
            bytes: keys.iter().map(|load| load.bytes).sum(),
            distinct_keys: keys.len() as u64,
            keys: keys.into_iter().take(MAX_KEYS).collect(),
        }
    }
}

/// Reads the last records of a partition or, in a topic that has several, of the first few. Also returns the number of
/// partitions that the topic has.
pub(super) async fn recent_records(
    client: &AdminClient,
    topic: &str,
    partition: Option<i32>,
    max_partitions: usize,
    max_records: u32,
) -> Result<(i32, Vec<RecordView>), String> {
    let isolation = IsolationLevel::ReadUncommitted;
    let request =
        RecordOffsetsRequest { partitions: Vec::from_iter(partition), isolation, ..Default::default() };
    let offsets = client.record_offsets(topic, &request).await.map_err(|error| error.to_string())?;
    if let Some(unavailable) = offsets.unavailable.into_iter().next() {
        return Err(unavailable.reason);
    }
    let mut records = Vec::new();
    let logs = offsets.partitions.iter().filter(|log| log.log_start_offset < log.end_offset);
    for log in logs.filter(|_| partition.is_some() || offsets.partition_count > 1).take(max_partitions) {
        let offset = log.log_start_offset.max(log.end_offset - i64::from(max_records));
        let (partition, max_records) = (log.partition, Some(max_records));
        let request = ReadRecordsRequest { partition, offset, max_records, isolation, ..Default::default() };
        records
            .extend(client.read_records(topic, &request).await.map_err(|error| error.to_string())?.records);
    }
    Ok((offsets.partition_count, records))
}

const KEYS: [Column; 4] = [prose("KEY", 0), quantity("RECORDS", 0), number("BYTES", 0), number("SHARE", 0)];

impl PartitionLoad {
    /// `None` if no client is known to have used the partition in the last minute.
    pub(super) async fn fetch(
        call: &Call<'_>,
        client: &AdminClient,
        topic: &str,
        partition: i32,
    ) -> Option<Self> {
        let query = [("topic", topic.to_owned()), ("partition", partition.to_string())];
        let mut clients = vitals::fetch_optional(call, client, &query).await.filter(|list| list.total > 0)?;
        let mut sample = Ok(None);
        if clients.clients.iter().any(|it| it.produced_bytes_per_sec > 0.0) {
            let fetched = recent_records(client, topic, Some(partition), 1, SAMPLE_RECORDS).await;
            sample = fetched.map(|(_, records)| Some(KeySample::of(records)));
        }
        clients
            .clients
            .sort_by_key(|it| Reverse((it.produced_bytes_per_sec + it.fetched_bytes_per_sec) as u64));
        clients.clients.truncate(MAX_CLIENTS);
        Some(Self {
            clients,
            sample_error: sample.as_ref().err().cloned(),
            sample: sample.unwrap_or_default(),
        })
    }

    /// `name` is that of the partition, if the command is about another object.
    pub(super) fn render(&self, name: Option<&str>, width: Option<u16>) -> String {
        let subject = name.map_or("Its clients".to_owned(), |name| format!("The clients of {name}"));
        let mut out = format!(
            "{subject} in {}, with their byte rates in this partition:\n",
            vitals::period(&self.clients)
        );
        out += &(vitals::table(&self.clients, width) + "\n");
        if let Some(sample) = self.sample.as_ref().filter(|sample| sample.records > 0) {
            let row = |load: &KeyLoad| {
                let key = load.key.as_ref().map_or("(no key)".into(), |key| escaped(&key.0)).into_owned();
                let share = format!("{}%", 100 * load.bytes / sample.bytes.max(1));
                vec![key, load.records.to_string(), bytes(load.bytes), share]
            };
            let (keys, records) =
                (count(sample.distinct_keys, "key"), count(sample.records, "recent record"));
            hanging(&mut out, "", &format!("The largest of {keys} in {records}:"), width);
            out += &(render(&KEYS, sample.keys.iter().map(row), width) + "\n");
        }
        if let Some(error) = &self.sample_error {
            hanging(&mut out, "", &format!("Its keys are not shown: {error}"), width);
            out.push('\n');
        }
        out
    }
}
