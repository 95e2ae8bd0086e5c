//! Compiled schemas and failed look-ups, limited in bytes. The oldest entry is evicted first. Pure.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use crate::evidence::Subjects;
use crate::schema::Schema;
use crate::{SchemaId, Undecoded};

const MAX_BYTES: usize = 64 << 20;
/// The size of an entry without its schema.
const ENTRY_BYTES: usize = 4 << 10;
/// How long a failure is remembered. A schema never changes, so it does not expire.
const FAILURE_LIFETIME: Duration = Duration::from_secs(30);

/// A schema id and the subject that it was requested for. Ids are unique only within a context.
type Key = (SchemaId, String);
pub(crate) type Lookup = Result<Arc<Entry>, Undecoded>;

/// A schema of the registry, for the keys or the values of one topic.
pub(crate) struct Entry {
    pub schema: Arc<Schema>,
    pub subjects: Subjects,
    /// Whether a record has shown that the topic uses the schema.
    pub is_confirmed: AtomicBool,
}

#[derive(Default)]
pub(crate) struct Cache {
    entries: HashMap<Key, (Lookup, Instant)>,
    order: VecDeque<Key>,
    bytes: usize,
}

impl Cache {
    pub fn get(&self, key: &Key, now: Instant) -> Option<Lookup> {
        let (lookup, inserted) = self.entries.get(key)?;
        (lookup.is_ok() || now < *inserted + FAILURE_LIFETIME).then(|| lookup.clone())
    }

    /// The newest entry stays even if it exceeds the limit alone.
    pub fn insert(&mut self, key: Key, lookup: Lookup, now: Instant) {
        self.bytes += size(&lookup);
        match self.entries.insert(key.clone(), (lookup, now)) {
            Some((replaced, _)) => self.bytes -= size(&replaced),
            None => self.order.push_back(key),
        }
        while self.bytes > MAX_BYTES && self.order.len() > 1 {
            if let Some((evicted, _)) = self.order.pop_front().and_then(|key| self.entries.remove(&key)) {
                self.bytes -= size(&evicted);
            }
        }
    }
}

fn size(lookup: &Lookup) -> usize {
    let subjects =
        |entry: &Entry| entry.subjects.0.iter().map(|one| size_of::<String>() + one.len()).sum::<usize>();
    ENTRY_BYTES + lookup.as_ref().map_or(0, |entry| entry.schema.bytes() + subjects(entry))
}
