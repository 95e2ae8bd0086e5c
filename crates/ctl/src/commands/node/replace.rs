//! `node replace`: replaces a node that has lost its disk, and waits until its replicas are rebuilt.
//!
//! Each step follows from the cluster's state, so the command can be repeated after an interruption.
//!
//! Must never: remove a node that is running, or before its successor has joined.

use chronik_admin_types::v1::{
    ADD_NODE, LIST_NODES, NODE_REPLACEMENT, NodeReplacement, REMOVE_NODE, REPLACE_NODE, ReplaceNodeRequest,
    ReplacementState,
};
use chronik_admin_types::{AddNodeRequest, NodeState, RemoveNodeRequest};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report, node_id};
use chronik_util::HostPort;
use chronik_util::input::seconds;
use chronik_util::screen::width;
use chronik_util::units::count;
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::table::wrapped;
use crate::support::waiting::{follow, retried};

/// The exit code if a partition cannot be rebuilt from its other replicas.
const BLOCKED: u8 = 10;

/// The arguments of `node replace`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "node replace 3 --reason \"new disk\"",
    "node replace 3 --with 5 --kafka host5:9092 --wal host5:9291 --raft host5:5001",
]))]
pub struct ReplaceArgs {
    /// Id of the node that has lost its disk
    #[arg(value_name = "ID", value_parser = node_id(), add = completion::nodes())]
    pub node_id: i32,

    /// Id of the node that takes its place [default: the node returns under its own id]
    #[arg(long = "with", value_name = "NEW_ID", value_parser = node_id())]
    pub successor: Option<i32>,

    /// The new node's address for Kafka clients, unless it has been added already
    #[arg(long, value_name = "HOST:PORT", requires_all = ["successor", "wal", "raft"])]
    pub kafka: Option<HostPort>,

    /// Its address for replication traffic from other nodes
    #[arg(long, value_name = "HOST:PORT", requires = "kafka")]
    pub wal: Option<HostPort>,

    /// Its address for Raft control traffic from other nodes
    #[arg(long, value_name = "HOST:PORT", requires = "kafka")]
    pub raft: Option<HostPort>,

    /// Address of its admin API [default: as for "node add"]
    #[arg(long, value_name = "HOST:PORT", requires = "kafka")]
    pub admin_addr: Option<HostPort>,

    /// Stop waiting after this long, such as 90 (seconds) or 5m; repeat the command to continue
    #[arg(long, value_name = "SECONDS", value_parser = seconds, conflicts_with = "dry_run")]
    pub timeout: Option<u64>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl ReplaceArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, console, id) = (call.client()?, call.session.console, self.node_id);
        if self.change.dry_run || (self.successor.is_some() && call.decides(&self.change)) {
            let plan = self.check(&client).await?;
            if self.change.dry_run || plan.without_majority_total > 0 {
                return self.report(call, &plan, None);
            }
            console.note(&self.describe(call, &plan, true, width()));
        }
        match self.successor {
            Some(new) => {
                let effect = format!("replace node {id} with node {new}, and retire its data directory");
                call.pass(&self.change, &effect, Risk::Final(&id.to_string()))?;
            }
            None => call.pass(&self.change, &format!("replace the disk of node {id}"), Risk::Harmless)?,
        }
        let mut replacement = self.check(&client).await?;
        if replacement.without_majority_total > 0 {
            return self.report(call, &replacement, None);
        }
        let request = self.request(false);
        retried(|| async { client.send(&REPLACE_NODE, [&id.to_string()], &request).await }).await?;
        call.target.announce(console);
        if let Some(invitation) = self.invitation(&client).await? {
            retried(|| client.send(&ADD_NODE, [], &invitation)).await?;
        }
        let poll = async || {
            replacement =
                retried(|| async { client.fetch_current(&NODE_REPLACEMENT, [&id.to_string()], &[]).await })
                    .await?;
            self.advance(&client, &replacement).await
        };
        let stopped = follow(console, self.timeout, poll).await?;
        self.report(call, &replacement, stopped)
    }

    fn request(&self, dry_run: bool) -> ReplaceNodeRequest {
        ReplaceNodeRequest { successor: self.successor, dry_run, reason: self.change.reason.clone() }
    }

    /// Lets the cluster check the replacement without changing anything.
    async fn check(&self, client: &AdminClient) -> Result<NodeReplacement, CommandError> {
        let request = self.request(true);
        let plan =
            retried(|| async { client.send(&REPLACE_NODE, [&self.node_id.to_string()], &request).await })
                .await?;
        if let Some(invitation) = self.invitation(client).await? {
            retried(|| client.dry_run(&ADD_NODE, [], &invitation)).await?;
        }
        Ok(plan)
    }

    /// The request that invites the successor; `None` if it needs no invitation.
    async fn invitation(&self, client: &AdminClient) -> Result<Option<AddNodeRequest>, CommandError> {
        let Some(node_id) = self.successor else { return Ok(None) };
        let mut nodes = retried(|| client.fetch(&LIST_NODES, [], &[])).await?.into_views();
        let state = nodes.find(|node| node.node_id == node_id).map(|node| node.state);
        match (state, self.kafka.clone(), self.wal.clone(), self.raft.clone()) {
            (None | Some(NodeState::Invited), Some(kafka_addr), Some(wal_addr), Some(raft_addr)) => {
                let (admin_addr, reason) = (self.admin_addr.clone(), self.change.reason.clone());
                Ok(Some(AddNodeRequest {
                    node_id,
                    kafka_addr,
                    wal_addr,
                    raft_addr,
                    admin_addr,
                    dry_run: false,
                    reason,
                }))
            }
            (Some(NodeState::Draining), ..) => {
                Err(CommandError::Usage(format!("node {node_id} is being removed; name another node")))
            }
            (Some(_), ..) => Ok(None),
            (None, ..) => Err(CommandError::Usage(format!(
                "node {node_id} is not in the cluster; give its addresses with --kafka, --wal and --raft"
            ))),
        }
    }

    /// Takes the next step. Returns what the replacement waits for; `None` once it has ended.
    async fn advance(
        &self,
        client: &AdminClient,
        replacement: &NodeReplacement,
    ) -> Result<Option<String>, CommandError> {
        let start = |id| Some(format!("Waiting for node {id}: start it with an empty data directory"));
        let rebuilding = Some(format!("Rebuilding: {} left", count(replacement.pending_replicas, "replica")));
        if replacement.without_majority_total > 0 {
            return Ok(None);
        }
        if let Some(new) = self.successor {
            let mut nodes = retried(|| client.fetch(&LIST_NODES, [], &[])).await?.into_views();
            if !nodes.any(|node| node.node_id == new && node.alive && node.state == NodeState::Active) {
                return Ok(start(new));
            }
            if replacement.is_member {
                // The node may have returned meanwhile.
                self.check(client).await?;
                let reason = self.change.reason.clone();
                let removal =
                    RemoveNodeRequest { node_id: self.node_id, force: true, dry_run: false, reason };
                retried(|| client.send(&REMOVE_NODE, [], &removal)).await?;
                return Ok(rebuilding);
            }
        }
        Ok(match replacement.state {
            ReplacementState::Waiting => start(self.node_id),
            ReplacementState::Rebuilding => rebuilding,
            ReplacementState::Done => None,
        })
    }

    fn report(
        &self,
        call: &Call<'_>,
        replacement: &NodeReplacement,
        stopped: Option<u8>,
    ) -> Result<Report, CommandError> {
        let text = |width| self.describe(call, replacement, self.change.dry_run, width);
        let report = call.report("NodeReplacement", replacement, text, || vec![self.node_id.to_string()])?;
        let exit_code = if replacement.without_majority_total > 0 { BLOCKED } else { stopped.unwrap_or(0) };
        Ok(report.with_exit_code(exit_code))
    }

    fn describe(
        &self,
        call: &Call<'_>,
        replacement: &NodeReplacement,
        is_plan: bool,
        width: Option<u16>,
    ) -> String {
        let command = |words: &str| call.command(words);
        let (id, replicas) = (self.node_id, count(replacement.pending_replicas, "replica"));
        let text = match (replacement.state, self.successor) {
            (state, _) if replacement.without_majority_total > 0 => format!(
                "Without the disk of node {id}, a majority of the replicas is lost in {} ({}), so they cannot be \
                 rebuilt. To see what survives: {}",
                count(replacement.without_majority_total, "partition"),
                replacement.without_majority.join(", "),
                match state {
                    ReplacementState::Waiting => command(&format!("recover --lost {id}")),
                    _ => command("recover"),
                },
            ),
            (ReplacementState::Done, _) if replacement.is_member => {
                format!("Node {id} is up, and all its replicas are in sync.")
            }
            (ReplacementState::Done, _) => format!("Node {id} is removed, and all its replicas are rebuilt."),
            (ReplacementState::Waiting, Some(new)) if is_plan => {
                format!("Would wait for node {new} to join, remove node {id}, and rebuild {replicas}.")
            }
            (ReplacementState::Waiting, None) if is_plan => {
                format!(
                    "Would wait for node {id} to start with an empty data directory, and rebuild {replicas}."
                )
            }
            _ if is_plan => format!("Would wait for the rebuild of {replicas} of node {id}."),
            _ => format!("Node {id} is not replaced yet: {replicas} left. Repeat the command to continue."),
        };
        wrapped(&text, width)
    }
}
