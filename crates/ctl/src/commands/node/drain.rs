//! `node drain` and `node undrain`: move leaderships off a node, and back.

use std::time::Duration;

use chronik_admin_types::BlockedOn;
use chronik_admin_types::v1::{
    DESCRIBE_NODE, DRAIN_NODE, DrainAnswer, DrainRequest, LIST_PARTITIONS, Object, UNDRAIN_NODE,
};
use chronik_common::admin::command::{CommandError, INTERRUPTED, Report, TIMED_OUT, node_id};
use chronik_common::admin::{AdminClient, AdminError, blockers};
use chronik_util::input::seconds;
use chronik_util::screen::line;
use chronik_util::units::{count, grouped};
use clap::Args;
use tokio::time::{Instant, sleep};

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::table::known;
use crate::support::waiting::{deadline_in, until};

/// The arguments of `node drain`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "node drain 2 --dry-run", "node drain 2 --reason \"kernel update\"", "node undrain 2",
]))]
pub struct DrainArgs {
    /// Id of the node
    #[arg(value_name = "ID", value_parser = node_id(), add = completion::nodes())]
    pub node_id: i32,

    /// Do not wait until the node leads nothing
    #[arg(long, conflicts_with_all = ["timeout", "dry_run"])]
    pub no_wait: bool,

    /// Stop waiting after this long, such as 90 (seconds) or 5m; the leadership transfers continue
    #[arg(long, value_name = "SECONDS", value_parser = seconds, conflicts_with = "dry_run")]
    pub timeout: Option<u64>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `node undrain`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["node undrain 2"]))]
pub struct UndrainArgs {
    /// Id of the node
    #[arg(value_name = "ID", value_parser = node_id(), add = completion::nodes())]
    pub node_id: i32,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The exit code of a drain that cannot be completed, because a partition can get no other leader.
const BLOCKED: u8 = 10;

/// The pause between two checks of what a node still leads.
const POLL: Duration = Duration::from_millis(500);
/// How long a drain makes no progress before it looks for the cause, and how many partitions it names.
const EXPLAIN_AFTER: Duration = Duration::from_secs(5);
const MAX_REMAINING: usize = 10;

impl DrainArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let effect = format!("move all leaderships off node {}", self.node_id);
        call.pass(&self.change, &effect, Risk::Harmless)?;
        let dry_run = self.change.dry_run;
        let request = DrainRequest { dry_run, reason: self.change.reason.clone() };
        let mut drained = client.send(&DRAIN_NODE, [&self.node_id.to_string()], &request).await?;
        let (stage, exit_code) = if !drained.blocked_on.is_empty() {
            (if dry_run { Stage::Planned } else { Stage::Moving }, BLOCKED)
        } else if dry_run {
            (Stage::Planned, 0)
        } else if self.no_wait {
            (Stage::Moving, 0)
        } else {
            match self.wait(call, &client, &mut drained).await? {
                0 => (Stage::Over, 0),
                BLOCKED => (Stage::Stalled, BLOCKED),
                exit_code => (Stage::Moving, exit_code),
            }
        };
        show_drain(call, &drained, stage, exit_code)
    }

    /// Waits until other nodes lead all that the node has led. Returns the exit code, and adds any obstacles to `plan`.
    async fn wait(
        &self,
        call: &Call<'_>,
        client: &AdminClient,
        plan: &mut DrainAnswer,
    ) -> Result<u8, CommandError> {
        let console = call.session.console;
        let deadline = self.timeout.map(deadline_in);
        let is_over = async {
            let (mut shown, mut explain_at) = (None, Instant::now());
            loop {
                match self.remaining(client, plan).await {
                    Ok((0, leaderless)) if leaderless.is_empty() => return Ok(0),
                    Ok((leaders, leaderless)) if shown != Some((leaders, leaderless.len())) => {
                        (shown, explain_at) =
                            (Some((leaders, leaderless.len())), Instant::now() + EXPLAIN_AFTER);
                        console.progress(&match leaders {
                            0 => format!(
                                "Waiting for the next leader of {}",
                                count(leaderless.len() as u64, "partition")
                            ),
                            _ => format!("Node {} still leads {}", self.node_id, count(leaders, "partition")),
                        });
                    }
                    Ok((leaders, leaderless)) if explain_at <= Instant::now() => {
                        explain_at = Instant::now() + EXPLAIN_AFTER;
                        plan.blocked_on =
                            if leaders == 0 { leaderless } else { self.obstacles(client).await };
                        if !plan.blocked_on.is_empty() {
                            return Ok(BLOCKED);
                        }
                        self.name_remaining(call, client).await;
                    }
                    Ok(_) => {}
                    Err(error) if error.is_passing() => {
                        shown = None;
                        console.progress(&format!("No update: {error}"));
                    }
                    Err(error) => return Err(error.into()),
                }
                sleep(POLL).await;
            }
        };
        tokio::select! {
            over = is_over => over,
            () = until(deadline) => {
                call.note("The time is up before the drain is complete. The node stays drained, and the transfers continue.");
                Ok(TIMED_OUT)
            }
            () = console.interrupted() => Ok(INTERRUPTED),
        }
    }

    /// The number of partitions that the node leads and, once that is 0, those of the plan that have no leader.
    async fn remaining(
        &self,
        client: &AdminClient,
        plan: &DrainAnswer,
    ) -> Result<(u64, Vec<BlockedOn>), AdminError> {
        let node = self.node_id.to_string();
        let leaders = client.fetch(&DESCRIBE_NODE, [&node], &[]).await?.leaders;
        if leaders > 0 {
            return Ok((leaders, Vec::new()));
        }
        let query = [("node", node), ("state", "leaderless".to_owned())];
        let is_plan_cut = plan.moves_total > plan.moves.len() as u64;
        let leaderless = client.fetch(&LIST_PARTITIONS, [], &query).await?.partitions.into_iter();
        let moved = leaderless.filter(|it| {
            is_plan_cut || plan.moves.iter().any(|m| m.partition == it.partition && m.topic == it.topic)
        });
        let reason = "it has no leader, because too few of its replicas respond; see chronikctl health";
        let obstacles = moved
            .map(|it| BlockedOn { object: Object::Partition(it.topic, it.partition), reason: reason.into() });
        Ok((0, obstacles.collect()))
    }

    /// The partitions that cannot move now. The wait continues if that is unknown.
    async fn obstacles(&self, client: &AdminClient) -> Vec<BlockedOn> {
        let request = DrainRequest { dry_run: true, reason: None };
        client
            .send(&DRAIN_NODE, [&self.node_id.to_string()], &request)
            .await
            .map_or_default(|it| it.blocked_on)
    }

    /// Names the partitions that the node still leads. The wait continues if they cannot be listed.
    async fn name_remaining(&self, call: &Call<'_>, client: &AdminClient) {
        let query = [("leader", self.node_id.to_string()), ("limit", MAX_REMAINING.to_string())];
        if let Ok(led) = client.fetch(&LIST_PARTITIONS, [], &query).await
            && !led.partitions.is_empty()
        {
            let more = led.total.saturating_sub(led.partitions.len() as u64);
            let names = led.partitions.iter().map(|it| format!("{}-{}", it.topic, it.partition));
            let names: Vec<_> =
                names.chain((more > 0).then(|| format!("and {} more", grouped(more)))).collect();
            call.note(&format!(
                "Waiting for {}. A transfer waits until its target has caught up, and for the records that share consumers hold.",
                names.join(", ")
            ));
        }
    }
}

impl UndrainArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let effect = format!("move leaderships back to node {}", self.node_id);
        call.pass(&self.change, &effect, Risk::Harmless)?;
        let dry_run = self.change.dry_run;
        let request = DrainRequest { dry_run, reason: self.change.reason };
        let undrained = client.send(&UNDRAIN_NODE, [&self.node_id.to_string()], &request).await?;
        let stage = if dry_run { Stage::Planned } else { Stage::Moving };
        let exit_code = if undrained.blocked_on.is_empty() { 0 } else { BLOCKED };
        show_drain(call, &undrained, stage, exit_code)
    }
}

/// How far leaderships have moved.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Planned,
    Moving,
    Stalled,
    Over,
}

fn show_drain(
    call: &Call<'_>,
    response: &DrainAnswer,
    stage: Stage,
    exit_code: u8,
) -> Result<Report, CommandError> {
    let names = || vec![response.node_id.to_string()];
    let report = call.report("NodeDrain", response, |_| render_drain(response, stage), names)?;
    Ok(report.with_exit_code(exit_code))
}

fn render_drain(response: &DrainAnswer, stage: Stage) -> String {
    let DrainAnswer { node_id, drained, moves, moves_total, blocked_on } = response;
    let way = if *drained { "off" } else { "back to" };
    let leaderships = count(*moves_total, "leadership");
    let mut out = match (stage, moves_total) {
        // An election may have chosen other leaders than the plan.
        (Stage::Over, _) => {
            return format!("Node {node_id} leads nothing now: {leaderships} moved off it.\n");
        }
        (Stage::Stalled, _) => {
            format!("The drain of node {node_id} cannot be completed now. The node stays drained.\n")
        }
        (Stage::Planned, _) => format!("{leaderships} would move {way} node {node_id}.\n"),
        (Stage::Moving, 1) => format!("1 leadership is moving {way} node {node_id}.\n"),
        (Stage::Moving, _) => format!("{leaderships} are moving {way} node {node_id}.\n"),
    };
    let moves = if stage == Stage::Stalled { &[] } else { moves.as_slice() };
    for m in moves {
        line(
            &mut out,
            format_args!(
                "  {}-{}: leader {} -> {}",
                m.topic,
                m.partition,
                known(m.from, |id| id.to_string()),
                m.to
            ),
        );
    }
    if *moves_total > moves.len() as u64 && !moves.is_empty() {
        line(&mut out, format_args!("  and {} more", grouped(moves_total - moves.len() as u64)));
    }
    blockers(&mut out, if stage == Stage::Stalled { "Obstacles" } else { "Cannot be moved" }, blocked_on);
    out
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::LeadershipMove;

    use super::*;

    #[test]
    fn a_drain_shows_what_moves_and_what_stays() {
        let response = DrainAnswer {
            node_id: 2,
            drained: true,
            moves: vec![LeadershipMove { topic: "orders".into(), partition: 3, from: Some(2), to: 1 }],
            moves_total: 1,
            blocked_on: vec![BlockedOn {
                object: "logs-0".into(),
                reason: "no other replica is in sync".into(),
            }],
        };
        insta::assert_snapshot!("node_drain", render_drain(&response, Stage::Moving));
        insta::assert_snapshot!("node_drain_plan", render_drain(&response, Stage::Planned));
        let over = DrainAnswer { blocked_on: vec![], ..response };
        insta::assert_snapshot!("node_drain_over", render_drain(&over, Stage::Over));
    }
}
