//! Text files as editors save them: a byte order mark is ignored, and UTF-16 is rejected by name.
//!
//! Must never: put the contents of a file into an error, because they may be a secret.

use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

/// The byte order mark in UTF-8.
pub const BOM: &[u8] = "\u{feff}".as_bytes();

/// Reads a UTF-8 file. An error of the kind `InvalidData` is about the encoding, and includes its remedy.
pub fn read(path: impl AsRef<Path>) -> io::Result<String> {
    let bytes = std::fs::read(path)?;
    str::from_utf8(content(&bytes)?).map(str::to_owned).map_err(|_| wrong_encoding("not UTF-8 text"))
}

/// Whether all users of the machine can read a file. A Secret that Kubernetes mounts has the mode 0644 by default, but only
/// its pod sees it.
pub fn is_public(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o004 != 0)
        && !is_secret_volume(path)
}

/// Whether a file is on a read-only tmpfs. A service's `/etc` may be read-only too, but is on a disk.
#[cfg(target_os = "linux")]
fn is_secret_volume(path: &Path) -> bool {
    use rustix::fs::{FsWord, StatVfsMountFlags, statfs, statvfs};
    const TMPFS_MAGIC: FsWord = 0x0102_1994;
    statfs(path).is_ok_and(|it| it.f_type == TMPFS_MAGIC)
        && statvfs(path).is_ok_and(|it| it.f_flag.contains(StatVfsMountFlags::RDONLY))
}

#[cfg(not(target_os = "linux"))]
fn is_secret_volume(_: &Path) -> bool {
    false
}

/// Returns the bytes of a file, or of its beginning, without the byte order mark.
///
/// # Errors
/// If the file is UTF-16.
pub fn content(bytes: &[u8]) -> io::Result<&[u8]> {
    match bytes {
        // Without a byte order mark, every other byte of ASCII text is 0, which is valid UTF-8.
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [1..=0x7f, 0, _, 0, ..] | [0, 1..=0x7f, 0, ..] => {
            Err(wrong_encoding("UTF-16 text"))
        }
        _ => Ok(bytes.strip_prefix(BOM).unwrap_or(bytes)),
    }
}

/// Describes an error of this module with its remedy.
pub fn explain(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::InvalidData => error.to_string(),
        _ => format!("{error}; check the path and its permissions"),
    }
}

fn wrong_encoding(found: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, format!("the file is {found}; save it as UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn saved(bytes: &[u8]) -> Result<String, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bytes).unwrap();
        read(&file).map_err(|error| explain(&error))
    }

    #[test]
    fn a_byte_order_mark_is_not_part_of_the_text() {
        assert_eq!(saved("\u{feff}pässword".as_bytes()).unwrap(), "pässword");
        assert_eq!(saved(b"").unwrap(), "");
    }

    #[test]
    fn other_encodings_are_rejected_by_name() {
        for text in ["\u{feff}secret", "secret"] {
            for order in [u16::to_le_bytes, u16::to_be_bytes] {
                let bytes: Vec<_> = text.encode_utf16().flat_map(order).collect();
                assert_eq!(saved(&bytes).unwrap_err(), "the file is UTF-16 text; save it as UTF-8");
            }
        }
        assert_eq!(saved(b"p\xe4ssword").unwrap_err(), "the file is not UTF-8 text; save it as UTF-8");
    }
}
