//! The content of a file on a [`MemoryDisk`](super::MemoryDisk): what is durable, and what was written since, sector by
//! sector. Pure.

use std::collections::{BTreeMap, BTreeSet};

/// The number of bytes that the disk writes together or not at all.
const SECTOR: usize = 512;
const ZEROS: Sector = [0; SECTOR];

type Sector = [u8; SECTOR];

/// The content of a file. Sectors are known by their number; those that were never written are zero.
#[derive(Clone, Debug, Default)]
pub struct Content {
    size: u64,
    durable_size: u64,
    durable: BTreeMap<u64, Sector>,
    /// Each version of a sector that was written since the last sync. The disk may have written any of them.
    unsynced: BTreeMap<u64, Vec<Sector>>,
    /// The versions that a failed sync should have written. The cache considers them written, so no later sync writes
    /// them.
    failed: BTreeMap<u64, Vec<Sector>>,
    /// The sectors that the disk cannot read. Writing repairs them.
    unreadable: BTreeSet<u64>,
}

impl Content {
    /// Length in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Reads from `offset` on. Returns the number of bytes, which is less than `buf` takes only at the end, and before a sector that
    /// cannot be read; `None` if that is the first one.
    pub fn read(&self, buf: &mut [u8], offset: u64) -> Option<usize> {
        let bad = self.unreadable.range(place(offset).0..).next().map_or(u64::MAX, |bad| bad * SECTOR as u64);
        if bad <= offset && offset < self.size {
            return None;
        }
        let len = self.size.min(bad).saturating_sub(offset).min(buf.len() as u64) as usize;
        let mut at = 0;
        while at < len {
            let (number, start) = place(offset + at as u64);
            let part = (len - at).min(SECTOR - start);
            buf[at..at + part].copy_from_slice(&self.sector(number)[start..start + part]);
            at += part;
        }
        Some(len)
    }

    /// Writes the bytes from `offset` on.
    pub fn write(&mut self, mut bytes: &[u8], mut offset: u64) {
        while !bytes.is_empty() {
            let (number, start) = place(offset);
            let part = bytes.split_off(..bytes.len().min(SECTOR - start)).unwrap_or_default();
            let mut sector = *self.sector(number);
            sector[start..start + part.len()].copy_from_slice(part);
            self.unsynced.entry(number).or_default().push(sector);
            self.unreadable.remove(&number);
            offset += part.len() as u64;
        }
        self.size = self.size.max(offset);
    }

    /// Cuts the content, or makes it longer with zeros.
    pub fn set_size(&mut self, size: u64) {
        let (first, start) = place(size);
        for number in self.written().split_off(&first) {
            let mut sector = *self.sector(number);
            sector[if number == first { start } else { 0 }..].fill(0);
            self.unsynced.entry(number).or_default().push(sector);
        }
        self.size = size;
        self.unreadable.split_off(&size.div_ceil(SECTOR as u64));
    }

    /// The end of what was written at or after `from`.
    pub fn written_end(&self, from: u64) -> u64 {
        let last = self.written().pop_last();
        last.map_or(0, |last| (last + 1) * SECTOR as u64).min(self.size).max(from)
    }

    /// The sectors that are not known to be zero.
    fn written(&self) -> BTreeSet<u64> {
        self.durable.keys().chain(self.unsynced.keys()).chain(self.failed.keys()).copied().collect()
    }

    /// Makes the content durable.
    pub fn sync(&mut self) {
        for (number, versions) in std::mem::take(&mut self.unsynced) {
            self.durable.extend(versions.last().map(|newest| (number, *newest)));
            self.failed.remove(&number);
        }
        // Past the end there are only zeros.
        self.durable.split_off(&self.size.div_ceil(SECTOR as u64));
        self.durable_size = self.size;
    }

    /// Acts as a failed sync does on Linux: the unsynced content can still be read, and no later sync writes it.
    pub fn fail_to_sync(&mut self) {
        for (number, mut versions) in std::mem::take(&mut self.unsynced) {
            self.failed.entry(number).or_default().append(&mut versions);
        }
    }

    /// Drops the content that a failed sync has left in the cache.
    pub fn drop_cache(&mut self) {
        self.failed.clear();
    }

    /// Returns what a crash leaves of the content. `keeps` decides, from the newest on, about each version that is not
    /// durable.
    pub fn crash(&self, keeps: &mut dyn FnMut() -> bool) -> Self {
        let size = if self.size != self.durable_size && keeps() { self.size } else { self.durable_size };
        let (durable, unreadable) = (self.durable.clone(), self.unreadable.clone());
        let mut left = Self { size: u64::MAX, durable, unreadable, ..Self::default() };
        for (number, versions) in self.failed.iter().chain(&self.unsynced) {
            left.durable.extend(versions.iter().rfind(|_| keeps()).map(|kept| (*number, *kept)));
        }
        left.set_size(size);
        left.sync();
        left
    }

    /// Corrupts one durable sector: it cannot be read, or a bit has flipped, or it holds what was meant for
    /// another place. `draw` returns a number below the one that it is given. Returns the offset of the
    /// sector; `None` if nothing is durable.
    pub fn rot(&mut self, draw: &mut dyn FnMut(usize) -> usize) -> Option<u64> {
        let numbers: Vec<u64> = self.durable.keys().copied().collect();
        let pick = |of: usize| numbers.get(of).copied();
        let hit = pick(draw(numbers.len().max(1)))?;
        let other = pick(draw(numbers.len())).and_then(|number| self.durable.get(&number)).copied()?;
        let sector = self.durable.get_mut(&hit)?;
        match draw(3) {
            0 => drop(self.unreadable.insert(hit)),
            1 if other != *sector => *sector = other,
            _ => {
                let (byte, bit) = (draw(SECTOR), draw(8));
                sector[byte] ^= 1 << bit;
            }
        }
        Some(hit * SECTOR as u64)
    }

    fn sector(&self, number: u64) -> &Sector {
        let cached = self.unsynced.get(&number).or_else(|| self.failed.get(&number));
        let newest = cached.and_then(|versions| versions.last());
        newest.or_else(|| self.durable.get(&number)).unwrap_or(&ZEROS)
    }
}

/// Number of the sector with this offset, and the offset in it.
fn place(offset: u64) -> (u64, usize) {
    (offset / SECTOR as u64, (offset % SECTOR as u64) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes(content: &Content) -> Vec<u8> {
        let mut bytes = vec![9; content.size() as usize + 10];
        let len = content.read(&mut bytes, 0).unwrap();
        bytes.truncate(len);
        bytes
    }

    #[test]
    fn a_crash_leaves_what_was_synced_and_any_part_of_the_rest() {
        let mut content = Content::default();
        content.write(&[1; 1000], 0);
        content.sync();
        content.write(&[2; 1000], 300);
        content.write(&[3; 10], 0);
        assert_eq!(bytes(&content), [vec![3; 10], vec![1; 290], vec![2; 1000]].concat());
        assert_eq!(bytes(&content.crash(&mut || true)), bytes(&content));
        assert_eq!(bytes(&content.crash(&mut || false)), [1; 1000]);
        // The length, the newest version of the first sector, the older one, the second sector, the third.
        let mut choices = [true, false, true, false, true].into_iter();
        let left = content.crash(&mut || choices.next().unwrap());
        assert_eq!(
            bytes(&left),
            [vec![1; 300], vec![2; 212], vec![1; 488], vec![0; 24], vec![2; 276]].concat()
        );
    }

    #[test]
    fn after_a_sync_that_failed_the_next_one_writes_nothing_of_it() {
        let mut content = Content::default();
        content.write(&[1; 1000], 0);
        content.sync();
        content.write(&[2; 1000], 0);
        content.fail_to_sync();
        content.sync();
        assert_eq!(bytes(&content), [2; 1000]);
        assert_eq!(bytes(&content.crash(&mut || false)), [1; 1000]);
        content.drop_cache();
        assert_eq!(bytes(&content), [1; 1000]);
    }

    #[test]
    fn rot_changes_one_durable_sector() {
        let mut content = Content::default();
        assert_eq!(content.rot(&mut |_| 0), None);
        content.write(&[1; 1024], 0);
        content.sync();
        let rot = |draws: [usize; 5]| {
            let (mut content, mut draws) = (content.clone(), draws.into_iter());
            assert_eq!(content.rot(&mut |_| draws.next().unwrap()), Some(512));
            content
        };
        // The second sector is hit; the first is the same, so a bit flips instead.
        let mut flipped = vec![1; 1024];
        flipped[512 + 7] = 3;
        assert!(bytes(&rot([1, 0, 1, 7, 1])) == flipped && bytes(&rot([1, 0, 2, 7, 1])) == flipped);
        let mut unreadable = rot([1, 0, 0, 0, 0]);
        let mut buffer = [0; 1024];
        assert_eq!((unreadable.read(&mut buffer, 0), unreadable.read(&mut buffer, 600)), (Some(512), None));
        unreadable.write(&[2], 512);
        assert_eq!(unreadable.read(&mut buffer, 0), Some(1024));
    }

    #[test]
    fn what_was_cut_off_does_not_come_back_with_the_length() {
        let mut content = Content::default();
        content.write(&[1; 2000], 0);
        content.sync();
        content.set_size(700);
        assert_eq!(bytes(&content.crash(&mut || false)), [1; 2000]);
        content.sync();
        content.set_size(5000);
        assert_eq!(bytes(&content), [vec![1; 700], vec![0; 4300]].concat());
        assert_eq!((content.written_end(0), content.written_end(3000)), (1024, 3000));
    }
}
