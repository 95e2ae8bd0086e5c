//! Reads gzip as Kafka does. `zlib-rs` is a port of zlib, which Java uses, and rejects the same streams.

use std::io::{self, Read};

use zlib_rs::{Inflate, InflateFlush, Status};

const MAGIC: &[u8] = &[0x1f, 0x8b];
/// zlib's code for a gzip header and the largest window.
const WINDOW_BITS: u8 = 16 + 15;

/// The members of a gzip stream that have not been read yet.
pub(super) struct Members<'a> {
    rest: &'a [u8],
    /// `None` after the last member.
    member: Option<Inflate>,
}

impl<'a> Members<'a> {
    pub(super) fn open(payload: &'a [u8]) -> Self {
        Self { rest: payload, member: Some(Inflate::new(true, WINDOW_BITS)) }
    }
}

impl Read for Members<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = self.member.as_mut().filter(|_| !buffer.is_empty()) {
            let (read_before, written_before) = (member.total_in(), member.total_out());
            let status = member
                .decompress(self.rest, buffer, InflateFlush::NoFlush)
                .map_err(|error| io::Error::other(member.error_message().unwrap_or(error.as_str())))?;
            self.rest = &self.rest[(member.total_in() - read_before) as usize..];
            let written = (member.total_out() - written_before) as usize;
            if status == Status::StreamEnd {
                // As in Java, another member may follow, and other trailing bytes are ignored.
                self.member = self.rest.starts_with(MAGIC).then(|| Inflate::new(true, WINDOW_BITS));
            } else if written == 0 {
                return Err(io::Error::other("the stream is truncated"));
            }
            if written > 0 {
                return Ok(written);
            }
        }
        Ok(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Codec;
    use crate::compression::tests::compress;

    fn read(payload: &[u8]) -> Option<Vec<u8>> {
        let mut content = Vec::new();
        Members::open(payload).read_to_end(&mut content).ok().map(|_| content)
    }

    #[test]
    fn a_member_must_be_whole_and_match_its_trailer_and_other_bytes_may_follow() {
        let content = b"one two three ".repeat(100);
        let member = compress(Codec::Gzip, &content);
        assert_eq!(read(&[&member[..], b"other"].concat()), Some(content));
        assert_eq!(read(&[&member[..], MAGIC].concat()), None);
        assert!((0..member.len()).all(|end| read(&member[..end]).is_none()));
        for at in member.len() - 8..member.len() {
            let mut corrupt = member.clone();
            corrupt[at] ^= 1;
            assert_eq!(read(&corrupt), None, "{at}");
        }
    }
}
