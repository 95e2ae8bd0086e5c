//! Messages and service generated from `proto/peer.proto`; `proto/generated.rs` describes how.

#![allow(missing_docs, clippy::pedantic)]

mod frame_codec;

include!("../../proto/chronik.peer.v1.rs");
