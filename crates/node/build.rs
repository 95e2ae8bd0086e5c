//! Passes the optimisation level to the crate. Cargo reports it only to build scripts.

fn main() -> Result<(), std::env::VarError> {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-env=OPT_LEVEL={}", std::env::var("OPT_LEVEL")?);
    Ok(())
}
