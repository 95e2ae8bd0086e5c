//! `version`: prints the version of this program, or the commit that it was built from.

use chronik_common::admin::command::{CHRONIKCTL, Report};
use clap::Args;

/// The arguments of `version`.
#[derive(Debug, Clone, Args)]
pub struct VersionArgs {
    /// Print the commit that this program was built from instead
    #[arg(long)]
    pub commit: bool,
}

impl VersionArgs {
    pub(crate) fn run(&self, commit: &str) -> Report {
        let version = env!("CARGO_PKG_VERSION");
        let text = if self.commit { format!("{commit}\n") } else { format!("{CHRONIKCTL} {version}\n") };
        Report::new(text)
    }
}
