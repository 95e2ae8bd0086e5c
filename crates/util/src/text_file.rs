//! Text files as editors save them: in UTF-8, or in the encoding that their byte order mark names.
//!
//! Must never: put the contents of a file into an error, because they may be a secret.

use std::borrow::Cow;
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use encoding_rs::{Encoding, UTF_8};
use encoding_rs_io::DecodeReaderBytesBuilder;

/// The contents of a file as text.
pub struct Decoded<'a> {
    /// The text without its byte order mark. U+FFFD stands for each malformed sequence.
    pub text: Cow<'a, str>,
    encoding: &'static Encoding,
    is_malformed: bool,
}

impl<'a> Decoded<'a> {
    /// Returns the text unless it is malformed. The error has the kind `InvalidData`, and includes its remedy.
    pub fn well_formed(self) -> io::Result<Cow<'a, str>> {
        if self.is_malformed {
            let problem = format!("the file is not {} text; save it as UTF-8", self.encoding.name());
            return Err(io::Error::new(ErrorKind::InvalidData, problem));
        }
        Ok(self.text)
    }
}

/// Turns the contents of a file into text.
pub fn decode(bytes: &[u8]) -> Decoded<'_> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    Decoded { text, encoding, is_malformed }
}

/// Reads a file of [well-formed](Decoded::well_formed) text.
pub fn read(path: impl AsRef<Path>) -> io::Result<String> {
    Ok(decode(&std::fs::read(path)?).well_formed()?.into_owned())
}

/// Like [`decode`], for input that is too long for memory or has no end. Unless it is UTF-16, malformed bytes pass
/// unchanged, because they may belong to a record.
pub fn stream(input: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(input)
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

/// Describes an error of this module with its remedy.
pub fn explain(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::InvalidData => error.to_string(),
        _ => format!("{error}; check the path and its permissions"),
    }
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
    fn a_byte_order_mark_selects_utf_16() {
        for order in [u16::to_le_bytes, u16::to_be_bytes] {
            let bytes: Vec<_> = "\u{feff}pässword".encode_utf16().flat_map(order).collect();
            assert_eq!(saved(&bytes).unwrap(), "pässword");
            assert_eq!(io::read_to_string(stream(&bytes[..])).unwrap(), "pässword");
        }
    }

    #[test]
    fn malformed_text_is_rejected_with_its_encoding() {
        assert_eq!(saved(b"p\xe4ssword").unwrap_err(), "the file is not UTF-8 text; save it as UTF-8");
        assert_eq!(saved(b"\xff\xfep\0a").unwrap_err(), "the file is not UTF-16LE text; save it as UTF-8");
    }

    #[test]
    fn a_stream_keeps_bytes_that_are_not_text() {
        for input in [&b"p\xe4\0"[..], b"\xef\xbb\xbfp\xe4\0"] {
            let mut bytes = Vec::new();
            stream(input).read_to_end(&mut bytes).unwrap();
            assert_eq!(bytes, b"p\xe4\0");
        }
    }
}
