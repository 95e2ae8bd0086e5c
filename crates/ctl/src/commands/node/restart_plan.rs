//! `restart-plan`: shows in which order to restart all nodes, for an upgrade for example, and the command for each.
//!
//! It restarts nothing. Whether a node may be stopped is checked when its turn comes, by `node can-stop`.

use chronik_admin_types::v1::{LIST_NODES, NodeView};
use chronik_admin_types::{NodeState, Role};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::CommandLine;
use chronik_util::screen::line;
use serde::Serialize;

use crate::support::call::Call;

/// The restarts, in this order.
#[derive(Debug, Serialize)]
struct Plan {
    steps: Vec<Step>,
}

/// The restart of one node.
#[derive(Debug, Serialize)]
struct Step {
    node_id: i32,
    /// Why the node has this place in the order; empty if the place does not matter.
    why: &'static str,
    /// The command line for a shell.
    command: String,
}

pub(crate) async fn run(call: &Call<'_>) -> Result<Report, CommandError> {
    let client = call.client()?;
    let nodes: Vec<_> = client.fetch(&LIST_NODES, [], &[]).await?.into_views().collect();
    call.warn_if_stale(&client);
    let plan = Plan { steps: steps(&nodes, |words| call.command(words)) };
    let names = || plan.steps.iter().map(|step| step.node_id.to_string()).collect();
    call.report("RestartPlan", &plan, |_| render(&plan), names)
}

/// Puts the nodes in order. Those that are down come first, because no other node may be stopped while one is down. The
/// leader of the metadata comes last, so that the leadership moves only once.
fn steps(nodes: &[NodeView], command: impl Fn(&str) -> String) -> Vec<Step> {
    let mut members: Vec<_> = nodes.iter().filter(|node| node.state != NodeState::Invited).collect();
    members.sort_by_key(|node| (node.alive, node.role == Some(Role::Leader), node.node_id));
    let step = |node: &&NodeView| {
        let (id, host) = (node.node_id, &node.raft.host);
        let why = match (node.alive, node.role) {
            (false, _) => "it is down",
            (true, Some(Role::Leader)) => "metadata leader",
            _ => "",
        };
        let restart = CommandLine::new("ssh -n").operand(host);
        let wait = command(&format!("node can-stop {id} --wait"));
        Step { node_id: id, why, command: format!("{wait} && {restart} sudo systemctl restart chronik") }
    };
    members.iter().map(step).collect()
}

/// Renders the plan as a shell script, in which everything but the commands is a comment.
fn render(plan: &Plan) -> String {
    let mut out =
        "# Restart one node at a time. Each command waits until its node can be stopped safely.\n".to_owned();
    for Step { node_id, why, command } in &plan.steps {
        let why = if why.is_empty() { String::new() } else { format!(": {why}") };
        out.push('\n');
        line(&mut out, format_args!("# Node {node_id}{why}"));
        line(&mut out, format_args!("{command}"));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: i32, alive: bool, role: &str) -> NodeView {
        serde_json::from_value(serde_json::json!({
            "node_id": id, "state": "active", "alive": alive, "role": role, "kafka": "kafka.example.com:9092",
            "wal": "host:9291", "raft": format!("host{id}.example.com:5001"), "leaders": 0, "replicas": 0, "preferred": 0,
            "out_of_sync": 0
        }))
        .unwrap()
    }

    #[test]
    fn what_is_down_comes_first_and_who_leads_the_metadata_last() {
        let mut guest = node(9, false, "learner");
        guest.state = NodeState::Invited;
        let nodes = [
            node(1, true, "leader"),
            node(2, true, "follower"),
            node(3, true, "learner"),
            node(4, false, "follower"),
            guest,
        ];
        insta::assert_snapshot!(
            "restart_plan",
            render(&Plan { steps: steps(&nodes, |words| format!("chronikctl {words}")) })
        );
    }
}
