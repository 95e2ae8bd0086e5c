//! Several documents, and their scopes.

use std::path::Path;

use super::super::desired::{Desired, Options};
use super::super::document::Document;
use super::super::plan::Plan;
use super::super::scope::{Scope, ScopePart};
use super::super::syntax::Format::{Toml, Yaml};
use super::super::{export, render};
use super::file;

const PAYMENTS: &str = "scope: {resources: [pay.*, ledger], users: ['User:pay', pay-*]}\n";
const SHIPPING: &str = "scope: {resources: ship.*, users: ship}\n";
const NOTHING: &str = "topics: []\nusers: []\nacls: []\nquotas: []\ngroups: []\n";
const CLUSTER: &str = "
topics: [{name: pay.in}, {name: pay}, {name: ledger}, {name: ledger2}, {name: ship.out}]
users: [pay, pay-ci, payroll, ship]
acls:
- {principal: ship, operations: read, resource_type: topic, name: pay.in}
- {principal: pay, operations: read, resource_type: topic, name: ship.out}
- {principal: pay, operations: all, resource_type: transactional_id, name: pay., pattern_type: prefixed}
- {principal: intern, operations: all, resource_type: group, name: pay.a, permission: deny}
- {principal: pay, operations: read, resource_type: topic, name: pay, pattern_type: prefixed}
- {principal: pay, operations: read, resource_type: topic, name: ledger, pattern_type: prefixed}
- {principal: pay, operations: read, resource_type: topic, name: '*'}
- {principal: pay, operations: [idempotent_write, all], resource_type: cluster}
- {principal: pay, operations: alter, resource_type: cluster, permission: deny}
- {principal: '*', operations: describe, resource_type: cluster}
quotas:
- {user: pay, client: any, producer_byte_rate: 1}
- {client: pay.app, producer_byte_rate: 1}
- {user: ship, client: pay.app, producer_byte_rate: 1}
- {user_defaults: true, client: pay.app, producer_byte_rate: 1}
- {ip: '::1', connection_creation_rate: 1}
groups:
- {name: pay.jobs, config: {share.retry.backoff.ms: 1}}
- {name: ship.jobs, config: {share.retry.backoff.ms: 1}}
";

fn scope(parts: &str) -> Option<Scope> {
    Scope::of(parts.split_whitespace().map(|part| part.parse().unwrap()))
}

/// Merges files for `--prune`, with these values of `--scope`.
fn merge(files: &[(&str, &str)], parts: &str) -> Result<Desired, String> {
    let parse = |(name, text): &(&str, &str)| {
        Document::parse_all(name, Path::new(name).parent().unwrap(), text.as_bytes(), Yaml).unwrap()
    };
    let options = Options { scope: scope(parts), only: Vec::new(), prune: true };
    Desired::merge(files.iter().flat_map(parse).collect(), &options)
}

fn changes(files: &[(&str, &str)], parts: &str) -> Vec<String> {
    Plan::new(&merge(files, parts).unwrap(), &file(CLUSTER).state).changes.iter().map(render::title).collect()
}

#[test]
fn a_subject_has_the_scope_of_its_topic() {
    let covers =
        |parts| scope(parts).unwrap().covers(&super::super::state::Object::Subject("orders-value".into()));
    assert_eq!(["resource=orders", "resource=orders-*"].map(covers), [true, false]);
}

#[test]
fn pruning_stays_within_the_scope_in_every_section() {
    let deleted = changes(&[("scope", PAYMENTS), ("rest", NOTHING)], "");
    insta::assert_snapshot!(deleted.join("\n"), @"
    group pay.jobs
    acl topic pay.in: allow User:ship read
    acl cluster kafka-cluster: allow User:pay idempotent_write
    acl transactional_id pay. (prefixed): allow User:pay all
    user pay
    user pay-ci
    acl group pay.a: deny User:intern all
    quota user pay, client-id any
    quota client-id pay.app
    topic ledger
    topic pay.in
    ");
    assert_eq!(changes(&[("rest", NOTHING)], "resource=pay.* resource=ledger user=pay user=pay-*"), deleted);
    assert_eq!(changes(&[("rest", NOTHING)], "cluster").len(), 27);
}

#[test]
fn pruning_needs_a_scope() {
    let error = merge(&[("f", NOTHING)], "").unwrap_err();
    assert!(error.starts_with("--prune needs a scope, and f has none. If other files declare it"), "{error}");
    assert!(merge(&[("f", PAYMENTS)], "").unwrap_err().starts_with("f has no section; "));
}

#[test]
fn the_scope_of_the_command_limits_those_of_the_files() {
    let files = [("scope", SHIPPING), ("topics", "topics: []")];
    for wider in ["cluster", "resource=s* resource=pay.* user=ship*"] {
        assert_eq!(changes(&files, wider), ["topic ship.out"]);
    }
    for narrower in ["resource=ship.*", "resource=ship. user=ship", "resource=ship.o* user=ship"] {
        assert!(merge(&files, narrower).unwrap_err().starts_with("scope:1: scope: it is wider than --scope"));
    }
    assert!(merge(&[("f", "scope: cluster\ntopics: []")], "resource=a*").is_err());
    for invalid in ["", "pay.*", "resource=", "resource=*", "user=User:*", "user=a*b", "cluster=x"] {
        assert!(invalid.parse::<ScopePart>().is_err(), "{invalid}");
    }
}

#[test]
fn each_team_prunes_only_the_sections_that_it_has() {
    let files = [
        ("pay/a/topics", "topics: [{name: ledger}]"),
        ("pay/scope", PAYMENTS),
        ("ship/scope", SHIPPING),
        ("ship/users", "users: []"),
    ];
    assert_eq!(changes(&files, ""), ["user ship", "topic pay.in"]);
    let one_file = format!("{PAYMENTS}topics: [{{name: ledger}}]\n---\n{SHIPPING}users: []\n---\n");
    assert_eq!(changes(&[("all", &one_file)], ""), ["user ship", "topic pay.in"]);
    let with_platform = [&files[..], &[("platform/all", "scope: cluster\ngroups: []")]].concat();
    assert_eq!(
        changes(&with_platform, ""),
        ["group pay.jobs", "group ship.jobs", "user ship", "topic pay.in"]
    );
}

#[test]
fn conflicts_name_both_places() {
    let grant = "acls: [{principal: pay, operations: read, resource_type: topic, name: ship.out}]";
    let twice = [
        "topics: [{name: a}]",
        "schemas: [{subject: a, format: avro, schema: int}]",
        "users: [a]",
        grant,
        "quotas: [{user: a, producer_byte_rate: 1}]",
        "groups: [{name: a}]",
    ];
    let mut errors: Vec<_> = twice
        .iter()
        .map(|it| merge(&[("a", it), ("b", &format!("\n{it}"))], "cluster").unwrap_err())
        .collect();
    for files in [
        &[("a", "cluster_id: x\nusers: []"), ("b", "\ncluster_id: y")][..],
        &[("a/scope", PAYMENTS), ("b/scope", "\nscope: {resources: [pa, pay.eu.*]}")],
        &[("a/scope", PAYMENTS), ("b/scope", "scope: {users: p*}")],
        &[("a/scope", PAYMENTS), ("b/scope", SHIPPING), ("c/topics", "topics: []")],
        &[("a/scope", PAYMENTS), ("b/scope", SHIPPING), ("a/topics", "topics: [{name: ship.in}]")],
        &[("scope", PAYMENTS), ("acls", grant)],
    ] {
        errors.push(merge(files, "").unwrap_err());
    }
    insta::assert_snapshot!(errors.join("\n"), @r#"
    b:2: topics[0].name: topic a is also declared at a:1; remove one
    b:2: schemas[0]: subject a is also declared at a:1; put all its versions into one document
    b:2: users[0]: user a is also declared at a:1; remove one
    b:2: acls[0].operations: the ACL entry "topic ship.out: allow User:pay read" is also declared at a:1; remove one
    b:2: quotas[0]: the quota for user a is also declared at a:1; remove one
    b:2: groups[0].name: group a is also declared at a:1; remove one
    b:2: cluster_id: it is y, but x at a:1; keep one
    b/scope:2: scope: pay.eu.* overlaps pay.* in the scope of a/scope:1; narrow one of them, or make the scopes equal
    a/scope:1: scope: pay overlaps p* in the scope of b/scope:1; narrow one of them, or make the scopes equal
    c/topics:1: the scope is unclear, because those of a/scope:1 and b/scope:1 differ; declare one in this document, or in its directory
    a/topics:1: topics[0].name: topic ship.in is outside the scope of a/scope:1; move it to the files of its owner, or widen the scope
    acls:1: acls[0].operations: the ACL entry "topic ship.out: allow User:pay read" is outside the scope of scope:1; move it to the files of its resource's owner, or widen the scope
    "#);
    let colliding =
        merge(&[("a", "topics: [{name: x.y}]"), ("b", "topics: [{name: x_y}]")], "cluster").unwrap();
    let blockers = Plan::new(&colliding, &file(NOTHING).state).blockers;
    assert!(
        blockers[0].starts_with("b:1: topics[0].name: topic x_y collides with x.y at a:1,"),
        "{blockers:?}"
    );
}

#[test]
fn a_schema_follows_its_reference_in_a_later_file() {
    let user = "schemas: [{subject: a, format: avro, schema: x, references: [{name: n, subject: b}]}]";
    let desired = merge(&[("a", user), ("b", "schemas: [{subject: b, format: avro, schema: y}]")], "cluster");
    let desired = desired.unwrap();
    assert!(desired.state.schemas.iter().flatten().map(|it| it.schema.as_str()).eq(["y", "x"]));
    assert_eq!(desired.at_schema(0, "why"), "b:1: schemas[0]: why");
}

#[test]
fn the_export_of_a_scope_prunes_nothing() {
    let found = file(CLUSTER).state;
    for parts in ["cluster", "resource=pay.* resource=ledger user=pay", "user=ship"] {
        let (scope, mut state) = (scope(parts).unwrap(), found.clone());
        state.retain(|object| scope.covers(object));
        for format in [Yaml, Toml] {
            let text = export::render(&export::document(&state, Some(&scope)), format);
            let documents = Document::parse_all("f", Path::new("."), text.as_bytes(), format).unwrap();
            assert_eq!(documents[0].scope.as_ref().unwrap().0, scope);
            let desired = Desired::merge(documents, &Options { prune: true, ..Options::default() }).unwrap();
            assert!(Plan::new(&desired, &found).is_empty(), "{text}");
        }
    }
}

#[test]
fn ten_thousand_teams_are_planned_at_once() {
    let teams = 0..10_000;
    let wanted =
        teams.clone().map(|n| format!("scope: {{resources: t{n}.*}}\ntopics: [{{name: t{n}.a}}]\n---\n"));
    let mut found = file(NOTHING).state;
    let names = teams.flat_map(|n| [format!("t{n}.a"), format!("t{n}.b"), format!("t{n}")]);
    found.topics = Some(names.map(|name| (name, super::Topic::default())).collect());
    let plan = Plan::new(&merge(&[("all", &wanted.collect::<String>())], "").unwrap(), &found);
    assert_eq!(plan.changes.len(), 10_000);
}
