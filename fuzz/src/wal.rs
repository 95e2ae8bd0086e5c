//! Input from disk: WAL files, and the files that identify the owner of a data directory.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use chronik_cluster::identity::DataDir;
use chronik_wal::disk::{Access, Disk, MemoryDisk};
use chronik_wal::forge::{Forged, forge, forge_segment};
use chronik_wal::{Body, Entry, LogId, Wal};
use uuid::Uuid;

use crate::input::Input;
use crate::replica::options;

const DIR: &str = "/wal";

/// The first byte chooses: frames with right checksums and senseless content in up to three files and as many segments; the input
/// itself as a file and as a segment; patches to a sound WAL and to a segment of it; or the identity of a data directory.
pub fn wal(input: &[u8]) {
    let mut input = Input::new(input);
    let disk: Arc<dyn Disk> = Arc::new(MemoryDisk::default());
    let dir = Path::new(DIR);
    disk.create_dir(dir).expect("a directory");
    let newest = dir.join("0000000000000001.wal");
    let mode = input.byte();
    match mode % 8 {
        0..=3 => {
            let (files, segments) = (input.byte(), input.byte());
            for n in 0..u32::from(segments % 4) {
                let (group, first) = (u64::from(n % 2), u64::from(segments / 4 % 3) * u64::from(n));
                let frames = frames(&mut input);
                forge_segment(&disk, dir, n, group, first, frames, input.piece()).expect("room");
            }
            for seq in 1..=u64::from(files % 3) + 1 {
                let frames = frames(&mut input);
                forge(&disk, dir, seq, frames, input.piece()).expect("room");
            }
        }
        4 => {
            let content = input.rest();
            disk.replace_file(&newest, content).expect("room");
            forge_segment(&disk, dir, 0, 1, 0, vec![], &[]).expect("room");
            disk.replace_file(&segment(&*disk), content).expect("room");
        }
        5 | 6 => {
            write_sound(&disk);
            let patched = if mode % 8 == 5 { newest } else { segment(&*disk) };
            let file = disk.open(&patched, Access::Write).expect("a file");
            while !input.is_empty() {
                let at = u64::from(u16::from_be_bytes([input.byte(), input.byte()])) % 8192;
                file.write_all_at(&mut [IoSlice::new(&[input.byte()])], at).expect("room");
            }
        }
        _ => return belongs(&disk, &mut input),
    }
    let (before, after) = (recover(&disk), recover(&disk));
    assert!(before.iter().all(|group| after.contains(group)), "what was made of the damage lasts");
}

/// Opens the WAL, reads all that it has, writes to it, and returns the groups that it knows.
fn recover(disk: &Arc<dyn Disk>) -> Vec<u64> {
    let (wal, _) = Wal::open(Path::new(DIR), options(disk.clone())).expect("damage is no error");
    let groups = wal.groups();
    for group in &groups {
        let log = wal.group(*group);
        let state = log.state();
        let _ = log.read(state.first_index()..state.next_index(), 1 << 16);
        let _ = log.headers(state.first_index()..state.first_index().saturating_add(10), usize::MAX);
        let _ = (log.locate(state.purged_base), log.id_at(state.next_index()));
    }
    while wal.step() {}
    wal.reclaim().expect("it is open");
    let _ = wal.space();
    wal.close().expect("it has not failed");
    groups
}

/// The only segment.
fn segment(disk: &dyn Disk) -> PathBuf {
    let segments = Path::new(DIR).join("segments");
    let names = disk.list(&segments).expect("segments");
    segments.join(names.first().expect("a segment"))
}

fn frames(input: &mut Input<'_>) -> Vec<Forged> {
    let mut frames = Vec::new();
    for _ in 0..input.byte() % 32 {
        frames.push(Forged {
            frame: input.byte() % 16,
            kind: input.byte(),
            count: input.number() as u32,
            group: input.number(),
            term: input.number(),
            leader: input.number(),
            index: input.number(),
            base: input.number(),
            new_flush: input.byte() % 2 == 1,
            body: Bytes::copy_from_slice(input.piece()),
        });
    }
    frames
}

fn write_sound(disk: &Arc<dyn Disk>) {
    let (wal, _) = Wal::open(Path::new(DIR), options(disk.clone())).expect("a new WAL");
    for index in 0..12 {
        let log = wal.group(index % 3);
        let id = LogId { term: 1, leader: 1, index: index / 3 };
        let body = Body::from(Bytes::from(vec![index as u8; 50]));
        let entry = Entry { id, kind: 0, count: 2, base: 0, body };
        log.append(vec![entry], Box::new(|_| {})).expect("room");
    }
    wal.close().expect("it has not failed");
    // As if three entries of group 0 had been moved out of a file before the first.
    let entry = |index| Forged {
        frame: 1,
        term: 1,
        leader: 1,
        index,
        base: index * 2,
        count: 2,
        new_flush: true,
        ..Forged::default()
    };
    forge_segment(disk, Path::new(DIR), 0, 0, 0, (0..3).map(entry).collect(), &[]).expect("room");
}

/// Reads the identity of a data directory with these files.
fn belongs(disk: &Arc<dyn Disk>, input: &mut Input<'_>) {
    let dir = Path::new(DIR);
    disk.replace_file(&dir.join("identity.json"), input.piece()).expect("room");
    disk.replace_file(&dir.join("directory.json"), input.rest()).expect("room");
    let data = DataDir::new(disk.clone(), dir);
    let Ok(identity) = data.identity(1) else { return drop(data.id(None, Uuid::nil)) };
    if let Some(identity) = &identity {
        let _ = (identity.is_initial_voter(), identity.cluster());
        data.store(identity).expect("room");
        assert_eq!(data.identity(1).expect("what was just written").as_ref(), Some(identity));
    }
    let _ = data.id(identity.as_ref(), Uuid::nil);
}
