#!/usr/bin/env bash
# Installs what the tests need and runs all of them, the quick ones first; the first failure ends it.
# CHRONIK_KILL_ROUNDS=N changes how often the checker kills a leader (15), CHRONIK_SHAPE_ROUNDS=N how often the cluster
# changes its shape (1), CHRONIK_TRANSACTIONS=N how many transactions are made at least under faults (100).
set -euo pipefail
cd "$(dirname "$0")/.."

step() {
    printf '\n=== %s\n' "$*"
    "$@"
}

step cargo fmt --all --check
step tests/install.sh
step tests/.venv/bin/pytest -q -p no:cacheprovider bench/tests
step cargo clippy --workspace --all-targets --locked -- -D warnings
step cargo test --workspace --locked
step cargo build --release --locked --bin chronik-server --bin chronikctl --bin chronik-check --bin chronik-simulator
step tests/simulate.sh
# Not librdkafka's: to build them takes minutes.
step tests/suites.sh --quick -k franz_go
# Two at a time, since most of them wait for something.
step tests/.venv/bin/pytest -c tests/pytest.ini -n 2 --dist loadfile --durations=60 tests/cluster
