//! `topic purge`: erases a deleted topic from all disks and the archive, and waits for their confirmation.

use chronik_admin_types::v1::{
    ERASE_TOPIC, EraseTopicRequest, ErasureState, TOPIC_ERASURES, TopicErasure, TopicErasures,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::input::seconds;
use chronik_util::screen::{hanging, width};
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::waiting::{follow, retried};

/// The exit code if records may be left somewhere.
const UNVERIFIED: u8 = 10;

/// The arguments of `topic purge`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["topic purge orders --dry-run", "topic purge orders --yes --reason \"personal data\""]))]
pub struct PurgeArgs {
    /// Name or id of the deleted topic; a name selects every deleted topic that had it
    #[arg(add = completion::deleted_topics())]
    pub topic: String,

    /// Stop waiting after this long, such as 90 (seconds) or 5m; the erasure continues
    #[arg(long, value_name = "SECONDS", value_parser = seconds, conflicts_with = "dry_run")]
    pub timeout: Option<u64>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl PurgeArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, console) = (call.client()?, call.session.console);
        let request = |dry_run| EraseTopicRequest { dry_run, reason: self.change.reason.clone() };
        let (client, topic) = (&client, &self.topic);
        let erase = |dry_run| {
            retried(move || async move { client.send(&ERASE_TOPIC, [topic], &request(dry_run)).await })
        };
        let effect = format!("erase the deleted topic {topic} permanently");
        let preview = |plan: &TopicErasures| describe(plan, width());
        let mut erasures =
            call.send_confirmed(&self.change, &effect, Risk::Final(topic), erase, preview).await?;
        let mut stopped = None;
        if !self.change.dry_run {
            let poll = async || {
                let current = retried(|| client.fetch_current(&TOPIC_ERASURES, [&self.topic], &[])).await?;
                erasures = TopicErasures { warning: erasures.warning.take(), ..current };
                let unfinished = erasures.topics.iter().find(|topic| topic.state == ErasureState::Erasing);
                Ok(unfinished.map(|topic| format!("Erasing: waiting for {}", awaited(&erasures, topic))))
            };
            stopped = follow(console, self.timeout, poll).await?;
        }
        let is_verified =
            erasures.warning.is_none() && erasures.topics.iter().all(|topic| topic.unverified.is_empty());
        let names = || erasures.topics.iter().map(|topic| topic.topic.clone()).collect();
        let report = call.report("TopicErasures", &erasures, |width| describe(&erasures, width), names)?;
        Ok(report.with_exit_code(stopped.unwrap_or(if is_verified { 0 } else { UNVERIFIED })))
    }
}

/// Names what has not confirmed an erasure yet.
fn awaited(erasures: &TopicErasures, topic: &TopicErasure) -> String {
    let node = |id| match (erasures.down_nodes.contains(id), erasures.full_nodes.contains(id)) {
        (true, _) => format!("node {id} (down)"),
        (false, true) => format!("node {id} (disk full: it needs space for two WAL files)"),
        (false, false) => format!("node {id}"),
    };
    match &*topic.pending_nodes {
        [] if erasures.has_archive => "the archive (see chronikctl backup status)".to_owned(),
        [] => "the metadata leader".to_owned(),
        nodes => nodes.iter().map(node).collect::<Vec<_>>().join(", "),
    }
}

fn describe(erasures: &TopicErasures, width: Option<u16>) -> String {
    let places = if erasures.has_archive { "all nodes and the archive" } else { "all nodes" };
    let mut out = String::new();
    for topic in &erasures.topics {
        let outcome = match topic.state {
            ErasureState::Erased => format!("is erased from {places}"),
            _ if erasures.dry_run => {
                format!("would be erased from {places}, and could not be undeleted or restored")
            }
            ErasureState::Unverified => "may not be erased completely".to_owned(),
            ErasureState::Erasing => format!(
                "is not erased yet: the cluster waits for {}. Repeat the command to wait again",
                awaited(erasures, topic)
            ),
        };
        hanging(&mut out, "", &format!("The deleted topic {} {outcome}.", topic.topic), width);
        hanging(&mut out, "  Id: ", &topic.topic_id, width);
        for place in &topic.unverified {
            hanging(&mut out, "  Not erased: ", place, width);
        }
    }
    if erasures.has_archive && erasures.topics.iter().any(|topic| topic.state == ErasureState::Erased) {
        let caveat = "the nodes cannot see whether the object store keeps deleted objects by \
                      soft deletion, replication or snapshots. Check the bucket.";
        hanging(&mut out, "Note: ", caveat, width);
    }
    if erasures.name_in_use {
        hanging(&mut out, "Note: ", "an existing topic has the same name, and keeps its records.", width);
    }
    if let Some(warning) = &erasures.warning {
        hanging(&mut out, "Warning: ", warning, width);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_confirmed_erasure_is_called_erased() {
        let text = |state, pending_nodes, unverified| {
            let topic =
                TopicErasure { topic: "a".into(), topic_id: "1".into(), state, pending_nodes, unverified };
            let (topics, down_nodes, full_nodes) = (vec![topic], vec![3], vec![4]);
            describe(
                &TopicErasures { topics, has_archive: true, down_nodes, full_nodes, ..Default::default() },
                None,
            )
        };
        assert!(
            text(ErasureState::Erased, vec![], vec![]).contains("is erased from all nodes and the archive")
        );
        let waiting = text(ErasureState::Erasing, vec![2, 3, 4], vec![]);
        assert!(
            waiting
                .contains("not erased yet: the cluster waits for node 2, node 3 (down), node 4 (disk full"),
            "{waiting}"
        );
        assert_eq!(
            text(ErasureState::Unverified, vec![], vec!["a corrupt file".into()]),
            "The deleted topic a may not be erased completely.\n  Id: 1\n  Not erased: a corrupt file\n"
        );
    }
}
