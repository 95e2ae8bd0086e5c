//! Groups the commands and the flags in `--help`.

use chronik_common::admin::command::CommonArgs;
use clap::{Arg, Args, Command};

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

/// Moves the flags of [`CommonArgs`] under [`GLOBAL_FLAGS`], in this command and all below it.
pub fn with_global_flags(command: Command) -> Command {
    let common = command.get_groups().find(|group| Some(group.get_id()) == CommonArgs::group_id().as_ref());
    let ids: Vec<_> = common.into_iter().flat_map(clap::ArgGroup::get_args).cloned().collect();
    let regroup =
        |flag: Arg| if ids.contains(flag.get_id()) { flag.help_heading(GLOBAL_FLAGS) } else { flag };
    command.mut_args(regroup).mut_subcommands(with_global_flags)
}
