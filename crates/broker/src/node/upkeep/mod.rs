//! What a node does by itself to its own replicas.
//!
//! - [`retention`]: deleting old records; [`forgetting`]: deleting those for good that could be undeleted; [`purge`]: giving their disk
//!   space back;
//! - [`cleaning`]: keeping the last record of each key, in compacted topics;
//! - [`unvalidated`]: checking the age of records whose batch header may be wrong, before either of these removes them;
//! - [`repair`]: replacing damaged replicas; [`vouching`]: making sure that another replica has what the damaged one has lost;
//!   [`scrub`]: finding damage and differences before somebody reads them;
//! - [`loads`]: measuring how busy partitions are;
//! - [`handover`]: handing leadership over before the node stops.

mod cleaning;
mod forgetting;
mod handover;
mod kept;
mod loads;
mod purge;
mod repair;
mod retention;
mod scrub;
mod unvalidated;
mod vouching;

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::archive::Archive;
use super::core::Core;
use super::history::History;
use chronik_cluster::loads::Loads;
use chronik_raft::GroupId;

use kept::Kept;
pub(crate) use scrub::Courses;

/// The service that looks after this node's own replicas.
pub(crate) struct Upkeep {
    core: Arc<Core>,
    history: Arc<History>,
    loads: Loads,
    courses: Courses,
    archive: Arc<Archive>,
    /// The retention by which each partition was looked at.
    retentions: Mutex<HashMap<GroupId, retention::Applied>>,
    /// How far the logs of compacted topics are clean.
    cleaned: Arc<Kept<cleaning::Progress>>,
}

impl Upkeep {
    pub(crate) fn new(
        core: Arc<Core>,
        history: Arc<History>,
        loads: Loads,
        courses: Courses,
        archive: Arc<Archive>,
        kept_in: Option<&Path>,
    ) -> Self {
        let cleaned = Arc::new(Kept::open(kept_in, cleaning::FILE));
        Self { core, history, loads, courses, archive, retentions: Mutex::default(), cleaned }
    }

    /// How busy the partitions are that this node leads.
    pub(crate) fn loads(&self) -> &Loads {
        &self.loads
    }

    /// Starts all of these tasks, which run until `stop`.
    pub(crate) fn begin(self: &Arc<Self>, stop: &CancellationToken, tasks: &TaskTracker) {
        tasks.spawn(loads::run(self.clone(), stop.clone()));
        tasks.spawn(retention::run(self.clone(), stop.clone()));
        tasks.spawn(forgetting::run(self.clone(), stop.clone()));
        tasks.spawn(cleaning::run(self.clone(), stop.clone()));
        tasks.spawn(purge::run(self.clone(), stop.clone()));
        tasks.spawn(repair::run(self.clone(), stop.clone()));
        tasks.spawn(scrub::run(self.clone(), stop.clone()));
    }
}
