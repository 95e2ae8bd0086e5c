//! `transaction`: the transactions that have not ended, the abort of one, and those that a recovery may have split.
//!
//! Must never: abort or acknowledge other transactions than those that the user was shown.

use std::cmp::Reverse;
use std::collections::HashSet;

use chronik_admin_types::v1::{
    ABORT_TRANSACTION, ACKNOWLEDGE_TRANSACTIONS, AbortTransactionRequest, AcknowledgeTransactionsRequest,
    AcknowledgedTransactions, DESCRIBE_TOPIC, LIST_TRANSACTIONS, TransactionList, TransactionView,
};
use chronik_common::admin::AdminError;
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::now_ms;
use chronik_util::screen::{broken, visible, width};
use chronik_util::units::{count, duration, seconds_between};
use clap::{Args, Subcommand, ValueEnum};

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::pattern::MatchArgs;
use crate::support::preview::DRY_RUN;
use crate::support::table::{Column, known, number, prose, render, text, word};

/// The subcommands for transactions.
#[derive(Debug, Clone, Subcommand)]
pub enum TransactionCommand {
    /// List unfinished transactions, oldest first
    ///
    /// A committing or aborting transaction is already decided, and ends when all its partitions have a
    /// marker.
    List(ListArgs),
    /// Abort the open transaction of a transactional id, in all its partitions
    ///
    /// Consumers with `read_committed` skip its records and continue. Its producer gets an error, as after a
    /// timeout. If the transaction ends during the confirmation prompt, nothing is aborted.
    Abort(AbortArgs),
    /// Acknowledge the transactions that a recovery may have split, and release their ids
    ///
    /// Health warns of such transactions until then, and their producers cannot begin new ones. First compare
    /// their output with their input, and set their groups back if output is missing.
    #[command(after_help = help_end(&[
    "transaction acknowledge --dry-run",
    "transaction acknowledge --reason 'billing is set back'",
]))]
    Acknowledge(ChangeArgs),
}

/// The arguments of `transaction list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["transaction list", "transaction list --topic orders -o wide"]))]
pub struct ListArgs {
    /// Only transactions with a partition of this topic
    #[arg(long, add = completion::topics())]
    pub topic: Option<String>,

    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Order of the list, with the largest first [default: age]
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The orders of transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Sort {
    Name,
    Age,
    Partitions,
}

/// The arguments of `transaction abort`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "transaction abort checkout-1 --dry-run",
    "transaction abort checkout-1 --reason 'its host is gone'",
]))]
pub struct AbortArgs {
    /// The transactional id
    #[arg(add = completion::transactions())]
    pub id: String,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl TransactionCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Abort(args) => args.run(call).await,
            Self::Acknowledge(change) => acknowledge(call, &change).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut found = client.fetch(&LIST_TRANSACTIONS, [], &[]).await?;
        call.warn_if_stale(&client);
        if let Some(topic) = &self.topic {
            found.transactions.retain(|one| one.partitions.iter().any(|p| p.topic == *topic));
            found.hidden_by_topic.retain(|name, _| name == topic);
            found.hidden = found.hidden_by_topic.values().sum();
            // The list omits the partitions of a hidden topic, which would appear to have no transactions.
            if client.is_bound()
                && let Err(denial @ AdminError::Unauthorized { .. }) =
                    client.fetch(&DESCRIBE_TOPIC, [topic], &[]).await
            {
                return Err(denial.into());
            }
        }
        found.transactions.retain(|one| self.matching.matches(&one.transactional_id));
        match self.sort {
            Some(Sort::Name) => {
                found.transactions.sort_by(|a, b| a.transactional_id.cmp(&b.transactional_id));
            }
            Some(Sort::Partitions) => found.transactions.sort_by_key(|one| Reverse(one.partitions.len())),
            Some(Sort::Age) | None => {}
        }
        let names = || {
            if let Some(omissions) = omissions(&found) {
                call.note(&omissions);
            }
            let mut named = HashSet::new();
            found
                .transactions
                .iter()
                .map(|one| &one.transactional_id)
                .filter(|id| named.insert(*id))
                .cloned()
                .collect()
        };
        let table = |width| match (&*found.transactions, &*found.missing_partitions) {
            ([], []) if found.hidden == 0 && self.matching.is_given() => {
                self.matching.no_match("open transaction")
            }
            _ => list(&found, self.topic.as_deref(), now_ms(), width),
        };
        call.report("Transactions", &found, table, names)
    }
}

impl AbortArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let reason = self.change.reason.clone();
        let mut request = AbortTransactionRequest {
            transactional_id: self.id.clone(),
            serial: None,
            dry_run: true,
            reason,
        };
        if call.decides(&self.change) {
            let shown = client.send(&ABORT_TRANSACTION, [], &request).await?.transaction;
            request.serial = Some(shown.serial);
            call.note(&rows(&[shown], now_ms(), width()));
        }
        let id = visible(&self.id);
        call.pass(&self.change, &format!("abort the transaction of {id}"), Risk::Destructive)?;
        if request.serial.is_none() && !self.change.dry_run {
            // The client repeats a request whose response was lost, and that must not hit the next
            // transaction.
            request.serial = Some(client.send(&ABORT_TRANSACTION, [], &request).await?.transaction.serial);
        }
        request.dry_run = self.change.dry_run;
        let aborted = client.send(&ABORT_TRANSACTION, [], &request).await?;
        let table = |width| {
            if aborted.dry_run {
                let shown = rows(std::slice::from_ref(&aborted.transaction), now_ms(), width);
                shown + DRY_RUN
            } else {
                format!("The transaction of {} is aborted.\n", chronik_util::screen::visible(&id))
            }
        };
        call.report("TransactionAborted", &aborted, table, || vec![self.id.clone()])
    }
}

async fn acknowledge(call: &Call<'_>, change: &ChangeArgs) -> Result<Report, CommandError> {
    let (client, reason) = (call.client()?, change.reason.clone());
    let mut request = AcknowledgeTransactionsRequest { until_ms: None, dry_run: true, reason };
    if call.decides(change) {
        let shown = client.send(&ACKNOWLEDGE_TRANSACTIONS, [], &request).await?;
        request.until_ms = Some(shown.until_ms);
        call.note(&findings(&shown));
    }
    let effect = "let the producers of incomplete transactions continue";
    call.pass(change, effect, Risk::Destructive)?;
    request.dry_run = change.dry_run;
    let acknowledged = client.send(&ACKNOWLEDGE_TRANSACTIONS, [], &request).await?;
    let table = |_| {
        if acknowledged.dry_run {
            findings(&acknowledged) + DRY_RUN
        } else if acknowledged.producers.is_empty() {
            findings(&acknowledged)
        } else {
            let released = count(acknowledged.released.len() as u64, "transactional id");
            format!("Acknowledged the findings, and released {released}.\n")
        }
    };
    let names = || acknowledged.released.clone();
    call.report("TransactionsAcknowledged", &acknowledged, table, names)
}

/// Lists the findings that an acknowledgement ends.
fn findings(found: &AcknowledgedTransactions) -> String {
    let sections = [
        ("Transactions that may be incomplete:", &found.producers),
        ("If output is missing, run each of these commands once before you acknowledge:", &found.rewinds),
        ("Held transactional ids:", &found.released),
    ];
    let section = |(title, lines): (&str, &Vec<String>)| {
        lines.iter().fold(format!("{title}\n"), |text, line| text + "  " + &visible(line) + "\n")
    };
    let sections = sections.into_iter().filter(|(_, lines)| !lines.is_empty()).map(section);
    let text = sections.reduce(|first, second| first + "\n" + &second);
    text.unwrap_or_else(|| "No transaction needs an acknowledgement.\n".to_owned())
}

const COLUMNS: [Column; 7] = [
    text("ID", 0),
    text("STATE", 0),
    number("OPEN FOR", 0),
    number("TIMEOUT", 2),
    number("PRODUCER", 3),
    number("EPOCH", 4),
    prose("PARTITIONS", 0),
];
/// The most partitions of a transaction that are named where the width is limited.
const NAMED: usize = 2;

/// Says that the list may not be complete; `None` if it is.
fn omissions(found: &TransactionList) -> Option<String> {
    let silent = found.missing_partitions.len() as u64;
    let partitions = count(silent, "partition");
    let missing = (silent > 0).then(|| {
        format!(
            "No coordinator responded for {partitions} of __transaction_state: transactions may be missing."
        )
    });
    let hidden = (found.hidden > 0).then(|| {
        let transactions = count(found.hidden, "unfinished transaction");
        format!("Hidden by the ACLs: {transactions}. An administrator can list and abort them.")
    });
    missing.into_iter().chain(hidden).reduce(|first, second| format!("{first} {second}"))
}

fn list(found: &TransactionList, topic: Option<&str>, now_ms: i64, width: Option<u16>) -> String {
    let table = rows(&found.transactions, now_ms, width);
    match omissions(found) {
        Some(omissions) => {
            let table =
                if found.transactions.is_empty() && found.hidden > 0 { String::new() } else { table + "\n" };
            format!("{table}{}\n", broken(&omissions, width.unwrap_or(u16::MAX).into()).join("\n"))
        }
        None if found.transactions.is_empty() => {
            let place = topic.map_or_default(|topic| format!(" in topic {topic}"));
            format!("No transaction is open{place}.\n")
        }
        None => table,
    }
}

fn rows(transactions: &[TransactionView], now_ms: i64, width: Option<u16>) -> String {
    let row = |one: &TransactionView| {
        let named = one.partitions.iter().take(width.map_or(usize::MAX, |_| NAMED));
        let named: Vec<_> = named.map(|p| format!("{}-{}", p.topic, p.partition)).collect();
        vec![
            one.transactional_id.clone(),
            word(one.state),
            known(one.started_ms, |at| duration(seconds_between(at, now_ms))),
            duration(u64::from(one.timeout_ms.unsigned_abs()).div_ceil(1000)),
            one.producer_id.to_string(),
            one.producer_epoch.to_string(),
            match one.partitions.len() - named.len() {
                0 => named.join(", "),
                more => format!("{} and {more} more", named.join(", ")),
            },
        ]
    };
    render(&COLUMNS, transactions.iter().map(row), width)
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{TransactionPartition, TransactionState};

    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn transactions_are_listed_with_what_is_missing() {
        let one = |id: &str, state, started_ms, partitions| TransactionView {
            transactional_id: id.into(),
            serial: 1,
            state,
            started_ms,
            timeout_ms: 900_000,
            producer_id: 4000,
            producer_epoch: 17,
            partitions: (0..partitions)
                .map(|partition| TransactionPartition { topic: "orders".into(), partition })
                .collect(),
        };
        let transactions = vec![
            one("checkout-1", TransactionState::Open, Some(0), 6),
            one("two\nlines", TransactionState::Committing, None, 1),
        ];
        let found =
            TransactionList { transactions, missing_partitions: vec![3, 7], ..TransactionList::default() };
        insta::assert_snapshot!("transactions", at_each_width(|width| list(&found, None, 372_000, width)));
    }

    #[test]
    fn that_none_is_open_is_reported_only_if_all_coordinators_have_responded() {
        let mut found = TransactionList::default();
        assert_eq!(list(&found, Some("orders"), 0, None), "No transaction is open in topic orders.\n");
        found.missing_partitions.push(3);
        assert!(list(&found, None, 0, None).ends_with("transactions may be missing.\n"));
    }
}
