//! Reads Zstandard frames with reused contexts. Creating a context takes longer than decompressing a small batch.
//!
//! libzstd accepts a reference beyond a frame's window if its buffer happens to have those bytes, and a
//! consumer's may not. A context is therefore reused only for frames that declare the same window.
//!
//! Must never: let the result depend on what a context has read before.

use std::io::{self, Read};

use chronik_util::pool::Pool;
use zstd::zstd_safe::{self, DCtx, InBuffer, OutBuffer, ResetDirective};

/// Contexts, each with the window of the frames that it has read.
static CONTEXTS: Pool<(Window, DCtx<'static>)> = Pool::new(8 << 20);

/// The window that a frame declares.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Window {
    WholeContent,
    Descriptor(u8),
}

impl Window {
    /// Returns `None` unless the payload is exactly one frame.
    fn of(payload: &[u8]) -> Option<Self> {
        const SINGLE_SEGMENT: u8 = 0x20;
        let &[.., flags, descriptor] = payload.first_chunk::<6>()?;
        let window =
            if flags & SINGLE_SEGMENT == 0 { Self::Descriptor(descriptor) } else { Self::WholeContent };
        (zstd_safe::find_frame_compressed_size(payload) == Ok(payload.len())).then_some(window)
    }
}

/// The frames that have not been read yet. libzstd bounds its window to 128 MiB, and writes no further than
/// it is asked to. A decoder that expands a whole window first could be made to fill gigabytes by a few bytes.
pub(super) struct Frames<'a> {
    rest: &'a [u8],
    /// `None` once it is back in the pool.
    context: Option<DCtx<'static>>,
    window: Option<Window>,
    /// Whether the next byte begins a frame.
    is_at_boundary: bool,
}

impl<'a> Frames<'a> {
    pub(super) fn open(payload: &'a [u8]) -> io::Result<Self> {
        let window = Window::of(payload);
        let reused = CONTEXTS.take(|(used_for, _)| Some(*used_for) == window).map(|(_, context)| context);
        let context = reused.or_else(DCtx::try_create).ok_or(io::ErrorKind::OutOfMemory)?;
        Ok(Self { rest: payload, context: Some(context), window, is_at_boundary: !payload.is_empty() })
    }
}

impl Read for Frames<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(context) = self.context.as_mut().filter(|_| !buffer.is_empty()) else { return Ok(0) };
        let mut output = OutBuffer::around(buffer);
        while output.pos() == 0 && !(self.is_at_boundary && self.rest.is_empty()) {
            // If libzstd gets a whole frame that fits into `buffer`, it does not check the window.
            let mut input = InBuffer::around(if self.is_at_boundary { &self.rest[..1] } else { self.rest });
            let expected = context
                .decompress_stream(&mut output, &mut input)
                .map_err(|code| io::Error::other(zstd_safe::get_error_name(code)))?;
            self.is_at_boundary = expected == 0;
            if self.rest.is_empty() && output.pos() == 0 && !self.is_at_boundary {
                return Err(io::Error::other("incomplete frame"));
            }
            self.rest = &self.rest[input.pos()..];
        }
        Ok(output.pos())
    }
}

impl Drop for Frames<'_> {
    fn drop(&mut self) {
        if let Some((window, mut context)) = self.window.zip(self.context.take())
            && context.reset(ResetDirective::SessionOnly).is_ok()
        {
            let bytes = context.sizeof();
            CONTEXTS.put((window, context), bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use proptest::prelude::*;

    use super::*;

    const DESCRIPTOR: usize = 5;

    fn compress(content: &[u8], window_log: u32) -> Vec<u8> {
        let mut encoder = zstd::stream::Encoder::new(Vec::new(), 3).unwrap();
        encoder.window_log(window_log).unwrap();
        for block in content.chunks(1000) {
            encoder.write_all(block).unwrap();
            encoder.flush().unwrap();
        }
        encoder.finish().unwrap()
    }

    fn read(payload: &[u8]) -> Option<Vec<u8>> {
        let mut content = Vec::with_capacity(64 << 10);
        Frames::open(payload).unwrap().read_to_end(&mut content).ok().map(|_| content)
    }

    #[test]
    fn a_context_is_reused_but_not_for_a_frame_that_refers_beyond_its_window() {
        let noise = (0..5000_u32).flat_map(|n| crc32c::crc32c(&n.to_le_bytes()).to_le_bytes());
        let content = noise.collect::<Vec<_>>().repeat(2);
        let mut frame = compress(&content, 16);
        // Other tests share the pool, and may displace the context.
        let is_reused = |_| {
            assert_eq!(read(&frame).as_ref(), Some(&content));
            Frames::open(&frame).unwrap().context.as_ref().unwrap().sizeof() > DCtx::create().sizeof()
        };
        assert!((0..100).any(is_reused));
        frame[DESCRIPTOR] = 0;
        assert_eq!(read(&frame), zstd::stream::decode_all(&frame[..]).ok());
        assert_ne!(read(&frame), Some(content));
    }

    #[test]
    fn a_small_frame_cannot_demand_a_huge_window_either() {
        // A window of 2 TiB, a content size of 256, and one run-length block.
        let frame = |descriptor| [0x28, 0xb5, 0x2f, 0xfd, 0x40, descriptor, 0, 0, 0x03, 0x08, 0x00, 7];
        assert_eq!((read(&frame(0)), read(&frame(31 << 3))), (Some(vec![7; 256]), None));
    }

    proptest! {
        #[test]
        fn a_truncated_or_extended_frame_is_rejected_and_does_not_affect_the_next(
            content in proptest::collection::vec(0u8..4, 0..3_000),
            cut in any::<prop::sample::Index>(),
        ) {
            let frame = compress(&content, 11);
            prop_assert_eq!(read(&frame[..cut.index(frame.len())]), None);
            prop_assert_eq!(read(&[&frame[..], &[0]].concat()), None);
            Frames::open(&frame).unwrap().read_exact(&mut [0]).ok();
            prop_assert_eq!(read(&frame), Some(content));
        }
    }
}
