//! `chronik-check`: reads a history and reports the violated guarantees. It only reads and prints; the checks
//! are in the library.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use chronik_checker::{check, transactions};
use clap::Parser;
use serde::de::DeserializeOwned;

const HELP_END: &str = r#"The history has one JSON object a line, in any order. Times are microseconds on one clock:

  {"client": "p1", "began": 120, "ended": 340, "did": "produce", "topic": "t", "partition": 0, "values": [1, 2], "offset": 7}
  {"client": "c1", "began": 400, "ended": 410, "did": "fetch", "topic": "t", "partition": 0, "position": 7, "records": [[7, 1], [8, 2]]}
  {"client": "p1", "began": 500, "outcome": "unknown", "did": "produce", "topic": "t", "partition": 0, "values": [3]}

crates/checker/src/history.rs has all that a line can say. With --transactions, transactions/history.rs there has:

    {"did": "transaction", "producer": "p1", "id": 1, "writes": [["t-0", 1]], "offsets": [["g/s-0", 5]], "outcome": "committed"}
    {"did": "final_log", "partition": "t-0", "records": [[0, 1]]}
    {"did": "final_offset", "cursor": "g/s-0", "offset": 5}

Examples:
  chronik-check history.jsonl
  zcat history.jsonl.gz | chronik-check

Exit codes: 0 no promise was broken, 1 one was, 2 the history cannot be read or is empty"#;

/// Judge by the history of what clients did and saw whether a Kafka cluster kept its promises.
#[derive(Parser)]
#[command(name = "chronik-check", version, after_help = HELP_END)]
struct Cli {
    /// The history. Without it, standard input is read.
    file: Option<PathBuf>,
    /// The history is one of transactions.
    #[arg(long)]
    transactions: bool,
}

fn main() -> ExitCode {
    let (text, clean) = match judge(&Cli::parse()) {
        Ok(judged) => judged,
        Err(problem) => {
            eprintln!("error: {problem}");
            return ExitCode::from(2);
        }
    };
    let (verdict, code) = if clean {
        ("No promise was broken.", ExitCode::SUCCESS)
    } else {
        ("Promises were broken.", ExitCode::FAILURE)
    };
    // The exit code is still returned if the output is closed early.
    let _ = writeln!(io::stdout(), "{text}{verdict}");
    code
}

/// Returns the report as text, and whether all guarantees held.
fn judge(cli: &Cli) -> Result<(String, bool), String> {
    if cli.transactions {
        let report = transactions::check(&read(cli.file.as_deref())?);
        return Ok((report.to_string(), report.is_clean()));
    }
    let history = read(cli.file.as_deref())?;
    let report = check(&history);
    Ok((report.display(&history).to_string(), report.is_clean()))
}

fn read<T: DeserializeOwned>(file: Option<&Path>) -> Result<Vec<T>, String> {
    let history = match file {
        Some(file) => {
            let opened = File::open(file).map_err(|e| format!("cannot open {}: {e}", file.display()))?;
            parse(BufReader::new(opened))
        }
        None => parse(io::stdin().lock()),
    }?;
    if history.is_empty() {
        return Err("the history is empty, so there is nothing to check".to_owned());
    }
    Ok(history)
}

fn parse<T: DeserializeOwned>(input: impl BufRead) -> Result<Vec<T>, String> {
    let operation = |(index, line): (usize, io::Result<String>)| {
        let line = line.map_err(|e| format!("cannot read the history: {e}"))?;
        serde_json::from_str(&line).map_err(|e| format!("line {} is not an operation: {e}", index + 1))
    };
    input.lines().enumerate().map(operation).collect()
}

#[cfg(test)]
mod tests {
    use chronik_checker::history::Operation;

    use super::*;

    #[test]
    fn the_examples_in_the_help_are_a_history() {
        let examples: Vec<&str> = HELP_END.lines().filter(|line| line.starts_with("  {")).collect();
        assert_eq!(parse::<Operation>(examples.join("\n").as_bytes()).unwrap().len(), 3);
        let examples: Vec<&str> = HELP_END.lines().filter(|line| line.starts_with("    {")).collect();
        let report = transactions::check(&parse(examples.join("\n").as_bytes()).unwrap());
        assert!(report.is_clean() && report.figures.committed == 1, "{report}");
    }

    #[test]
    fn a_line_that_is_no_operation_is_named() {
        let problem = parse::<Operation>("{\"client\": \"a\", \"began\": 1, \"did\": \"sleep\"}".as_bytes())
            .unwrap_err();
        assert!(problem.starts_with("line 1 is not an operation: unknown variant `sleep`"), "{problem}");
    }
}
