//! Checks the producers of a topic for problems that fail no request: timestamps in a wrong unit, and different
//! partitioners. The keys come from an ordinary read of recent records, so the nodes check and audit the right to see
//! them.

use chronik_admin_types::v1::{Diagnosis, WRONG_TIMESTAMP_UNIT};
use chronik_common::admin::AdminClient;
use chronik_partitioner::Sample;
use chronik_util::CommandLine;
use serde::Serialize;

use super::load::recent_records;
use crate::support::call::Call;
use crate::support::table::wrapped;
use crate::support::vitals;

const WINDOW_SECS: u64 = 300;
const MAX_PARTITIONS: usize = 32;
const RECORDS_PER_PARTITION: u32 = 100;

#[derive(Default, Serialize)]
pub(super) struct ProducerChecks {
    diagnoses: Vec<Diagnosis>,
    /// Why the partitioners were not compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    unchecked: Option<String>,
}

impl ProducerChecks {
    /// `None` if there is nothing to report. A topic without recent producers is not read.
    pub(super) async fn fetch(call: &Call<'_>, client: &AdminClient, topic: &str) -> Option<Self> {
        let query = [("topic", topic.to_owned()), ("window_secs", WINDOW_SECS.to_string())];
        let clients = vitals::fetch_optional(call, client, &query).await?.by_application().clients;
        let mut checks = Self::default();
        for it in &clients {
            let found = it.diagnoses.iter().filter(|diagnosis| diagnosis.code == WRONG_TIMESTAMP_UNIT);
            let named = |found: &Diagnosis| Diagnosis {
                cause: format!("Client {}: {}", it.name(), found.cause),
                ..found.clone()
            };
            checks.diagnoses.extend(found.map(named));
        }
        if clients.iter().any(|it| it.produced_bytes_per_sec > 0.0) {
            match different_partitioners(client, topic).await {
                Ok(found) => checks.diagnoses.extend(found),
                Err(cause) => checks.unchecked = Some(cause),
            }
        }
        (!checks.diagnoses.is_empty() || checks.unchecked.is_some()).then_some(checks)
    }

    pub(super) fn render(&self, command: &dyn Fn(&str) -> String, width: Option<u16>) -> String {
        let unchecked = self.unchecked.as_ref().map_or_default(|cause| {
            wrapped(
                &format!("Whether its producers use different partitioners was not checked: {cause}"),
                width,
            )
        });
        vitals::advice(&self.diagnoses, &[], command, width).trim_start().to_owned() + &unchecked + "\n"
    }
}

async fn different_partitioners(client: &AdminClient, topic: &str) -> Result<Option<Diagnosis>, String> {
    let (count, records) = recent_records(client, topic, None, MAX_PARTITIONS, RECORDS_PER_PARTITION).await?;
    let mut sample = Sample::default();
    for record in records.iter().filter(|record| record.value.is_some()) {
        record.key.iter().for_each(|key| sample.add(key, record.partition));
    }
    Ok(sample.mixture(count).map(|[one, other]| Diagnosis {
        code: "different_partitioners".into(),
        is_cluster_fault: false,
        cause: format!(
            "The recent keys of {topic} were placed by two partitioners: {one} ({}) and {other} ({}). If both write a key, its records are in two partitions, and consumers get them out of order.",
            one.clients(),
            other.clients()
        ),
        remedy: "Give all producers the same partitioner. In librdkafka, partitioner=murmur2_random matches Java.".into(),
        command: Some(CommandLine::new("topic clients").operand(topic).to_string()),
    }))
}
