//! The files of this crate have no import cycle, and each layer imports only those below it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// The modules that each module imports, by paths such as `crate::support::table`.
type Graph = BTreeMap<String, BTreeSet<String>>;

/// Returns each module at or below `path` with its code, without comments and tests.
fn sources(path: &Path, module: &str) -> Vec<(String, String)> {
    if path.is_file() {
        let text = fs::read_to_string(path).unwrap();
        let lines = text.lines().take_while(|line| !line.ends_with("mod tests {"));
        let code: Vec<_> = lines.filter(|line| !line.trim_start().starts_with("//")).collect();
        return vec![(module.to_owned(), code.join("\n"))];
    }
    let children = fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path());
    children
        .flat_map(|child| match child.file_stem().unwrap().to_str().unwrap() {
            "main" | "snapshots" | "tests" => Vec::new(),
            "lib" | "mod" => sources(&child, module),
            name => sources(&child, &format!("{module}::{name}")),
        })
        .collect()
}

/// Returns the paths in some code; `a::{b, c}` gives `a::b` and `a::c`.
fn paths(code: &str) -> Vec<String> {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_' && c != ':';
    let (mut paths, mut prefixes) = (Vec::new(), Vec::<String>::new());
    for token in code.split_inclusive(is_separator) {
        let word = token.trim_end_matches(is_separator);
        let path = prefixes.last().cloned().unwrap_or_default() + word;
        if token.ends_with("::{") {
            prefixes.push(path);
        } else if !word.is_empty() && path.contains("::") {
            paths.push(path);
        }
        if token.ends_with('}') {
            prefixes.pop();
        }
    }
    paths
}

fn graph(sources: &BTreeMap<String, String>) -> Graph {
    let resolve = |module: &str, path: &str| {
        let mut target = module.to_owned();
        for segment in path.split("::").filter(|segment| *segment != "self") {
            let next = match segment {
                "crate" => segment.to_owned(),
                "super" => target.rsplit_once("::").unwrap().0.to_owned(),
                _ => format!("{target}::{segment}"),
            };
            if !sources.contains_key(&next) {
                break;
            }
            target = next;
        }
        (target != module).then_some(target)
    };
    let imports = |module: &str, code: &str| -> BTreeSet<_> {
        paths(code).iter().filter_map(|path| resolve(module, path)).collect()
    };
    sources.iter().map(|(module, code)| (module.clone(), imports(module, code))).collect()
}

/// Returns the modules on or between cycles.
fn cyclic(mut graph: Graph) -> Vec<String> {
    let is_end = |graph: &Graph, module: &str| {
        graph[module].iter().all(|import| !graph.contains_key(import))
            || graph.values().all(|imports| !imports.contains(module))
    };
    while let Some(module) = graph.keys().find(|module| is_end(&graph, module)).cloned() {
        graph.remove(&module);
    }
    graph.into_keys().collect()
}

fn this_crate() -> Graph {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let graph = graph(&sources(&src, "crate").into_iter().collect());
    assert!(graph["crate::cli"].contains("crate::commands::topic"), "imports were not found: {graph:?}");
    graph
}

#[test]
fn no_file_is_in_an_import_cycle() {
    let modules = cyclic(this_crate());
    assert!(modules.is_empty(), "move what these modules share into a module of its own: {modules:#?}");
}

#[test]
fn no_module_imports_a_higher_layer() {
    let layers = [Some("support"), Some("commands"), Some("cli"), None];
    let layer = |module: &str| {
        let position = layers.iter().position(|layer| *layer == module.split("::").nth(1));
        position.unwrap_or_else(|| panic!("{module} belongs in `commands` or `support`"))
    };
    for (module, imports) in this_crate() {
        for import in imports {
            assert!(layer(&import) <= layer(&module), "{module} must not import {import}");
        }
    }
}

#[test]
fn a_cycle_is_detected_however_the_import_is_written() {
    for (child, modules) in [
        ("use super::Args;", 2),
        ("use super::*;", 2),
        ("use crate::{b, a::{self, Args}};", 2),
        ("fn f() { crate::a::run() }", 2),
        ("use super::super::b::Args;", 0),
    ] {
        let sources =
            [("crate", ""), ("crate::a", "child::run()"), ("crate::a::child", child), ("crate::b", "")];
        let sources = sources.map(|(module, code)| (module.to_owned(), code.to_owned()));
        assert_eq!(cyclic(graph(&sources.into())).len(), modules, "{child}");
    }
}
