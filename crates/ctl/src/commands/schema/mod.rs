//! `schema`: manages the cluster's schema registry. [`read`] has the commands that only show, and [`change`] the others.

mod change;
mod read;
mod shared;

use chronik_common::admin::command::{CommandError, Report};
use clap::Subcommand;

use crate::support::call::Call;

/// The subcommands for schemas.
#[derive(Debug, Clone, Subcommand)]
pub enum SchemaCommand {
    /// List the subjects, or the versions of one
    List(read::ListArgs),
    /// Print a schema
    Show(read::ShowArgs),
    /// Compare two versions, or a version and a file; exit with 10 if they differ
    Diff(read::DiffArgs),
    /// Check a new schema against its subject's level and the retained records; exit with 10 if it fails
    Check(change::CheckArgs),
    /// Add a version to a subject, if it passes the check
    Register(change::RegisterArgs),
    /// Change the compatibility level or the mode of a subject, or of the registry
    Alter(change::AlterArgs),
    /// Delete a subject or a version; records stay readable unless the deletion is permanent
    Delete(change::DeleteArgs),
    /// Show the versions in a topic's records, and the groups that have yet to read them; exit with 10 if incomplete
    Usage(read::UsageArgs),
}

impl SchemaCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Show(args) => args.run(call).await,
            Self::Diff(args) => args.run(call).await,
            Self::Check(args) => args.run(call).await,
            Self::Register(args) => args.run(call).await,
            Self::Alter(args) => args.run(call).await,
            Self::Delete(args) => args.run(call).await,
            Self::Usage(args) => args.run(call).await,
        }
    }
}
