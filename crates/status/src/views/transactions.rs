//! Partitions whose last stable offset a long-running transaction holds back, as reported by their leaders, and
//! transactions that a recovery may have split.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_admin_types::units::{count, duration};
use chronik_admin_types::v1::{Affected, FindingCode, Object};
use chronik_metadata::{Rewind, TransactionCheck};
use chronik_util::CommandLine;

use super::health::Findings;
use crate::ClusterSnapshot;

/// Health reports a transaction that is open in a partition for longer than this. The metric's description
/// names this value too.
pub const LONG_TRANSACTION: Duration = Duration::from_mins(5);

pub(super) fn about_transactions(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let held_back = snapshot.reports.values().flat_map(|known| &known.node.held_back);
    let found = held_back.filter_map(|group| snapshot.image.partition(*group));
    let partitions: BTreeSet<_> = found.map(|(topic, index, _)| (&topic.name, index)).collect();
    let long = duration(LONG_TRANSACTION.as_secs());
    findings.add(
        FindingCode::LongTransactions,
        partitions.into_iter().map(|(topic, index)| Affected::partition(topic, index)).collect(),
        |n| {
            format!(
                "{n} with a transaction open for more than {long}: consumers with read_committed wait for it"
            )
        },
        "transaction list",
    );
    about_recoveries(findings, snapshot);
}

fn about_recoveries(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let (image, now_ms) = (&snapshot.image, snapshot.taken_at_ms);
    let unchecked = image.topics().filter(|topic| findings.sees(&topic.name)).flat_map(|topic| {
        let all = (0..).zip(&topic.partitions);
        all.filter(|(_, it)| image.unchecked_recovery(it, now_ms).is_some())
            .map(|(index, _)| Affected::partition(&topic.name, index))
    });
    let unchecked = unchecked.collect();
    findings.add(
        FindingCode::TransactionsUnchecked,
        unchecked,
        |n| format!("{n} not yet checked for incomplete transactions: keep their applications stopped"),
        "partition list",
    );
    if !findings.is_restricted() {
        reported_checks(snapshot).for_each(|check| about_check(findings, check));
    }
}

fn reported_checks(snapshot: &ClusterSnapshot) -> impl Iterator<Item = &TransactionCheck> {
    snapshot.image.transaction_checks().iter().filter(|it| it.is_reported(snapshot.taken_at_ms))
}

/// The findings of the checks for a bound caller. Their descriptions of producers can name any topic, so they are not used.
pub(super) fn about_visible_checks(
    findings: &mut Findings,
    snapshot: &ClusterSnapshot,
    sees_group: &dyn Fn(&str) -> bool,
    sees_transaction: &dyn Fn(&str) -> bool,
) {
    let topics = |of: fn(&TransactionCheck) -> &BTreeSet<String>| -> Vec<Affected> {
        let visible: BTreeSet<_> =
            reported_checks(snapshot).flat_map(of).filter(|it| findings.sees(it)).collect();
        visible.into_iter().map(|topic| Object::Topic(topic.clone()).into()).collect()
    };
    let (damaged, unverified) = (topics(|check| &check.topics), topics(|check| &check.unverified_topics));
    let held: BTreeSet<_> =
        reported_checks(snapshot).flat_map(|it| &it.held).filter(|id| sees_transaction(id)).collect();
    let held = held.into_iter().map(|id| Object::Transaction(id.clone()).into());
    let rewinds = reported_checks(snapshot).flat_map(|it| &it.rewinds);
    let rewinds = rewinds.filter(|it| sees_group(&it.group) && findings.sees(&it.topic));
    let commands = rewinds.map(rewind_command).map(Affected::other).collect();
    let is_cut = reported_checks(snapshot).any(|it| it.rewind_count > it.rewinds.len() as u64);

    let incomplete = "a recovery may have kept only parts of committed transactions: their output can be missing or \
                      repeated, see transactions.md; their ids are held until an administrator acknowledges this";
    let next = "transaction list";
    findings.add(
        FindingCode::IncompleteTransactions,
        held.chain(damaged).collect(),
        |_| incomplete.into(),
        next,
    );
    let ahead = format!(
        "group offsets may be ahead of the surviving output: to produce missing output again, with duplicates, stop \
         the applications and run each of these commands once{}",
        if is_cut { "; ask an administrator for the full list" } else { "" }
    );
    findings.add(FindingCode::OffsetsAheadOfOutput, commands, |_| ahead, "group list");
    let unknown = "it is unknown whether a recovery has kept the last transactions in these topics whole, because their \
                   markers are deleted: compare the output with the input";
    findings.add(FindingCode::TransactionsUnverified, unverified, |_| unknown.into(), next);
}

fn about_check(findings: &mut Findings, check: &TransactionCheck) {
    let (first, node, next) = (findings.0.len(), check.node, "transaction acknowledge --dry-run");
    let hold = match check.held.len() as u64 {
        0 => String::new(),
        held => format!("; the hold on {} lasts until you acknowledge this", count(held, "transactional id")),
    };
    let incomplete = format!(
        "a recovery may have kept only parts of committed transactions of {}: their output can be missing or \
         repeated, see transactions.md{hold}; node {node} has logged the full list",
        count(check.producer_count, "producer")
    );
    findings.add(
        FindingCode::IncompleteTransactions,
        check.producers.iter().map(Affected::other).collect(),
        |_| incomplete,
        next,
    );
    let ahead = format!(
        "{} may be ahead of the surviving output: to produce missing output again, with duplicates, stop the \
         applications and run each of these commands once; node {node} has logged the full list",
        count(check.rewind_count, "group offset")
    );
    let commands = check.rewinds.iter().map(rewind_command).map(Affected::other).collect();
    findings.add(FindingCode::OffsetsAheadOfOutput, commands, |_| ahead, "group list");
    // The metadata has only the first objects.
    for (finding, count) in findings.0.iter_mut().skip(first).zip([check.producer_count, check.rewind_count])
    {
        finding.count = count;
    }
    let unverified = format!(
        "it is unknown whether a recovery has kept the last transactions of some producers whole, because their \
         markers are deleted: compare their output with their input; node {node} has logged the full list"
    );
    findings.add(
        FindingCode::TransactionsUnverified,
        check.unverified.iter().map(Affected::other).collect(),
        |_| unverified,
        next,
    );
}

/// The command that sets a group back.
pub fn rewind_command(Rewind { group, topic, partition, offset }: &Rewind) -> String {
    let command = CommandLine::new("chronikctl group reset-offsets").operand(group);
    let command = command.option("--topic", topic).option("--partition", partition);
    match offset {
        Some(offset) => command.option("--to-offset", offset).to_string(),
        None => command.words("--to-earliest").to_string(),
    }
}
