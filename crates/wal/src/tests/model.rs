//! Random requests in any order, with restarts and kills in between: the WAL always equals a simple model.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use proptest::prelude::*;
use tempfile::TempDir;

use super::support::*;
use crate::frame::entry_len;
use crate::{Entry, EntryHeader, FileKind, GroupId, GroupState, LogId, Options, Threads, Vote, Wal};

/// A request. Numbers are taken modulo what makes sense in the model's state.
#[derive(Clone, Debug)]
pub enum Op {
    Append {
        group: GroupId,
        entries: u64,
        count: u32,
        size: usize,
        new_term: bool,
    },
    Truncate {
        group: GroupId,
        keep: u64,
    },
    Purge {
        group: GroupId,
        upto: u64,
        beyond: bool,
    },
    Vote {
        group: GroupId,
        term: u64,
    },
    Commit {
        group: GroupId,
    },
    Remove {
        group: GroupId,
    },
    /// Fills a file, and purges all of it but `kept` entries.
    Churn {
        group: GroupId,
        kept: usize,
    },
    /// Halves the bodies of some entries.
    Shrink {
        group: GroupId,
    },
    /// Saves an application state, and lets later checkpoints refer to such states.
    Save {
        group: GroupId,
        size: usize,
    },
    /// Requests the erasure of all WAL files.
    Erase,
    Reclaim,
    /// Begins a new file and requests sorting, which happens when space is next freed.
    Sort,
    Restart,
    Kill,
    /// Kills the process after this many steps of the reclaimer.
    KillInReclaim {
        steps: usize,
    },
}

/// Requests that change what a group holds.
pub fn change() -> impl Strategy<Value = Op> {
    prop_oneof![
        8 => (0..3u64, 1..6u64, 0..4u32, 0..6000usize, any::<bool>())
            .prop_map(|(group, entries, count, size, new_term)| Op::Append { group, entries, count, size, new_term }),
        6 => (0..3u64, 1..12u64, 0..4u32, 0..300usize, prop::bool::weighted(0.2))
            .prop_map(|(group, entries, count, size, new_term)| Op::Append { group, entries, count, size, new_term }),
        2 => (0..3u64, any::<u64>()).prop_map(|(group, keep)| Op::Truncate { group, keep }),
        2 => (0..3u64, 1..9u64).prop_map(|(group, term)| Op::Vote { group, term }),
    ]
}

/// Any request.
pub fn any_op() -> impl Strategy<Value = Op> {
    prop_oneof![
        10 => change(),
        2 => (0..3u64, any::<u64>(), prop::bool::weighted(0.2))
            .prop_map(|(group, upto, beyond)| Op::Purge { group, upto, beyond }),
        4 => (0..3u64).prop_map(|group| Op::Commit { group }),
        1 => (0..3u64).prop_map(|group| Op::Remove { group }),
        3 => (0..4u64, 0..4usize).prop_map(|(group, kept)| Op::Churn { group, kept }),
        3 => (0..4u64).prop_map(|group| Op::Shrink { group }),
        5 => (0..4u64, 0..6000usize).prop_map(|(group, size)| Op::Save { group, size }),
        1 => Just(Op::Erase),
        3 => Just(Op::Reclaim),
        4 => Just(Op::Sort),
        3 => (0..12usize).prop_map(|steps| Op::KillInReclaim { steps }),
        1 => Just(Op::Restart),
        1 => Just(Op::Kill),
    ]
}

/// What a WAL should hold.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Model {
    pub groups: BTreeMap<GroupId, Content>,
    pub apps: HashMap<GroupId, Bytes>,
    term: u64,
}

impl Model {
    /// Returns the state that a `Save` means.
    pub fn save(&mut self, group: GroupId, size: usize) -> Bytes {
        let state = Bytes::from(vec![size as u8; size]);
        self.apps.insert(group, state.clone());
        state
    }

    pub fn remove(&mut self, group: GroupId) {
        self.groups.remove(&group);
        self.apps.remove(&group);
    }

    /// The entries that an `Append` means.
    pub fn entries(&mut self, op: &Op) -> Vec<Entry> {
        let Op::Append { group, entries, count, size, new_term } = *op else { return vec![] };
        self.term += u64::from(new_term);
        let (state, _) = self.groups.entry(group).or_default();
        let first = state.next_index();
        (first..first + entries)
            .map(|index| entry(self.term, index, count, &vec![index as u8; size]))
            .collect()
    }

    pub fn append(&mut self, group: GroupId, entry: &Entry) {
        let (state, entries) = self.groups.entry(group).or_default();
        entries.push(Entry { base: state.end, ..entry.clone() });
        state.last = Some(entry.id);
        state.end += u64::from(entry.count);
    }

    /// The index after which an `Op::Truncate` discards all.
    pub fn last_kept(&mut self, group: GroupId, keep: u64) -> Option<u64> {
        let (_, entries) = self.groups.entry(group).or_default();
        let kept = keep as usize % (entries.len() + 1);
        kept.checked_sub(1).map(|last| entries[last].id.index)
    }

    pub fn truncate(&mut self, group: GroupId, last_kept: Option<u64>) {
        let (state, entries) = self.groups.entry(group).or_default();
        entries.retain(|entry| Some(entry.id.index) <= last_kept);
        state.last = entries.last().map(|entry| entry.id).or(state.purged);
        state.end = entries.last().map_or(state.purged_base, |entry| entry.base + u64::from(entry.count));
    }

    /// What an `Op::Purge` means: the id up to which entries go, and the base after it.
    pub fn purge_point(&mut self, group: GroupId, upto: u64, beyond: bool) -> (LogId, u64) {
        let (state, entries) = self.groups.entry(group).or_default();
        if beyond || entries.is_empty() {
            return (id(9, state.next_index() + upto % 10), state.end + 5);
        }
        let last = &entries[upto as usize % entries.len()];
        (last.id, last.base + u64::from(last.count))
    }

    pub fn purge(&mut self, group: GroupId, upto: LogId, base: u64) {
        let (state, entries) = self.groups.entry(group).or_default();
        entries.retain(|entry| entry.id.index > upto.index);
        (state.purged, state.purged_base) = (Some(upto), base);
        if entries.is_empty() {
            (state.last, state.end) = (Some(upto), base);
        }
    }

    pub fn vote(&mut self, group: GroupId, vote: Vote) {
        self.groups.entry(group).or_default().0.vote = Some(vote);
    }

    /// Everything but the groups of which nothing is known.
    pub fn content(&self) -> BTreeMap<GroupId, Content> {
        let mut groups = self.groups.clone();
        groups.retain(|_, (state, _)| *state != GroupState::default());
        groups
    }
}

/// Sums agree with the entries, whichever are asked for.
fn assert_sizes(wal: &Wal, model: &Model) {
    for (group, (_, entries)) in &model.groups {
        let log = wal.group(*group);
        for skipped in [0, entries.len() / 3, entries.len() / 2] {
            let rest = &entries[skipped..entries.len() - skipped / 2];
            let Some((first, last)) = rest.first().zip(rest.last()) else { continue };
            let bytes: usize = rest.iter().map(|entry| entry.body.len()).sum();
            assert_eq!(log.bytes(first.id.index..last.id.index + 1), bytes as u64);
        }
        assert_eq!(log.bytes(0..u64::MAX), log.bytes(log.state().first_index()..log.state().next_index()));
    }
}

/// The directory of the WAL, and a copy of it as a kill in the middle of a reclaimer's run leaves it.
#[derive(Default)]
struct Crash {
    dir: PathBuf,
    steps: usize,
    left: Option<TempDir>,
}

/// Options for a WAL that frees space only on request, and takes the copy of `crash` on the way.
fn manual_steps(crash: &Arc<Mutex<Crash>>) -> Options {
    let crash = crash.clone();
    let watch = move |_| {
        let mut crash = crash.lock().unwrap();
        if crash.steps == 1 {
            crash.left = Some(copy_of(&crash.dir));
        }
        crash.steps = crash.steps.saturating_sub(1);
    };
    Options { threads: Threads::Writer, watch_reclaim: Some(Arc::new(watch)), ..tiny() }
}

fn open_with(dir: &Path, options: &Options) -> Wal {
    let (wal, recovered) = Wal::open(dir, options.clone()).unwrap();
    assert_eq!(recovered.corruptions, []);
    wal
}

/// Checks that the disk has little more than the live entries once all of them are committed.
fn assert_little_space(wal: &Wal, model: &Model) {
    for (group, (state, _)) in &model.groups {
        if let Some(last) = state.last {
            wal.group(*group).save_committed(last).unwrap();
        }
    }
    wal.reclaim().unwrap();
    // The files to which the oldest needed checkpoint refers stay. The tests of `states` limit their number.
    let shared = &wal.inner.shared;
    let first_live = shared
        .live_groups()
        .iter()
        .filter_map(|it| it.lock().durable.index.extents().map(|it| it.file).min())
        .fold(wal.tail_file(), u64::min);
    let referenced = crate::head::oldest_referenced(&shared.file(first_live).unwrap()).unwrap_or(first_live);
    let for_states: u64 = shared.files.read().range(referenced..first_live).map(|(_, it)| it.len()).sum();
    let space = wal.space();
    let file = tiny().file_size;
    let segments = space.files.iter().filter(|file| file.kind == FileKind::Segment).count() as u64;
    assert!(space.disk_bytes <= 2 * space.live_bytes + segments * 8192 + 4 * file + for_states, "{space:#?}");
    let kept = || model.groups.values().flat_map(|(_, entries)| entries).map(|entry| entry.body.len() as u32);
    let [short, full] = [true, false].map(|is_short| kept().map(|len| entry_len(len, is_short)).sum::<u64>());
    assert!((short..=full).contains(&space.live_bytes) && (segments > 0 || space.live_bytes == full));
}

fn run(ops: Vec<Op>, in_background: bool) {
    let mut dir = scratch();
    let crash = Arc::new(Mutex::new(Crash::default()));
    let options = if in_background { tiny() } else { manual_steps(&crash) };
    let mut wal = open_with(dir.path(), &options);
    let mut model = Model::default();
    let mut commits = BTreeSet::new();
    for op in ops {
        match op {
            Op::Append { group, .. } => {
                let entries = model.entries(&op);
                for entry in &entries {
                    model.append(group, entry);
                }
                append(&wal.group(group), entries);
            }
            Op::Truncate { group, keep } => {
                let last_kept = model.last_kept(group, keep);
                model.truncate(group, last_kept);
                durably(|done| wal.group(group).truncate_after(last_kept, done));
            }
            Op::Purge { group, upto, beyond } => {
                let (upto, base) = model.purge_point(group, upto, beyond);
                model.purge(group, upto, base);
                durably(|done| wal.group(group).purge(upto, base, done));
            }
            Op::Vote { group, term } => {
                let vote = Vote { term, leader: group, committed: term % 2 == 0 };
                model.vote(group, vote);
                durably(|done| wal.group(group).save_vote(vote, done));
            }
            Op::Commit { group } => {
                let (state, _) = model.groups.entry(group).or_default();
                if let Some(last) = state.last {
                    state.committed = Some(last);
                    commits.insert((group, last));
                    wal.group(group).save_committed(last).unwrap();
                }
            }
            Op::Remove { group } => {
                model.remove(group);
                commits.retain(|(of, _)| *of != group);
                durably(|done| wal.group(group).remove(done));
            }
            Op::Churn { group, kept } => {
                for _ in 0..10 {
                    let state = model.groups.entry(group).or_default().0;
                    let id = LogId { term: model.term, leader: 1, index: state.next_index() };
                    let entry = Entry { id, ..entry(0, 0, 1, &[7; 6000]) };
                    model.append(group, &entry);
                    append(&wal.group(group), vec![entry]);
                }
                let (_, entries) = &model.groups[&group];
                let last = &entries[entries.len() - 1 - kept];
                let (upto, base) = (last.id, last.base + u64::from(last.count));
                model.purge(group, upto, base);
                durably(|done| wal.group(group).purge(upto, base, done));
            }
            Op::Shrink { group } => {
                let (_, entries) = model.groups.entry(group).or_default();
                let mut next = entries.first().map_or(0, |entry| entry.id.index);
                let mut halve = |header: &EntryHeader, body: &Bytes| {
                    let entry = entries.iter_mut().find(|entry| entry.id == header.id).unwrap();
                    assert_eq!(entry.body, body.clone().into());
                    let half = header.id.index.is_multiple_of(3).then(|| body.slice(..body.len() / 2))?;
                    entry.body = half.clone().into();
                    Some(half)
                };
                while let Some(reached) = wal.rewrite(group, next..u64::MAX, &mut halve).unwrap() {
                    next = reached;
                }
            }
            Op::Save { group, size } => {
                wal.use_state_references();
                durably(|done| wal.group(group).save_app_state(model.save(group, size), done));
            }
            Op::Erase => erase(&wal),
            Op::Reclaim => wal.reclaim().unwrap(),
            Op::Sort => {
                seal(&wal);
                request_sorting(&wal);
            }
            Op::Restart => {
                drop(wal);
                wal = open_with(dir.path(), &options);
            }
            Op::Kill | Op::KillInReclaim { .. } => {
                if let Op::KillInReclaim { steps } = op {
                    *crash.lock().unwrap() = Crash { dir: dir.path().to_path_buf(), steps, left: None };
                }
                if in_background || matches!(op, Op::KillInReclaim { .. }) {
                    wal.reclaim().unwrap();
                }
                let left = std::mem::take(&mut *crash.lock().unwrap()).left;
                let copy = left.unwrap_or_else(|| copy_of(dir.path()));
                drop(wal);
                dir = copy;
                wal = open_with(dir.path(), &options);
                // Commit points may lag behind.
                for (group, (state, _)) in &mut model.groups {
                    let found = wal.group(*group).state().committed;
                    assert!(found.is_none_or(|found| commits.contains(&(*group, found))));
                    state.committed = found;
                }
            }
        }
        assert_eq!(everything(&wal), model.content());
        assert_eq!(app_states(&wal), model.apps);
        assert_sizes(&wal, &model);
    }
    assert_little_space(&wal, &model);
    drop(wal);
    let mut found = everything(&open_sound(dir.path()));
    let mut expected = model.content();
    found.values_mut().chain(expected.values_mut()).for_each(|(state, _)| state.committed = None);
    assert_eq!(found, expected);
}

proptest! {
    #![proptest_config(cases(32))]

    #[test]
    fn the_wal_equals_the_model(ops in prop::collection::vec(any_op(), 1..60), in_background: bool) {
        run(ops, in_background);
    }
}
