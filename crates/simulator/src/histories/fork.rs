//! The snapshots of a working cluster, with all that is needed to check a copy that starts from them.

use std::time::Duration;

use super::Method;
use super::deletions::Deletions;
use crate::clients::archive::pipeline::{Ledger, Pipeline};
use crate::clients::{Clients, Session};
use crate::cluster::Cluster;
use crate::snapshots::{self, Snapshots};

/// The longest time between the first and the last of staggered snapshots, apart from the [`Deletions`].
const SNAPSHOT_SPREAD: Duration = Duration::from_secs(6);

/// The cluster whose snapshots are taken, in the run that drives it.
pub trait Original {
    fn cluster(&mut self) -> &mut Cluster;

    fn clients(&self) -> &Clients;

    fn session(&mut self) -> Session;

    /// Starts the application, unless it runs, and the faults that lose no synced data.
    fn start_work(&mut self);

    fn step(&mut self) -> Result<(), String>;

    /// Runs a client to its end.
    fn request<T: Send + 'static, F: Future<Output = Result<T, String>> + Send + 'static>(
        &mut self,
        client: impl FnOnce(Session) -> F,
    ) -> Result<T, String> {
        let session = self.session();
        let task = self.clients().spawn(client(session));
        while !task.is_finished() {
            self.step()?;
        }
        self.clients().result(task)
    }
}

pub struct Fork {
    pub(super) snapshots: Snapshots,
    /// The application's records that a copy must have, and those that it may have.
    pub(super) ledger: Ledger,
    /// Present if the snapshots are staggered.
    pub(super) deletions: Option<Deletions>,
}

impl Fork {
    /// Takes the snapshots while the cluster works under faults. `number` distinguishes the forks of a run.
    pub fn take(
        original: &mut impl Original,
        pipeline: &Pipeline,
        method: Method,
        number: usize,
    ) -> Result<Self, String> {
        let is_staggered = method == Method::Staggered;
        let deletions = is_staggered.then(|| Deletions::prepare(original, number)).transpose()?;
        let first_pass = snapshots::first_pass(original.cluster());
        original.start_work();
        let begins =
            original.cluster().now + Duration::from_millis(2_000 + original.cluster().draw(23_000) as u64);
        while original.cluster().now < begins {
            original.step()?;
        }
        let durable = pipeline.ledger().durable;
        let spread = if is_staggered { SNAPSHOT_SPREAD } else { Duration::ZERO };
        let mut snapshots = Snapshots::schedule(original.cluster(), spread);
        deletions.iter().try_for_each(|it| it.delete_between(original, &mut snapshots))?;
        while !snapshots.take_due(original.cluster()) {
            original.step()?;
        }
        let mut ledger = pipeline.ledger().fork(durable);
        if is_staggered {
            ledger.record_staggered_snapshots();
        }
        if original.cluster().draw(2) == 0 {
            snapshots.add_leftovers(&first_pass)?;
        }
        Ok(Self { snapshots, ledger, deletions })
    }
}
