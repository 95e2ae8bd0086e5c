//! The note of a change, from its request until its result is known.

use std::sync::Arc;

use chronik_admin_types::v1::{AuditEntry, ChangedValue, Hazard, Hazards};
use chronik_util::now_ms;
use tracing::field::{DebugValue, debug};

use super::destructive;
use super::entry::{Outcome, outcome};
use super::exact::ExactChange;
use super::recorder::Recorder;
use super::values::Values;

/// A requested change. The note is written when it is dropped, so a change whose caller disconnects before
/// the response is recorded too: it may still be executed. The node's log gets a line at the same time, also
/// for a dry run.
pub struct Note {
    change: AuditEntry,
    /// The object's values before the change.
    before: Values,
    /// The names of the values that the change sets; `None`: all that have changed. Others may change the same object
    /// at the same time.
    sets: Option<Vec<String>>,
    exact: Option<ExactChange>,
    hazards: Hazards,
    recorder: Option<Arc<Recorder>>,
    /// Whether the note has been written or withdrawn.
    is_closed: bool,
}

/// The longest text in an entry, in bytes, so that a few changes cannot fill the history.
const MAX_TEXT: usize = 1024;

impl Note {
    /// Begins a note, before the change is made. Id, time, node, result and changed values are filled in later.
    /// Without a recorder, the change is only logged.
    pub fn begin(recorder: Option<Arc<Recorder>>, change: AuditEntry) -> Self {
        let before = recorder.as_ref().map_or_default(|recorder| recorder.values(&change.object));
        let change = AuditEntry { result: "abandoned".into(), ..change };
        let hazards = destructive::of_action(&change.action).into_iter().collect();
        Self { change, before, sets: None, exact: None, hazards, recorder, is_closed: false }
    }

    /// Names the values that the change sets.
    pub fn sets(&mut self, names: Vec<String>) {
        self.sets = Some(names);
    }

    /// Ends the note with the result: `ok`, or the code of a problem.
    pub fn end(self, result: impl Into<String>) {
        self.end_with_id(result);
    }

    /// Like [`Self::end`]. Returns the entry's id if the change can be undone.
    pub fn end_with_id(mut self, result: impl Into<String>) -> Option<String> {
        self.change.result = result.into();
        self.write()
    }

    /// Sets the values from which the change can be undone.
    pub fn set_exact(&mut self, exact: Option<ExactChange>) {
        self.exact = exact;
    }

    /// Adds hazards to those that follow from the action.
    pub fn add_hazards(&mut self, hazards: Hazards) {
        self.hazards.extend(hazards);
    }

    /// How the change can remove records or offsets.
    pub fn hazards(&self) -> &Hazards {
        &self.hazards
    }

    /// Notes the operation that executes the change.
    pub fn starts(&mut self, operation_id: Option<u64>) {
        self.change.operation_id = operation_id;
    }

    /// Adds changed values that are not in the metadata.
    pub fn changes(&mut self, values: Vec<ChangedValue>) {
        self.change.values.extend(values);
    }

    /// Returns the entry without writing it.
    pub fn withdraw(mut self) -> AuditEntry {
        self.is_closed = true;
        std::mem::take(&mut self.change)
    }

    /// Writes the note, once. Returns the entry's id if the change can be undone.
    fn write(&mut self) -> Option<String> {
        if std::mem::replace(&mut self.is_closed, true) {
            return None;
        }
        let mut change = std::mem::take(&mut self.change);
        let may_be_made =
            outcome(&change.result) != Outcome::Rejected && !change.dry_run && change.times.is_none();
        if let Some(recorder) = self.recorder.as_ref().filter(|_| may_be_made) {
            let mut changed = self.before.changed_to(&recorder.values(&change.object));
            changed.retain(|value| self.sets.as_ref().is_none_or(|names| names.contains(&value.name)));
            change.values.extend(changed);
        }
        shorten(&mut change);
        let AuditEntry { action, object, dry_run, reason, result, key_id, principal, host, times, .. } =
            &change;
        if outcome(result) == Outcome::Rejected {
            self.hazards.clear();
        }
        tracing::info!(
            action,
            object = ?object.to_string(),
            dry_run,
            ?reason,
            result,
            key = log_field(key_id),
            person = change.person().and_then(log_field),
            principal = log_field(principal),
            host = log_field(host),
            times,
            values = log_field(change.values_text()),
            destructive = log_field(Hazard::list(&self.hazards)),
            "audit"
        );
        let recorder = self.recorder.as_ref().filter(|_| !change.dry_run)?;
        change.at_ms = now_ms();
        let exact = self.exact.take().filter(|_| outcome(&change.result) == Outcome::Made);
        recorder.note_exact(change, exact, std::mem::take(&mut self.hazards))
    }
}

impl Drop for Note {
    fn drop(&mut self) {
        self.write();
    }
}

/// Omits an empty text. The `Debug` format escapes line breaks in text from callers.
fn log_field<T: AsRef<str> + std::fmt::Debug>(text: T) -> Option<DebugValue<T>> {
    (!text.as_ref().is_empty()).then(|| debug(text))
}

fn shorten(change: &mut AuditEntry) {
    let mut object = change.object.to_string();
    let values = change.values.iter_mut().flat_map(|value| [&mut value.old, &mut value.new]).flatten();
    for text in
        [&mut object, &mut change.reason].into_iter().chain(values).filter(|text| text.len() > MAX_TEXT)
    {
        text.truncate(text.floor_char_boundary(MAX_TEXT));
        text.push('…');
    }
    change.object = object.into();
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use chronik_admin_types::v1::Object;

    use super::*;
    use crate::Entry;

    #[test]
    fn the_values_of_a_change_are_recorded_if_it_was_made() {
        let is_drained = Arc::new(AtomicBool::new(false));
        let seen = is_drained.clone();
        let look = move |_: &Object| Values::of([("drained", seen.load(Ordering::Relaxed).to_string())]);
        let recorder = Arc::new(Recorder::open(1, 7, None, look));
        let drain = |dry_run| {
            let object = Object::Node(2);
            Note::begin(Some(recorder.clone()), AuditEntry { object, dry_run, ..AuditEntry::default() })
        };
        let (made, planned, abandoned) = (drain(false), drain(true), drain(false));
        is_drained.store(true, Ordering::Relaxed);
        made.end("ok");
        planned.end("ok");
        drop(abandoned);
        drain(false).withdraw();
        let recorded: Vec<_> = recorder.waiting(9).into_iter().filter_map(Entry::into_change).collect();
        let recorded: Vec<_> =
            recorded.iter().map(|change| (change.result.as_str(), change.values_text())).collect();
        let values = "drained false → true".to_owned();
        let recorded_twice = [("ok", values.clone()), ("abandoned", values)];
        assert_eq!(
            recorded, recorded_twice,
            "what was abandoned may be carried out, and a plan changes nothing"
        );
    }
}
