//! The faults of a whole volume, on machines whose segments have one of their own.

use chronik_admin_types::v1::HealthReport;
use chronik_wal::disk::VolumeFault::{self, Dead, Full, Hung, ReadOnly, Unmounted};

use crate::clients::probes::operator::Leaders;
use crate::damage::{SECOND_VOLUME, WAL_DIR};
use crate::network::MachineId;

/// A volume's directory, and its fault.
pub type FaultyVolume = (&'static str, VolumeFault);

/// The WAL's volume hangs and fills up through the [drive](crate::drive), as on any machine.
pub const FAULTS: [FaultyVolume; 8] = [
    (SECOND_VOLUME, Dead),
    (SECOND_VOLUME, Hung),
    (SECOND_VOLUME, Full),
    (SECOND_VOLUME, ReadOnly),
    (SECOND_VOLUME, Unmounted),
    (WAL_DIR, Dead),
    (WAL_DIR, ReadOnly),
    (WAL_DIR, Unmounted),
];

/// Checks the cluster's reaction to a lasting fault of one node, which must lead no partition of `topic` that it
/// cannot serve.
pub fn judge(
    (node, (dir, fault)): (MachineId, FaultyVolume),
    health: &HealthReport,
    leaders: &Leaders,
    topic: &str,
) -> Result<(), String> {
    let (code, can_serve) = match fault {
        _ if dir == WAL_DIR => ("wal_volume_failed", false),
        Dead => ("volume_failed", false),
        Hung => ("volume_stalled", false),
        Unmounted => ("volume_unmounted", false),
        Full => ("disk_full", true),
        ReadOnly => ("volume_read_only", true),
    };
    let object = format!("node {node}: {} volume {dir}", if dir == WAL_DIR { "WAL" } else { "segment" });
    if !health.findings.iter().any(|it| it.code == code && it.object_texts().contains(&object)) {
        return Err(format!("health lacks {code} for {object}: {:?}", health.findings));
    }
    match leaders.iter().find(|(name, (leader, _))| !can_serve && name.starts_with(topic) && *leader == node)
    {
        Some((name, _)) => Err(format!("node {node} still leads {name}")),
        None => Ok(()),
    }
}
