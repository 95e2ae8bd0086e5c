//! A *direct stream* carries the frames of a bulk link on a connection of its own, without gRPC. Records are
//! written from the buffers that they are in, and read into the buffer in which the WAL caches them.
//!
//! - [`opening`]: the preface and the handshake.
//! - [`layout`]: the bytes of a frame. Pure.
//! - [`stream`]: reading and writing frames, pieces, receipts and keepalives.
//! - [`window`]: how many bytes of pieces may be in flight. Pure.

pub(super) mod layout;
pub(super) mod opening;
pub(super) mod stream;
mod window;

#[cfg(test)]
mod tests;
