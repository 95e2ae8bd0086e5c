#!/usr/bin/env bash
# Installs what the tests need and runs them.
#
#   tests/run.sh                the unit tests, and a short test of each feature on real nodes; needs only Rust and Python
#   tests/run.sh --all          before a release: every test, on the release build
#   tests/run.sh --all PART...  only these parts of it
#   tests/run.sh --list         lists the parts
#
# .ci/run lies between the first two. CHRONIK_KILL_ROUNDS=N changes how often the checker kills a leader (15),
# CHRONIK_SHAPE_ROUNDS=N how often the cluster changes its shape (1), CHRONIK_TRANSACTIONS=N how many transactions are made at
# least under faults (100). CHRONIK_PROFILE=NAME selects the Cargo profile of the first command (trial).
set -euo pipefail
cd "$(dirname "$0")/.."

# In the order in which they run.
readonly PARTS="\
lints       rustfmt, clippy, the Python checks and the benchmark's tests
rust        all Rust tests in a debug build
simulator   all seeds of tests/seeds.txt, beside the parts up to suites
upgrade     a rolling upgrade from the last release
cluster     the cluster, compatibility and differential tests, including the slow ones
threads     kills, cuts and restarts with the thread layout of a small machine
containers  the image, the chart and Kubernetes
suites      samples of franz-go's and Kafka's own suites
alone       the cluster tests that need the CPU for themselves
rehearsal   nine nodes in three racks, upgraded from the last release and then given faults
cost        the instructions, memory and latency of costly requests
model       the large scenarios of the Raft model
sabotage    the deliberate faults of tests/sabotage, which must be found"
mapfile -t all_parts < <(cut -d' ' -f1 <<<"$PARTS")

usage() {
    printf 'usage: tests/run.sh [--all [PART...] | --list]\n\n%s\n' "$PARTS" >&2
    exit 2
}

first_tier() {
    local profile=${CHRONIK_PROFILE:-trial}
    local unit_tests=(cargo test --profile "$profile" --workspace --locked --lib --bins)
    export CHRONIK_SERVER=${CHRONIK_SERVER:-$target/$profile/chronik-server}
    omitted+=(
        "lints, Rust's integration and documentation tests, and the simulator: .ci/run"
        "most cluster tests, among them all with Java, Go, Node.js or root, and compatibility with releases: .ci/run"
        "slow tests, containers, other projects' suites, the full Raft model and the sabotage patches: tests/run.sh --all"
    )
    start install 0 tests/install.sh python
    step build cargo build --profile "$profile" --workspace --locked --bin chronik-server --bin chronikctl --bin chronik-check
    step "build of the unit tests" "${unit_tests[@]}" --no-run
    step "unit tests" "${unit_tests[@]}" -- --format terse
    step "wait for the installation" join install
    step "smoke tests" pytest "${parallel[@]}" --durations=5 -m "smoke and not slow" tests/cluster
}

model() {
    cargo test --release --locked -p chronik-raft --lib core::model -- --nocapture --ignored | tee "$logs/model" &&
        grep -q '^test result: ok. [1-9]' "$logs/model"
}

release_check() {
    local part with_nodes=(upgrade cluster threads containers suites alone rehearsal cost)
    export CHRONIK_SERVER=${CHRONIK_SERVER:-$target/release/chronik-server}
    export CHRONIK_SIMULATOR=${CHRONIK_SIMULATOR:-$target/release/chronik-simulator}
    for part in "${all_parts[@]}"; do selected "$part" || omitted+=("$(grep "^$part " <<<"$PARTS")"); done

    if selected "${with_nodes[@]}"; then
        start install 0 tests/install.sh --all
    elif selected lints sabotage; then
        start install 0 tests/install.sh python
    fi
    if selected lints; then
        step format cargo fmt --all --check
        step clippy cargo clippy --workspace --all-targets --locked -- -D warnings
    fi
    if selected rust; then step "debug build" cargo test --workspace --locked --no-run; fi
    if selected simulator "${with_nodes[@]}"; then
        step "release build" cargo build --release --locked --bin chronik-server --bin chronikctl --bin chronik-check --bin chronik-simulator
    fi
    if [ "${jobs[install]:-}" ]; then step "wait for the installation" join install; fi
    if selected lints; then
        step "Python checks" tests/lint-python.sh
        step "benchmark's tests" tests/.venv/bin/pytest -q -p no:cacheprovider bench/tests
    fi

    # The simulator runs in virtual time, so it can take the CPU time that the other tests leave.
    if selected simulator; then start simulator 19 tests/simulate.sh; fi
    if selected rust; then step "Rust tests" cargo test --workspace --locked; fi
    if selected rust; then
        # The portable calls reserve no space, so no allocation fails.
        step "portable WAL" cargo test --locked -p chronik-wal --features portable -- --skip a_file_that_cannot_be_allocated
    fi
    # Not beside the cluster tests, since it builds the last release first.
    if selected upgrade; then step "rolling upgrade" pytest tests/compat/test_rolling_upgrade.py; fi
    if selected cluster; then
        step "cluster tests" pytest "${parallel[@]}" -m "not alone" tests/{cluster,compat,differential} \
            --ignore tests/compat/test_rolling_upgrade.py --ignore tests/cluster/test_cost.py
    fi
    if selected threads; then
        CHRONIK_THREADS=2 step "faults with two threads" pytest "${parallel[@]}" tests/cluster/test_{kill,cuts,handover,restart}.py
    fi
    # One at a time, since they limit the latency of writes.
    if selected containers; then step containers pytest tests/containers; fi
    if selected suites; then
        # Not librdkafka's: to build them takes minutes.
        step "franz-go's suite" pytest tests/suites --quick -k franz_go
        if [ "$EUID" -eq 0 ]; then
            step "Kafka's suites" tests/suites.sh kafka --quick
        else
            omitted+=("Kafka's suites: only root can make network namespaces")
        fi
    fi
    if selected simulator; then step "wait for the simulator" join simulator; fi

    if selected alone; then step "cluster tests that run alone" pytest -m alone tests/cluster; fi
    if selected rehearsal; then step rehearsal pytest -s tests/compat/test_rehearsal.py; fi
    if selected cost; then step "cost of requests" tests/cost.sh; fi
    if selected model; then step "Raft model" model; fi
    if selected sabotage; then step sabotage tests/sabotage.sh; fi
}

case "$#:${1:-}" in
0:) run=first_tier ;;
1:--list)
    echo "$PARTS"
    exit
    ;;
1:--all) run=release_check parts=("${all_parts[@]}") ;;
*:--all)
    run=release_check parts=("${@:2}")
    for part in "${parts[@]}"; do printf '%s\n' "${all_parts[@]}" | grep -xF -- "$part" >/dev/null || usage; done
    ;;
*) usage ;;
esac
# shellcheck source=tests/steps.sh
source tests/steps.sh
"$run"
