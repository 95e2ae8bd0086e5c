//! The history of the last week on one node: [`sampling`] measures, [`store`] keeps the blocks of all nodes in files,
//! [`exchange`] copies them between nodes, and [`queries`] reads them. `crates/status/README.md` has the design.
//!
//! Must never: delay a client's request, or keep a thread waiting while another waits for the disk.

mod exchange;
mod queries;
mod sampling;
mod store;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chronik_node::base::context::Context;
use chronik_status::measurements::Recorder;
use chronik_util::{blocking, now_ms};
use chronik_wal::disk::{Disk, MemoryDisk};
use tokio::sync::Mutex;

pub(super) use self::exchange::copy_from_peers;
use self::queries::StoredByPrincipal;
use self::sampling::Sampler;
pub(super) use self::sampling::record;
use self::store::Store;
use super::StatusService;

const DIRECTORY: &str = "measurements";

/// The history of a node.
pub(crate) struct Measurements {
    state: Arc<Mutex<State>>,
    stored_by_principal: parking_lot::Mutex<StoredByPrincipal>,
    /// Without files, the node keeps its own blocks in memory, and exchanges them only for queries.
    pub(super) has_files: bool,
}

struct State {
    recorder: Recorder,
    sampler: Sampler,
    store: Store,
}

impl Measurements {
    /// Reads no file yet. `run` distinguishes this run of the node from its earlier ones.
    pub(crate) fn new(context: &Context, run: u64, data_dir: Option<&Path>) -> Self {
        let (disk, dir): (Arc<dyn Disk>, _) = match data_dir {
            Some(dir) => (context.groups.wal().disk().clone(), dir),
            None => (Arc::new(MemoryDisk::default()), Path::new("/")),
        };
        let state = State {
            recorder: Recorder::new(context.id(), run, now_ms()),
            sampler: Sampler::default(),
            store: Store::new(disk, dir.join(DIRECTORY), context.id()),
        };
        let (state, has_files) = (Arc::new(Mutex::new(state)), data_dir.is_some());
        Self { state, stored_by_principal: parking_lot::Mutex::default(), has_files }
    }
}

impl StatusService {
    /// Runs `work` on a thread that may wait for the disk. Also returns its CPU time.
    async fn with_measurements<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self, &mut State) -> io::Result<T> + Send + 'static,
    ) -> io::Result<(T, Duration)> {
        let (mut state, status) = (self.measurements.state.clone().lock_owned().await, self.clone());
        let run = move || {
            state.store.open()?;
            work(&status, &mut state)
        };
        let (result, cpu_time) =
            blocking::compute(run).await.ok_or_else(|| io::Error::other("the node is stopping"))?;
        Ok((result?, cpu_time))
    }
}
