#!/usr/bin/env bash
# Counts the instructions of every inflated request under callgrind (crates/broker/tests/cost). Then sends the most costly ones to a
# node with 1 GiB of memory, and measures how CPU time grows with topics and groups. Needs tests/install.sh --all and a quiet machine.
#
#   tests/cost.sh               everything
#   tests/cost.sh --count TEXT  only counts the requests whose description contains TEXT; | separates alternatives
set -euo pipefail
cd "$(dirname "$0")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The bounds apply to the release build; the profile "checked" optimises for size. Selecting the packages of
# all programs lets this build share its libraries with theirs. It replaces the release server with one that has the features of tests.
cargo build --release --locked --package=chronik-{broker,checker,ctl,simulator} --test cost \
    --message-format json-render-diagnostics >"$work/built"
program=$(grep -o '"executable":"[^"]*/cost-[^"]*' "$work/built" | cut -d'"' -f4)

count() {
    COST_CALLGRIND_OUTPUT=$1 valgrind --quiet --tool=callgrind --callgrind-out-file="$1" --dump-line=no \
        --zero-before='*cost_meter_reset*' --dump-before='*cost_meter_dump*' "$program" --nocapture
}

if [ "${1:-}" = --count ]; then
    COST_ONLY=${2:-} count "$work/counts"
    exit
fi

export COST_WORST=$work/worst
mkdir "$COST_WORST"
# Callgrind uses one core, so two processes share the requests. Unlike background jobs, those of xargs end on Ctrl-C.
export -f count
export work program
printf '%s\n' 1 2 | xargs -P 2 -I {} bash -c 'COST_HALF={} count "$work/counts{}"'
CHRONIK_SERVER=${CHRONIK_SERVER:-$(dirname "$program")/../chronik-server} \
    tests/.venv/bin/pytest -c tests/pytest.ini -s tests/cluster/test_cost.py
