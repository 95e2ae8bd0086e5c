//! Findings about the nodes' volumes: their faults, and their free space.
//!
//! Must never: advise anything that deletes data on a volume that may return.

use chronik_admin_types::units::{bytes, duration};
use chronik_admin_types::v1::{Affected, FindingCode, NodeView};
use chronik_config::HealthLimits;
use chronik_metadata::BrokerId;
use chronik_raft::liveness::{VolumeHealth, VolumeState};

use super::health::Findings;
use crate::{ClusterSnapshot, GrowthReport, VolumeReport};

/// A disk that will be full within so many seconds is a finding.
const FILLING_SECONDS: u64 = 6 * 3600;

const FAULTS: [(VolumeState, FindingCode, &str); 4] = [
    (VolumeState::Failed, FindingCode::VolumeFailed, "check the disk and the kernel log"),
    (VolumeState::Unmounted, FindingCode::VolumeUnmounted, "delete nothing, and mount it again"),
    (VolumeState::Stalled, FindingCode::VolumeStalled, "check the disk and the kernel log"),
    (
        VolumeState::ReadOnly,
        FindingCode::VolumeReadOnly,
        "check the mount, the permissions and the kernel log",
    ),
];

/// Names a node and, if it has several volumes, the selected ones.
pub(super) fn with_volumes(
    snapshot: &ClusterSnapshot,
    node: BrokerId,
    select: impl Fn(&VolumeReport) -> bool,
) -> Affected {
    let volumes = snapshot.reports.get(&node).into_iter().flat_map(|report| &report.node.volumes);
    let name =
        |it: &VolumeReport| format!("{} volume {}", if it.has_wal { "WAL" } else { "segment" }, it.path);
    let names: Vec<String> = volumes.filter(|it| select(it)).map(name).collect();
    if names.is_empty() { Affected::node(node) } else { Affected::node(node).with(names.join(" and ")) }
}

pub(super) fn about_volume_faults(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    for (state, code, remedy) in FAULTS {
        let affected = snapshot.conditions.iter().filter(|(_, it)| it.segments().state == state);
        let effect = if state.is_readable() {
            "the WAL volume fills up"
        } else {
            "only other replicas can serve older records"
        };
        findings.add_listed(
            code,
            affected.map(|(node, _)| with_volumes(snapshot, *node, |it| !it.has_wal)).collect(),
            |n| format!("{n} with a segment volume that {state}, so {effect}: {remedy}"),
            "node list",
        );
        // A file system may be unable to read the pages of a failed write until it is mounted again.
        let remount = if state == VolumeState::Unmounted { "" } else { ", and mount the volume again" };
        let exited = snapshot.wal_faults.iter().filter(|(_, fault)| fault.state == state);
        findings.add_listed(
            FindingCode::WalVolumeFailed,
            exited
                .map(|(node, fault)| Affected::node(*node).with(format!("WAL volume {}", fault.path)))
                .collect(),
            |n| format!("{n} exited with a WAL volume that {state}: {remedy}{remount}, then start the node"),
            "node list",
        );
    }
}

pub(super) fn about_rejected_records(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let rejecting =
        || snapshot.reports.iter().filter(|(_, known)| known.node.refuses_records).map(|(node, _)| *node);
    let has_fault =
        |node| snapshot.conditions.get(&node).is_some_and(|it| it.segments().state != VolumeState::Healthy);
    let can_offload = |node| {
        snapshot
            .conditions
            .get(&node)
            .and_then(|it| it.segment_volume)
            .is_some_and(VolumeHealth::accepts_data)
    };
    // Even the space of a deleted topic is freed by copying its neighbours to the segment volume.
    let (remedy, command) = if rejecting().any(has_fault) {
        (
            "repair the segment volume first, since the WAL volume is freed by moving records there",
            "node list",
        )
    } else if rejecting().all(can_offload) {
        (
            "records move to the segment volume; remove other files from the WAL volume, or enlarge it",
            "node list -o wide",
        )
    } else {
        (
            "enlarge the disk or remove other files from it; otherwise shorten the retention, or delete topics or records",
            "topic list",
        )
    };
    findings.add(
        FindingCode::RecordsRefused,
        rejecting().map(|node| with_volumes(snapshot, node, |it| it.has_wal)).collect(),
        |n| format!("{n} rejecting records because the disk is full: {remedy}"),
        command,
    );
}

/// `health.disk_low_percent = 0` turns off this warning too.
pub(super) fn about_forecasts(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let forecasts = snapshot.reports.iter().filter_map(|(node, report)| {
        let forecast = report.node.forecast.as_ref()?;
        Some((forecast.full_in_seconds.filter(|it| *it < FILLING_SECONDS)?, *node, &forecast.causes))
    });
    let mut forecasts: Vec<_> = forecasts.filter(|_| snapshot.limits.disk_low_percent > 0).collect();
    forecasts.sort_by_key(|(seconds, node, _)| (*seconds, *node));
    let Some(&(seconds, _, causes)) = forecasts.first() else { return };
    let describe = |seconds: u64, causes: &[GrowthReport]| {
        let cause = |GrowthReport { topic, rate }: &GrowthReport| match topic {
            Some(topic) => format!("topic {topic} grows by {}/s", bytes(*rate)),
            None => format!("files other than the node's grow by {}/s", bytes(*rate)),
        };
        let causes: Vec<_> = causes.iter().map(cause).collect();
        format!("full in {}, because {}", duration(seconds.div_ceil(60) * 60), causes.join(", "))
    };
    let has_topic = causes.first().is_some_and(|cause| cause.topic.is_some());
    findings.add(
        FindingCode::DiskFilling,
        forecasts
            .iter()
            .map(|(seconds, node, causes)| Affected::node(*node).with(describe(*seconds, causes)))
            .collect(),
        |n| format!("{n} with a disk that will be {}", describe(seconds, causes)),
        if has_topic { "traffic --by topic --since 10m" } else { "node list -o wide" },
    );
}

pub(super) fn about_free_space(findings: &mut Findings, snapshot: &ClusterSnapshot, members: &[&NodeView]) {
    let HealthLimits { disk_low_percent, disk_full_percent } = snapshot.limits;
    let mut remaining = members.to_vec();
    for (code, percent) in
        [(FindingCode::DiskFull, disk_full_percent), (FindingCode::DiskLow, disk_low_percent)]
    {
        let is_short = |free: Option<u64>, total: Option<u64>| {
            free.zip(total)
                .is_some_and(|(free, total)| u128::from(free) * 100 < u128::from(total) * u128::from(percent))
        };
        let short = remaining.extract_if(.., |node| is_short(node.disk_free_bytes, node.disk_total_bytes));
        findings.add_listed(
            code,
            short
                .map(|node| with_volumes(snapshot, node.node_id, |it| is_short(it.free, it.total)))
                .collect(),
            |n| format!("{n} with less than {percent} % of the disk free"),
            "node list -o wide",
        );
    }
}

#[cfg(test)]
mod tests {
    use chronik_raft::liveness::{Condition, DiskSpaceLevel, WalFault};

    use super::*;
    use crate::samples::{change_known, cluster_snapshot};
    use crate::views::{can_stop, health, nodes, partitions};

    /// Node 3 has two volumes, and this percentage of its WAL volume is free.
    fn snapshot(state: VolumeState, free: u64) -> ClusterSnapshot {
        let segment_volume = Some(VolumeHealth { state, ..VolumeHealth::default() });
        let conditions = [(3, Condition { segment_volume, ..Condition::default() })].into();
        let mut snapshot = ClusterSnapshot { conditions, ..cluster_snapshot() };
        let volume = |has_wal, path: &str, free| VolumeReport {
            has_wal,
            path: path.into(),
            free: Some(free),
            total: Some(100),
        };
        change_known(&mut snapshot, 3, |known| {
            known.node.volumes = vec![volume(true, "/fast", free), volume(false, "/large", 99)];
            (known.node.disk_free, known.node.disk_total) = (Some(free), Some(100));
        });
        snapshot
    }

    #[test]
    fn a_disk_that_will_be_full_soon_is_a_finding_with_its_causes() {
        let mut snapshot = cluster_snapshot();
        let causes = [(Some("orders".into()), 3 << 20), (None, 1 << 20)];
        let causes = Vec::from(causes.map(|(topic, rate)| GrowthReport { topic, rate }));
        for (node, seconds) in [(1, FILLING_SECONDS), (2, 7200)] {
            let forecast =
                crate::ForecastReport { growth: 1, full_in_seconds: Some(seconds), causes: causes.clone() };
            change_known(&mut snapshot, node, |known| known.node.forecast = Some(forecast));
        }
        let causes = "topic orders grows by 3.0 MiB/s, files other than the node's grow by 1.0 MiB/s";
        assert_eq!(worst_finding(&snapshot), format!("disk_filling: node 2: full in 2 h, because {causes}"));
    }

    fn worst_finding(snapshot: &ClusterSnapshot) -> String {
        let finding = health(snapshot, &nodes(snapshot), &partitions(snapshot), None).findings.remove(0);
        format!("{}: {}", finding.code, finding.object_texts().join("; "))
    }

    #[test]
    fn a_faulty_volume_is_named_and_only_its_node_can_be_stopped() {
        for (state, code, _) in FAULTS {
            let faulty = snapshot(state, 50);
            assert_eq!(worst_finding(&faulty), format!("{code}: node 3: segment volume /large"));
            assert_eq!([1, 2, 3].map(|node| can_stop(&faulty, node).unwrap().can_stop), [false, false, true]);
        }
    }

    #[test]
    fn the_wal_volume_of_a_node_that_has_exited_is_named() {
        let fault = WalFault { state: VolumeState::Unmounted, path: "/fast".into() };
        let snapshot = ClusterSnapshot { wal_faults: [(3, fault)].into(), ..cluster_snapshot() };
        assert_eq!(worst_finding(&snapshot), "wal_volume_failed: node 3: WAL volume /fast");
    }

    #[test]
    fn deleting_records_is_advised_only_if_the_segments_lack_space_too() {
        let volume = |state, level| Some(VolumeHealth { state, level });
        for (segment_volume, is_advised) in [
            (None, true),
            (volume(VolumeState::Healthy, DiskSpaceLevel::Full), true),
            (volume(VolumeState::Healthy, DiskSpaceLevel::Ample), false),
            (volume(VolumeState::ReadOnly, DiskSpaceLevel::Ample), false),
        ] {
            let mut full = snapshot(VolumeState::Healthy, 1);
            full.conditions.insert(3, Condition { segment_volume, ..Condition::default() });
            change_known(&mut full, 3, |known| known.node.refuses_records = true);
            let report = format!("{:?}", health(&full, &nodes(&full), &partitions(&full), None));
            assert_eq!(report.contains("delete topics"), is_advised, "{report}");
        }
    }

    #[test]
    fn the_volume_that_is_short_of_space_is_named() {
        assert_eq!(worst_finding(&snapshot(VolumeState::Healthy, 4)), "disk_full: node 3: WAL volume /fast");
    }
}
