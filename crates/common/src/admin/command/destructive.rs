//! Questions and warnings about destructive changes, and the confirmation of moves that leave fewer replicas.
//!
//! Must never: omit the cluster; stop a script; write to standard error before an error that a script parses.

use chronik_admin_types::v1::Hazard;

use super::{CommandError, Console};
use crate::admin::OperationView;
use crate::admin::client::{AdminClient, AdminError};
use crate::admin::render::render_preview;
use crate::screen::{visible, width};

/// The line by which a destructive command names its cluster.
pub fn cluster_line(client: &AdminClient) -> String {
    format!("Cluster: {}", client.cluster())
}

/// The warning for a script that has made a destructive change without `--yes`.
pub fn unconfirmed_warning(client: &AdminClient, preview: &str) -> String {
    let head = "warning: a destructive change was made without --yes.";
    format!("{head}\n{}\nIts preview:\n{}", cluster_line(client), preview.trim_end())
}

/// Asks the user whether to continue after `statement`. The default is no.
///
/// # Errors
/// If the user does not agree.
pub fn agree(console: &dyn Console, statement: &str) -> Result<(), CommandError> {
    let typed = console.ask(&format!("{statement} Continue? [y/N] "));
    match typed.map_err(|error| CommandError::NotConfirmed(error.to_string()))?.trim() {
        "y" | "Y" | "yes" => Ok(()),
        _ => Err(CommandError::NotConfirmed("not confirmed".into())),
    }
}

/// Starts an operation that may leave partitions with fewer replicas. If the node reports that it does, a user sees the
/// preview and has to confirm, and a script gets a warning. `send` takes whether its request is a dry run.
///
/// # Errors
/// If the user does not confirm, or the request fails.
pub async fn start_moves(
    client: &AdminClient,
    console: &dyn Console,
    effect: &str,
    yes: bool,
    send: impl AsyncFn(&AdminClient, bool) -> Result<OperationView, AdminError>,
) -> Result<OperationView, CommandError> {
    let mut preview = None;
    if !yes {
        match client.with_hazards(async |client| send(client, true).await).await {
            Ok((plan, hazards)) if console.is_attended() && hazards.contains(&Hazard::FewerReplicas) => {
                console.note(&render_preview(&plan, width()));
                let (cluster, effect) = (cluster_line(client), visible(effect));
                agree(console, &format!("{cluster}\nThis will {effect}, and delete the other replicas."))?;
                return Ok(send(client, false).await?);
            }
            Ok((plan, _)) => preview = Some(render_preview(&plan, width())),
            Err(error) if console.is_attended() || error.is_unavailable() => return Err(error.into()),
            // The change itself decides the exit code, and leaves an entry in the audit log if it is rejected.
            Err(error) => preview = Some(format!("The dry run failed: {error}")),
        }
    }
    let (view, hazards) = client.with_hazards(async |client| send(client, false).await).await?;
    if !hazards.is_empty() {
        console
            .note(&preview.map_or_else(|| cluster_line(client), |text| unconfirmed_warning(client, &text)));
    }
    Ok(view)
}
