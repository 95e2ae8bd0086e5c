//! Compresses the records of a batch, in forms that every client reads.

use std::io::Write;

use super::compression::{Codec, XERIAL_MAGIC};
use super::error::BatchError;

/// How records are to be compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Compression {
    /// The codec.
    pub codec: Codec,
    /// How hard to compress, in the numbers of the codec. Gzip has 1 to 9 and -1, which is its usual level; zstd has -131072 to
    /// 22. The others have no levels here.
    pub level: i32,
}

impl Compression {
    /// Uses the codec's default level.
    pub fn usual(codec: Codec) -> Self {
        Self { codec, level: if codec == Codec::Zstd { zstd::DEFAULT_COMPRESSION_LEVEL } else { -1 } }
    }
}

/// snappy-java's stream: the versions that follow its magic, and the maximum number of bytes that it
/// compresses at a time.
const XERIAL_VERSIONS: [u8; 8] = [0, 0, 0, 1, 0, 0, 0, 1];
const XERIAL_BLOCK: usize = 32 * 1024;

/// Returns the compressed records.
///
/// # Errors
/// [`BatchError::Compress`] if the codec fails, which none does on bytes in memory.
pub fn compress(records: &[u8], compression: Compression) -> Result<Vec<u8>, BatchError> {
    let Compression { codec, level } = compression;
    let failed = |what: String| BatchError::Compress { codec, what };
    match codec {
        Codec::None => Ok(records.to_vec()),
        Codec::Gzip => {
            let level = u32::try_from(level)
                .map_or_else(|_| flate2::Compression::default(), flate2::Compression::new);
            let mut encoder = flate2::write::GzEncoder::new(Vec::new(), level);
            let written = encoder.write_all(records).and_then(|()| encoder.finish());
            written.map_err(|error| failed(error.to_string()))
        }
        Codec::Snappy => {
            let mut stream = [XERIAL_MAGIC, &XERIAL_VERSIONS].concat();
            for block in records.chunks(XERIAL_BLOCK) {
                let compressed = snap::raw::Encoder::new().compress_vec(block);
                let compressed = compressed.map_err(|error| failed(error.to_string()))?;
                stream.extend((compressed.len() as u32).to_be_bytes());
                stream.extend(compressed);
            }
            Ok(stream)
        }
        Codec::Lz4 => {
            let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
            encoder.write_all(records).map_err(|error| failed(error.to_string()))?;
            encoder.finish().map_err(|error| failed(error.to_string()))
        }
        Codec::Zstd => zstd::bulk::compress(records, level).map_err(|error| failed(error.to_string())),
    }
}
