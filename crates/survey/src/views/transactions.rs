//! Partitions whose last stable offset an open transaction has held back for long, as their leaders tell.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_common::admin::units::duration;
use chronik_common::admin::v1::Severity;

use super::health::Findings;
use super::partitions::name;
use crate::Picture;

/// Health tells of a transaction that is open in a partition for longer than this. The help text of the metric names it too.
pub const LONG_TRANSACTION: Duration = Duration::from_mins(5);

pub(super) fn about_transactions(findings: &mut Findings, picture: &Picture) {
    let told = picture.surveys.values().flat_map(|known| &known.node.held_back);
    let found = told.filter_map(|group| picture.image.partition(*group));
    let partitions: BTreeSet<_> = found.map(|(topic, index, _)| (&topic.name, index)).collect();
    let long = duration(LONG_TRANSACTION.as_secs());
    findings.add(
        "long_transactions",
        Severity::Warning,
        partitions.into_iter().map(|(topic, index)| name(topic, index)).collect(),
        |n| {
            format!(
                "{n} with a transaction open for more than {long}: consumers with read_committed wait for it"
            )
        },
        "transaction list",
    );
}
