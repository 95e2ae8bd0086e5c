//! No failure becomes an empty result, and the server's loops pause through `Backoff`.
//!
//! The checks read text as rustfmt lays it out. They know no types, so they find only the usual spellings.

use std::fs;

use super::sources;
use super::vocabulary::rust_files;

const SERVER: &str = "admin archive backup broker cluster coordinator history kafka link links maintenance metadata \
                      node operations partition raft status";

/// A module, and the reason for one occurrence in it.
type Exception = (&'static str, &'static str);

const EMPTY_RESULTS: &[Exception] = &[
    ("admin/idempotency", "the body is in memory, so reading it cannot fail"),
    ("broker/startup/admin_key", "an unreadable key file is written again"),
    ("broker/startup/check", "a name without an address gets a warning"),
    ("broker/startup/peer_states", "without DNS, the other addresses may still be right"),
    ("broker/startup/progress", "`None` means that the node does not wait for others"),
    ("cluster/announcer", "without DNS, the other addresses may still be right"),
    ("cluster/announcer", "the announcement is repeated"),
    (
        "cluster/direct_upgrade",
        "lists the old nodes that respond; the upgrade may continue without a missing one",
    ),
    ("cluster/joining/mod", "without DNS, the other addresses may still be right"),
    ("cluster/joining/snapshots", "the node keeps waiting for a peer that has not responded"),
    ("coordinator/service/confirmation", "lists the confirmed partitions, and a failure confirms none"),
    ("coordinator/service/group_deletion", "lists the groups that are certainly absent"),
    ("coordinator/service/shares", "the next poll covers the partition"),
    ("ctl/commands/doctor/mod", "`None` is a port that accepts connections"),
    ("ctl/commands/traffic/mod", "an optional excerpt below another output"),
    ("ctl/commands/why/mod", "only guesses that a name without a kind is a group's"),
    ("kafka/request", "the client id only describes a request that is rejected"),
    ("links/seal", "a partition that is not sealed is tried again"),
    ("links/verify", "an unknown start of the source skips no record"),
    ("maintenance/scrub/mod", "without headers, the scrub counts as incomplete"),
    ("node/base/log_marks", "the caller treats a partition without a response as unknown"),
    ("node/coordinators/groups/share_ops/changes", "`None` is another type of group, not a failure"),
    ("node/coordinators/groups/share_ops/changes", "likewise, after a pause"),
    ("node/coordinators/groups/share_ops/leader", "the caller treats a missing response as unknown"),
    ("node/coordinators/share_copy/mod", "a timeout means that nothing has changed"),
    ("node/coordinators/share_copy/mod", "collects the errors of writes"),
    ("node/coordinators/share_copy/mod", "collects the errors of registrations"),
    ("node/data/history/reading", "the default has no end, which marks the history as unreadable"),
    ("operations/status/measurements/queries", "a metric is absent while it is unknown"),
    (
        "operations/status/metrics",
        "fails only at a stop or after a panic, and the node decides nothing by it",
    ),
    ("operations/status/mod", "rates are absent until the next collection"),
    ("operations/status/mod", "nodes without a report are listed as missing"),
    (
        "operations/status/storage",
        "fails only at a stop or after a panic, and the node decides nothing by it",
    ),
    ("raft/replica/phases", "the core misses the entries, and starts another instance"),
    ("raft/replica/steady/requests", "the core treats an empty backlog as a failed read"),
];

const SLEEPS: &[Exception] = &[
    ("admin/records/access_log", "the period in which requests are merged"),
    ("broker/startup/readiness", "measures the sleep, to detect a paused process"),
    ("broker/startup/storage", "the simulator chooses the pauses of the WAL"),
    ("coordinator/transactions/shard", "the timer of transactions, which ends with the shard"),
    ("coordinator/transactions/shard", "likewise, for the expiry of transactional ids"),
    ("kafka/budget/usage", "a timer that reports a long wait"),
    ("link/source/mod", "the source sets the throttle time"),
    ("maintenance/erasure/disk", "pauses that doubled would delay the end of an erasure"),
    ("maintenance/scrub/mod", "a second period within the scrub's task"),
    ("maintenance/verification", "limits the rate of reads"),
    ("node/base/tasks/mod", "the interval of periodic tasks"),
    ("node/base/tasks/mod", "the pause before a restart depends on how long the task ran"),
    ("partition/cleaning", "limits the rate of reads"),
    ("partition/cleaning", "limits the rate of rewrites"),
    ("partition/prefix", "limits the rate of proposals"),
    ("raft/replica/phases", "the timer that ends an idle instance"),
    ("raft/replica/steady/mod", "the core chooses the time of its next tick"),
    ("raft/replica/steady/notifications", "the period in which notifications are merged"),
    ("raft/transport/link/runner", "counts the intervals without a response"),
];

fn count_empty_results(code: &str) -> usize {
    const FORMS: [&str; 11] = [
        ".await.unwrap_or_default()",
        ".await.unwrap_or(0)",
        ".await.unwrap_or(None)",
        ".await.unwrap_or(Vec::new())",
        ".await.unwrap_or_else(|_| Vec::new())",
        ".await else { return Vec::new()",
        ".await.ok().flatten()",
        ".await.into_iter().flatten()",
        ".ok().unwrap_or_default()",
        ".ok().flatten().unwrap_or_default()",
        "(Result::ok).unwrap_or_default()",
    ];
    let code: String = code.split_whitespace().collect();
    FORMS.iter().map(|form| code.matches(&form.replace(' ', "")).count()).sum()
}

/// Counts the sleeps in loops. A function that takes a `Task` is supervised periodic work, and sets its own pace.
fn count_sleeps_in_loops(code: &str) -> usize {
    let (mut enclosing, mut is_task, mut count) = (Vec::<(usize, bool)>::new(), false, 0);
    for line in code.lines() {
        let text = line.trim_start();
        // A lone brace ends a condition of several lines.
        if text.is_empty() || text == "{" {
            continue;
        }
        let indent = line.len() - text.len();
        enclosing.retain(|(outer, _)| *outer < indent);
        enclosing.push((
            indent,
            text.ends_with("loop {") || text.starts_with("while ") || text.starts_with("for "),
        ));
        is_task =
            (is_task && !text.contains("fn ")) || text.contains("task: Task") || text.contains("task: &Task");
        count +=
            usize::from(text.contains("sleep(") && !is_task && enclosing.iter().any(|(_, is_loop)| *is_loop));
    }
    count
}

/// Asserts that each module has as many occurrences as exceptions.
fn assert_only(crates: &str, exceptions: &[Exception], count: fn(&str) -> usize, remedy: &str) {
    let (mut unused, mut violations) = (exceptions.to_vec(), Vec::new());
    for name in crates.split(' ') {
        for path in rust_files(sources(name)) {
            let module =
                format!("{name}/{}", path.strip_prefix(sources(name)).unwrap().with_extension("").display());
            if module.contains("/test") || module.ends_with("_tests") {
                continue;
            }
            let text = fs::read_to_string(path).unwrap();
            let lines = text.split("#[cfg(test)]\nmod tests {").next().unwrap().split_inclusive('\n');
            let code: String = lines.filter(|line| !line.trim_start().starts_with("//")).collect();
            for _ in 0..count(&code) {
                if let Some(at) = unused.iter().position(|(exception, _)| *exception == module) {
                    unused.remove(at);
                } else {
                    violations.push(module.clone());
                }
            }
        }
    }
    assert!(violations.is_empty(), "{remedy}, or add an exception with its reason: {violations:#?}");
    assert!(unused.is_empty(), "remove these exceptions: {unused:#?}");
}

#[test]
fn no_failure_becomes_an_empty_result() {
    assert_eq!(count_empty_results("users()\n    .await\n    .unwrap_or_default()"), 1);
    assert_eq!(count_empty_results("users().await?.unwrap_or_default()"), 0);
    let crates = format!("{SERVER} client common ctl tui");
    assert_only(
        &crates,
        EMPTY_RESULTS,
        count_empty_results,
        "return the error or report the result as unknown",
    );
}

#[test]
fn loops_pause_through_backoff() {
    let body = "\n  while a\n    && b\n  {\n    sleep(PAUSE).await;\n  }\n  sleep(DELAY).await;\n}\n";
    assert_eq!(count_sleeps_in_loops(&format!("fn run(task: Task) {{{body}fn poll() {{{body}")), 1);
    assert_only(SERVER, SLEEPS, count_sleeps_in_loops, "use `retry`, `Backoff` or `Tasks::every`");
}
