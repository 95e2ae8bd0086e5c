//! The blocks of all nodes, each in a file.
//!
//! Most writes replace a file's content in place and without a flush, so that they do not compete with the WAL. A block
//! that a power failure has damaged is removed when it is read, and fetched again from a peer.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, ErrorKind, IoSlice};
use std::path::PathBuf;
use std::sync::Arc;

use chronik_metadata::BrokerId;
use chronik_status::measurements::{BlockId, Catalog, EncodedBlock, HEADER_BYTES, Version, revision};
use chronik_wal::disk::{Access, Disk};
use tracing::warn;

/// The most bytes of all files, and the most as a part of their volume.
const MAX_BYTES: u64 = 900_000_000;
const VOLUME_DIVISOR: u64 = 50;
/// The most bytes of blocks that are only in memory.
const MAX_UNSAVED_BYTES: usize = 32 << 20;

pub(super) struct Store {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    me: BrokerId,
    is_open: bool,
    catalog: Catalog,
    /// The blocks that are newer than their files.
    unsaved: BTreeMap<BlockId, EncodedBlock>,
    /// The blocks that could not be read since the last change.
    damaged: RefCell<Vec<BlockId>>,
}

impl Store {
    pub(super) fn new(disk: Arc<dyn Disk>, dir: PathBuf, me: BrokerId) -> Self {
        let (catalog, unsaved, damaged) = Default::default();
        Self { disk, dir, me, is_open: false, catalog, unsaved, damaged }
    }

    /// Lists the files at the first call, and later forgets the damaged ones.
    pub(super) fn open(&mut self) -> io::Result<()> {
        self.damaged.take().into_iter().for_each(|id| self.remove(id));
        if self.is_open {
            return Ok(());
        }
        let names = if self.disk.exists(&self.dir)? { self.disk.list(&self.dir)? } else { Vec::new() };
        for id in names.iter().filter_map(|name| BlockId::parse(name)) {
            match self.read_header(id) {
                Ok((revision, bytes)) => drop(self.catalog.insert(Version(id, revision), bytes)),
                Err(_) => self.remove(id),
            }
        }
        self.is_open = true;
        Ok(())
    }

    fn path(&self, id: BlockId) -> PathBuf {
        self.dir.join(id.to_string())
    }

    fn read_header(&self, id: BlockId) -> io::Result<(u64, u64)> {
        let file = self.disk.open(&self.path(id), Access::Read)?;
        Ok((revision(&file.read_vec_at(HEADER_BYTES, 0)?).ok_or(ErrorKind::InvalidData)?, file.size()?))
    }

    pub(super) fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    pub(super) fn read(&self, id: BlockId) -> Option<EncodedBlock> {
        if let Some(block) = self.unsaved.get(&id) {
            return Some(block.clone());
        }
        let read = || {
            let file = self.disk.open(&self.path(id), Access::Read)?;
            let bytes = file.read_vec_at(file.size()?.min(MAX_BYTES) as usize, 0)?;
            EncodedBlock::verify(bytes.into()).map_err(io::Error::other)
        };
        match read() {
            Ok(block) if block.id == id => return Some(block),
            // An error of the system, such as a lack of file descriptors, says nothing about the file.
            Err(error) if error.raw_os_error().is_some() && error.kind() != ErrorKind::NotFound => {
                warn!("cannot read {}: {error}", self.path(id).display());
            }
            _ => self.damaged.borrow_mut().push(id),
        }
        None
    }

    /// Keeps a block in memory until the next [`Self::save`], unless the store has that revision.
    pub(super) fn insert(&mut self, block: EncodedBlock) {
        if self.catalog.insert(Version(block.id, block.revision), block.bytes.len() as u64) {
            self.unsaved.insert(block.id, block);
        }
        while self.unsaved_bytes() > MAX_UNSAVED_BYTES
            && let Some(oldest) = self.unsaved.keys().next().copied()
        {
            self.remove(oldest);
        }
    }

    fn unsaved_bytes(&self) -> usize {
        self.unsaved.values().map(|block| block.bytes.len()).sum()
    }

    /// Writes this node's new blocks. It writes those of its peers if `all` is set, or if they take much memory.
    /// On a full disk they stay in memory, and health has a finding about that.
    pub(super) fn save(&mut self, all: bool) -> io::Result<()> {
        let all = all || self.unsaved_bytes() > MAX_UNSAVED_BYTES / 4;
        let due: Vec<BlockId> = self.unsaved.keys().copied().filter(|id| all || id.node == self.me).collect();
        for id in due {
            match self.write(&self.unsaved[&id]) {
                Ok(()) => drop(self.unsaved.remove(&id)),
                Err(error) if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => {
                    break;
                }
                Err(error) => {
                    return Err(io::Error::other(format!(
                        "cannot write {}: {error}",
                        self.path(id).display()
                    )));
                }
            }
        }
        Ok(())
    }

    fn write(&self, block: &EncodedBlock) -> io::Result<()> {
        if !self.disk.exists(&self.dir)? {
            self.disk.create_dir(&self.dir)?;
        }
        // A single node has no other copy of these hours.
        if block.id.is_coarse() && block.id.node == self.me {
            return self.disk.replace_file(&self.path(block.id), &block.bytes);
        }
        let file = self.disk.open(&self.path(block.id), Access::Create)?;
        file.write_all_at(&mut [IoSlice::new(&block.bytes)], 0)?;
        file.set_size(block.bytes.len() as u64)
    }

    /// Removes the blocks that have expired or exceed the space.
    pub(super) fn prune(&mut self, now_ms: i64) {
        let max_bytes =
            self.disk.space(&self.dir).map_or(MAX_BYTES, |it| MAX_BYTES.min(it.total / VOLUME_DIVISOR));
        self.catalog.prune(now_ms, max_bytes).into_iter().for_each(|id| self.remove(id));
    }

    fn remove(&mut self, id: BlockId) {
        self.catalog.remove(id);
        self.unsaved.remove(&id);
        // A crash can have left the temporary file of `replace_file`.
        for path in [self.path(id), self.path(id).with_extension("new")] {
            match self.disk.remove_file(&path) {
                Err(error) if error.kind() != ErrorKind::NotFound => {
                    warn!("cannot remove {}: {error}", path.display());
                }
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use chronik_status::measurements::{Recorder, Sample};
    use chronik_wal::disk::LocalDisk;

    use super::*;

    #[test]
    fn blocks_survive_a_restart_and_a_damaged_one_can_be_fetched_again() {
        let dir = tempfile::tempdir().unwrap();
        let open = || {
            let mut store = Store::new(Arc::new(LocalDisk), dir.path().join("measurements"), 1);
            store.open().unwrap();
            store
        };
        let [own, peer] = [1, 2].map(|node| {
            let mut recorder = Recorder::new(node, 7, 0);
            recorder.record(5, Sample::default());
            recorder.open_block().unwrap()
        });
        let mut store = open();
        store.insert(own.clone());
        store.insert(peer.clone());
        store.save(false).unwrap();
        assert_eq!(open().catalog().versions(), [Version(own.id, own.revision)]);
        store.save(true).unwrap();
        std::fs::write(store.path(own.id), &own.bytes[..own.bytes.len() - 1]).unwrap();

        let mut store = open();
        assert_eq!((store.read(own.id), store.read(peer.id)), (None, Some(peer)));
        store.open().unwrap();
        store.insert(own.clone());
        assert_eq!(store.read(own.id), Some(own));
    }
}
