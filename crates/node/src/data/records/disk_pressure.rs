//! Rejects records while the disks of a partition's replicas are nearly full.
//!
//! A partition accepts records while its leader and a majority of its replicas have ample free space.
//! Otherwise new records could perhaps not be committed, and not be deleted either: deleting moves the log
//! start offset, and that is itself an entry that needs space at the end of the log.
//!
//! Must never: reject anything but records. Reads, deletions, new settings and moves free space.

use kafka_protocol::error::ResponseError;

use super::Records;
use crate::base::context::Context;
use chronik_kafka::backend::Failure;
use chronik_raft::GroupId;
use chronik_wal::DiskSpaceLevel;

impl Records {
    /// Rejects records for a partition that this node leads, with an error after which clients look for
    /// another leader and send them again.
    pub(super) fn check_disk_space(&self, group: GroupId) -> Result<(), Failure> {
        self.context
            .check_disk_space(group)
            .map_err(|what| Failure::new(ResponseError::KafkaStorageError, what))
    }
}

impl Context {
    /// Checks that a partition that this node leads accepts records, from any writer.
    ///
    /// # Errors
    /// Whose disk is nearly full.
    pub fn check_disk_space(&self, group: GroupId) -> Result<(), String> {
        if !self.has_room() {
            return Err(format!("the disk of node {} is nearly full: nothing was appended", self.id()));
        }
        let liveness = &self.liveness;
        if liveness.others_have_disk_space() {
            return Ok(());
        }
        let has_space = |broker| liveness.room(broker) == DiskSpaceLevel::Ample;
        let Some(group) = self.groups.get(group) else { return Ok(()) };
        let is_short = group.voters().iter().any(|voter| !has_space(voter.broker()));
        if is_short && !group.is_majority(|v| has_space(v.broker()) && liveness.is_alive(v.broker())) {
            return Err("the disks of too many replicas are nearly full: nothing was appended".to_owned());
        }
        Ok(())
    }
}
