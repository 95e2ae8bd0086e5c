//! The state: the records that compaction would keep, and indexes that are derived from them alone.
//!
//! Must never: parse a schema, or remember anything of a record that a later one with the same key has replaced.

use std::sync::Arc;

use bytes::Bytes;
use rpds::{HashTrieMapSync, RedBlackTreeMapSync as Map, RedBlackTreeSetSync as Set};
use uuid::Uuid;

use crate::record::{Counter, Fingerprint, Key, Skip, Value};
use crate::{Config, Deleted, Error, Location, Mode, Registration, SchemaId, Selector, Subject, Version};

/// The memory of a record beyond its bytes, for its entries in the indexes.
pub(crate) const RECORD_OVERHEAD: usize = 768;

/// The registry after some prefix of its topic. A clone takes constant time, and is a snapshot.
#[derive(Debug, Clone, Default)]
pub struct State {
    /// For each key, the last record of each spelling, in the order of their offsets. The last one is in effect.
    records: Map<Key, Vec<Entry>>,
    versions: Map<Location, Arc<Registration>>,
    by_id: ById,
    /// GUIDs are random, so each level of a binary tree would miss the cache.
    by_guid: HashTrieMapSync<Uuid, ById>,
    /// By the target of a reference, and the schema that has it.
    by_target: Map<(Location, Location), Arc<Registration>>,
    retired: Set<(Fingerprint, SchemaId)>,
    bytes: usize,
    skipped: Skipped,
}

type ById = Map<(SchemaId, Location), Arc<Registration>>;

#[derive(Debug, Clone, PartialEq, Eq)]
struct Entry {
    key: Bytes,
    offset: i64,
    size: usize,
    value: Value,
}

/// Counts the records that were not understood. Compaction can lower the counts of a later replay.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Skipped {
    /// Those with an unknown `keytype`.
    pub unknown_type: u64,
    /// Those whose key or value is invalid.
    pub malformed: u64,
    /// Those of subjects in contexts.
    pub in_context: u64,
    /// Redpanda's records that lost a race between two writers.
    pub out_of_sequence: u64,
}

/// Ignores [`State::skipped`].
impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        let Self { records, versions, by_id, by_guid, by_target, retired, bytes, skipped: _ } = self;
        (records, versions, by_id, by_guid) == (&other.records, &other.versions, &other.by_id, &other.by_guid)
            && (by_target, retired, bytes) == (&other.by_target, &other.retired, &other.bytes)
    }
}

impl State {
    /// Applies the next record of the topic. Queries must see the records of one batch all at once.
    pub fn apply(&mut self, offset: i64, key: Option<&[u8]>, value: Option<&[u8]>) {
        let spelling = key.unwrap_or_default();
        let key = match Key::decode(spelling) {
            // Redpanda's tombstones repeat the key, and so the `seq`, of the record that they delete.
            Ok((_, Some(seq))) if seq != offset && value.is_some() => {
                return self.skipped.out_of_sequence += 1;
            }
            Ok((key, _)) => key,
            Err(Skip::Noop) => return,
            Err(Skip::UnknownType) => return self.skipped.unknown_type += 1,
            Err(Skip::Malformed) => return self.skipped.malformed += 1,
            Err(Skip::Context) => return self.skipped.in_context += 1,
        };
        let entry = value.and_then(|bytes| {
            let value = Value::decode(&key, bytes);
            self.skipped.malformed += u64::from(value.is_none());
            let size = spelling.len() + bytes.len() + RECORD_OVERHEAD;
            Some(Entry { key: Bytes::copy_from_slice(spelling), offset, size, value: value? })
        });
        self.index_retired(&key, false);
        // Even a malformed value replaces its predecessor, as it will in compaction.
        self.replace(&key, spelling, entry);
        self.index_retired(&key, true);
        match &key {
            Key::Schema(location) => self.index(location),
            Key::DeleteSubject(subject) | Key::ClearSubject(Some(subject)) => {
                self.stored_versions(subject).iter().for_each(|location| self.index(location));
            }
            Key::ClearSubject(None) => {
                for key in self.records.clone().keys() {
                    if let Key::Schema(location) = key {
                        self.index(location);
                    }
                }
            }
            _ => {}
        }
    }

    fn replace(&mut self, key: &Key, spelling: &[u8], entry: Option<Entry>) {
        let mut entries = self.records.get_mut(key).map_or_default(std::mem::take);
        if let Some(index) = entries.iter().position(|entry| entry.key == spelling) {
            self.bytes -= entries.remove(index).size;
        }
        if let Some(entry) = entry {
            self.bytes += entry.size;
            entries.reserve_exact(1);
            entries.push(entry);
        }
        if entries.is_empty() {
            self.records.remove_mut(key);
        } else {
            self.records.insert_mut(key.clone(), entries);
        }
    }

    fn index_retired(&mut self, key: &Key, present: bool) {
        if let Key::RetiredId(id) = *key
            && let Some(fingerprint) = self.retired_fingerprint(id).cloned()
        {
            if present {
                self.retired.insert_mut((fingerprint, id));
            } else {
                self.retired.remove_mut(&(fingerprint, id));
            }
        }
    }

    /// Brings the indexes of one version up to date.
    fn index(&mut self, location: &Location) {
        let new = self.derive(location);
        let old = self.versions.get(location).cloned();
        if new == old {
            return;
        }
        if let Some(old) = old {
            self.versions.remove_mut(location);
            self.by_id.remove_mut(&(old.id, location.clone()));
            if let Some(equal) = self.by_guid.get_mut(&old.guid) {
                equal.remove_mut(&(old.id, location.clone()));
                if equal.is_empty() {
                    self.by_guid.remove_mut(&old.guid);
                }
            }
            for reference in &old.content.references {
                self.by_target.remove_mut(&(reference.target(), location.clone()));
            }
        }
        if let Some(new) = new {
            self.by_id.insert_mut((new.id, location.clone()), new.clone());
            let mut equal = self.by_guid.get(&new.guid).cloned().unwrap_or_default();
            equal.insert_mut((new.id, location.clone()), new.clone());
            self.by_guid.insert_mut(new.guid, equal);
            for reference in &new.content.references {
                self.by_target.insert_mut((reference.target(), location.clone()), new.clone());
            }
            self.versions.insert_mut(location.clone(), new);
        }
    }

    /// Combines a version's record with the later records that delete or clear its subject.
    fn derive(&self, location: &Location) -> Option<Arc<Registration>> {
        let Entry { offset, value: Value::Schema(stored), .. } =
            self.entries(&Key::Schema(location.clone())).last()?
        else {
            return None;
        };
        let subject = &location.subject;
        let covers = |marker: &&Entry| {
            marker.offset > *offset
                && matches!(marker.value, Value::DeleteSubject(last) if last >= location.version)
        };
        let deleted_at = if stored.deleted {
            *offset
        } else if let Some(marker) = self.entries(&Key::DeleteSubject(subject.clone())).iter().find(covers) {
            marker.offset
        } else {
            return Some(stored.clone());
        };
        let cleared = [None, Some(subject.clone())].into_iter().any(|scope| {
            self.entries(&Key::ClearSubject(scope)).last().is_some_and(|marker| marker.offset > deleted_at)
        });
        (!cleared).then(|| Arc::new(Registration { deleted: true, ..(**stored).clone() }))
    }

    fn entries(&self, key: &Key) -> &[Entry] {
        self.records.get(key).map_or(&[], Vec::as_slice)
    }

    fn value(&self, key: &Key) -> Option<&Value> {
        self.entries(key).last().map(|entry| &entry.value)
    }

    /// The bytes of each stored spelling of a key, and the size of its record.
    pub(crate) fn spellings(&self, key: &Key) -> impl Iterator<Item = (&Bytes, usize)> + use<'_> {
        self.entries(key).iter().map(|entry| (&entry.key, entry.size))
    }

    /// The versions of a subject that have a record, including cleared ones.
    pub(crate) fn stored_versions(&self, subject: &Subject) -> Vec<Location> {
        let key = |version| Key::Schema(Location::new(subject, Version(version)));
        let keys = self.records.range(key(0)..=key(i32::MAX));
        keys.filter_map(
            |(key, _)| if let Key::Schema(location) = key { Some(location.clone()) } else { None },
        )
        .collect()
    }

    /// An estimate of its memory, which [`State::plan`] limits.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The records that it did not understand.
    pub fn skipped(&self) -> Skipped {
        self.skipped
    }

    /// The highest id that has been assigned, or skipped by a floor.
    pub fn last_id(&self) -> SchemaId {
        let stored = self.by_id.last().map(|((id, _), _)| *id);
        self.counter().last.max(stored.unwrap_or_default())
    }

    pub(crate) fn counter(&self) -> Counter {
        if let Some(Value::Counter(counter)) = self.value(&Key::Counter) {
            *counter
        } else {
            Counter::default()
        }
    }

    /// All versions from the first subject with a prefix on, by subject and version.
    pub fn with_prefix(&self, prefix: &Subject) -> impl Iterator<Item = &Arc<Registration>> + use<'_> {
        let prefix = prefix.clone();
        self.versions_from(Location::new(&prefix, Version(0)))
            .take_while(move |found| found.location.subject.starts_with(&*prefix))
    }

    /// All versions from this one on, by subject and version.
    pub fn versions_from(&self, first: Location) -> impl Iterator<Item = &Arc<Registration>> {
        self.versions.range(first..).map(|(_, found)| found)
    }

    /// The versions of a subject, in ascending order.
    pub fn versions(
        &self,
        subject: &Subject,
        deleted: Deleted,
    ) -> impl DoubleEndedIterator<Item = &Arc<Registration>> + use<'_> {
        let all = Location::new(subject, Version(0))..=Location::new(subject, Version(i32::MAX));
        self.versions.range(all).map(|(_, found)| found).filter(move |found| deleted.admits(found.deleted))
    }

    /// The highest version of a subject.
    pub fn latest(&self, subject: &Subject, deleted: Deleted) -> Result<&Arc<Registration>, Error> {
        self.versions(subject, deleted).next_back().ok_or_else(|| Error::SubjectNotFound(subject.clone()))
    }

    /// One version of a subject.
    pub fn select(
        &self,
        subject: &Subject,
        selector: Selector,
        deleted: Deleted,
    ) -> Result<&Arc<Registration>, Error> {
        let latest = self.latest(subject, deleted)?;
        let Selector::Number(version) = selector else { return Ok(latest) };
        let found = self.at(&Location::new(subject, version));
        found.filter(|found| deleted.admits(found.deleted)).ok_or(Error::VersionNotFound(version))
    }

    /// A version, even if it is soft-deleted.
    pub fn at(&self, location: &Location) -> Option<&Arc<Registration>> {
        self.versions.get(location)
    }

    /// The versions with an id, by subject, from the subject `first` on.
    pub(crate) fn with_id_from(
        &self,
        id: SchemaId,
        first: &Subject,
    ) -> impl Iterator<Item = &Arc<Registration>> + use<'_> {
        let from = self.by_id.range((id, Location::new(first, Version(0)))..);
        from.map(|(_, found)| found).take_while(move |found| found.id == id)
    }

    /// The versions with an id, by subject.
    pub fn with_id(&self, id: SchemaId) -> impl Iterator<Item = &Arc<Registration>> {
        self.with_id_from(id, &Subject::default())
    }

    /// The versions with a GUID, by id.
    pub fn with_guid(&self, guid: Uuid) -> impl Iterator<Item = &Arc<Registration>> {
        self.by_guid.get(&guid).into_iter().flat_map(ById::values)
    }

    /// The versions that refer directly to one, including soft-deleted ones.
    pub fn referrers(&self, target: &Location) -> impl Iterator<Item = &Arc<Registration>> {
        let from = self.by_target.range((target.clone(), Location::default())..);
        from.take_while(move |((found, _), _)| found == target).map(|(_, referrer)| referrer)
    }

    pub(crate) fn retired_fingerprint(&self, id: SchemaId) -> Option<&Fingerprint> {
        if let Some(Value::RetiredId(fingerprint)) = self.value(&Key::RetiredId(id)) {
            Some(fingerprint)
        } else {
            None
        }
    }

    pub(crate) fn retired_id(&self, fingerprint: &Fingerprint) -> Option<SchemaId> {
        let all = (fingerprint.clone(), SchemaId(0))..=(fingerprint.clone(), SchemaId(i32::MAX));
        self.retired.range(all).next().map(|(_, id)| *id)
    }

    /// The id that a reference to this version means, even after its permanent deletion.
    pub(crate) fn target_id(&self, location: &Location) -> Option<SchemaId> {
        match (self.at(location), self.value(&Key::RetiredVersion(location.clone()))) {
            (Some(found), _) => Some(found.id),
            (None, Some(Value::RetiredVersion(id))) => Some(*id),
            (None, _) => None,
        }
    }

    /// The settings that are stored for a subject or the registry.
    pub fn own_config(&self, subject: Option<&Subject>) -> Option<Config> {
        let Value::Config(config) = self.value(&Key::Config(subject.cloned()))? else { return None };
        Some((**config).clone())
    }

    /// The settings in effect. They always have a level.
    pub fn config(&self, subject: Option<&Subject>) -> Config {
        let mut config =
            self.own_config(subject).unwrap_or_default().or(self.own_config(None).unwrap_or_default());
        config.level.get_or_insert_default();
        config
    }

    /// All stored settings, with their subjects.
    pub(crate) fn configs(&self) -> impl Iterator<Item = (Option<&Subject>, &Config)> {
        self.records.range(Key::Config(None)..).map_while(|(key, entries)| {
            match (key, &entries.last()?.value) {
                (Key::Config(subject), Value::Config(config)) => Some((subject.as_ref(), &**config)),
                _ => None,
            }
        })
    }

    /// The mode that is stored for a subject or the registry.
    pub fn own_mode(&self, subject: Option<&Subject>) -> Option<Mode> {
        if let Value::Mode(mode) = self.value(&Key::Mode(subject.cloned()))? { Some(*mode) } else { None }
    }

    /// The mode in effect.
    pub fn mode(&self, subject: Option<&Subject>) -> Mode {
        match self.own_mode(None).unwrap_or_default() {
            Mode::ReadonlyOverride => Mode::ReadonlyOverride,
            global => self.own_mode(subject).unwrap_or(global),
        }
    }
}
