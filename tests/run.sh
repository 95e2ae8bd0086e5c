#!/usr/bin/env bash
# Installs what the tests need and runs them; the first step that fails ends the run. The end shows the minutes of each step and
# what was skipped.
#
#   tests/run.sh          what every change must pass, on one build (the profile "checked")
#   tests/run.sh --all    before a release: also the slow tests, with the release build and with unit tests in a debug build
#
# CHRONIK_KILL_ROUNDS=N changes how often the checker kills a leader (15), CHRONIK_SHAPE_ROUNDS=N how often the cluster
# changes its shape (1), CHRONIK_TRANSACTIONS=N how many transactions are made at least under faults (100).
set -euo pipefail
cd "$(dirname "$0")/.."

case "$*" in
"") all= profile=checked seeds=(--quick) alone="alone and not slow" ;;
--all) all=yes profile=release seeds=() alone=alone ;;
*)
    echo "usage: tests/run.sh [--all]" >&2
    exit 2
    ;;
esac

programs=$(realpath -m "${CARGO_TARGET_DIR:-target}/$profile")
export CHRONIK_SERVER=${CHRONIK_SERVER:-$programs/chronik-server}
export CHRONIK_SIMULATOR=${CHRONIK_SIMULATOR:-$programs/chronik-simulator}
logs=$(mktemp -d)
declare -A jobs
skipped=()

finish() {
    local job
    for job in "${jobs[@]}"; do kill -- "-$job" 2>/dev/null || true; done
    printf '\n=== Minutes\n'
    cat "$logs/minutes" 2>/dev/null || true
    minutes "in all" 0
    if [ ${#skipped[@]} -gt 0 ]; then printf 'Skipped: %s\n' "${skipped[@]}"; fi
    rm -rf "$logs"
}
trap finish EXIT

minutes() { # NAME START
    local tenths=$(((SECONDS - $2 + 3) / 6))
    printf '%3d.%d  %s\n' $((tenths / 10)) $((tenths % 10)) "$1"
}

step() { # NAME COMMAND...
    local start=$SECONDS status=0
    printf '\n=== %s: %s\n' "$1" "${*:2}"
    "${@:2}" || status=$?
    minutes "$1$([ "$status" = 0 ] || echo ": ended with $status")" "$start" >>"$logs/minutes"
    return "$status"
}

# Starts a command beside the steps that follow. Linux schedules by session first, so the session gets the nice value too.
start() { # NAME NICE COMMAND...
    # shellcheck disable=SC2016
    setsid bash -c '{ echo "$0" >/proc/self/autogroup; } 2>/dev/null; exec nice -n "$0" "$@"' "${@:2}" >"$logs/$1" 2>&1 &
    jobs[$1]=$!
}

join() { # NAME
    local status=0
    wait "${jobs[$1]}" || status=$?
    unset "jobs[$1]"
    cat "$logs/$1"
    return "$status"
}

checked() { # CARGO-COMMAND ARGUMENT...
    RUSTC_WORKSPACE_WRAPPER=$PWD/tests/rustc-wrapper.sh cargo "$@" --profile checked --workspace --locked
}

pytest() { # ARGUMENT...
    local status=0
    tests/.venv/bin/pytest -c tests/pytest.ini "$@" | tee "$logs/pytest" || status=$?
    mapfile -t -O ${#skipped[@]} skipped < <(sed -n 's/^SKIPPED //p' "$logs/pytest")
    return "$status"
}

step format cargo fmt --all --check
start install 0 tests/install.sh ${all:+--all}
if [ "$all" ]; then
    step clippy cargo clippy --workspace --all-targets --locked -- -D warnings
    step "debug build" cargo test --workspace --locked --no-run
    step "release build" cargo build --release --locked --bin chronik-server --bin chronikctl --bin chronik-check --bin chronik-simulator
else
    step "build and clippy" checked build --all-targets
    skipped+=("the slow tests, further simulator seeds, the instruction counts of requests and the clients' own suites; tests/run.sh --all runs them")
fi
installed=0
step "wait for the installation" join install || installed=$?
[ "$installed" = 0 ] || [ "$installed" = 77 ] || exit "$installed"

# The simulator runs in virtual time, so it can take the CPU time that the other tests leave.
start simulator 19 tests/simulate.sh "${seeds[@]}"
if [ "$all" ]; then
    step "Rust tests" cargo test --workspace --locked
else
    step "Rust tests" checked test
fi

if [ "$installed" = 77 ]; then
    skipped+=("all checks and tests in Python: $(tail -n 1 "$logs/install")")
else
    step "Python checks" tests/lint-python.sh
    step "benchmark's tests" tests/.venv/bin/pytest -q -p no:cacheprovider bench/tests
    # Several at a time, since most of them wait for something.
    parallel=(-n 4 --dist loadfile --durations=30)
    if [ "$all" ]; then
        # Alone, since it builds the last release first.
        step "rolling upgrade" pytest tests/compat/test_rolling_upgrade.py
        step "cluster tests" pytest "${parallel[@]}" -m "not alone" tests/{cluster,compat,differential} \
            --ignore tests/compat/test_rolling_upgrade.py --ignore tests/cluster/test_cost.py
        CHRONIK_THREADS=2 step "faults with two threads" pytest "${parallel[@]}" tests/cluster/test_{kill,cuts,handover,restart}.py
        # One at a time, since they limit the latency of writes.
        step "containers" pytest tests/containers
        # Not librdkafka's: to build them takes minutes.
        step "franz-go's suite" pytest tests/suites --quick -k franz_go
        if [ "$EUID" -eq 0 ]; then
            step "Kafka's suites" tests/suites.sh kafka --quick
        else
            skipped+=("Kafka's suites: only root can make network namespaces")
        fi
    else
        step "cluster tests" pytest "${parallel[@]}" -m "not slow and not alone" tests/cluster tests/compat
    fi
fi
step "wait for the simulator" join simulator
if [ "$installed" = 0 ]; then step "cluster tests that run alone" pytest -m "$alone" tests/cluster; fi
# Last, since it measures latency and CPU time.
if [ "$all" ] && [ "$installed" = 0 ]; then step "cost of requests" tests/cost.sh; fi
