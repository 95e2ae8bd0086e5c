//! No crate has a task-local variable. A spawned task loses such a value, and the compiler does not notice.

use std::fs;
use std::path::Path;

use super::vocabulary::rust_files;

#[test]
fn no_crate_has_a_task_local_variable() {
    let crates = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()).unwrap();
    let mut files: Vec<_> = crates.flat_map(|entry| rust_files(entry.unwrap().path().join("src"))).collect();
    assert!(files.iter().any(|path| path.ends_with("node/src/base/caller.rs")), "the sources were not found");
    files.retain(|path| fs::read_to_string(path).unwrap().contains("task_local!"));
    assert!(files.is_empty(), "{files:?}: pass the value as a parameter, like `Caller` and `Consequences`");
}
