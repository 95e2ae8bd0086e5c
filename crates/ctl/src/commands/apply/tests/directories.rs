//! Directories, and the mistakes that they can hold.

use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::net::UnixListener;

use tempfile::TempDir;

use super::super::desired::{Desired, Options};
use super::super::sources;

fn tree(files: &[(&str, &str)]) -> TempDir {
    let root = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = root.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    root
}

/// Returns the users in these paths, separated by spaces.
fn users(root: &TempDir, paths: &[&str], prune: bool) -> Result<String, String> {
    let paths: Vec<_> = paths.iter().map(|path| root.path().join(path)).collect();
    let desired = sources::read(&paths, None, prune).and_then(|all| Desired::merge(all, &Options::default()));
    let desired = desired.map_err(|error| error.replace(&format!("{}/", root.path().display()), ""))?;
    Ok(Vec::from_iter(desired.state.users.unwrap()).join(" "))
}

#[test]
fn a_directory_is_read_to_any_depth_without_hidden_and_other_files() {
    let root = tree(&[
        ("t/a.yaml", "\u{feff}users: [a]\r\n---\r\nusers: [b]\r\n"),
        ("t/C.YML", "users: [c]"),
        ("t/x/y.yaml/D.TOML", "users = ['d']"),
        ("t/e.json", r#"{"users": ["e"]}"#),
        ("t/.hidden.yaml", "users: [hidden]"),
        ("t/.git/config.yaml", "["),
        ("t/a.yaml.orig", "["),
        ("t/README.md", "["),
    ]);
    symlink("nowhere", root.path().join("t/.#a.yaml")).unwrap();
    assert_eq!(users(&root, &["t"], true).unwrap(), "a b c d e");
    assert_eq!(users(&root, &["t/.hidden.yaml"], true).unwrap(), "hidden");
}

#[test]
fn a_file_is_read_once_under_all_its_names() {
    let root = tree(&[("t/sub/a.yaml", "users: [a]"), ("u/b.yaml", "users: [b]")]);
    for (target, link) in [("sub/a.yaml", "t/link.yaml"), ("../u", "t/u"), ("../t", "u/t")] {
        symlink(target, root.path().join(link)).unwrap();
    }
    fs::hard_link(root.path().join("u/b.yaml"), root.path().join("t/b.yaml")).unwrap();
    assert_eq!(
        users(&root, &["t/sub/a.yaml", "t", "./t/", "t/sub", "t/sub/../b.yaml"], true).unwrap(),
        "a b"
    );
}

#[test]
fn json_files_are_documents_unless_they_are_schemas_or_passwords() {
    let listed = "schemas: [{subject: s, file: s.json}]\nusers: [{name: a, password_file: p.json}]";
    let root = tree(&[("t/z.yaml", listed), ("t/s.json", r#"{"type": "object"}"#), ("t/p.json", "secret")]);
    assert_eq!(users(&root, &["t"], true).unwrap(), "a");
    fs::write(root.path().join("t/cut.json"), r#"{"users": ["b""#).unwrap();
    assert!(users(&root, &["t"], true).unwrap_err().starts_with("t/cut.json:"));
}

#[test]
fn whatever_cannot_be_read_is_an_error() {
    let root = tree(&[("t/a.yaml", "users: [a]"), ("none/README.md", ""), ("none/.a.yaml", "users: []")]);
    let (path, error) = (|name| root.path().join(name), |name| users(&root, &[name], true).unwrap_err());
    assert_eq!(error("none"), "none has no YAML, TOML or JSON file; check --file");
    assert!(users(&root, &["t", "none"], false).is_err());
    assert!(error("absent").starts_with("absent cannot be read: "));
    for (target, problem) in [
        ("nowhere", "cannot be read: "),
        ("link", "cannot be read: "),
        (".", "is a link to a directory that contains it"),
        ("..", "is a link to a directory that contains it"),
    ] {
        symlink(target, path("t/link")).unwrap();
        assert!(error("t").starts_with(&format!("t/link {problem}")), "{target}: {}", error("t"));
        fs::remove_file(path("t/link")).unwrap();
    }
    for text in ["", "# topics: []\n---\n"] {
        fs::write(path("t/b.yaml"), text).unwrap();
        assert!(error("t").starts_with("t/b.yaml:1: the file manages nothing"));
    }
    fs::remove_file(path("t/b.yaml")).unwrap();
    drop(UnixListener::bind(path("t/b.yaml")).unwrap());
    assert_eq!(error("t"), "t/b.yaml is not a regular file; remove it");
}

#[test]
fn an_empty_subdirectory_prevents_pruning() {
    let root = tree(&[("t/a.yaml", "users: [a]"), ("t/kept/.gitkeep", "")]);
    assert!(users(&root, &["t"], true).is_ok());
    fs::create_dir(root.path().join("t/module")).unwrap();
    assert!(users(&root, &["t"], false).is_ok());
    assert!(
        users(&root, &["t"], true).unwrap_err().starts_with("t/module is empty, so files may be missing")
    );
}

#[test]
fn the_size_limit_applies_to_all_files_together() {
    let root = tree(&[("t/a.yaml", "users: [a]")]);
    fs::File::create(root.path().join("t/b.yaml")).unwrap().set_len((64 << 20) - 9).unwrap();
    assert_eq!(users(&root, &["t"], true).unwrap_err(), "the input exceeds 64 MiB at t/b.yaml; check --file");
}
