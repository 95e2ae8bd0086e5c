//! Finds the partitions in which a group has stopped at a record with a new or unknown schema id, or without one.

use std::time::Duration;

use chronik_admin_types::v1::{GROUP_SCHEMA_STOPS, GroupInfo, RecordSchemaStatus, SchemaStop};
use chronik_common::admin::{AdminClient, AdminError, stuck_partition};
use chronik_tui::texts::record_schema;
use chronik_util::CommandLine;
use chronik_util::units::count;
use serde::Serialize;

use crate::support::call::Call;
use crate::support::table::wrapped;

/// How long the explanation waits for the leaders.
const TIMEOUT: Duration = Duration::from_secs(4);
/// A group with members has stopped in a partition whose offset has not moved for this long, in ms.
const STOPPED_MS: i64 = 30_000;

#[derive(Serialize)]
pub(super) struct Stops {
    stops: Vec<SchemaStop>,
    /// Why further ones may be missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    unknown_because: Option<String>,
}

impl Stops {
    /// Returns `None` if the group has not stopped, the cluster has no registry, or the schemas explain nothing.
    pub(super) async fn fetch(client: &AdminClient, group: &GroupInfo, now_ms: i64) -> Option<Self> {
        let stuck = stuck_partition(group);
        let stopped: Vec<_> = (group.partitions.iter().filter(|it| it.lag.is_some_and(|lag| lag > 0)))
            .filter(|it| {
                group.summary.members == 0
                    || stuck == Some(*it)
                    || it.committed_since_ms.is_some_and(|since| now_ms - since >= STOPPED_MS)
            })
            .map(|it| (&it.topic, it.partition, it.committed))
            .collect();
        if stopped.is_empty() {
            return None;
        }
        let request = client.fetch_current(&GROUP_SCHEMA_STOPS, [&group.summary.group], &[]);
        let (mut stops, unknown_because) = match tokio::time::timeout(TIMEOUT, request).await {
            Ok(Ok(it)) => {
                let unknown = it.unknown_partitions as u64;
                (
                    it.stops,
                    (unknown > 0).then(|| format!("{} could not be read", count(unknown, "partition"))),
                )
            }
            Ok(Err(AdminError::Refused { problem, .. })) if problem.status == 404 => return None,
            Ok(Err(error)) => (Vec::new(), Some(error.to_string())),
            Err(_) => (Vec::new(), Some("the request has timed out".to_owned())),
        };
        stops.retain(|it| stopped.contains(&(&it.topic, it.partition, it.committed_offset)));
        // A record that no consumer can decode is a likelier cause than a new version, and a near one than a distant one.
        let is_decodable = |it: &SchemaStop| {
            !matches!(it.schema.status, RecordSchemaStatus::NoId | RecordSchemaStatus::Unknown)
        };
        stops.sort_by_key(|it| (is_decodable(it), it.offset - it.committed_offset));
        (!stops.is_empty() || unknown_because.is_some()).then_some(Self { stops, unknown_because })
    }

    pub(super) fn render(&self, call: &Call<'_>, width: Option<u16>) -> String {
        let unknown = self.unknown_because.as_ref().map_or_default(|cause| {
            wrapped(
                &format!("It is unknown whether a change of schema has stopped the group: {cause}."),
                width,
            )
        });
        let Some(SchemaStop { topic, partition, committed_offset, offset, schema }) = self.stops.first()
        else {
            return unknown;
        };
        let finding = match schema.status {
            RecordSchemaStatus::NoId => {
                "no schema id, so a deserializer for the topic's schema fails on it".to_owned()
            }
            RecordSchemaStatus::Unknown => {
                format!("an {}, which a deserializer cannot look up", record_schema(schema))
            }
            _ => format!("the schema {}, which the records before it do not have", record_schema(schema)),
        };
        let mut text = format!(
            "The group has stopped at offset {committed_offset} of {topic}-{partition}. The {} at offset {offset} has {finding}.",
            schema.field
        );
        if self.stops.len() > 1 {
            text = format!(
                "{text} It has a record with another schema, or without one, ahead in {} too.",
                count(self.stops.len() as u64 - 1, "other partition")
            );
        }
        let next = if let (Some(subject), Some(version @ 2..)) = (&schema.subject, schema.version) {
            let diff = CommandLine::new("schema diff").operand(subject).option("--to", version);
            call.next("To see what has changed", &diff.to_string())
        } else {
            let consume = CommandLine::new("topic consume").operand(topic).option("--partition", partition);
            call.next(
                "To see the record",
                &consume.option("--offset", offset).option("--limit", 1).to_string(),
            )
        };
        format!("\n{}{next}{unknown}", wrapped(&text, width))
    }
}
