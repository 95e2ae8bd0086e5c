//! Background maintenance of this node's replicas.
//!
//! - [`retention`]: deleting old records; [`undelete_expiry`]: permanently deleting those whose undelete
//!   window has ended; [`purge`]: giving their disk space back; [`erasure`]: removing their last bytes in time;
//! - [`compaction`]: keeping the last record of each key, in compacted topics;
//! - [`unvalidated`]: checking the age of records whose batch header may be wrong, before either of these removes them;
//! - [`repair`]: replacing corrupt replicas; [`verification`]: making sure that another replica has what the
//!   corrupt one has lost; [`scrub`]: finding corruption and differences before a client reads them;
//! - [`producers`]: expiring idle producers;
//! - [`loads`]: measuring how busy partitions are;
//! - [`handover`]: handing leadership over before the node stops.

mod compaction;
pub(crate) mod erasure;
mod handover;
mod loads;
mod producers;
mod purge;
mod repair;
mod retention;
mod scrub;
mod state_file;
mod undelete_expiry;
mod unvalidated;
mod verification;

use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::archive::Archive;
use crate::base::context::Context;
use crate::data::history::History;
use chronik_cluster::loads::Loads;

pub(crate) use scrub::ScrubStates;
use state_file::StateFile;

/// The service that looks after this node's own replicas.
pub(crate) struct Maintenance {
    context: Arc<Context>,
    history: Arc<History>,
    loads: Loads,
    scrub_states: ScrubStates,
    archive: Arc<Archive>,
    baselines: Mutex<retention::Baselines>,
    /// When WAL files were ended for their erasure, in ms since the epoch, by sequence number.
    ended_files: Arc<StateFile<i64>>,
    /// How far the logs of compacted topics are clean.
    cleaned: Arc<StateFile<compaction::Progress>>,
}

impl Maintenance {
    pub(crate) fn new(
        context: Arc<Context>,
        history: Arc<History>,
        loads: Loads,
        scrub_states: ScrubStates,
        archive: Arc<Archive>,
    ) -> Self {
        let (disk, data_dir) = (context.groups.wal().disk(), &context.config.data_dir);
        let cleaned = Arc::new(StateFile::open(disk, data_dir, compaction::FILE));
        let baselines = Mutex::new(retention::Baselines::new(&context));
        let ended_files = Arc::new(StateFile::open(disk, data_dir, erasure::records::FILE));
        Self { context, history, loads, scrub_states, archive, baselines, ended_files, cleaned }
    }

    /// How busy the partitions are that this node leads.
    pub(crate) fn loads(&self) -> &Loads {
        &self.loads
    }

    /// Starts all of these tasks, which run until `stop`.
    pub(crate) fn begin(self: &Arc<Self>, stop: &CancellationToken, tasks: &TaskTracker) {
        tasks.spawn(loads::run(self.clone(), stop.clone()));
        tasks.spawn(retention::run(self.clone(), stop.clone()));
        tasks.spawn(undelete_expiry::run(self.clone(), stop.clone()));
        tasks.spawn(compaction::run(self.clone(), stop.clone()));
        tasks.spawn(producers::run(self.clone(), stop.clone()));
        tasks.spawn(purge::run(self.clone(), stop.clone()));
        tasks.spawn(erasure::records::run(self.clone(), stop.clone()));
        tasks.spawn(repair::run(self.clone(), stop.clone()));
        tasks.spawn(scrub::run(self.clone(), stop.clone()));
    }
}
