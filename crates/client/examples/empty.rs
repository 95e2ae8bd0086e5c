//! Does nothing. `tests/cluster/start.sh` builds it, because Cargo enables the features of dev-dependencies only in a
//! build that includes an example or a test. With those features, `tests/run.sh` can reuse every library.

fn main() {}
