//! `add-node`: invites a node that has not started yet.

use chronik_admin_types::AddNodeRequest;
use chronik_admin_types::v1::ADD_NODE;
use chronik_util::HostPort;
use clap::Args;

use super::{CommandError, CommonArgs, HELP_END, Report, Session, node_id, present};
use crate::admin::render::render_added;

/// The arguments of `add-node`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP_END)]
pub struct AddNodeArgs {
    /// Id of the new node, 1-255
    #[arg(value_name = "ID", value_parser = node_id())]
    pub node_id: i32,

    /// Address for Kafka clients
    #[arg(long, value_name = "HOST:PORT")]
    pub kafka: HostPort,

    /// Address for replication traffic from other nodes
    #[arg(long, value_name = "HOST:PORT")]
    pub wal: HostPort,

    /// Address for Raft control traffic from other nodes
    #[arg(long, value_name = "HOST:PORT")]
    pub raft: HostPort,

    /// Address of its admin API [default: port 10000 + ID on the host of --raft]
    #[arg(long, value_name = "HOST:PORT")]
    pub admin_addr: Option<HostPort>,

    /// Reason to record in the audit log
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl AddNodeArgs {
    /// The request that the command sends.
    pub fn request(&self) -> AddNodeRequest {
        AddNodeRequest {
            node_id: self.node_id,
            kafka_addr: self.kafka.clone(),
            wal_addr: self.wal.clone(),
            raft_addr: self.raft.clone(),
            admin_addr: self.admin_addr.clone(),
            dry_run: false,
            reason: self.reason.clone(),
        }
    }

    pub(super) async fn run(self, session: &Session<'_>) -> Result<Report, CommandError> {
        let response = session.client(&self.common)?.send(&ADD_NODE, [], &self.request()).await?;
        let names = || vec![self.node_id.to_string()];
        present(self.common.output, "NodeAdded", &response, |_| render_added(&response), names)
    }
}
