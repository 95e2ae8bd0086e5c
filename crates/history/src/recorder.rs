//! The entries that this node has to write into the cluster's history.
//!
//! An entry is first appended to `unrecorded.jsonl` in the data directory, one JSON object per line, before
//! the caller of a change gets a response. The file is not synced, so it survives a crash of the process but
//! not of the machine. The entry is dropped here as soon as a quorum has it in the topic. Thereby events that
//! happen while the topic has no leader are recorded later. After a crash in between, some entries are
//! recorded twice, under the same id.
//!
//! Must never: fail a change because its entry cannot be written; the node's log has every one.

use std::collections::{HashSet, VecDeque};
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use chronik_admin_types::v1::{AuditEntry, Event, Hazards, Object};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::entry::{Change, Entry, Outcome, outcome};
use super::exact::ExactChange;
use super::values::Values;

/// The most unrecorded entries. Beyond that, the oldest ones are lost; the node's log has them. One request may make
/// 10,000 changes.
const MOST_WAITING: usize = 100_000;
/// Rejected changes are only accepted up to this number, so that they cannot displace others.
const MOST_REJECTED: usize = 5_000;
/// The file is rewritten when it reaches this size, in bytes, and twice the size that it had after the last rewrite.
const MAX_FILE: u64 = 16 << 20;

/// The largest exact values of a change, in bytes of JSON.
const MAX_EXACT: usize = 1 << 20;
/// The same for a Kafka client. It needs few rights to delete groups, and must not fill the history that way.
const MAX_EXACT_OF_CLIENTS: usize = 64 << 10;
/// The most bytes of exact values in unrecorded entries.
const MAX_EXACT_WAITING: usize = 64 << 20;

/// Counts the bytes that are written to it.
struct ByteCounter(usize);

impl std::io::Write for ByteCounter {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Creates ids that are unique in the cluster.
#[derive(Debug)]
pub struct Ids {
    /// The node's id, and a random number for this life of its process.
    life: String,
    next: AtomicU64,
}

impl Ids {
    /// Creates the ids of a node that has just started. `life` is a random number.
    pub fn new(node: i32, life: u32) -> Self {
        Self { life: format!("{node}-{life:08x}"), next: AtomicU64::new(0) }
    }

    /// Returns the node that created an id; `None` if the text is not an id.
    pub fn node_of(id: &str) -> Option<i32> {
        let (node, rest) = id.split_once('-')?;
        let (life, number) = rest.split_once('-')?;
        let is_id = u32::from_str_radix(life, 16).is_ok() && number.parse::<u64>().is_ok();
        node.parse().ok().filter(|_| is_id)
    }

    /// Returns a new id.
    pub fn next(&self) -> String {
        format!("{}-{}", self.life, self.next.fetch_add(1, Ordering::Relaxed))
    }
}

/// Returns the present values of an object; see [`values_of`](super::values_of).
type Look = Box<dyn Fn(&Object) -> Values + Send + Sync>;

/// Receives the changes that this node executes, and its events.
pub struct Recorder {
    node_id: i32,
    ids: Arc<Ids>,
    look: Look,
    path: Option<PathBuf>,
    kept: Mutex<RecorderState>,
    news: Notify,
}

#[derive(Default)]
struct RecorderState {
    /// Oldest first.
    waiting: VecDeque<Arc<Entry>>,
    /// The file, open for appending, and its size in bytes.
    file: Option<(File, u64)>,
    /// The size of the file after it was last rewritten.
    rewritten: u64,
    /// The bytes of exact values that were added since `waiting` was last empty.
    exact_bytes: usize,
}

impl Recorder {
    /// Opens the recorder of a node, with the entries that an earlier process did not get into the topic. `life`: see
    /// [`Ids`]. Without a directory, entries are kept in memory only.
    pub fn open(
        node_id: i32,
        life: u32,
        data_dir: Option<&Path>,
        look: impl Fn(&Object) -> Values + Send + Sync + 'static,
    ) -> Self {
        let path = data_dir.map(|dir| dir.join("unrecorded.jsonl"));
        let waiting = path.as_deref().map_or_default(read_back);
        let (ids, look) = (Arc::new(Ids::new(node_id, life)), Box::new(look));
        let kept = Mutex::new(RecorderState { waiting, ..RecorderState::default() });
        Self { node_id, ids, look, path, kept, news: Notify::new() }
    }

    /// Returns the ids for this node's events.
    pub fn ids(&self) -> Arc<Ids> {
        self.ids.clone()
    }

    /// Returns an event that happens now, with a new id and no particular kind.
    pub fn event(&self, object: Object, message: String) -> Event {
        Event { id: self.ids.next(), at_ms: chronik_util::now_ms(), object, message, ..Event::default() }
    }

    /// Returns the present values of an object.
    pub fn values(&self, object: &Object) -> Values {
        (self.look)(object)
    }

    /// Adds a change, whatever its result, and gives it its id and this node's.
    pub fn note(&self, change: AuditEntry) {
        self.note_exact(change, None, Hazards::new());
    }

    /// Like [`Self::note`], with the change's exact values. Returns the entry's id if the change can be undone.
    pub fn note_exact(
        &self,
        mut entry: AuditEntry,
        exact: Option<ExactChange>,
        destructive: Hazards,
    ) -> Option<String> {
        entry.id = self.ids.next();
        entry.node_id = self.node_id;
        let limit = if entry.principal.is_empty() { MAX_EXACT } else { MAX_EXACT_OF_CLIENTS };
        let exact = exact.map(|exact| Arc::new(self.bounded(exact, limit)));
        let id = exact.as_ref().and_then(|exact| exact.undo_action()).map(|_| entry.id.clone());
        self.record(Entry::Change(Change { entry, exact, destructive }));
        id
    }

    /// Drops exact values that are too large. A part of them would undo only a part of the change.
    fn bounded(&self, exact: ExactChange, limit: usize) -> ExactChange {
        let mut counter = ByteCounter(0);
        let bytes = serde_json::to_writer(&mut counter, &exact).map_or(usize::MAX, |()| counter.0);
        let mut kept = self.kept.lock();
        if kept.waiting.is_empty() {
            kept.exact_bytes = 0;
        }
        if bytes > limit || kept.exact_bytes + bytes > MAX_EXACT_WAITING {
            drop(kept);
            return match exact {
                // The undo then restores the settings, and reports that the fate of the records is unknown.
                ExactChange::Destructive { revision, .. } => {
                    self.bounded(ExactChange::Metadata(revision), limit)
                }
                _ => ExactChange::TooLarge,
            };
        }
        kept.exact_bytes += bytes;
        exact
    }

    /// Adds an entry.
    pub fn record(&self, entry: Entry) {
        let mut kept = self.kept.lock();
        let is_rejected =
            matches!(&entry, Entry::Change(change) if outcome(&change.result) == Outcome::Rejected);
        if is_rejected && kept.waiting.len() >= MOST_REJECTED {
            return;
        }
        if kept.waiting.len() >= MOST_WAITING {
            kept.waiting.pop_front();
        }
        kept.waiting.push_back(Arc::new(entry));
        if let Some(path) = &self.path
            && let Err(error) = kept.write_newest(path)
        {
            complain(path, &error);
            // The file is opened again for the next entry, so that the node need not be restarted once the disk works
            // again.
            kept.file = None;
        }
        drop(kept);
        self.news.notify_one();
    }

    /// Waits until there are unrecorded entries.
    pub async fn news(&self) {
        while self.kept.lock().waiting.is_empty() {
            self.news.notified().await;
        }
    }

    /// Returns the unrecorded entries, oldest first, at most `limit`.
    pub fn waiting(&self, limit: usize) -> Vec<Entry> {
        self.waiting_shared(limit).into_iter().map(Arc::unwrap_or_clone).collect()
    }

    /// Like [`Self::waiting`], without copying the entries.
    pub fn waiting_shared(&self, limit: usize) -> Vec<Arc<Entry>> {
        self.kept.lock().waiting.iter().take(limit).cloned().collect()
    }

    /// Drops the entries from [`Self::waiting_shared`] that a quorum has in the topic.
    pub fn is_recorded(&self, entries: &[Arc<Entry>]) {
        let recorded: HashSet<_> = entries.iter().map(Arc::as_ptr).collect();
        let mut kept = self.kept.lock();
        kept.waiting.retain(|entry| !recorded.contains(&Arc::as_ptr(entry)));
        if kept.waiting.is_empty()
            && let Some(path) = &self.path
            && let Err(error) = kept.empty_file(path)
        {
            complain(path, &error);
        }
    }
}

impl RecorderState {
    fn empty_file(&mut self, path: &Path) -> io::Result<()> {
        match &mut self.file {
            Some((file, size)) => {
                file.set_len(0)?;
                *size = 0;
                Ok(())
            }
            // The file was left by an earlier process.
            None => match std::fs::remove_file(path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
                _ => Ok(()),
            },
        }
    }

    fn write_newest(&mut self, path: &Path) -> io::Result<()> {
        let is_full = self.file.as_ref().is_some_and(|(_, size)| *size >= MAX_FILE.max(2 * self.rewritten));
        if is_full || self.file.is_none() {
            // `waiting` includes the entries of an earlier process. The file is replaced as a whole, so that a crash
            // loses nothing.
            let all = lines(self.waiting.iter())?;
            let new = path.with_extension("new");
            OpenOptions::new()
                .create(true)
                .write(true)
                .truncate(true)
                .mode(0o600)
                .open(&new)?
                .write_all(&all)?;
            std::fs::rename(&new, path)?;
            self.rewritten = all.len() as u64;
            self.file = Some((OpenOptions::new().append(true).open(path)?, self.rewritten));
            return Ok(());
        }
        let newest = lines(self.waiting.back())?;
        if let Some((file, size)) = &mut self.file {
            file.write_all(&newest)?;
            *size += newest.len() as u64;
        }
        Ok(())
    }
}

fn lines<'a>(entries: impl IntoIterator<Item = &'a Arc<Entry>>) -> io::Result<Vec<u8>> {
    let mut lines = Vec::new();
    for entry in entries {
        serde_json::to_writer(&mut lines, entry)?;
        lines.push(b'\n');
    }
    Ok(lines)
}

/// Reads the file. Lines that cannot be read are skipped, such as one that a crash cut off.
fn read_back(path: &Path) -> VecDeque<Arc<Entry>> {
    match std::fs::read(path) {
        Ok(bytes) => {
            bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => VecDeque::new(),
        Err(error) => {
            complain(path, &error);
            VecDeque::new()
        }
    }
}

fn complain(path: &Path, error: &io::Error) {
    tracing::error!(
        path = %path.display(), %error,
        "cannot write pending history entries to disk: they are lost if this node stops before the \
         cluster has a quorum; the node's own log has every change"
    );
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn open(dir: &Path) -> Recorder {
        Recorder::open(1, 7, Some(dir), |_| Values::default())
    }

    fn change(object: &str) -> AuditEntry {
        AuditEntry { object: object.into(), result: "ok".to_owned(), ..AuditEntry::default() }
    }

    fn objects(recorder: &Recorder) -> Vec<String> {
        recorder.waiting(usize::MAX).iter().map(|entry| entry.object().to_string()).collect()
    }

    #[test]
    fn what_was_not_recorded_outlives_the_process_and_a_torn_line_is_passed_over() {
        let dir = tempfile::tempdir().unwrap();
        let recorder = open(dir.path());
        recorder.note(change("a"));
        recorder.note(change("b"));
        drop(recorder);
        let path = dir.path().join("unrecorded.jsonl");
        OpenOptions::new().append(true).open(&path).unwrap().write_all(b"{\"type\":\"cha").unwrap();
        let recorder = open(dir.path());
        recorder.note(change("c"));
        assert_eq!(objects(&recorder), ["a", "b", "c"]);
        assert_eq!(objects(&open(dir.path())), ["a", "b", "c"]);

        let later = open(dir.path());
        later.is_recorded(&later.waiting_shared(3));
        assert!(!path.exists(), "nothing is recorded twice");

        recorder.is_recorded(&recorder.waiting_shared(2));
        assert_eq!(objects(&recorder), ["c"]);
        let recorder = open(dir.path());
        recorder.note(change("d"));
        recorder.is_recorded(&recorder.waiting_shared(1));
        assert_eq!(std::fs::metadata(&path).unwrap().len(), 0);
    }

    #[test]
    fn the_file_is_for_its_owner_only() {
        use std::os::unix::fs::PermissionsExt;
        let dir = tempfile::tempdir().unwrap();
        open(dir.path()).note(change("a"));
        let mode = std::fs::metadata(dir.path().join("unrecorded.jsonl")).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }

    #[test]
    fn memory_is_bounded_and_what_is_rejected_displaces_no_change() {
        let recorder = Recorder::open(1, 7, None, |_| Values::default());
        recorder.note(change("first"));
        for _ in 0..MOST_WAITING {
            recorder.note(AuditEntry { result: "denied".to_owned(), ..change("denied") });
        }
        assert_eq!(objects(&recorder).len(), MOST_REJECTED);
        recorder.note(AuditEntry { times: Some(7), ..change("counted") });
        assert_eq!(objects(&recorder).len(), MOST_REJECTED + 1);
        for number in 0..MOST_WAITING {
            recorder.note(change(&number.to_string()));
        }
        assert_eq!((objects(&recorder).len(), &*objects(&recorder)[0]), (MOST_WAITING, "0"));
    }

    #[test]
    fn no_two_entries_have_the_same_id() {
        let recorder = Recorder::open(1, 7, None, |_| Values::default());
        recorder.note(change("a"));
        recorder.note(change("b"));
        let [a, b] = &recorder.waiting(2)[..] else { panic!() };
        assert!(a.id() != b.id() && a.id().starts_with("1-"));
    }
}
