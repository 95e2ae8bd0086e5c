//! Tests of the binary as a shell sees it: help, mistakes, exit codes.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::process::{Command, Output};

use chronik_ctl::Cli;
use chronik_tui::act::Act;
use clap::{CommandFactory, Parser};

/// Runs `chronikctl` in an empty environment.
fn chronikctl(arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_chronikctl"))
        .args(arguments)
        .env_clear()
        .envs(environment.iter().copied())
        .current_dir(env!("CARGO_TARGET_TMPDIR"))
        .output()
        .unwrap()
}

fn text(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).unwrap()
}

#[test]
fn help_shows_everything_that_is_needed() {
    let output = chronikctl(&["--help"], &[]);
    assert_eq!(output.status.code(), Some(0));
    insta::assert_snapshot!("help", text(&output.stdout));
    for command in commands(&Cli::command()) {
        let words: Vec<_> = command.iter().map(String::as_str).collect();
        let output = chronikctl(&[&words[..], &["--help"]].concat(), &[]);
        assert_eq!(output.status.code(), Some(0), "{command:?}");
        insta::assert_snapshot!(format!("help_{}", command.join("_")), text(&output.stdout));
    }
}

#[test]
fn the_help_lists_every_command_under_one_subject() {
    let mut root = chronik_ctl::command();
    let help = root.render_help().to_string();
    let sections = help.split("\n\n").filter_map(|section| section.split_once(" commands:\n"));
    let lines = sections.flat_map(|(_, entries)| entries.lines());
    let mut listed: Vec<_> = lines.filter_map(|line| line.split_whitespace().next()).collect();
    let mut all: Vec<_> = root.get_subcommands().map(clap::Command::get_name).collect();
    listed.sort_unstable();
    all.sort_unstable();
    assert_eq!(listed, all, "name each command once in SUBJECTS");
}

/// Returns the words of every command of the tree, including commands that have others below them.
fn commands(command: &clap::Command) -> Vec<Vec<String>> {
    let below = command.get_subcommands().filter(|c| c.get_name() != "help");
    below
        .flat_map(|c| {
            let name = c.get_name().to_owned();
            let deeper = commands(c).into_iter().map(|words| [vec![c.get_name().to_owned()], words].concat());
            std::iter::once(vec![name]).chain(deeper).collect::<Vec<_>>()
        })
        .collect()
}

/// The commands that change no cluster: they only read, or write local files.
const NOT_CHANGING: &str = "\
    acl check, \
    acl list, assess, audit, backup list, backup status, backup verify, cert create, cert renew, client list, \
    completions, config create, config list, config view, context add, context list, context login, context logout, \
    context remove, context show, context use, \
    debug bundle, demo, diff, doctor, events, export, group describe, group discarded, group list, health, \
    key describe, key list, link describe, \
    link list, link verify, node can-stop, node describe, node list, operation list, operation show, \
    operation watch, partition describe, partition list, quota list, raft describe, raft list, restart-plan, \
    schema check, schema diff, schema list, schema show, schema usage, status, \
    top, topic clients, topic consume, topic describe, topic list, topic search, traffic, transaction list, user list, \
    user describe, version, why";

#[test]
fn every_changing_command_takes_dry_run_reason_and_yes() {
    let root = Cli::command();
    let mut exempt: std::collections::BTreeSet<_> = NOT_CHANGING.split(", ").collect();
    for words in commands(&root) {
        let command = words.iter().fold(&root, |command, word| command.find_subcommand(word).unwrap());
        let name = words.join(" ");
        let changes = !command.has_subcommands() && !exempt.remove(name.as_str());
        for flag in ["dry-run", "reason", "yes"] {
            let has_flag = command.get_arguments().any(|argument| argument.get_long() == Some(flag));
            // The benchmark changes nothing, but it delays clients.
            let is_confirmation = name == "doctor" && flag != "reason";
            assert_eq!(
                has_flag,
                changes || is_confirmation,
                "{name} --{flag}: flatten ChangeArgs, or list it in NOT_CHANGING"
            );
        }
    }
    assert!(exempt.is_empty(), "these commands do not exist: {exempt:?}");
}

#[test]
fn wrong_usage_exits_with_2_and_prints_nothing_on_standard_output() {
    for arguments in [
        &[][..],
        &["statuss"],
        &["status", "--admin"],
        &["status", "--output", "xml"],
        &["status", "--config", "/nowhere/node.toml"],
        &["status", "--admin", "ftp://a:1"],
        &["status", "--admin", "https://a:1", "--ca-file", "/nowhere/ca.pem"],
        &["status", "--admin", "https://a:1", "--cert-file", "/nowhere/cert.pem"],
        &["status", "--admin", "http://a:1", "--api-key-file", "/nowhere/key"],
        &["add-node", "4"],
        &["remove-node", "4", "--no-wait", "--timeout", "5"],
        &["rebalance", "--leaders-only", "--replication-factor", "3"],
        &["operation"],
        &["operation", "watch", "seven"],
        &["topic"],
        &["topic", "alter", "orders"],
        &["topic", "delete", "--yes"],
        &["topic", "delete", "orders", "--match", "*", "--yes"],
        &["group", "delete", "--match", "", "--yes"],
        &["topic", "create", "orders", "--set", "retention"],
        &["topic", "create", "orders", "--partitions", "0"],
        &["topic", "trim", "orders", "--yes"],
        &["topic", "trim", "orders", "--yes", "--before-offset", "1", "--before-time", "1h"],
        &["partition", "describe", "orders"],
        &["partition", "move", "orders-3"],
        &["partition", "list", "--state", "sick"],
        &["group", "reset-offsets", "g"],
        &["group", "reset-offsets", "g", "--to-earliest", "--to-latest"],
        &["group", "reset-offsets", "g", "--to-earliest", "--partition", "0"],
        &["recover", "--lost", "two"],
        &["events", "--since", "yesterday"],
        &["key", "create", "x"],
        &["config", "set", "retention.ms=1"],
        &["acl", "create", "--principal", "User:a", "--topic", "t", "--operation", "eat"],
        &["acl", "delete", "--operation", "read"],
        &["acl", "list", "--topic", "t", "--group", "g"],
        &["cert", "create", "--host", "a/b"],
        &["cert", "renew", "--dir", "/nowhere"],
        &["completions", "tcsh"],
        &["top", "--view", "weather"],
        &["top", "--once", "--rw"],
        &["top", "--replay", "a", "--record", "b"],
        &["top", "--replay", "a", "--rw"],
        &["top", "--once", "-o", "json"],
        &["context", "show"],
        &["assess"],
        &["assess", "--bootstrap", "old-kafka"],
        &["assess", "--bootstrap", "127.0.0.1:1", "--user", "admin"],
        &["assess", "--bootstrap", "127.0.0.1:1", "--tls", "--ca-file", "/nowhere/ca.pem"],
        &["--context", "nowhere", "status"],
    ] {
        let output = chronikctl(arguments, &[("CHRONIK_ADMIN_API_KEY", "correct-horse")]);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(output.stdout.is_empty() && !output.stderr.is_empty(), "{arguments:?}");
    }
}

#[test]
fn a_missing_key_exits_with_4() {
    let output = chronikctl(&["status"], &[]);
    assert_eq!(output.status.code(), Some(4));
    assert_eq!(
        text(&output.stderr),
        "chronikctl: there is no admin API key; set CHRONIK_ADMIN_API_KEY or pass \
         --api-key-file (./data/admin.key: No such file or directory (os error 2))\n"
    );
}

#[test]
fn an_unreachable_cluster_exits_with_3() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    drop(listener);
    let output = chronikctl(&["status", "--admin", &url], &[("CHRONIK_ADMIN_API_KEY", "correct-horse")]);
    assert_eq!(output.status.code(), Some(3));
    assert_eq!(
        text(&output.stderr),
        format!(
            "chronikctl: no node responds: {url} (Connection refused (os error 111)); check that a node \
             is running and that --admin or --config points to it\n"
        )
    );
}

#[test]
fn errors_have_the_requested_format() {
    for (format, name) in [("json", "error_json"), ("yaml", "error_yaml")] {
        let output = chronikctl(&["node", "list", "-o", format], &[]);
        assert_eq!(output.status.code(), Some(4));
        assert!(output.stdout.is_empty());
        insta::assert_snapshot!(name, text(&output.stderr));
    }
}

#[test]
fn a_confirmation_without_a_terminal_exits_with_2_before_anything_is_sent() {
    let key = [("CHRONIK_ADMIN_API_KEY", "correct-horse"), ("CHRONIK_ADMIN_URL", "http://127.0.0.1:1")];
    for arguments in [
        &["topic", "delete", "orders"][..],
        &["topic", "trim", "orders", "--before-offset", "1"],
        &["group", "copy-offsets", "billing", "shipping"],
        &["group", "pause", "billing"],
        &["group", "skip", "billing"],
        &["group", "delete", "billing"],
        &["group", "reset-offsets", "billing", "--to-earliest"],
        &["transaction", "abort", "checkout-1"],
        &["transaction", "acknowledge"],
        &["key", "revoke", "3f9a"],
    ] {
        let output = chronikctl(arguments, &key);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(text(&output.stderr).contains("pass --yes"), "{}", text(&output.stderr));
    }
}

#[test]
fn a_context_names_the_cluster_and_guards_it() {
    let folder = tempfile::tempdir().unwrap();
    let home = [("HOME", folder.path().to_str().unwrap()), ("CHRONIK_ADMIN_API_KEY", "correct-horse")];
    let add = ["context", "add", "prod", "--admin", "http://127.0.0.1:1", "--read-only"];
    assert_eq!(chronikctl(&add, &home).status.code(), Some(0));

    let output = chronikctl(&["status"], &home);
    assert_eq!(output.status.code(), Some(3));
    assert!(text(&output.stderr).contains("http://127.0.0.1:1 "), "{}", text(&output.stderr));

    let output = chronikctl(&["remove-node", "4", "--yes"], &home);
    assert_eq!(output.status.code(), Some(2));
    assert!(text(&output.stderr).contains("context \"prod\" is read-only"), "{}", text(&output.stderr));

    let output = chronikctl(&["config", "view", "--show-origin"], &home);
    let shown = text(&output.stdout).replace(folder.path().to_str().unwrap(), "HOME");
    assert!(shown.contains("context \"prod\"") && shown.contains("contexts file"), "{shown}");
}

#[test]
fn the_aliases_below_node_are_guarded_like_the_commands_that_they_stand_for() {
    let folder = tempfile::tempdir().unwrap();
    let home = [("HOME", folder.path().to_str().unwrap()), ("CHRONIK_ADMIN_API_KEY", "correct-horse")];
    for guard in ["--read-only", "--protected"] {
        let add = ["context", "add", "prod", "--admin", "http://127.0.0.1:1", guard];
        assert_eq!(chronikctl(&add, &home).status.code(), Some(0));
        for (verb, rest) in [("add", "4 --kafka h:1 --wal h:2 --raft h:3"), ("remove", "4")] {
            let run = |line: String| chronikctl(&line.split(' ').collect::<Vec<_>>(), &home);
            let alias = run(format!("node {verb} {rest}"));
            assert_eq!(alias.status.code(), Some(2), "{}", text(&alias.stderr));
            assert_eq!(alias, run(format!("{verb}-node {rest}")));
        }
    }
}

#[test]
fn a_context_finds_its_files_from_any_directory() {
    let folder = tempfile::tempdir().unwrap();
    let home = [("HOME", folder.path().to_str().unwrap())];
    std::fs::write(folder.path().join("key"), "\u{feff}correct-horse\r\n").unwrap();
    for key in ["--api-key-file=key", "--api-key-file=~/key"] {
        let mut add = Command::new(env!("CARGO_BIN_EXE_chronikctl"));
        add.args(["context", "add", "prod", "--admin", "http://127.0.0.1:1", key]);
        assert!(add.env_clear().envs(home).current_dir(&folder).output().unwrap().status.success());
        let output = chronikctl(&["status"], &home);
        assert_eq!(output.status.code(), Some(3), "{}", text(&output.stderr));
    }
}

#[test]
fn assess_tries_each_broker_of_a_list() {
    let output = chronikctl(&["assess", "--bootstrap", "PLAINTEXT://127.0.0.1:1,127.0.0.1:2"], &[]);
    assert_eq!(output.status.code(), Some(3));
    assert!(text(&output.stderr).contains("127.0.0.1:2 cannot be assessed"), "{}", text(&output.stderr));
}

/// Scripts have no terminal, so nobody is asked, and only the key is missing.
#[test]
fn force_needs_no_confirmation_without_a_terminal() {
    let output = chronikctl(&["remove-node", "4", "--force"], &[]);
    assert_eq!(output.status.code(), Some(4));
    assert!(!text(&output.stderr).contains("Type its id"), "{}", text(&output.stderr));
}

#[test]
fn the_version_is_the_workspaces() {
    let output = chronikctl(&["--version"], &[]);
    assert_eq!(text(&output.stdout), concat!("chronikctl ", env!("CARGO_PKG_VERSION"), "\n"));
    assert_eq!(chronikctl(&["version"], &[("CHRONIK_CONTEXT", "missing")]), output);
    let commit = chronikctl(&["version", "--commit"], &[]);
    assert_eq!(text(&commit.stdout).split_whitespace().count(), 1);
}

/// What the dashboard prints under "same as" can be pasted into a shell.
#[test]
fn the_commands_that_the_dashboard_names_are_commands() {
    for act in [
        Act::TransferLeader { topic: "orders".into(), partition: 3, to: 2 },
        Act::MoveReplicas { topic: "a-b.c".into(), partition: 3, replicas: vec![2, 3, 4] },
        Act::Drain(2),
        Act::Undrain(2),
        Act::RemoveNode(2),
        Act::CancelOperation(7),
    ] {
        let command = act.command();
        let parsed = Cli::try_parse_from(command.split_whitespace());
        assert!(parsed.is_ok(), "{command}: {}", parsed.unwrap_err());
    }
}

#[test]
fn a_context_that_is_named_guards_whatever_else_names_the_nodes() {
    let folder = tempfile::tempdir().unwrap();
    let home = [("HOME", folder.path().to_str().unwrap()), ("CHRONIK_ADMIN_API_KEY", "correct-horse")];
    let add = ["context", "add", "prod", "--admin", "http://127.0.0.1:1", "--read-only"];
    assert_eq!(chronikctl(&add, &home).status.code(), Some(0));

    let elsewhere = ["node", "drain", "2", "--yes", "--admin", "http://127.0.0.1:2"];
    let named = [&["--context", "prod"], &elsewhere[..]].concat();
    let output = chronikctl(&named, &home);
    assert_eq!(output.status.code(), Some(2));
    assert!(text(&output.stderr).contains("context \"prod\" is read-only"), "{}", text(&output.stderr));

    let variable = [&home[..], &[("CHRONIK_CONTEXT", "prod")]].concat();
    assert_eq!(chronikctl(&elsewhere, &variable).status.code(), Some(2));

    // Only the address names the cluster, and nobody answers there.
    assert_eq!(chronikctl(&elsewhere, &home).status.code(), Some(3));
}

#[test]
fn the_dashboard_is_armed_only_where_somebody_can_confirm() {
    let output = chronikctl(&["top", "--rw"], &[("CHRONIK_ADMIN_API_KEY", "correct-horse")]);
    assert_eq!(output.status.code(), Some(2));
    assert!(text(&output.stderr).contains("not a terminal"), "{}", text(&output.stderr));
}

/// A recording needs neither node nor key: only the missing file is an error.
#[test]
fn a_recording_is_shown_without_a_cluster() {
    let output = chronikctl(&["top", "--replay", "/nowhere/record"], &[]);
    assert_eq!(output.status.code(), Some(1));
    assert!(text(&output.stderr).starts_with("chronikctl: /nowhere/record: "), "{}", text(&output.stderr));
}

#[test]
fn health_accepts_watch_for_follow() {
    let parse = |flag| format!("{:?}", Cli::try_parse_from(["chronikctl", "health", flag]).unwrap());
    assert_eq!(parse("--watch"), parse("--follow"));
}
