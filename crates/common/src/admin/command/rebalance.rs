//! `rebalance`: spreads replicas and leaders evenly.

use chronik_admin_types::RebalanceRequest;
use chronik_admin_types::v1::REBALANCE;
use clap::Args;

use super::follow::{FollowArgs, conclude};
use super::{CommandError, CommonArgs, HELP_END, Report, Session, start_moves};
use crate::admin::AdminClient;

/// The arguments of `rebalance`.
#[derive(Debug, Clone, Default, Args)]
#[command(after_help = HELP_END)]
pub struct RebalanceArgs {
    /// Only this topic; may be repeated
    #[arg(long = "topic", value_name = "TOPIC")]
    pub topics: Vec<String>,

    /// Set the replication factor of every partition; a lower one deletes replicas
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..=255), conflicts_with = "leaders_only")]
    pub replication_factor: Option<i16>,

    /// Move leaderships only, no data
    #[arg(long)]
    pub leaders_only: bool,

    /// Do not ask for confirmation
    #[arg(short, long)]
    pub yes: bool,

    /// Options for following the operation.
    #[command(flatten)]
    pub follow: FollowArgs,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

impl RebalanceArgs {
    /// Runs the command with this client. `yes` confirms a lower replication factor.
    ///
    /// # Errors
    /// If the user does not confirm, or a request fails.
    pub async fn run(
        &self,
        client: &AdminClient,
        session: &Session<'_>,
        yes: bool,
    ) -> Result<Report, CommandError> {
        let send = async |client: &AdminClient, dry_run| {
            let request = RebalanceRequest {
                topics: (!self.topics.is_empty()).then(|| self.topics.clone()),
                replication_factor: self.replication_factor,
                leaders_only: self.leaders_only,
                dry_run,
                reason: self.follow.reason.clone(),
            };
            client.send(&REBALANCE, [], &request).await
        };
        let view = match self.replication_factor {
            Some(factor) if !self.follow.dry_run => {
                let effect = format!("lower the replication factor to {factor}");
                start_moves(client, session.console, &effect, yes, send).await?
            }
            _ => send(client, self.follow.dry_run).await?,
        };
        conclude(view, client, &self.follow, &self.common, session).await
    }
}
