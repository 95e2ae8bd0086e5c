//! `backup verify`: reads the archive back, and compares it with the live logs.

use std::collections::BTreeMap;

use chronik_admin_types::ErrorCode::{UnknownPartition, UnknownTopic};
use chronik_admin_types::v1::{
    DESCRIBE_TOPIC, LIST_TOPICS, LogVerification, VERIFY_BACKUP, VERIFY_BACKUP_METADATA,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::screen::{hanging, line};
use chronik_util::units::{bytes, count, grouped};
use clap::Args;
use serde::Serialize;

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::table::{Column, number, render, text};

/// The exit code if the archive is incomplete, or no record was read.
const BLOCKED: u8 = 10;
/// The exit code if no fault was found, but a check could not be made.
const UNKNOWN: u8 = 1;

/// The arguments of `backup verify`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["backup verify orders", "backup verify"]))]
pub struct VerifyArgs {
    /// Only this topic
    #[arg(add = completion::topics())]
    pub topic: Option<String>,
}

/// The output of `backup verify`.
#[derive(Debug, Serialize)]
struct Verified {
    topics: Vec<VerifiedTopic>,
    metadata: VerifiedMetadata,
}

/// The result for a topic.
#[derive(Debug, Serialize)]
struct VerifiedTopic {
    topic: String,
    #[serde(flatten)]
    found: LogVerification,
    /// The number of missing records, for each partition that has some.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    missing_by_partition: BTreeMap<u64, i64>,
}

/// The result for the cluster's settings, indexes and footers of shared objects.
#[derive(Debug, Default, Serialize)]
struct VerifiedMetadata {
    lacks_settings: bool,
    damaged: Vec<String>,
    without_checksum: u64,
}

impl VerifyArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let summaries = match &self.topic {
            Some(named) => vec![client.fetch(&DESCRIBE_TOPIC, [named], &[]).await?.summary],
            None => client.fetch(&LIST_TOPICS, [], &[("internal", "true".to_owned())]).await?.topics,
        };
        let mut topics = Vec::new();
        for summary in summaries {
            match verify_topic(&client, summary.topic, summary.partitions).await {
                // The topic was deleted after the listing, and perhaps created again with fewer partitions.
                Err(AdminError::Refused { problem, .. })
                    if self.topic.is_none() && matches!(problem.code, UnknownTopic | UnknownPartition) => {}
                topic => topics.push(topic?),
            }
        }
        let verified = Verified { topics, metadata: verify_metadata(&client).await? };
        let bad = || verified.topics.iter().filter(|it| it.is_bad()).map(|it| it.topic.clone()).collect();
        let report = call.report("VerifiedTopics", &verified, |width| verified.render(width), bad)?;
        Ok(report.with_exit_code(verified.exit_code()))
    }
}

impl VerifiedTopic {
    fn new(topic: String) -> Self {
        Self { topic, found: LogVerification::default(), missing_by_partition: BTreeMap::new() }
    }

    fn is_bad(&self) -> bool {
        self.found.missing > 0 || !self.found.damaged.is_empty()
    }
}

async fn verify_topic(
    client: &AdminClient,
    name: String,
    partitions: u64,
) -> Result<VerifiedTopic, AdminError> {
    let mut topic = VerifiedTopic::new(name);
    let (mut partition, mut from) = (0, 0);
    while partition < partitions {
        // A node ends its step at missing records, after it has called the leaders of the next partitions in vain.
        let count = if from == 0 && topic.found.missing == 0 { partitions - partition } else { 1 };
        let place = [&*topic.topic, &partition.to_string(), &from.to_string()];
        // A node of version 2.6 ignores the count, and reads one partition.
        let step = client.fetch(&VERIFY_BACKUP, place, &[("partitions", count.to_string())]).await?;
        if step.missing > 0 {
            *topic.missing_by_partition.entry(partition).or_default() += step.missing;
        }
        let last = step.last_partition.map_or(partition, |last| last.unsigned_abs().into());
        (partition, from) = step.next_offset.map_or((last + 1, 0), |offset| (last, offset));
        topic.found.include(step);
    }
    Ok(topic)
}

async fn verify_metadata(client: &AdminClient) -> Result<VerifiedMetadata, AdminError> {
    let (mut verified, mut next) = (VerifiedMetadata::default(), Some(String::new()));
    while let Some(after) = next {
        let step = client.fetch(&VERIFY_BACKUP_METADATA, [], &[("after", after)]).await?;
        verified.lacks_settings = step.lacks_settings;
        verified.damaged.extend(step.damaged);
        verified.without_checksum += step.without_checksum;
        next = step.last;
    }
    Ok(verified)
}

const COLUMNS: [Column; 6] = [
    text("TOPIC", 0),
    number("RECORDS", 0),
    number("SIZE", 1),
    number("CORRUPT OBJECTS", 0),
    number("MISSING", 0),
    number("EQUAL TO LOG", 0),
];

impl Verified {
    fn is_bad(&self) -> bool {
        self.topics.iter().any(VerifiedTopic::is_bad)
            || self.metadata.lacks_settings
            || !self.metadata.damaged.is_empty()
    }

    /// Whether no record was read, so that nothing is verified.
    fn is_empty(&self) -> bool {
        self.topics.iter().all(|topic| topic.found.records == 0)
    }

    fn is_unknown(&self) -> bool {
        self.topics.iter().any(|topic| topic.found.comparison_error.is_some())
    }

    fn exit_code(&self) -> u8 {
        if self.is_bad() || self.is_empty() {
            BLOCKED
        } else if self.is_unknown() || self.metadata.without_checksum > 0 {
            UNKNOWN
        } else {
            0
        }
    }

    fn conclusion(&self) -> &'static str {
        if self.topics.iter().any(|topic| !topic.found.differing.is_empty()) {
            r#"The archive has records of another history. See "Objects that differ" in snapshots.md."#
        } else if self.is_bad() {
            r#"The archive is incomplete. See "Repair the archive" in backup.md."#
        } else if self.is_empty() {
            "Nothing was verified: the archive has no intact record of these topics."
        } else if self.is_unknown() {
            "Repeat the command when all nodes are upgraded and all partitions have leaders."
        } else if self.metadata.without_checksum > 0 {
            "Until these objects expire, check the preview of a restore to their time."
        } else {
            "Records of the last minute may not be archived yet."
        }
    }

    fn render(&self, width: Option<u16>) -> String {
        let row = |VerifiedTopic { topic, found, .. }: &VerifiedTopic| {
            let number = |records: i64| grouped(records.unsigned_abs());
            vec![
                topic.clone(),
                number(found.records),
                bytes(found.bytes),
                found.damaged.len().to_string(),
                // A corrupt object does not show how many records it had.
                if found.missing == 0 && !found.damaged.is_empty() {
                    "unknown".to_owned()
                } else {
                    number(found.missing)
                },
                number(found.compared),
            ]
        };
        let mut out = render(&COLUMNS, self.topics.iter().map(row), width);
        let of_topics = self.topics.iter().flat_map(|topic| &topic.found.damaged);
        for object in of_topics.chain(&self.metadata.damaged) {
            line(&mut out, format_args!("corrupt: {object}"));
        }
        for VerifiedTopic { topic, found, missing_by_partition } in &self.topics {
            for (partition, records) in missing_by_partition {
                let records = count(records.unsigned_abs(), "record");
                line(&mut out, format_args!("missing: {records} of {topic}-{partition}"));
            }
            for object in &found.differing {
                line(&mut out, format_args!("differs from the log: {object}"));
            }
            if let Some(cause) = &found.comparison_error {
                hanging(
                    &mut out,
                    "unknown: ",
                    &format!("{topic} was not compared with its log: {cause}"),
                    width,
                );
            }
        }
        if self.metadata.lacks_settings {
            line(&mut out, format_args!("missing: the cluster's settings"));
        } else if self.metadata.without_checksum > 0 {
            let objects = count(self.metadata.without_checksum, "settings object");
            let cause = format!("version 2.5 or earlier wrote {objects} without a checksum");
            hanging(&mut out, "unknown: ", &cause, width);
        }
        out.push('\n');
        hanging(&mut out, "", self.conclusion(), width);
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The result for an intact archive, after `change`.
    fn verified(change: fn(&mut VerifiedTopic, &mut VerifiedMetadata)) -> Verified {
        let (mut topic, mut metadata) = (VerifiedTopic::new("orders".into()), VerifiedMetadata::default());
        (topic.found.records, topic.found.compared, topic.found.bytes) = (6_060_051, 60_051, 3 << 30);
        change(&mut topic, &mut metadata);
        Verified { topics: vec![topic], metadata }
    }

    #[test]
    fn each_fault_and_each_omitted_check_is_named_and_fails_the_command() {
        let results = [
            verified(|_, _| {}),
            verified(|topic, _| topic.found.comparison_error = Some("the partition has no leader".into())),
            verified(|topic, _| {
                (topic.found.missing, topic.missing_by_partition) = (30, [(2, 30)].into());
            }),
            verified(|topic, _| topic.found.damaged.push("28ec…/log/1hG7…/0/00…00-00…700-0000000003".into())),
            verified(|_, metadata| {
                metadata.damaged.push("28ec…/settings/001800000000000".into());
            }),
            verified(|_, metadata| metadata.lacks_settings = true),
        ];
        let exit_codes = results.each_ref().map(Verified::exit_code);
        assert_eq!(exit_codes, [0, UNKNOWN, BLOCKED, BLOCKED, BLOCKED, BLOCKED]);
        insta::assert_snapshot!("verified", results.map(|it| it.render(Some(80))).join("\n"));
    }

    #[test]
    fn settings_without_a_checksum_are_not_verified() {
        let old = verified(|_, metadata| metadata.without_checksum = 2);
        assert_eq!(old.exit_code(), UNKNOWN);
        assert!(old.render(None).contains("unknown: version 2.5 or earlier wrote 2 settings objects"));
    }
}
