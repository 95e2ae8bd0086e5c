//! Replicas that differ although all of their checksums are right, as scrubbing found them.

use std::borrow::Borrow;

use chronik_admin_types::v1::{Affected, Difference, FindingCode, PartitionView, Severity};

use super::health::{Findings, describe};
use super::raft::METADATA_NAME;
use crate::ClusterSnapshot;
use crate::messages::DifferenceReport;
use chronik_metadata::METADATA_GROUP;

pub(super) fn difference(report: &DifferenceReport) -> Difference {
    let DifferenceReport { from_offset, end_offset, ref copies, is_decided } = *report;
    let copies = copies.iter().map(|copy| copy.nodes.clone()).collect();
    Difference { from_offset, end_offset, copies, is_decided }
}

/// Finds replicas that differ. Those of which an operator has to choose one come first.
pub(super) fn about_differences(
    findings: &mut Findings,
    snapshot: &ClusterSnapshot,
    partitions: &[impl Borrow<PartitionView>],
) {
    let of_metadata = snapshot.led_group(METADATA_GROUP).and_then(|led| led.group.difference.as_ref());
    let of_metadata = of_metadata.map(|report| (Affected::other(METADATA_NAME), difference(report)));
    let of_partitions = partitions.iter().map(Borrow::borrow).filter_map(|p: &PartitionView| {
        Some((Affected::partition(&p.topic, p.partition), p.difference.clone()?))
    });
    let (decided, open): (Vec<_>, Vec<_>) =
        of_metadata.into_iter().chain(of_partitions).partition(|(_, difference)| difference.is_decided);
    let (severity, differing, then) = if open.is_empty() {
        (Severity::Warning, decided, "replicas that disagree with the majority are treated as corrupt")
    } else {
        (Severity::Critical, open, "no majority agrees, so all copies are kept until you choose one")
    };
    let next = match differing.first() {
        Some((object, _)) if *object == METADATA_NAME => format!("raft describe {METADATA_NAME}"),
        Some((object, _)) => describe(object),
        None => return,
    };
    findings.add(
        (FindingCode::ReplicasDiffer, severity),
        differing.into_iter().map(|(object, difference)| object.with(difference.in_words())).collect(),
        |n| format!("{n} with replicas that differ, although their checksums are valid: {then}"),
        &next,
    );
}
