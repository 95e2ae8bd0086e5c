//! `completions`: prints the completion script of a shell.

use chronik_common::admin::command::Report;
use clap::{Args, ValueEnum};

use crate::support::call::help_end;

/// The arguments of `completions`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "completions bash > /etc/bash_completion.d/chronikctl",
    "completions zsh > ~/.zfunc/_chronikctl",
    "completions fish > ~/.config/fish/completions/chronikctl.fish",
]))]
pub struct CompletionsArgs {
    /// Shell to generate the script for
    #[arg(value_enum, ignore_case = true)]
    pub shell: Shell,
}

/// A shell that supports dynamic completion.
#[derive(Debug, Clone, Copy, ValueEnum)]
#[expect(clippy::enum_variant_names, reason = "PowerShell is called so")]
pub enum Shell {
    Bash,
    Elvish,
    Fish,
    #[value(name = "powershell")]
    PowerShell,
    Zsh,
}

impl CompletionsArgs {
    pub(crate) fn run(&self) -> Report {
        let script = match self.shell {
            Shell::Bash => include_str!("../../../../completions/chronikctl.bash"),
            Shell::Elvish => include_str!("../../../../completions/chronikctl.elv"),
            Shell::Fish => include_str!("../../../../completions/chronikctl.fish"),
            Shell::PowerShell => include_str!("../../../../completions/_chronikctl.ps1"),
            Shell::Zsh => include_str!("../../../../completions/_chronikctl"),
        };
        Report::new(script.to_owned())
    }
}
