#!/usr/bin/env bash
# Shows which faults the simulator finds: puts each patch of tests/sabotage into a copy of the sources, and runs clusters until one
# breaks a promise. With names, only these: tests/sabotage.sh fsync-forgotten
# A patch with a line "Test: NAME" is too rarely reached in a whole cluster. That test of crates/partition/tests/raft_integration must fail.
# With a line "Cluster test: FILE::NAME", that test of tests/cluster must fail.
set -euo pipefail
cd "$(dirname "$0")/.."
readonly most_runs=40
copy=$(mktemp -d)
trap 'git worktree remove --force "$copy"' EXIT
git worktree add --quiet --detach "$copy"
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$PWD/target}/sabotage

names=("$@")
[[ $# -gt 0 ]] || names=($(basename -s .patch -a tests/sabotage/*.patch))
missed=0
for name in "${names[@]}"; do
    patch="$PWD/tests/sabotage/$name.patch"
    head -1 "$patch"
    git -C "$copy" checkout --quiet . && git -C "$copy" apply "$patch"
    if test=$(grep -oP -m1 '^Test: \K.*' "$patch"); then
        told=$(cd "$copy" && cargo test --profile quick --locked -p chronik-partition --test raft_integration "$test" 2>&1) || true
        if [[ $told == *"$test ... FAILED"* ]]; then
            printf '  found by %s\n' "$test"
        else
            printf '  NOT found by %s\n' "$test"
            missed=1
        fi
        continue
    fi
    if test=$(grep -oP -m1 '^Cluster test: \K.*' "$patch"); then
        (cd "$copy" && cargo build --quiet --profile quick --locked --bin chronik-server)
        output=$(CHRONIK_SERVER=$CARGO_TARGET_DIR/quick/chronik-server tests/.venv/bin/pytest -c tests/pytest.ini "tests/cluster/$test") || true
        if [[ $output == *"1 failed"* ]]; then
            printf '  found by %s\n' "$test"
        else
            printf '  NOT found by %s\n' "$test"
            missed=1
        fi
        continue
    fi
    (cd "$copy" && cargo build --quiet --profile quick --locked --bin chronik-simulator)
    began=$SECONDS found= options=(--minutes 15 --faults-every 5)
    if [[ $name == expiry-* ]]; then options=(--expiry --minutes 6 --faults-every 8); fi
    if [[ $name == clock-* ]]; then options=(--expiry --clocks --minutes 6 --faults-every 8); fi
    if [[ $name == damage-* ]]; then options=(--sweep --minutes 600); fi
    if [[ $name == repair-* ]]; then options=(--repair --minutes 25); fi
    if [[ $name == archive-* ]]; then options=(--archive --minutes 70); fi
    if [[ $name == liveness-* ]]; then options=(--minutes 0); fi
    if [[ $name == demotion-* ]]; then options=(--slow-nodes --minutes 0); fi
    if [[ $name == groups-* ]]; then options=(--groups --minutes 10 --faults-every 8); fi
    if [[ $name == shares-* ]]; then options=(--shares --minutes 15 --faults-every 8); fi
    if [[ $name == shares-archive-* ]]; then options=(--shares --archive --minutes 25 --liveness-rounds 0); fi
    if [[ $name == shares-link-* ]]; then options=(--shares --link --minutes 1 --liveness-rounds 0); fi
    if [[ $name == verdicts-* ]]; then options=(--verdicts --minutes 20); fi
    if [[ $name == health-* ]]; then options=(--minutes 0 --liveness-rounds 0 --health-rounds 6); fi
    for seed in $(seq "$most_runs"); do
        if ! told=$("$CARGO_TARGET_DIR/quick/chronik-simulator" --seed "$seed" "${options[@]}" 2>&1); then
            found=yes
            printf '  found by run %d, after %d s: %s\n' "$seed" $((SECONDS - began)) \
                "$(grep -m1 -v -e '^seed' -e 'Kill [0-9]' -e '^$' <<<"$told")"
            break
        fi
    done
    if [[ -z $found ]]; then
        printf '  NOT found in %d runs\n' "$most_runs"
        missed=1
    fi
done
exit "$missed"
