/// Whether `SABOTAGE` names this fault. `tests/sabotage.sh` appends this function to every crate that it patches.
fn sabotage(name: &str) -> bool {
    static ACTIVE: std::sync::LazyLock<String> =
        std::sync::LazyLock::new(|| std::env::var("SABOTAGE").unwrap_or_default());
    *ACTIVE == name
}
