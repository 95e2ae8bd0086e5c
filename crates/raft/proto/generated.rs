//! chronik-raft includes a committed copy of the generated code, so that a build of the programs compiles no generator.
//!
//! After a change of `peer.proto`, `UPDATE=1 cargo test -p chronik-peer-proto` writes the copy.

const GENERATED: &str = include_str!(concat!(env!("OUT_DIR"), "/chronik.peer.v1.rs"));
const COMMITTED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/chronik.peer.v1.rs");

#[test]
fn the_committed_code_is_generated_from_the_current_protocol() -> std::io::Result<()> {
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(COMMITTED, GENERATED)?;
    }
    let is_current = std::fs::read_to_string(COMMITTED)? == GENERATED;
    assert!(
        is_current,
        "{COMMITTED} is out of date; write it with UPDATE=1 cargo test -p chronik-peer-proto"
    );
    Ok(())
}
