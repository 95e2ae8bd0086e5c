//! `chronikctl`: the command-line tool for inspecting and managing a Chronik cluster.

use std::process::ExitCode;

use chronik_config::Environment;
use chronik_ctl::{complete_if_requested, run};

/// Pages of records take many small allocations, and large ones that the system's allocator would map each time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The commit that this program was built from.
const COMMIT: &str = match option_env!("CHRONIK_BUILD_COMMIT") {
    Some(commit) => commit,
    None => {
        git_version::git_version!(args = ["--always", "--abbrev=40", "--exclude=*"], fallback = "unknown")
    }
};

fn main() -> ExitCode {
    let environment = Environment::of_process();
    // If a shell is completing a line, this prints the candidates and ends the process.
    complete_if_requested();
    run(std::env::args_os().collect(), environment, COMMIT)
}
