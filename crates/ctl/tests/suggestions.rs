//! The commands and settings that the programs suggest exist, and the commands address the selected cluster.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use chronik_common::admin::command::Suggestions;
use chronik_status::advice::{CLIENT_SETTINGS, NODE_SETTINGS, TOPIC_SETTINGS, examples};
use chronik_util::CommandLine;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The sources in a directory, without their tests and comments.
fn sources(directory: &Path) -> Vec<(PathBuf, String)> {
    let mut all = Vec::new();
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.file_stem().is_some_and(|stem| stem == "tests") {
            continue;
        }
        if path.is_dir() {
            all.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines();
            all.push((
                path,
                code.filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n"),
            ));
        }
    }
    all
}

#[test]
fn every_command_of_a_diagnosis_is_accepted_as_a_shell_passes_it() {
    for line in ["orders", "--a b;'"].into_iter().flat_map(examples) {
        let printed =
            Command::new("sh").args(["-c", &format!("printf '%s\\n' chronikctl {line}")]).output().unwrap();
        let words = String::from_utf8(printed.stdout).unwrap();
        let parsed = chronik_ctl::command().try_get_matches_from(words.lines());
        assert!(parsed.is_ok(), "{line}: {}", parsed.unwrap_err());
    }
}

fn staging() -> Suggestions {
    Suggestions {
        leading: CommandLine::default().option("--context", "staging"),
        trailing: CommandLine::default().option("--admin", "a:1"),
        commands: Some(Arc::new(chronik_ctl::command())),
    }
}

#[test]
fn the_flags_of_the_cluster_go_where_a_command_within_a_sentence_accepts_them() {
    // `^` marks the place of the context, and `$` that of the address.
    let suggestions = staging();
    for marked in [
        "see chronikctl^ health$; or chronikctl^ node list$ for the nodes",
        "See chronikctl^ topic undelete --records a.b$. Or chronikctl^ restore$ --at.",
        "run `chronikctl^ config set a=1 b=2$`, or \"chronikctl^ rebalance --topic=-a$\" (chronikctl^ status$)",
        "chronikctl^ link describe$ lists them, and chronikctl^ topic describe$ shows the topic's limits",
        "chronikctl^ topic alter a --set b=c$ && chronikctl^ rebalance$\nchronikctl^ recover --lost 2,3$  cell",
        "see chronikctl^\n    topic\n    list$, or chronikctl^ group reset-offsets$ g --topic\n    orders",
        r"chronikctl^ group describe 'a; chronikctl health'\''s'$, or chronikctl^ group describe$ -- -a",
        "chronikctl: a current chronikctl waits; /usr/bin/chronikctl health; Zürich chronikctl",
        "run chronikctl^ context login, see chronikctl^ quota, or chronikctl^ group alter --help",
    ] {
        let addressed = suggestions.text(&marked.replace(['^', '$'], ""));
        assert_eq!(addressed, marked.replace('^', " --context staging").replace('$', " --admin a:1"));
        assert_eq!(suggestions.text(&addressed), addressed);
    }
    let only_flags = Suggestions { leading: CommandLine::default(), ..suggestions };
    let wrapped = "chronikctl node list --admin\n  a:1";
    assert_eq!(only_flags.text(wrapped), wrapped);
}

#[test]
fn every_command_of_a_diagnosis_stays_valid_when_it_is_addressed() {
    let suggestions = staging();
    for line in ["orders", "--a b;'"].into_iter().flat_map(examples) {
        let line = suggestions.text(&format!("chronikctl {line}"));
        let printed = Command::new("sh").args(["-c", &format!("printf '%s\\n' {line}")]).output().unwrap();
        let words = String::from_utf8(printed.stdout).unwrap();
        assert!(chronik_ctl::command().try_get_matches_from(words.lines()).is_ok(), "{line}");
        assert_eq!(words.matches("\n--admin\na:1\n").count(), 1, "{line}");
    }
}

/// `tests/cluster/test_application_diagnosis.py` looks up the settings of clients in Kafka's own classes.
#[test]
fn every_setting_of_a_diagnosis_exists() {
    let reference = fs::read_to_string(root().join("docs/reference/configuration.md")).unwrap();
    for name in NODE_SETTINGS {
        assert!(reference.contains(&format!("`{name}`")), "{name}");
    }
    for name in TOPIC_SETTINGS {
        assert!(chronik_metadata::setting_names().any(|known| known == *name), "{name}");
    }
    assert!(!CLIENT_SETTINGS.iter().any(|name| TOPIC_SETTINGS.contains(name)));
}

#[test]
fn diagnoses_take_their_commands_and_settings_from_the_checked_lists() {
    let is_setting = |word: &&str| {
        let parts: Vec<_> = word.trim_end_matches(['.', ',']).split('.').collect();
        parts.len() > 1
            && parts
                .iter()
                .all(|it| !it.is_empty() && it.bytes().all(|c| c.is_ascii_lowercase() || c == b'_'))
    };
    for (path, code) in
        ["clients", "consumers"].iter().flat_map(|it| sources(&root().join("crates/status/src").join(it)))
    {
        assert!(!code.contains("CommandLine"), "{} builds a command itself", path.display());
        let texts = code.lines().flat_map(|line| line.split('"').skip(1).step_by(2));
        let settings: Vec<_> = texts.flat_map(str::split_whitespace).filter(is_setting).collect();
        assert!(settings.is_empty(), "{} names {settings:?} as text", path.display());
    }
}

/// Findings, errors and hints contain commands as text. Their subcommands and the options that directly follow must exist.
#[test]
fn every_command_in_a_message_exists() {
    let mut top = chronik_ctl::command();
    top.build();
    let (mut checked, mut wrong) = (0, Vec::new());
    let crates = fs::read_dir(root().join("crates")).unwrap().map(|entry| entry.unwrap().path().join("src"));
    for (path, code) in crates.flat_map(|directory| sources(&directory)) {
        for text in ["chronikctl ", "CommandLine::new(\""].iter().flat_map(|start| code.split(start).skip(1))
        {
            let text = text.split(". ").next().unwrap();
            let mut words =
                text.split(['"', ';', ',', '`', ')', '\\', '\n']).next().unwrap().split(' ').peekable();
            let mut command = &top;
            while let Some(inner) =
                words.peek().and_then(|word| command.find_subcommand(word.trim_end_matches(['.', ':'])))
            {
                (command, _) = (inner, words.next());
            }
            if command.get_name() == top.get_name() {
                continue;
            }
            let is_word =
                |word: &&str| !word.is_empty() && word.bytes().all(|c| c.is_ascii_lowercase() || c == b'-');
            let subcommand = words
                .peek()
                .copied()
                .filter(|word| command.has_subcommands() && is_word(word) && !word.starts_with('-'));
            let options = words
                .take_while(|word| !is_word(word) || word.starts_with('-'))
                .filter_map(|it| it.strip_prefix("--"));
            let mut names = options.map(|option| option.split(['=', '.', ':', '{']).next().unwrap());
            let is_known = |name: &str| {
                let mut arguments = command.get_arguments();
                name.is_empty()
                    || arguments.any(|it| {
                        it.get_long() == Some(name)
                            || it.get_all_aliases().is_some_and(|all| all.contains(&name))
                    })
            };
            let unknown = subcommand.or_else(|| names.find(|name| !is_known(name)));
            wrong.extend(unknown.map(|word| format!("{}: {} {word}", path.display(), command.get_name())));
            checked += 1;
        }
    }
    assert!(checked > 250 && wrong.is_empty(), "of {checked}: {wrong:#?}");
}
