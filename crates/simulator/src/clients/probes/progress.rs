//! The operation that each probe has in flight.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_checker::history::Name;
use parking_lot::Mutex;

use super::super::session::Session;

/// The progress of all probes. Clones are the same one.
#[derive(Clone, Default)]
pub struct Progress(Arc<Mutex<BTreeMap<Name, Probe>>>);

#[derive(Default)]
struct Probe {
    /// The longest time that an operation may take, with all its retries.
    bound: Duration,
    /// When the operation in flight began, in the time of the run.
    began: Option<Duration>,
    has_completed: bool,
    /// Whether it reads the copy in a linked cluster.
    is_copy: bool,
    /// What happened last, as the predicate of a sentence.
    status: String,
}

impl Progress {
    pub(super) fn register(&self, session: &Session, bound: Duration) {
        self.0.lock().insert(session.name.clone(), Probe { bound, ..Probe::default() });
    }

    pub(super) fn mark_as_copy(&self, session: &Session) {
        self.update(session, |probe| probe.is_copy = true);
    }

    /// Sets the bound of the probes that read a copy.
    pub fn set_copy_bound(&self, bound: Duration) {
        self.0.lock().values_mut().filter(|probe| probe.is_copy).for_each(|probe| probe.bound = bound);
    }

    pub(super) fn begin(&self, session: &Session) {
        self.update(session, |probe| probe.began = Some(session.began.elapsed()));
    }

    pub(super) fn complete(&self, session: &Session) {
        self.update(session, |probe| (probe.began, probe.has_completed) = (None, true));
    }

    pub(super) fn set_status(&self, session: &Session, status: String) {
        self.update(session, |probe| probe.status = status);
    }

    fn update(&self, session: &Session, change: impl FnOnce(&mut Probe)) {
        self.0.lock().entry(session.name.clone()).and_modify(change);
    }

    /// Describes the probes that have completed no operation since the last call of [`Self::reset`].
    pub fn idle(&self) -> Vec<String> {
        let probes = self.0.lock();
        let idle = probes.iter().filter(|(_, probe)| !probe.has_completed);
        idle.map(|(name, probe)| format!("{name} has completed nothing, and {}", probe.status)).collect()
    }

    /// Returns when the oldest operation in flight began, and what happened to it last.
    pub fn oldest(&self) -> Option<(Duration, String)> {
        let probes = self.0.lock();
        let in_flight = probes.iter().filter_map(|(name, probe)| Some((probe.began?, name, &probe.status)));
        in_flight.min().map(|(began, name, status)| (began, format!("{name} {status}")))
    }

    /// Forgets the completed operations.
    pub fn reset(&self) {
        self.0.lock().values_mut().for_each(|probe| probe.has_completed = false);
    }

    /// Returns the age of the oldest operation in flight, or describes one that has exceeded its bound.
    pub fn check(&self, now: Duration) -> Result<Duration, String> {
        self.0.lock().iter().try_fold(Duration::ZERO, |longest, (name, probe)| {
            let age = now.saturating_sub(probe.began.unwrap_or(now));
            if age > probe.bound {
                return Err(format!("{name} has waited for {:?}, and {}", probe.bound, probe.status));
            }
            Ok(longest.max(age))
        })
    }
}
