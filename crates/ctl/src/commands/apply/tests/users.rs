//! The passwords of new users, and the rights of deleted ones.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{AclEntry, UserDeletion};
use chronik_config::Environment;

use super::super::plan::Plan;
use super::super::state::Section;
use super::super::{deleted_users, passwords, render};
use super::{EMPTY, file, whole};

fn read(wanted: &str, found: &str, may_be_shown: bool) -> (Plan, BTreeMap<String, String>) {
    let environment =
        Environment::from_iter([("SET", " s3cret \r\n"), ("BLANK", "\n"), ("LATIN", "p\u{fffd}")]);
    let desired = file(wanted);
    let mut plan = Plan::new(&desired, &file(found).state);
    let passwords = passwords::read(&mut plan, &desired, &environment, may_be_shown);
    (plan, passwords)
}

#[test]
fn passwords_are_read_for_new_users_and_never_shown() {
    let secret = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&secret, "\u{feff}hunter2\r\n").unwrap();
    let wanted = format!(
        "users: [{{name: a, password_env: SET}}, {{name: b, password_file: '{}'}}, {{name: c, password_env: UNSET}}, d]",
        secret.path().display()
    );
    let (plan, passwords) = read(&wanted, "users: [c, d]", false);
    assert!(plan.blockers.is_empty());
    assert_eq!(passwords, [("a".into(), " s3cret ".into()), ("b".into(), "hunter2".into())].into());
    let shown = render::plan(&plan, None) + &serde_json::to_string(&plan).unwrap();
    assert!(shown.starts_with("+ user a\n    password_env: SET\n+ user b\n    password_file: "), "{shown}");
    assert!(!shown.contains("s3cret") && !shown.contains("hunter2"));
}

#[test]
fn a_new_user_without_a_usable_password_blocks_the_plan() {
    for (source, problem) in [
        ("password_env: UNSET", "the variable UNSET is empty or not set"),
        ("password_env: BLANK", "the variable BLANK is empty or not set"),
        ("password_env: LATIN", "the variable LATIN is not UTF-8 text"),
        ("password_file: /dev/null", "/dev/null is empty"),
        ("password_file: absent", "./absent cannot be read"),
    ] {
        let blockers = read(&format!("users: [{{name: a, {source}}}]"), EMPTY, true).0.blockers;
        let expected = format!("f:1: users[0]: the new user a has no password: {problem}");
        assert!(blockers[0].starts_with(&expected), "{blockers:?}");
    }
    assert!(read("users: [{name: a}]", EMPTY, false).0.blockers[0].ends_with("or pass --show-passwords"));
    assert!(read("users: [a]", EMPTY, true).0.blockers.is_empty());
}

fn acl(permission: &str, topic: &str) -> String {
    format!(
        "{{principal: old, permission: {permission}, operations: all, resource_type: topic, name: {topic}}}"
    )
}

#[test]
fn a_user_is_not_deleted_while_the_files_allow_it_something() {
    let blockers = |permission, only| {
        let desired = whole(&format!("users: []\nacls: [{}]", acl(permission, "a")), true, only);
        let mut plan = Plan::new(&desired, &file("users: [old]\nacls: []").state);
        deleted_users::add_effects(&mut plan, &desired, BTreeMap::new());
        plan.blockers
    };
    for only in [&[][..], &[Section::Users]] {
        assert!(
            blockers("allow", only)[0].starts_with("f:2: acls[0].operations: this entry allows user old,")
        );
    }
    assert!(blockers("deny", &[]).is_empty());
}

#[test]
fn the_plan_shows_the_entries_that_end_with_a_user_in_other_scopes() {
    let both = |permission| format!("acls: [{}, {}]", acl(permission, "own"), acl(permission, "foreign"));
    let entries =
        |permission| file(&both(permission)).state.acls.into_iter().flatten().map(AclEntry::from).collect();
    let effects = UserDeletion {
        deleted_acls: entries("allow"),
        created_acls: entries("deny"),
        has_grant: true,
        ..UserDeletion::default()
    };
    let text = "scope: {resources: own, users: [old, older]}\nusers: []\nacls: []";
    let desired = whole(text, true, &[]);
    let mut plan = Plan::new(&desired, &file(&format!("users: [old, older]\n{}", both("allow"))).state);
    let previews = [("old".into(), Ok(effects)), ("older".into(), Err("no node responds".into()))];
    deleted_users::add_effects(&mut plan, &desired, previews.into());
    insta::assert_snapshot!(render::plan(&plan, None), @"
    - acl topic own: allow User:old all
    - user old
        deletes acl: topic foreign: allow User:old all
        creates acl: topic foreign: deny User:old all
    - user older

    Plan: 0 to create, 0 to alter, 3 to delete.

    Warning: a rule under [[oidc.grants]] can still let people act as user old; remove the rule from the nodes' files, or the people at the provider

    Warning: the keys and ACL entries that end with user older are unknown: no node responds
    ");
}
