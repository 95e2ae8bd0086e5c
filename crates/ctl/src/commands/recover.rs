//! `recover`: recovers partitions that have permanently lost a majority of their replicas.
//!
//! Without `--accept-loss` it only shows what is left of them.

use chronik_admin_types::v1::{
    PartitionRecovery, RECOVER_PARTITIONS, RecoveryReport, RecoveryRequest, ReplicaLog,
};
use chronik_common::admin::command::{CommandError, Report, node_id};
use chronik_util::screen::{hanging, line, paragraph};
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::table::{Column, ids, known, number, render, text};

/// The exit code if a partition cannot be recovered, or if the result of a recovery is known or suspected to be incomplete.
const BLOCKED: u8 = 10;

/// The arguments of `recover`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["recover", "recover --lost 2,3", "recover --lost 2,3 --accept-loss"]))]
pub struct RecoverArgs {
    /// Nodes whose disks are permanently lost; they are removed from the cluster and must never restart with
    /// those disks
    #[arg(long, value_name = "IDS", value_delimiter = ',', value_parser = node_id(), add = completion::nodes())]
    pub lost: Vec<i32>,

    /// Recover from the surviving replicas and accept the data loss. Without this flag, only show what
    /// survives
    #[arg(long)]
    pub accept_loss: bool,

    /// Also discard corrupt logs if another replica survives
    #[arg(long)]
    pub give_up_damaged: bool,

    /// Recover even if the archive cannot be read; use when the object store is also lost
    #[arg(long)]
    pub without_archive: bool,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl RecoverArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let request = |dry_run| RecoveryRequest {
            lost: self.lost.clone(),
            give_up_damaged: self.give_up_damaged,
            without_archive: self.without_archive,
            dry_run,
            reason: self.change.reason.clone(),
        };
        let mut found = client.send(&RECOVER_PARTITIONS, [], &request(true)).await?;
        let goes_on = self.accept_loss && !self.change.dry_run;
        if goes_on {
            if call.decides(&self.change) && !found.partitions.is_empty() {
                let width = chronik_util::screen::width();
                call.note(&with_warnings(table(&found.partitions, width), &found.warnings, width));
            }
            call.pass(&self.change, &effect(&self.lost, &found), Risk::Destructive)?;
            found = client.send(&RECOVER_PARTITIONS, [], &request(false)).await?;
        }
        let names = || found.partitions.iter().map(name).collect();
        let next = |purpose: &str, words: &str| call.next(purpose, words);
        let table = |width| {
            with_warnings(render_recovery(&found, &self.lost, goes_on, next, width), &found.warnings, width)
        };
        let report = call.report("Recovery", &found, table, names)?;
        let is_blocked = found.partitions.iter().any(|p| p.obstacle.is_some());
        let is_incomplete = goes_on && (!found.warnings.is_empty() || found.archive_trouble.is_some());
        Ok(report.with_exit_code(if is_blocked || is_incomplete { BLOCKED } else { 0 }))
    }
}

fn with_warnings(mut out: String, warnings: &[String], width: Option<u16>) -> String {
    for warning in warnings {
        hanging(&mut out, "Warning: ", warning, width);
    }
    out
}

fn name(partition: &PartitionRecovery) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

/// Describes the change for the confirmation prompt.
fn effect(lost: &[i32], found: &RecoveryReport) -> String {
    let count = found.partitions.iter().filter(|p| p.from.is_some()).count();
    let partitions = format!("recover {count} partition(s) from the surviving replicas");
    if lost.is_empty() {
        return format!("{partitions}, and discard records that were only on lost disks");
    }
    format!("permanently remove node(s) {} from the cluster, and {partitions}", ids(lost))
}

const TABLE: [Column; 8] = [
    text("PARTITION", 0),
    text("REPLICAS", 1),
    number("RECOVER FROM", 0),
    number("START", 3),
    number("ACKNOWLEDGED", 2),
    number("END", 1),
    number("ARCHIVED TO", 1),
    text("NEW REPLICAS", 1),
];

/// Renders what is left, or what was done. `next` renders a command below its purpose.
fn render_recovery(
    found: &RecoveryReport,
    lost: &[i32],
    done: bool,
    next: impl Fn(&str, &str) -> String,
    width: Option<u16>,
) -> String {
    let mut out = String::new();
    if found.partitions.is_empty() {
        line(&mut out, format_args!("No partition has permanently lost a majority of its replicas."));
    } else {
        out += &table(&found.partitions, width);
    }
    for partition in &found.partitions {
        if let Some(obstacle) = &partition.obstacle {
            paragraph(&mut out, format_args!("{} cannot be recovered: {obstacle}.", name(partition)));
        }
    }
    if found.partitions.iter().any(|p| p.from.is_some()) {
        if let Some(trouble) = &found.archive_trouble {
            paragraph(
                &mut out,
                format_args!("The archive may have more records but cannot be read now: {trouble}."),
            );
        }
        say_what_is_lost(
            &mut out,
            lost,
            done,
            found.partitions.iter().any(|p| p.archived_end.is_some()),
            &next,
        );
    } else if !lost.is_empty() {
        let outcome =
            if done { "This has removed" } else { "Nothing was changed. --accept-loss would remove" };
        let nodes = ids(lost);
        paragraph(
            &mut out,
            format_args!("{outcome} node(s) {nodes} from the cluster. Their disks cannot return."),
        );
    }
    if !found.down.is_empty() {
        paragraph(&mut out, format_args!("Nodes that are down: {}. Start them.", ids(&found.down)));
        let all = ids(&[lost, &found.down].concat());
        out += &next(
            "If their disks are permanently lost, preview the data loss",
            &format!("recover --lost {all}"),
        );
    }
    out
}

fn table(partitions: &[PartitionRecovery], width: Option<u16>) -> String {
    let row = |p: &PartitionRecovery| {
        let log = p.logs.iter().find(|log| Some(log.node_id) == p.from);
        let offset = |of: fn(&ReplicaLog) -> i64| known(log, |log| of(log).to_string());
        vec![
            name(p),
            ids(&p.replicas),
            known(p.from, |id| format!("node {id}")),
            offset(|log| log.log_start_offset),
            offset(|log| log.high_watermark),
            offset(|log| log.end_offset),
            known(p.archived_end, |end| end.to_string()),
            ids(&p.to),
        ]
    };
    render(&TABLE, partitions.iter().map(row), width)
}

fn say_what_is_lost(
    out: &mut String,
    lost: &[i32],
    done: bool,
    is_archived: bool,
    next: impl Fn(&str, &str) -> String,
) {
    let end = if is_archived { "END, and beyond the archive," } else { "END" };
    if done {
        paragraph(out, format_args!("Recovered. Records that were acknowledged beyond {end} are lost."));
        *out += &next("To check that all partitions are served again", "health");
        return;
    }
    let lost = if lost.is_empty() { String::new() } else { format!("--lost {} ", ids(lost)) };
    paragraph(
        out,
        format_args!(
            "Nothing was changed. Records that were acknowledged beyond {end} are only on lost disks."
        ),
    );
    *out += &next("To accept their loss and recover", &format!("recover {lost}--accept-loss"));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    fn found() -> RecoveryReport {
        serde_json::from_value(serde_json::json!({
            "partitions": [
                {
                    "topic": "orders", "partition": 0, "replicas": [2, 3, 1], "from": 1, "to": [1, 4, 5],
                    "archived_end": 1250,
                    "logs": [{
                        "node_id": 1, "condition": "whole", "log_start_offset": "5", "high_watermark": "1180",
                        "end_offset": "1204"
                    }]
                },
                {
                    "topic": "orders", "partition": 1, "replicas": [2, 3], "logs": [],
                    "obstacle": "nothing is left of it: delete the topic, and create it again"
                }
            ],
            "down": [5]
        }))
        .unwrap()
    }

    fn next(purpose: &str, words: &str) -> String {
        format!("{purpose}:\n  chronikctl {words}\n")
    }

    #[test]
    fn what_is_left_is_shown_with_what_to_do() {
        insta::assert_snapshot!(
            "recover_shown",
            at_each_width(|width| render_recovery(&found(), &[2, 3], false, next, width))
        );
        insta::assert_snapshot!("recover_done", render_recovery(&found(), &[], true, next, None));
        insta::assert_snapshot!(
            "recover_nothing",
            render_recovery(&RecoveryReport::default(), &[], false, next, None)
        );
    }

    #[test]
    fn a_removal_is_named_although_no_partition_is_recovered() {
        let shown = |done| render_recovery(&RecoveryReport::default(), &[3], done, next, None);
        assert!(
            shown(false).contains("would remove node(s) 3") && shown(true).contains("has removed node(s) 3")
        );
    }

    #[test]
    fn the_question_says_what_is_given_up() {
        insta::assert_snapshot!(effect(&[2, 3], &found()), @"permanently remove node(s) 2,3 from the cluster, and recover 1 partition(s) from the surviving replicas");
        insta::assert_snapshot!(effect(&[], &found()), @"recover 1 partition(s) from the surviving replicas, and discard records that were only on lost disks");
    }
}
