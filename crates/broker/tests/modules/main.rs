//! The modules of a node's crates and of Raft import only lower layers, Raft's core is pure, and the services know nothing
//! of HTTP.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking, in its helpers too")]

mod failures;
mod task_locals;
mod vocabulary;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

fn sources(of: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name(of).join("src")
}

/// Returns the code at `path`, without comments and tests. Paths from the root of the crate begin with `crate::`.
fn code(path: &Path) -> String {
    if path.file_name().unwrap().to_string_lossy().starts_with("test") || path.ends_with("core/model") {
        return String::new();
    }
    if path.is_dir() {
        return fs::read_dir(path).unwrap().map(|entry| code(&entry.unwrap().path())).collect();
    }
    let text = fs::read_to_string(path).unwrap();
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let code: String = code.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let depth = path.iter().rev().take_while(|part| *part != "src").filter(|part| *part != "mod.rs").count();
    code.replace(&"super::".repeat(depth), "crate::")
}

/// Returns the names that follow `prefix`, in lower case so that `Node` stands for its module.
fn imports(code: &str, prefix: &str) -> BTreeSet<String> {
    let paths = code.split(prefix).skip(1).flat_map(|rest| match rest.strip_prefix('{') {
        Some(list) => list.split(';').next().unwrap().split(',').collect(),
        None => vec![rest],
    });
    let first_name = |path: &str| {
        path.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap().to_lowercase()
    };
    paths.map(first_name).collect()
}

/// Returns the imports of each module in a directory, whose path from the root of the crate is `prefix`.
fn modules(directory: &Path, prefix: &str) -> BTreeMap<String, BTreeSet<String>> {
    let mut modules: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        modules.entry(name).or_default().extend(imports(&code(&path), prefix));
    }
    modules
}

/// Asserts that each top-level module of a crate imports only itself and the modules before it.
fn assert_layers(of: &str, layers: &[&str]) {
    let mut modules = modules(&sources(of), "crate::");
    modules.retain(|name, _| !["lib", "bin"].contains(&name.as_str()) && !name.starts_with("test"));
    assert!(
        modules.values().any(|imports| imports.contains(layers[0])),
        "imports were not found: {modules:?}"
    );
    for (name, imports) in &modules {
        let layer = layers.iter().position(|layer| layer == name);
        let allowed = &layers[..layer.map_or(0, |layer| layer + 1)];
        assert!(!allowed.is_empty(), "`{name}` is in no layer");
        // This also rejects the re-exports of `lib.rs`, which would hide their layer.
        let others: Vec<_> = imports.iter().filter(|import| !allowed.contains(&import.as_str())).collect();
        assert!(others.is_empty(), "`{name}` imports {others:?}, but may import only {allowed:?}");
    }
}

#[test]
fn the_modules_of_raft_import_only_lower_layers() {
    assert_layers(
        "raft",
        &[
            "types",
            "timing",
            "runtimes",
            "wire",
            "codec",
            "transport",
            "storage",
            "core",
            "replica",
            "groups",
        ],
    );
}

#[test]
fn the_modules_of_a_node_import_only_lower_layers() {
    assert_layers("node", &["base", "data", "coordinators"]);
    assert_layers(
        "operations",
        &["benchmark", "changes", "reattach", "placement", "status", "services", "timelines"],
    );
    assert_layers("broker", &["node", "api", "startup"]);
}

#[test]
fn the_core_of_raft_has_no_clock_task_lock_or_storage() {
    let core = code(&sources("raft").join("core"));
    for impure in
        ["::now()", ".elapsed()", "async ", "spawn(", "Mutex", "RwLock", "openraft::", "crate::storage"]
    {
        assert!(!core.contains(impure), "`{impure}` belongs in `replica` or `groups`");
    }
}

#[test]
fn the_modules_of_a_layer_have_no_import_cycle() {
    let imports_no_other = |modules: &BTreeMap<String, BTreeSet<String>>| {
        let is_leaf = |name: &&String| {
            modules[*name].iter().all(|other| other == *name || !modules.contains_key(other))
        };
        modules.keys().find(is_leaf).cloned()
    };
    for (of, layer) in
        [("node", "base"), ("node", "data"), ("node", "coordinators"), ("operations", "changes")]
    {
        let mut modules = modules(&sources(of).join(layer), &format!("crate::{layer}::"));
        assert!(modules.values().any(|imports| !imports.is_empty()), "imports were not found: {modules:?}");
        while let Some(name) = imports_no_other(&modules) {
            modules.remove(&name);
        }
        assert!(modules.is_empty(), "these modules are in a cycle or import one: {modules:#?}");
    }
}

#[test]
fn of_the_crates_of_a_node_only_the_admin_api_names_the_http_problem_type() {
    let names_problem = |name: &&str| {
        code(&sources(name)).split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == "Problem")
    };
    let server = ["node", "backup", "links", "maintenance", "operations", "admin", "broker"];
    let found: Vec<_> = server.into_iter().filter(names_problem).collect();
    assert_eq!(found, ["admin"], "a service returns `ServiceError`, which `admin` maps to `Problem`");
}
