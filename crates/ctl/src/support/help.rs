//! Gives the commands their global flags, and groups the commands and the flags in `--help`.

use std::ffi::OsString;

use chronik_common::admin::command::{CommonArgs, is_local_command};
use clap::builder::{Resettable, StyledStr};
use clap::{ArgGroup, Args, Command, Id};

/// The heading of the flags that every command takes that calls a cluster.
pub const GLOBAL_FLAGS: &str = "Global flags";

/// Lists the subcommands under a heading for each subject, which clap cannot do itself.
pub fn with_subjects(root: Command, subjects: &[(&str, &[&str])]) -> Command {
    let (header, literal) = (root.get_styles().get_header(), root.get_styles().get_literal());
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();
    let mut lines = vec!["{about-with-newline}\n{usage-heading} {usage}".to_owned()];
    for (subject, names) in subjects {
        lines.push(format!("\n{header}{subject} commands:{header:#}"));
        for name in *names {
            // clap adds `help` only when it parses.
            let about = root.find_subcommand(name).and_then(Command::get_about);
            let about = about.map_or_else(|| "Print the help of a command".to_owned(), ToString::to_string);
            lines.push(format!("  {literal}{name:width$}{literal:#}  {about}"));
        }
    }
    lines.push(format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}"));
    root.help_template(lines.join("\n"))
}

/// Gives a top-level command the flags of [`CommonArgs`], unless it calls no cluster.
pub fn with_global_flags(command: Command) -> Command {
    let name = command.get_name().to_owned();
    if command.has_subcommands() {
        return command.mut_subcommands(|inner| {
            if is_local_command(&name, Some(inner.get_name())) { inner } else { with_common_args(inner) }
        });
    }
    if is_local_command(&name, None) { command } else { with_common_args(command) }
}

/// Moves the global flags that precede a command behind it, because only the innermost commands declare them.
pub fn with_global_flags_last(mut arguments: Vec<OsString>) -> Vec<OsString> {
    let common = CommonArgs::augment_args(Command::new(""));
    let is_global = |name: &str| {
        let names = common.get_arguments().flat_map(|it| {
            [it.get_long().map(|long| format!("--{long}")), it.get_short().map(|short| format!("-{short}"))]
        });
        name == "--context" || names.flatten().any(|it| it == name)
    };
    let mut end = 1;
    while let Some(word) = arguments.get(end).and_then(|it| it.to_str()) {
        match word.split_once('=') {
            Some((name, _)) if is_global(name) => end += 1,
            None if is_global(word) => end += 2,
            _ => break,
        }
    }
    if end > 1 && end < arguments.len() {
        let place =
            arguments.iter().position(|it| it == "--").filter(|at| *at >= end).unwrap_or(arguments.len());
        arguments[1..place].rotate_left(end - 1);
    }
    arguments
}

/// Lists the flags under [`GLOBAL_FLAGS`] in each innermost command. One that does not declare them gets them last.
fn with_common_args(mut command: Command) -> Command {
    if command.has_subcommands() {
        return command.mut_subcommands(with_common_args);
    }
    if common_ids(&command).is_empty() {
        // The derived code replaces the description by that of the struct.
        let about = Resettable::<StyledStr>::from(command.get_about().cloned());
        let long_about = Resettable::<StyledStr>::from(command.get_long_about().cloned());
        command = CommonArgs::augment_args(command).about(about).long_about(long_about);
    }
    let ids = common_ids(&command);
    command.mut_args(|flag| if ids.contains(flag.get_id()) { flag.help_heading(GLOBAL_FLAGS) } else { flag })
}

fn common_ids(command: &Command) -> Vec<Id> {
    let common = command.get_groups().find(|group| Some(group.get_id()) == CommonArgs::group_id().as_ref());
    common.into_iter().flat_map(ArgGroup::get_args).cloned().collect()
}
