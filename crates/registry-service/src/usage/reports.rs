//! Reports the schemas in a topic's records, and those at which a group has stopped.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::v1::{
    RecordSchema, RecordSchemaStatus, SchemaStop, SchemaStops, SchemaUse, TopicSchemas,
};
use chronik_coordinator::{GroupReport, GroupSelection};
use chronik_formats::wire::Field;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, topic_named};
use chronik_registry::{Deleted, State, topic_of};

use super::leader::PartitionScan;
use super::scan::{Marker, Span};
use super::versions_of;
use crate::Registry;

/// How long the leaders scan for one report.
const REPORT_TIME: Duration = Duration::from_secs(1);
/// The records before and after a group's offset that are compared: `max.poll.records` of the Java consumer.
const WINDOW: i64 = 500;

/// Describes the markers of one topic for one caller.
struct Labels<'a> {
    state: &'a State,
    topic: &'a str,
    caller: &'a Caller,
}

impl Labels<'_> {
    fn subject(&self, field: Field) -> Option<String> {
        let subject = field.subject(self.topic);
        self.state.latest(&subject.as_str().into(), Deleted::Include).is_ok().then_some(subject)
    }

    fn of(&self, field: Field, marker: Marker) -> RecordSchema {
        let unknown = RecordSchema { field: field.to_string(), ..RecordSchema::default() };
        let id = match marker {
            Marker::Id(id) => id,
            Marker::OtherId => return unknown,
            Marker::NoId => return RecordSchema { status: RecordSchemaStatus::NoId, ..unknown },
        };
        let own = field.subject(self.topic);
        let visible =
            versions_of(self.state, id).filter(|it| self.caller.sees_topic(topic_of(&it.location.subject)));
        let Some(found) = visible.min_by_key(|it| (*it.location.subject != *own, it.deleted)) else {
            let may_read = self.caller.may_read_records()
                && self.caller.is_allowed(|view| view.may(Operation::Read, ResourceType::Topic, self.topic));
            return RecordSchema { id: may_read.then(|| id.to_string()), ..unknown };
        };
        RecordSchema {
            status: if found.deleted {
                RecordSchemaStatus::SoftDeleted
            } else {
                RecordSchemaStatus::Registered
            },
            subject: Some(found.location.subject.to_string()),
            version: Some(found.location.version.0),
            id: Some(found.id.to_string()),
            ..unknown
        }
    }

    /// Labels the spans of the fields that have schemas. Most keys are plain, and some look like an unknown id.
    fn spans(&self, scan: &PartitionScan) -> Vec<(RecordSchema, Span)> {
        let labelled: Vec<_> = scan
            .spans
            .iter()
            .map(|(field, marker, span)| (*field, self.of(*field, *marker), *span))
            .collect();
        let has_schemas = |field: Field| {
            self.subject(field).is_some()
                || labelled.iter().any(|(other, it, _)| *other == field && it.subject.is_some())
        };
        let (keys, values) = (has_schemas(Field::Key), has_schemas(Field::Value));
        let is_relevant = |field, it: &RecordSchema| match field {
            Field::Key => keys,
            Field::Value => values || it.status == RecordSchemaStatus::Unknown,
        };
        labelled
            .into_iter()
            .filter(|(field, it, _)| is_relevant(*field, it))
            .map(|(_, it, span)| (it, span))
            .collect()
    }

    /// The first record from the offset `committed` on whose schema the records before it did not have.
    fn first_change(&self, scan: &PartitionScan, committed: i64) -> Option<(i64, RecordSchema)> {
        let spans = self.spans(scan);
        // Unknown ids are no evidence in a topic that has no schemas.
        let has_schemas = [Field::Key, Field::Value].into_iter().any(|field| self.subject(field).is_some())
            || spans.iter().any(|(schema, _)| schema.subject.is_some());
        let is_change = |(schema, span): &&(RecordSchema, Span)| {
            let mut earlier =
                spans.iter().filter(|(other, its)| other.field == schema.field && its.first < span.first);
            span.first >= committed && (schema.subject.is_none() || earlier.next().is_some())
        };
        let (schema, span) =
            spans.iter().filter(is_change).min_by_key(|(_, span)| span.first).filter(|_| has_schemas)?;
        Some((span.first, schema.clone()))
    }
}

impl Registry {
    /// Reports the schemas in a topic's records. A topic without a subject is scanned only if `always` is set.
    pub async fn topic_schemas(
        &self,
        name: &str,
        always: bool,
        caller: &Caller,
    ) -> Result<TopicSchemas, ServiceError> {
        let (snapshot, image) = (self.current().await?, self.context.metadata.image());
        let (topic, labels) =
            (topic_named(&image, name, caller)?, Labels { state: &snapshot.state, topic: name, caller });
        let subjects: Vec<_> =
            [Field::Key, Field::Value].into_iter().filter_map(|it| labels.subject(it)).collect();
        let is_scanned = !topic.internal && (always || !subjects.is_empty());
        let mut report =
            TopicSchemas { topic: name.to_owned(), subjects, is_scanned, ..TopicSchemas::default() };
        if !is_scanned {
            return Ok(report);
        }
        let selection = GroupSelection { topic: Some(name.to_owned()), ..GroupSelection::default() };
        let (scans, (groups, missing_nodes)) = tokio::join!(
            self.scan(topic.partitions.iter().map(|it| (it.group, None)).collect(), REPORT_TIME),
            self.groups.selected_group_reports(Some(selection))
        );
        let groups = groups.iter().filter(|(_, group)| caller.sees_group(&group.group));
        let positions: Vec<_> = groups.map(|(_, group)| (&group.group, offsets_in(group, name))).collect();
        let mut uses: BTreeMap<RecordSchema, (BTreeSet<i32>, i64, BTreeSet<&String>)> = BTreeMap::new();
        for (partition, scan) in (0..).zip(&scans) {
            report.unscanned_records += scan.as_ref().map_or(0, |scan| scan.unscanned);
            if scan.as_ref().is_none_or(|scan| scan.is_damaged) {
                report.unknown_partitions.push(partition);
            }
            for (schema, span) in scan.iter().flat_map(|scan| labels.spans(scan)) {
                let (partitions, newest_ms, unread_by) = uses.entry(schema).or_default();
                partitions.insert(partition);
                *newest_ms = span.newest_ms.max(*newest_ms);
                let is_behind =
                    |offsets: &BTreeMap<i32, i64>| offsets.get(&partition).is_none_or(|at| *at <= span.last);
                unread_by.extend(positions.iter().filter(|(_, it)| is_behind(it)).map(|(group, _)| *group));
            }
        }
        let schemas = uses.into_iter().map(|(schema, (partitions, newest_ms, unread_by))| SchemaUse {
            schema,
            partitions: partitions.into_iter().collect(),
            newest_ms,
            unread_by: unread_by.into_iter().cloned().collect(),
        });
        Ok(TopicSchemas { schemas: schemas.collect(), missing_nodes, ..report })
    }

    /// Compares the schemas of the records before and after each offset of a group.
    pub async fn group_stops(&self, group: &str, caller: &Caller) -> Result<SchemaStops, ServiceError> {
        let (snapshot, image) = (self.current().await?, self.context.metadata.image());
        let report = self.groups.group_report(group, caller).await?;
        let positions = (report.offsets.iter()).filter_map(|(topic, partition, at)| {
            Some((topic, *partition, *at, image.group_of(topic, *partition)?))
        });
        let positions: Vec<_> = positions.filter(|_| snapshot.end > 0).collect();
        let windows =
            positions.iter().map(|(.., at, group)| (*group, Some(at - WINDOW..at.saturating_add(WINDOW))));
        let mut stops = SchemaStops::default();
        let scans = self.scan(windows.collect(), REPORT_TIME).await;
        for ((topic, partition, committed_offset, _), scan) in positions.into_iter().zip(scans) {
            let labels = Labels { state: &snapshot.state, topic, caller };
            match scan.as_ref().and_then(|scan| labels.first_change(scan, committed_offset)) {
                Some((offset, schema)) => {
                    stops.stops.push(SchemaStop {
                        topic: topic.clone(),
                        partition,
                        committed_offset,
                        offset,
                        schema,
                    });
                }
                None if scan.is_some_and(|scan| scan.unscanned == 0 && !scan.is_damaged) => {}
                None => stops.unknown_partitions += 1,
            }
        }
        Ok(stops)
    }
}

fn offsets_in(group: &GroupReport, topic: &str) -> BTreeMap<i32, i64> {
    let offsets = group.offsets.iter().filter(|(name, ..)| name == topic);
    offsets.map(|(_, partition, offset)| (*partition, *offset)).collect()
}
