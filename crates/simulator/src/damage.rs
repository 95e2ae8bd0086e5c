//! Damages whole files and regions of them, as operators, file systems and backup tools do.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use chronik_wal::disk::{Access, Disk, MemoryDisk};
use chronik_wal::{Options, Recovered, Threads, Wal, WalError};

pub const DATA_DIR: &str = "/data";
pub const WAL_DIR: &str = "/data/wal";
/// The `segment_dir` of the nodes that have one.
pub const SECOND_VOLUME: &str = "/segments";
const PAGE: u64 = 4096;
const SECTOR: u64 = 512;

/// The contents of all files of a sound disk.
pub fn all_contents(disk: &MemoryDisk) -> impl Iterator<Item = Vec<u8>> {
    let mut paths = vec![PathBuf::from("/")];
    std::iter::from_fn(move || {
        loop {
            let path = paths.pop()?;
            if let Ok(names) = disk.list(&path) {
                paths.extend(names.iter().map(|name| path.join(name)));
            }
            if disk.metadata(&path).is_ok_and(|found| !found.is_dir) {
                return Some(disk.read_file(&path).expect("the disk is sound").unwrap_or_default());
            }
        }
    })
}

/// A part of a file. Only WAL files and segments have all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Region {
    Header,
    /// The checkpoint of a WAL file, or the first frame of a segment.
    Start,
    Middle,
    /// The footer of a sealed file, or the last flush of the newest one.
    End,
    /// The last frame.
    Trailer,
    /// The byte at this offset.
    At(u64),
}

impl Region {
    pub const ALL: [Self; 5] = [Self::Header, Self::Start, Self::Middle, Self::End, Self::Trailer];

    /// An offset in the region of a file with this content.
    fn offset(self, content: &[u8]) -> u64 {
        let used = content.iter().rposition(|byte| *byte != 0).map_or(0, |last| last as u64 + 1);
        let offset = match self {
            Self::Header => 20,
            Self::Start => PAGE + 70,
            Self::Middle if used > PAGE => u64::midpoint(PAGE, used),
            Self::Middle => used / 2,
            Self::End => used.saturating_sub(120),
            Self::Trailer => used.saturating_sub(3),
            Self::At(offset) => offset,
        };
        offset.min(used.saturating_sub(1))
    }
}

/// What happens to a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    Removed,
    /// It is overwritten with its content at an earlier time.
    OlderCopy,
    /// It ends in the region.
    Shortened(Region),
    /// A page from the region on has zeros.
    Zeroed(Region),
    BitFlipped(Region),
}

impl Damage {
    /// All kinds of damage to a file with these regions.
    pub fn all(regions: &[Region]) -> Vec<Self> {
        let of_region = |it: &Region| [Self::Shortened(*it), Self::Zeroed(*it), Self::BitFlipped(*it)];
        [Self::Removed, Self::OlderCopy].into_iter().chain(regions.iter().flat_map(of_region)).collect()
    }

    /// The same damage at this offset.
    pub fn at(self, offset: u64) -> Self {
        match self {
            Self::Removed | Self::OlderCopy => self,
            Self::Shortened(_) => Self::Shortened(Region::At(offset)),
            Self::Zeroed(_) => Self::Zeroed(Region::At(offset)),
            Self::BitFlipped(_) => Self::BitFlipped(Region::At(offset)),
        }
    }

    /// Damages a file durably. `earlier` are copies of the disk. `None` if that changes nothing, or the disk fails.
    pub fn apply(self, disk: &MemoryDisk, path: &Path, earlier: &[MemoryDisk]) -> Option<()> {
        let before = disk.read_file(path).ok()??;
        let mut content = before.clone();
        match self {
            Self::Removed => {
                return disk
                    .remove_file(path)
                    .and_then(|()| disk.sync_dir(path.parent().unwrap_or(path)))
                    .ok();
            }
            Self::OlderCopy => {
                content =
                    earlier.iter().filter_map(|disk| disk.read_file(path).ok()?).find(|it| *it != before)?;
            }
            Self::Shortened(region) => content.truncate(region.offset(&before) as usize),
            Self::Zeroed(region) => {
                let from = region.offset(&before) / SECTOR * SECTOR;
                content[from as usize..before.len().min((from + PAGE) as usize)].fill(0);
            }
            Self::BitFlipped(region) => *content.get_mut(region.offset(&before) as usize)? ^= 1,
        }
        let file = disk.open(path, Access::Write).ok().filter(|_| content != before)?;
        file.set_size(content.len() as u64).ok()?;
        for (number, sector) in content.chunks(SECTOR as usize).enumerate() {
            let offset = number * SECTOR as usize;
            if before.get(offset..offset + sector.len()) != Some(sector) {
                file.write_all_at(&mut [IoSlice::new(sector)], offset as u64).ok()?;
            }
        }
        file.sync_all().ok()
    }
}

/// The files in a directory whose names end with `suffix`, in the order of their names.
pub fn files(disk: &MemoryDisk, dir: &Path, suffix: &str) -> Vec<PathBuf> {
    let mut names = disk.list(dir).unwrap_or_default();
    names.retain(|name| name.ends_with(suffix));
    names.sort();
    names.iter().map(|name| dir.join(name)).collect()
}

/// The WAL files, oldest first.
pub fn wal_files(disk: &MemoryDisk) -> Vec<PathBuf> {
    files(disk, Path::new(WAL_DIR), ".wal")
}

/// The segments, in the order of their groups and entries.
pub fn segments(disk: &MemoryDisk) -> Vec<PathBuf> {
    files(disk, &segment_dir(disk), ".seg")
}

fn segment_dir(disk: &MemoryDisk) -> PathBuf {
    second_volume(disk).unwrap_or_else(|| Path::new(WAL_DIR).join("segments"))
}

fn second_volume(disk: &MemoryDisk) -> Option<PathBuf> {
    Some(PathBuf::from(SECOND_VOLUME)).filter(|path| disk.exists(path).unwrap_or(false))
}

/// The options with which the simulator opens the WAL on a disk.
pub fn wal_options(disk: MemoryDisk) -> Options {
    Options {
        segment_dir: second_volume(&disk),
        disk: Arc::new(disk),
        threads: Threads::None,
        ..Options::default()
    }
}

/// Reads the WAL on a copy of the disk.
pub fn read_wal(disk: &MemoryDisk) -> Result<(Wal, Recovered), WalError> {
    Wal::read(Path::new(WAL_DIR), wal_options(disk.kill()))
}

/// Puts back the WAL files, segments and temporary files that were deleted since `earlier`, as a copy in two passes
/// does. Returns their number. The error says how they have changed the logs.
pub fn add_leftovers(disk: &MemoryDisk, earlier: &MemoryDisk) -> Result<usize, String> {
    let logs = || {
        let (wal, recovered) = read_wal(disk).map_err(|error| error.to_string())?;
        let log = |id| (id, wal.group(id).is_quarantined(), wal.group(id).state());
        Ok::<_, String>((
            (recovered.has_lost_writes, wal.groups().into_iter().map(log).collect::<Vec<_>>()),
            recovered.corruptions,
        ))
    };
    let Ok((before, _)) = logs() else { return Ok(0) };
    let mut count = 0;
    for dir in [DATA_DIR.into(), WAL_DIR.into(), segment_dir(disk)] {
        for path in [".wal", ".seg", ".new"].into_iter().flat_map(|suffix| files(earlier, &dir, suffix)) {
            if let (Ok(false), Ok(Some(content))) = (disk.exists(&path), earlier.read_file(&path)) {
                let write = || {
                    let file = disk.open(&path, Access::Create)?;
                    file.write_all_at(&mut [IoSlice::new(&content)], 0)?;
                    file.sync_all().and_then(|()| disk.sync_dir(&dir))
                };
                count += usize::from(write().is_ok());
            }
        }
    }
    let (after, corruptions) = logs()?;
    if after == before { Ok(count) } else { Err(format!("{corruptions:?}")) }
}
