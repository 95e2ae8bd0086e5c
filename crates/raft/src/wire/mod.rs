//! Messages and service generated from `proto/peer.proto`.

#![allow(missing_docs, clippy::pedantic)]

mod frame_codec;

tonic::include_proto!("chronik.peer.v1");
