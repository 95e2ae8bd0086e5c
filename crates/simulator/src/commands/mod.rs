//! The rule for every command of an operator: **exit code 0 means that the result is complete**.
//!
//! Clients reach a node's services only through [`Commands`] and [`Queries`]. The [`table`] declares each command with
//! the responses for which `chronikctl` exits with 0, and with a check of its result. [`run`] applies the rule to it.
//! A check sees the cluster at the time of the response. The workloads compare the records with their models later.

mod checks;
mod table;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Debug;

use chronik_admin_types::Problem;
use chronik_broker::Node;

use crate::system;
pub use table::{Commands, Queries};

/// Whether the result of a command is complete; `None` if the cluster cannot tell now.
type Verdict = Option<bool>;

/// The object that a command changes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Cluster,
    Node(i32),
    Topic(String),
    Group(String),
    Link(String),
    /// A subject of the schema registry.
    Schemas(String),
}

/// The commands on one subject.
#[derive(Default)]
struct Counts {
    begun: u64,
    running: u64,
}

thread_local! {
    static COMMANDS: RefCell<BTreeMap<Subject, Counts>> = RefCell::default();
    static FINDINGS: RefCell<Vec<String>> = RefCell::default();
}

/// A command that runs. It ends with its check, or with its node.
struct Running {
    subject: Subject,
    /// Its place among the commands on its subject; `None` if an earlier one was still running.
    number: Option<u64>,
}

impl Running {
    fn begin(subject: Subject) -> Self {
        let number = COMMANDS.with_borrow_mut(|all| {
            let counts = all.entry(subject.clone()).or_default();
            (counts.begun, counts.running) = (counts.begun + 1, counts.running + 1);
            (counts.running == 1).then_some(counts.begun)
        });
        Self { subject, number }
    }

    /// Whether no other command can have changed its result.
    fn is_alone(&self) -> bool {
        COMMANDS.with_borrow(|all| self.number == Some(all[&self.subject].begun))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        COMMANDS.with_borrow_mut(|all| {
            all.entry(self.subject.clone()).and_modify(|counts| counts.running -= 1);
        });
    }
}

/// Runs a command, and records a finding if it succeeds with an incomplete result. `catch_up` returns whether the
/// responding node has the latest metadata.
#[expect(clippy::result_large_err, reason = "it passes on the result of the admin API")]
async fn run<T: Clone + Debug, V: Future<Output = Verdict>, C: Future<Output = bool>>(
    (name, subject): (&str, Subject),
    command: impl Future<Output = Result<T, Problem>>,
    succeeds: impl FnOnce(&T) -> bool,
    is_complete: impl Fn(T) -> V,
    catch_up: impl FnOnce() -> C,
) -> Result<T, Problem> {
    let running = Running::begin(subject);
    let response = command.await?;
    if succeeds(&response)
        && is_complete(response.clone()).await == Some(false)
        && catch_up().await
        && is_complete(response.clone()).await == Some(false)
        && running.is_alone()
    {
        let (at, subject) = (system::now(), &running.subject);
        let finding =
            format!("At {at:?}, {name} of {subject:?} succeeds with an incomplete result: {response:?}.");
        FINDINGS.with_borrow_mut(|all| all.push(finding));
    }
    Ok(response)
}

async fn catch_up(node: &Node) -> bool {
    node.context.read_index.clone().confirm().await
}

/// The commands that have broken the rule so far, in whole sentences.
pub fn false_successes() -> Vec<String> {
    FINDINGS.take()
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::path::Path;

    use futures::FutureExt;

    use super::*;

    fn breaks_rule(succeeds: bool, verdict: Verdict) -> bool {
        let command = run(
            ("drain", Subject::Node(1)),
            ready(Ok(())),
            |()| succeeds,
            |()| ready(verdict),
            || ready(true),
        );
        assert!(command.now_or_never().is_some());
        !false_successes().is_empty()
    }

    #[test]
    fn only_a_success_with_an_incomplete_result_breaks_the_rule() {
        assert!(breaks_rule(true, Some(false)));
        assert!(
            !breaks_rule(true, Some(true)) && !breaks_rule(true, None) && !breaks_rule(false, Some(false))
        );
    }

    #[test]
    fn a_concurrent_command_excuses_only_those_on_its_subject() {
        let (same, _other) = (Running::begin(Subject::Node(1)), Running::begin(Subject::Node(2)));
        assert!(!breaks_rule(true, Some(false)));
        assert!(!same.is_alone());
        drop(same);
        assert!(breaks_rule(true, Some(false)));
    }

    #[test]
    fn no_client_bypasses_the_table() {
        const SERVICES: [&str; 10] = [
            "access",
            "archive",
            "consumer_groups",
            "links",
            "placement",
            "record_access",
            "registry",
            "topic_changes",
            "transactions",
            "undo",
        ];
        let mut paths = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("src")];
        while let Some(path) = paths.pop() {
            if !path.is_dir() {
                let code: String = std::fs::read_to_string(&path).unwrap().split_whitespace().collect();
                let calls = SERVICES.map(|service| format!("node.{service}."));
                for used in
                    calls.iter().map(String::as_str).chain(["chronik_operations::", "chronik_maintenance::"])
                {
                    assert!(!code.contains(used), "{path:?} uses {used}; see commands/table.rs");
                }
            } else if !path.ends_with("commands") {
                paths.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
            }
        }
    }
}
