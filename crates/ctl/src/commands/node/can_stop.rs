//! `node can-stop`: whether nodes can be stopped now without interrupting clients and, if not, why.
//!
//! The nodes decide, never the command.

use std::time::Duration;

use chronik_admin_types::v1::{CAN_STOP_NODES, CanStopNodes, Finding};
use chronik_common::admin::command::{CommandError, INTERRUPTED, Report, TIMED_OUT, node_id};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_common::process::streams::{READER_LEFT, reader_left};
use chronik_util::input::seconds;
use chronik_util::screen::{line, width};
use clap::Args;
use tokio::time::sleep;

use crate::commands::health::render_findings;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::table::ids;
use crate::support::waiting::{deadline_in, until};

/// The exit code of a node that must not be stopped now.
const BLOCKED: u8 = 10;
/// The polling interval.
const POLL: Duration = Duration::from_secs(1);

/// The arguments of `node can-stop`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "node can-stop 2", "node can-stop 2 5", "node can-stop --rack zone-a",
    "node can-stop 2 --wait --timeout 600 && ssh host2 sudo systemctl restart chronik",
]))]
pub struct CanStopArgs {
    /// Ids of the nodes that are to be stopped together
    #[arg(value_name = "ID", value_parser = node_id(), value_delimiter = ',', add = completion::nodes())]
    #[arg(required_unless_present = "rack")]
    pub node_id: Vec<i32>,

    /// All nodes of this rack; may be repeated
    #[arg(long, value_name = "RACK")]
    pub rack: Vec<String>,

    /// Wait until the nodes can be stopped, unless waiting cannot help
    #[arg(long)]
    pub wait: bool,

    /// Stop waiting after this long, such as 90 (seconds) or 5m
    #[arg(long, value_name = "SECONDS", value_parser = seconds, requires = "wait")]
    pub timeout: Option<u64>,
}

impl CanStopArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        if !self.wait {
            let found = self.query(&client).await?;
            call.warn_if_stale(&client);
            return self.report(&found, call);
        }
        let console = call.session.console;
        let deadline = self.timeout.map(deadline_in);
        let mut last_reported = Vec::new();
        let exit_code = tokio::select! {
            found = self.wait_for_it(&client, call, &mut last_reported) => return self.report(&found?, call),
            () = until(deadline) => TIMED_OUT,
            () = console.interrupted() => INTERRUPTED,
            () = reader_left() => READER_LEFT,
        };
        if exit_code == TIMED_OUT && last_reported.is_empty() {
            console.note("No node has responded within the timeout.");
        }
        Ok(Report::empty(exit_code))
    }

    /// The node, if only one is named.
    fn single(&self) -> Option<i32> {
        if let ([id], []) = (&*self.node_id, &*self.rack) { Some(*id) } else { None }
    }

    async fn query(&self, client: &AdminClient) -> Result<CanStopNodes, AdminError> {
        let nodes = self.node_id.iter().map(|id| ("nodes", id.to_string()));
        let query: Vec<_> = nodes.chain(self.rack.iter().map(|rack| ("rack", rack.clone()))).collect();
        client.fetch(&CAN_STOP_NODES, [], &query).await
    }

    fn report(&self, found: &CanStopNodes, call: &Call<'_>) -> Result<Report, CommandError> {
        let affected = || found.reasons.iter().flat_map(Finding::object_texts).collect();
        let text = |width| render(found, |words| call.command(words), width);
        let report = match self.single().and(found.single()) {
            Some(one) => call.report("CanStop", &one, text, affected),
            None => call.report("CanStopNodes", found, text, affected),
        }?;
        Ok(report.with_exit_code(if found.can_stop { 0 } else { BLOCKED }))
    }

    /// Waits until the node may be stopped, and reports what it is waiting for whenever that changes. Retries
    /// while no node responds, because the node that is being restarted may be the one that was asked.
    async fn wait_for_it(
        &self,
        client: &AdminClient,
        call: &Call<'_>,
        last_reported: &mut Vec<String>,
    ) -> Result<CanStopNodes, CommandError> {
        loop {
            let (waits_for, text) = match self.query(client).await {
                Ok(found) if found.can_stop || found.is_for_good => return Ok(found),
                Ok(found) => (
                    found.reasons.iter().map(|r| r.code.to_string()).collect(),
                    render(&found, |words| call.command(words), width()),
                ),
                Err(error) if error.is_passing() => (vec![String::new()], format!("No update: {error}")),
                Err(error) => return Err(error.into()),
            };
            if *last_reported != waits_for {
                call.note(text.trim_end());
                *last_reported = waits_for;
            }
            sleep(POLL).await;
        }
    }
}

fn render(found: &CanStopNodes, command: impl Fn(&str) -> String, width: Option<u16>) -> String {
    let CanStopNodes { node_ids, can_stop, alive, reasons, must_stay_up, next, is_for_good: _ } = found;
    let (nodes, is, it) = match **node_ids {
        [id] => (format!("Node {id}"), "is", "it"),
        _ => (format!("Nodes {}", ids(node_ids)), "are", "them"),
    };
    if !can_stop {
        return format!("{nodes} must not be stopped now.\n{}", render_findings(reasons, command, width));
    }
    let mut out = if *alive {
        format!("{nodes} can be stopped now, without interrupting clients.\n")
    } else {
        format!("{nodes} {is} already down: start {it}.\n")
    };
    if !must_stay_up.is_empty() {
        line(&mut out, format_args!("  must stay up meanwhile: nodes {}", ids(must_stay_up)));
    }
    if let Some(words) = next {
        line(&mut out, format_args!("  next: {}", command(words)));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    fn found(rest: serde_json::Value) -> CanStopNodes {
        let mut found = serde_json::json!({
            "node_ids": [2], "is_for_good": false, "can_stop": true, "alive": true, "reasons": [], "must_stay_up": []
        });
        found.as_object_mut().unwrap().extend(rest.as_object().unwrap().clone());
        serde_json::from_value(found).unwrap()
    }

    fn describe(found: &CanStopNodes, width: Option<u16>) -> String {
        render(found, |words| format!("chronikctl {words}"), width)
    }

    #[test]
    fn yes_says_what_must_not_happen_meanwhile_and_what_comes_next() {
        let responses = [
            serde_json::json!({ "must_stay_up": [1, 3], "next": "node drain 2" }),
            serde_json::json!({}),
            serde_json::json!({ "alive": false, "must_stay_up": [1, 3] }),
        ];
        insta::assert_snapshot!(
            "can_stop_yes",
            responses.map(|rest| describe(&found(rest), Some(80))).join("\n")
        );
    }

    #[test]
    fn no_says_why() {
        let reasons = serde_json::json!([
            {
                "code": "leaderless_partitions", "severity": "critical", "objects": ["orders-0", "orders-1"], "count": 2,
                "message": "2 partitions would have no leader: nothing would be served there",
                "next": "node can-stop 2 --wait"
            },
            {
                "code": "node_down", "severity": "warning", "objects": ["node 3"], "count": 1,
                "message": "1 node down already", "next": "node list"
            }
        ]);
        let no = found(serde_json::json!({ "can_stop": false, "reasons": reasons }));
        insta::assert_snapshot!("can_stop_no", at_each_width(|width| describe(&no, width)));
    }
}
