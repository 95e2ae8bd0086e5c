//! Generates the peer protocol's types and service from `peer.proto`. protox parses the file in Rust, so
//! that no `protoc` is needed on the machine.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=peer.proto");
    let descriptors = protox::compile(["peer.proto"], ["."])?;
    tonic_prost_build::configure()
        .bytes(".")
        .codec_path("crate::wire::frame_codec::FrameCodec")
        .compile_fds(descriptors)?;
    Ok(())
}
