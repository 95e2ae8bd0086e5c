//! `restore`: restores topics from an object store.

use chronik_admin_types::v1::{
    BACKUP_STATUS, BackupStatus, LIST_TOPICS, RESTORE, RestoreRequest, RestoreResult, StoppedRestore,
};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Console, INTERRUPTED, Report};
use chronik_util::input::seconds;
use chronik_util::screen::{hanging, line};
use chronik_util::units::grouped;
use clap::Args;

use crate::support::INCOMPLETE;
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::with_instant;
use crate::support::table::{Column, number, prose, render, text};
use crate::support::waiting::{follow, retried};
use crate::support::{completion, time};

/// The arguments of `restore`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "restore orders --as orders-at-noon --at 2026-11-28T12:00:00Z",
    "restore --all --dry-run",
    "restore --all --follow --yes",
    "restore --all --cluster-id 28ec53d931a948c58c8cff9c2c402d97",
]))]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub struct RestoreArgs {
    /// The topic
    #[arg(required_unless_present = "all", conflicts_with = "all", add = completion::topics())]
    pub topic: Option<String>,

    /// All topics of another cluster, with users, access control lists and quotas
    #[arg(long)]
    pub all: bool,

    /// Name of the restored topic [default: the one that it had]
    #[arg(long = "as", value_name = "NAME", conflicts_with = "all")]
    pub new_name: Option<String>,

    /// Restore to a point in time, such as 2026-11-28T08:00:00Z, or 2h for two hours ago [default: as it was last]
    #[arg(long, value_name = "TIME", value_parser = time::since)]
    pub at: Option<i64>,

    /// Keep following the other cluster's archive as a standby, until `promote`
    #[arg(long, requires = "all", conflicts_with = "at")]
    pub follow: bool,

    /// Restore although records are missing or corrupt in the archive; with --follow, a standby skips its gaps
    #[arg(long)]
    pub accept_loss: bool,

    /// Restore topics that logins or ACLs protected, although this cluster leaves them open
    #[arg(long)]
    pub accept_exposure: bool,

    /// Stop waiting for the records after this long, such as 90 (seconds) or 5m; the restore continues
    #[arg(long, value_name = "SECONDS", value_parser = seconds, conflicts_with_all = ["dry_run", "follow"])]
    pub timeout: Option<u64>,

    /// Id of the cluster that archived it [default: this one for a topic, the only other one for --all]
    #[arg(long = "cluster-id", value_name = "ID")]
    pub cluster: Option<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl RestoreArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let what =
            self.topic.as_ref().map_or_else(|| "all topics".to_owned(), |topic| format!("topic {topic}"));
        // Users and access control lists of a standby become those of the other cluster.
        let risk = if self.follow || self.accept_exposure { Risk::Destructive } else { Risk::Harmless };
        call.pass(&self.change, &format!("restore {what}{}", time::phrase("as of", self.at)), risk)?;
        let request = RestoreRequest {
            cluster: self.cluster,
            topic: self.topic,
            new_name: self.new_name,
            at_ms: self.at,
            follow: self.follow,
            accept_loss: self.accept_loss,
            accept_exposure: self.accept_exposure,
            dry_run: self.change.dry_run,
            reason: self.change.reason.clone(),
        };
        let mut restored = client.send_until_complete(&RESTORE, &request).await?;
        let has_created_topics = restored.topics.iter().any(|topic| topic.obstacle.is_none());
        let mut interruption = None;
        if !request.dry_run && !request.follow {
            interruption = wait(&client, call.session.console, self.timeout, &mut restored).await?;
        }
        let shown = |width| {
            let mut out = render_restored(&restored, &request, has_created_topics, width);
            for note in &restored.notes {
                hanging(&mut out, "Note: ", note, width);
            }
            for warning in &restored.warnings {
                hanging(&mut out, "Warning: ", warning, width);
            }
            if restored.needs_acceptance {
                hanging(&mut out, "", ACCEPTANCE, width);
            } else if interruption.is_some() {
                hanging(&mut out, "", "The restore continues: see chronikctl backup status.", width);
            }
            out
        };
        let names = || {
            let topics = restored.topics.iter().filter(|topic| topic.obstacle.is_none());
            topics.map(|topic| topic.topic.clone()).collect()
        };
        let report = call.report("Restored", &restored, shown, names)?;
        let report = with_instant(report, self.at, &self.change, call);
        let exit_code = interruption.unwrap_or(if restored.is_complete() { 0 } else { INCOMPLETE });
        Ok(report.with_exit_code(exit_code))
    }
}

const ACCEPTANCE: &str = "To continue without the lost records, repeat the command with --accept-loss. To get them back, see \
                          \"Repair the archive\" in backup.md.";

/// Waits until the topics have their records, or a partition stops at a gap. Returns an exit code if the wait ends earlier.
async fn wait(
    client: &AdminClient,
    console: &dyn Console,
    timeout: Option<u64>,
    restored: &mut RestoreResult,
) -> Result<Option<u8>, CommandError> {
    let created = restored.topics.iter().filter(|topic| topic.obstacle.is_none());
    let names: Vec<String> = created.map(|topic| topic.topic.clone()).collect();
    if names.is_empty() {
        return Ok(None);
    }
    let poll = async || {
        let status = retried(|| client.fetch(&BACKUP_STATUS, [], &[])).await?;
        Ok(progress(&status, &names, restored))
    };
    let interruption = follow(console, timeout, poll).await?;
    if interruption == Some(INTERRUPTED) {
        return Ok(interruption);
    }
    let existing = retried(|| client.fetch(&LIST_TOPICS, [], &[])).await?.topics;
    for topic in restored.topics.iter_mut().filter(|topic| topic.obstacle.is_none()) {
        if !existing.iter().any(|it| it.topic == topic.topic) {
            topic.obstacle = Some("it was deleted during the restore".to_owned());
        }
    }
    Ok(interruption)
}

/// The progress of these topics; `None` once there is nothing to wait for. Adds the gaps at which they have stopped.
fn progress(status: &BackupStatus, names: &[String], restored: &mut RestoreResult) -> Option<String> {
    let stopped: Vec<_> = status.stopped.iter().filter(|it| names.contains(&it.topic)).collect();
    for StoppedRestore { topic, partition, cause, missing } in &stopped {
        restored.needs_acceptance = true;
        restored.warnings.push(format!("the restore of {topic}-{partition} has stopped: {cause}"));
        for one in restored.topics.iter_mut().filter(|it| it.topic == *topic) {
            (one.records, one.missing) = (one.records - missing, one.missing + missing);
            one.obstacle = Some("it waits at a gap in the archive".to_owned());
        }
    }
    let topics = &status.restoring_topics;
    let is_loading = topics.is_empty() || topics.iter().any(|topic| names.contains(topic));
    let all = status.restoring.filter(|_| is_loading && stopped.is_empty())?;
    let number = |records: i64| grouped(records.unsigned_abs());
    // The status omits the partitions that are complete.
    let own = restored.topics.iter().filter(|topic| topic.obstacle.is_none());
    let total = own.map(|topic| topic.records).fold(0, i64::saturating_add).max(all.records);
    let remaining = (all.records - all.restored).max(0);
    Some(format!("Restoring: {} of {} records", number(total - remaining), number(total)))
}

const TOPICS: [Column; 5] = [
    text("TOPIC", 0),
    number("PARTITIONS", 1),
    number("RECORDS", 0),
    number("MISSING", 0),
    prose("NOT RESTORED", 1),
];

/// `has_created_topics` refers to the node's response: the wait for the records adds obstacles to topics that exist.
fn render_restored(
    restored: &RestoreResult,
    request: &RestoreRequest,
    has_created_topics: bool,
    width: Option<u16>,
) -> String {
    let dry_run = request.dry_run;
    if restored.topics.is_empty() && request.follow && request.accept_loss {
        let outcome = match (restored.warnings.is_empty(), dry_run) {
            (true, _) => "has no gap to skip",
            (false, true) => "would skip these gaps",
            (false, false) => "skips these gaps",
        };
        return format!("The standby {outcome}.\n");
    }
    if restored.topics.is_empty() && request.follow && request.accept_exposure {
        let verb = if dry_run { "would copy" } else { "copies" };
        return format!("The standby {verb} all topics, even if they are open here.\n");
    }
    let number = |records: i64| grouped(records.unsigned_abs());
    let rows = restored.topics.iter().map(|topic| {
        vec![
            topic.topic.clone(),
            topic.partitions.to_string(),
            number(topic.records),
            number(topic.missing),
            topic.obstacle.clone().unwrap_or_default(),
        ]
    });
    let mut out = render(&TOPICS, rows, width);
    out.push('\n');
    let waits_at_gap = has_created_topics && restored.needs_acceptance;
    if !waits_at_gap && restored.topics.iter().all(|topic| topic.obstacle.is_some()) {
        line(&mut out, format_args!("No topic is restored."));
        return out;
    }
    let RestoreResult { cluster, groups, users, acls, quotas, .. } = restored;
    let with = [
        (*groups, "the offsets of", "consumer group", "consumer groups"),
        (*users, "", "user", "users"),
        (*acls, "", "access control entry", "access control entries"),
        (*quotas, "", "client with quotas", "clients with quotas"),
    ];
    let text = with.iter().filter(|(number, ..)| *number > 0).map(|(number, of, one, many)| {
        format!("{of} {} {}", grouped(*number), if *number == 1 { one } else { many }).trim_start().to_owned()
    });
    let text = text.collect::<Vec<_>>().join(", ");
    let with = if text.is_empty() { text } else { format!(", with {text}") };
    let what = if dry_run { "would come" } else { "come" };
    hanging(&mut out, "", &format!("They {what} from cluster {cluster}{with}."), width);
    if request.topic.is_none() && users + acls == 0 {
        let why = "No users or ACLs are restored: the archive has none, or the key lacks the role admin.";
        hanging(&mut out, "", why, width);
    }
    if request.follow {
        let following =
            "This cluster becomes a standby: it follows the other cluster until chronikctl promote.";
        hanging(&mut out, "", following, width);
    }
    out
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{RestoreProgress, RestoredTopic};

    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_command_waits_for_its_own_topics_and_ends_at_their_gaps() {
        let topic =
            RestoredTopic { topic: "a".into(), partitions: 1, records: 9, missing: 0, obstacle: None };
        let outcome = |restoring: &[&str], stopped: Option<&str>| {
            let stop = |topic: &str| StoppedRestore {
                topic: topic.into(),
                partition: 0,
                cause: "gone".into(),
                missing: 1,
            };
            let status = BackupStatus {
                restoring: (!restoring.is_empty()).then(RestoreProgress::default),
                restoring_topics: restoring.iter().map(ToString::to_string).collect(),
                stopped: Vec::from_iter(stopped.map(stop)),
                ..BackupStatus::default()
            };
            let mut restored = RestoreResult { topics: vec![topic.clone()], ..RestoreResult::default() };
            (progress(&status, &["a".into()], &mut restored).is_some(), restored.is_complete())
        };
        assert_eq!(outcome(&["a", "b"], Some("b")), (true, true));
        assert_eq!(outcome(&["a", "b"], Some("a")), (false, false));
        assert_eq!([outcome(&["b"], None), outcome(&[], None)], [(false, true); 2]);
    }

    #[test]
    fn a_restore_that_waits_at_a_gap_in_every_topic_reports_what_it_has_restored() {
        let topic =
            RestoredTopic { topic: "a".into(), partitions: 1, records: 9, missing: 0, obstacle: None };
        let mut restored =
            RestoreResult { cluster: "c".into(), topics: vec![topic], users: 1, ..RestoreResult::default() };
        let stop = StoppedRestore { topic: "a".into(), partition: 0, cause: "gone".into(), missing: 1 };
        progress(
            &BackupStatus { stopped: vec![stop], ..BackupStatus::default() },
            &["a".into()],
            &mut restored,
        );
        let [stopped, rejected] = [true, false].map(|has_created_topics| {
            render_restored(&restored, &RestoreRequest::default(), has_created_topics, None)
        });
        assert!(stopped.ends_with("They come from cluster c, with 1 user.\n"), "{stopped}");
        assert!(rejected.ends_with("No topic is restored.\n"), "{rejected}");
    }

    #[test]
    fn restored_topics_are_listed_with_what_is_missing() {
        let topic = |topic: &str, records, missing, obstacle: Option<&str>| RestoredTopic {
            topic: topic.into(),
            partitions: 12,
            records,
            missing,
            obstacle: obstacle.map(ToOwned::to_owned),
        };
        let restored = RestoreResult {
            cluster: "28ec53d931a948c58c8cff9c2c402d97".into(),
            topics: vec![
                topic("orders", 6_060_051, 0, None),
                topic("payments", 51, 3, Some("topic 'payments' exists already")),
            ],
            groups: 3,
            users: 1,
            acls: 7,
            quotas: 0,
            ..RestoreResult::default()
        };
        insta::assert_snapshot!(
            "restored",
            at_each_width(|width| render_restored(&restored, &RestoreRequest::default(), true, width))
        );
    }
}
