//! `chronikctl`: the command-line tool for inspecting and managing a Chronik cluster.

use std::process::ExitCode;

use chronik_common::config::Environment;
use chronik_ctl::{complete_if_requested, run};

fn main() -> ExitCode {
    let environment = Environment::of_process();
    // If a shell is completing a line, this prints the candidates and ends the process.
    complete_if_requested();
    run(std::env::args_os().collect(), environment, "unknown")
}
