//! The man pages and the reference are generated from the command tree and checked in. This test fails if they are out
//! of date; `UPDATE=1 cargo test -p chronik-ctl --test generated` writes them again.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use chronik_common::admin::command::{EXIT_CODES, HELP_END};
use chronik_ctl::GLOBAL_FLAGS;
use clap::{Arg, Command};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Compares a file of the repository with what it should be, or writes it.
fn check(path: &Path, expected: &[u8]) {
    if std::env::var_os("UPDATE").is_some() {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, expected).unwrap();
    }
    let found = fs::read(path).unwrap_or_default();
    assert!(found == expected, "{} is out of date; run with UPDATE=1", path.display());
}

/// Names of the files in a folder, so that none is left over from a command
/// that was removed.
fn files(folder: &Path) -> Vec<String> {
    let mut names: Vec<_> = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

/// A command and all below it, but for the generated `help` commands.
fn with_subcommands(command: Command) -> Vec<Command> {
    let below: Vec<_> = command
        .get_subcommands()
        .filter(|c| c.get_name() != "help")
        .cloned()
        .flat_map(with_subcommands)
        .collect();
    std::iter::once(command).chain(below).collect()
}

#[test]
fn man_pages_match_the_command_tree() {
    let mut command = chronik_ctl::command();
    command.build();
    let folder = root().join("man");
    let mut expected = Vec::new();
    for command in with_subcommands(command) {
        let man = clap_mangen::Man::new(command);
        let mut page = Vec::new();
        man.render(&mut page).unwrap();
        check(&folder.join(man.get_filename()), &page);
        expected.push(man.get_filename());
    }
    expected.sort();
    assert_eq!(files(&folder), expected);
}

fn without_global_flags(command: Command) -> Command {
    let hide = |flag: Arg| if flag.get_help_heading() == Some(GLOBAL_FLAGS) { flag.hide(true) } else { flag };
    command.mut_args(hide).mut_subcommands(without_global_flags)
}

fn code_block(text: &str) -> String {
    let lines: Vec<_> = text.trim_end().lines().map(str::trim_end).collect();
    format!("```text\n{}\n```\n", lines.join("\n"))
}

/// What the reference lists once instead of under each command.
fn shared_sections() -> String {
    let mut root = chronik_ctl::command();
    root.build();
    let help = root.find_subcommand_mut("status").unwrap().render_long_help().to_string();
    let lines = help.lines().skip_while(|line| !line.starts_with(GLOBAL_FLAGS)).skip(1);
    let flags: Vec<_> = lines.take_while(|line| !line.starts_with(char::is_alphabetic)).collect();
    let calls_cluster = |command: &Command| command.get_arguments().any(|flag| flag.get_id() == "admin");
    let exceptions: Vec<_> = root
        .get_subcommands()
        .filter(|&command| !with_subcommands(command.clone()).iter().any(calls_cluster))
        .map(|command| format!("`{}`", command.get_name()))
        .collect();
    format!(
        "## {GLOBAL_FLAGS}\n\nEvery command takes these flags, except those that call no Chronik \
         cluster:\n{}.\n\n{}\n## Environment and exit codes\n\n{}",
        exceptions.join(", "),
        code_block(&flags.join("\n")),
        code_block(HELP_END)
    )
}

/// Every command's help, under its words.
#[test]
fn the_reference_matches_the_command_tree() {
    let mut root_command = without_global_flags(chronik_ctl::command()).disable_help_flag(true);
    root_command.build();
    let mut text = format!(
        "# chronikctl\n\nGenerated from the command tree by `UPDATE=1 cargo test -p chronik-ctl --test generated`.\n\n{}",
        shared_sections()
    );
    for mut command in with_subcommands(root_command) {
        let words = command.get_bin_name().unwrap_or("chronikctl").to_owned();
        let help = command.render_long_help().to_string().replace(HELP_END, "").replace(EXIT_CODES, "");
        write!(text, "\n## {words}\n\n{}", code_block(&help)).unwrap();
    }
    for shared in ["--context <NAME>", "--admin <URL>", EXIT_CODES] {
        assert_eq!(text.matches(shared).count(), 1, "{shared}");
    }
    check(&root().join("docs/reference/chronikctl.md"), text.as_bytes());
}
