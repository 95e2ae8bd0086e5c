//! Checks the origin and the licence of every crate that the workspace is built from, as `cargo metadata` reports them
//! for this platform. Unlike cargo-deny, it needs neither a network nor a tool, so every test run has it. Also checks
//! that the admin types stay above the core, and that programs and tests can share a build.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

use std::collections::BTreeSet;
use std::env::consts::ARCH;
use std::iter::Peekable;
use std::process::Command;
use std::str::SplitWhitespace;

use serde_json::Value;

const RULES: &str = include_str!("../../../deny.toml");
const CRATES_IO: &str = "registry+https://github.com/rust-lang/crates.io-index";
/// The admin types, and the crates that may depend on them.
const ABOVE_THE_CORE: &[&str] = &[
    "chronik-admin",
    "chronik-admin-types",
    "chronik-backup",
    "chronik-broker",
    "chronik-common",
    "chronik-ctl",
    "chronik-fuzz",
    "chronik-history",
    "chronik-link",
    "chronik-links",
    "chronik-maintenance",
    "chronik-node",
    "chronik-operations",
    "chronik-registry-service",
    "chronik-schema",
    "chronik-simulator",
    "chronik-status",
    "chronik-tui",
];

#[test]
fn every_dependency_is_from_crates_io_or_this_workspace_and_has_a_licence_that_suits_ours() {
    let metadata = metadata();
    let ours = metadata["workspace_members"].as_array().unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    assert!(packages.len() > ours.len());
    for package in packages {
        let Value::String(name) = &package["name"] else { panic!("a package without a name") };
        let source = package["source"].as_str();
        assert!(source == Some(CRATES_IO) || ours.contains(&package["id"]), "{name} comes from {source:?}");
        let licence = package["license"].as_str().unwrap_or_default();
        assert!(suits(licence), "the licence of {name} is not on the list: {licence:?}");
    }
}

#[test]
fn a_choice_suits_if_one_of_it_does_and_a_conjunction_if_all_of_it_do() {
    for (licence, expected) in [
        ("MIT", true),
        ("GPL-3.0-only", false),
        ("", false),
        ("GPL-3.0-only OR MIT", true),
        ("Unlicense/MIT", true),
        ("MIT AND GPL-3.0-only", false),
        ("MIT AND GPL-3.0-only OR ISC", true),
        ("(MIT OR GPL-3.0-only) AND Unicode-3.0", true),
        ("Apache-2.0 WITH LLVM-exception", true),
        ("MIT GPL-3.0-only", false),
    ] {
        assert_eq!(suits(licence), expected, "{licence}");
    }
}

/// The list includes indirect dependents and those of tests, because no other crate may depend on a listed one.
#[test]
fn only_crates_above_the_core_depend_on_the_admin_types() {
    let is_above = |name: &Value| ABOVE_THE_CORE.contains(&name.as_str().unwrap());
    let metadata = metadata();
    let (above, others): (Vec<_>, Vec<_>) =
        metadata["packages"].as_array().unwrap().iter().partition(|package| is_above(&package["name"]));
    assert_eq!(above.len(), ABOVE_THE_CORE.len());
    for package in others {
        for dependency in package["dependencies"].as_array().unwrap() {
            let (user, used) = (&package["name"], &dependency["name"]);
            assert!(!is_above(used), "{user} depends on {used}, so each new JSON field would recompile it");
        }
    }
}

/// Otherwise `tests/run.sh` would compile that crate and all its dependents twice.
#[test]
fn no_dev_dependency_adds_a_feature_to_a_crate_of_the_programs() {
    let crates_with_features = |edges: &str| -> BTreeSet<String> {
        let tree = cargo(&["tree", "--workspace", "--prefix=none", "--format={p} {f}", "--edges", edges]);
        tree.lines().map(|line| line.trim_end_matches("(*)").trim_end().to_owned()).collect()
    };
    let [programs, tests] = ["normal,no-proc-macro", "normal,dev,no-proc-macro"].map(crates_with_features);
    assert!(programs.len() > ABOVE_THE_CORE.len());
    assert_eq!(&programs - &tests, BTreeSet::new());
}

fn metadata() -> Value {
    let platform = format!("{ARCH}-unknown-linux-gnu");
    serde_json::from_str(&cargo(&["metadata", "--format-version=1", "--filter-platform", &platform])).unwrap()
}

fn cargo(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO"))
        .args(arguments)
        .args(["--locked", "--offline", "--color=never"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Whether the licences of the list satisfy an SPDX expression. A slash is the older way to write `OR`.
fn suits(expression: &str) -> bool {
    let spaced = expression.replace('/', " OR ").replace('(', " ( ").replace(')', " ) ");
    let mut words = spaced.split_whitespace().peekable();
    any(&mut words) && words.next().is_none()
}

fn is_allowed(licence: &str) -> bool {
    let list = RULES.lines().find_map(|line| line.strip_prefix("allow = ")).unwrap();
    serde_json::from_str::<Vec<&str>>(list).unwrap().contains(&licence)
}

type Words<'a> = Peekable<SplitWhitespace<'a>>;

fn any(words: &mut Words<'_>) -> bool {
    let mut suits = all(words);
    while words.next_if_eq(&"OR").is_some() {
        suits |= all(words);
    }
    suits
}

fn all(words: &mut Words<'_>) -> bool {
    let mut suits = one(words);
    while words.next_if_eq(&"AND").is_some() {
        suits &= one(words);
    }
    suits
}

fn one(words: &mut Words<'_>) -> bool {
    if words.next_if_eq(&"(").is_some() {
        let suits = any(words);
        return words.next_if_eq(&")").is_some() && suits;
    }
    let suits = words.next().is_some_and(is_allowed);
    // An exception only adds permissions.
    if words.next_if_eq(&"WITH").is_some() {
        words.next();
    }
    suits
}
