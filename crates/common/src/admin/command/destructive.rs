//! Questions about destructive changes, and the confirmation of moves that leave fewer replicas.
//!
//! Must never: omit the cluster; send a change whose dry run has failed; write to standard error before an error that
//! a script parses.

use chronik_admin_types::OperationView;
use chronik_util::screen::{visible, width};

use super::{CommandError, Console};
use crate::admin::client::{AdminClient, AdminError};
use crate::admin::render::render_preview;

/// The line by which a destructive command names its cluster.
pub fn cluster_line(client: &AdminClient) -> String {
    format!("Cluster: {}", client.cluster())
}

/// The error for a script that has not confirmed a change.
pub fn needs_yes(effect: &str) -> CommandError {
    let effect = visible(effect);
    CommandError::Usage(format!("not a terminal: pass --yes to {effect}, or --dry-run to see the plan"))
}

/// Asks the user whether to continue after `statement`. The default is no.
///
/// # Errors
/// If the user does not agree.
pub fn agree(console: &dyn Console, statement: &str) -> Result<(), CommandError> {
    let is_confirmed =
        console.confirm(statement).map_err(|error| CommandError::NotConfirmed(error.to_string()))?;
    if is_confirmed { Ok(()) } else { Err(CommandError::NotConfirmed("not confirmed".into())) }
}

/// Starts an operation that may leave partitions with fewer replicas. If the node reports that it does, a user sees the
/// preview and has to confirm, and a script needs `yes`. `send` takes whether its request is a dry run.
///
/// # Errors
/// If the change is not confirmed, or a request fails.
pub async fn start_moves(
    client: &AdminClient,
    console: &dyn Console,
    effect: &str,
    yes: bool,
    send: impl AsyncFn(&AdminClient, bool) -> Result<OperationView, AdminError>,
) -> Result<OperationView, CommandError> {
    if !yes {
        let (plan, hazards) = client.with_hazards(async |client| send(client, true).await).await?;
        if !hazards.is_empty() {
            let effect = format!("{}, and delete the other replicas", visible(effect));
            if !console.is_attended() {
                return Err(needs_yes(&effect));
            }
            console.note(&render_preview(&plan, width()));
            agree(console, &format!("{}\nThis will {effect}.", cluster_line(client)))?;
            return Ok(send(client, false).await?);
        }
    }
    let (view, hazards) = client.with_hazards(async |client| send(client, false).await).await?;
    if !hazards.is_empty() {
        console.note(&cluster_line(client));
    }
    Ok(view)
}
