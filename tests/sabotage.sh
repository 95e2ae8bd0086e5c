#!/usr/bin/env bash
# Shows that the tests find deliberate faults: applies each patch of tests/sabotage to a copy of the last commit, and simulates
# clusters until one breaks a guarantee.
#
#   tests/sabotage.sh [NAME...]           all patches, or these: tests/sabotage.sh fsync-forgotten
#   tests/sabotage.sh --check [NAME...]   only checks that they apply to the working tree
#
# A patch with a line "Test: NAME" is too rarely reached in a whole cluster. That test of crates/partition/tests/raft_integration
# must fail. With a line "Cluster test: FILE::NAME", that test of tests/cluster must fail.
# A fault counts as found only if the patched sources compile, and the unpatched ones pass the run that failed (the control run).
set -euo pipefail
cd "$(dirname "$0")/.."
readonly most_runs=40 patches=$PWD/tests/sabotage

only_check=
if [[ ${1:-} == --check ]]; then
    only_check=yes
    shift
fi
names=("$@")
[[ $# -gt 0 ]] || mapfile -t names < <(basename -s .patch -a "$patches"/*.patch)
missed=()

if [[ $only_check ]]; then
    for name in "${names[@]}"; do git apply --check "$patches/$name.patch" || missed+=("$name"); done
    if [[ ${#missed[@]} -gt 0 ]]; then
        echo "These patches do not apply: ${missed[*]}" >&2
        exit 1
    fi
    echo "All ${#names[@]} patches apply."
    exit
fi

work=$(mktemp -d)
copy=$work/sources control=$work/control output=$work/output
trap 'git worktree remove --force "$copy"; rm -rf "$work"' EXIT
git worktree add --quiet --detach "$copy"
CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-target}/sabotage")
export CARGO_TARGET_DIR
programs=$CARGO_TARGET_DIR/quick

in_copy() { # CARGO-COMMAND ARGUMENT...
    (cd "$copy" && cargo "$1" --profile quick --locked "${@:2}")
}

# Sets `kind` and `test` to the means that must find the fault.
read_patch() { # NAME
    if test=$(grep -oP -m1 '^Test: \K.*' "$patches/$1.patch"); then
        kind=rust
    elif test=$(grep -oP -m1 '^Cluster test: \K.*' "$patches/$1.patch"); then
        kind=cluster
    else
        kind=simulator
    fi
}

build() {
    case $kind in
    rust) in_copy test --quiet -p chronik-partition --test raft_integration --no-run ;;
    cluster) in_copy build --quiet --bin chronik-server --bin chronikctl ;;
    simulator) in_copy build --quiet --bin chronik-simulator ;;
    esac
}

# Prints "passed" or "failed", or nothing if the test did not run.
run_test() {
    if [[ $kind == rust ]]; then
        in_copy test -p chronik-partition --test raft_integration "$test" >"$output" 2>&1 || true
        sed -n "s/^test .*$test \.\.\. ok$/passed/p; s/^test .*$test \.\.\. FAILED$/failed/p" "$output"
    else
        CHRONIK_SERVER=$programs/chronik-server CHRONIK_TEST_LOGS=$work/logs \
            tests/.venv/bin/pytest -q -c tests/pytest.ini "tests/cluster/$test" >"$output" 2>&1 || true
        tail -n 1 "$output" | sed -n 's/^1 \(passed\|failed\)\b.*/\1/p'
    fi
}

simulator_options() { # NAME
    case $1 in
    expiry-*) echo --expiry --minutes 6 --faults-every 8 ;;
    clock-*) echo --expiry --clocks --minutes 6 --faults-every 8 ;;
    damage-*) echo --sweep --minutes 600 ;;
    repair-*) echo --repair --minutes 25 ;;
    racks-*) echo --racks ;;
    archive-*) echo --archive --minutes 70 ;;
    liveness-*) echo --minutes 0 ;;
    demotion-*) echo --slow-nodes --minutes 0 ;;
    groups-*) echo --groups --minutes 10 --faults-every 8 ;;
    shares-archive-*) echo --shares --archive --minutes 25 --liveness-rounds 0 ;;
    shares-link-*) echo --shares --link --minutes 1 --liveness-rounds 0 ;;
    shares-*) echo --shares --minutes 15 --faults-every 8 ;;
    verdicts-*) echo --verdicts --minutes 20 ;;
    health-*) echo --minutes 0 --liveness-rounds 0 --health-rounds 6 ;;
    *) echo --minutes 15 --faults-every 5 ;;
    esac
}

declare -A passed_controls=() # by the name of a test, or by the arguments of the simulator

find_by_simulator() { # NAME
    local began=$SECONDS seed options arguments
    read -ra options < <(simulator_options "$1")
    for seed in $(seq "$most_runs"); do
        arguments=(--seed "$seed" "${options[@]}")
        if "$programs/chronik-simulator" "${arguments[@]}" >"$output" 2>&1; then continue; fi
        printf '  run %d failed after %d s: %s\n' "$seed" $((SECONDS - began)) \
            "$(grep -m1 -v -e '^seed' -e 'Kill [0-9]' -e '^$' "$output")"
        if [[ ! ${passed_controls[${arguments[*]}]:-} ]] && ! "$control" "${arguments[@]}" >"$output" 2>&1; then
            tail -n 20 "$output"
            echo "  NOT found: it also fails without the patch: chronik-simulator ${arguments[*]}"
            return 1
        fi
        passed_controls[${arguments[*]}]=yes
        echo "  found by run $seed"
        return
    done
    echo "  NOT found in $most_runs runs"
    return 1
}

find_fault() { # NAME
    read_patch "$1"
    if ! git -C "$copy" reset --quiet --hard || ! git -C "$copy" apply --index "$patches/$1.patch"; then
        echo "  NOT found: the patch does not apply"
    elif ! build; then
        echo "  NOT found: the patched sources do not compile"
    elif [[ $kind == simulator ]]; then
        find_by_simulator "$1" && return
    elif [[ ! ${passed_controls[$test]:-} ]]; then
        echo "  NOT found: $test does not pass without the patch"
    elif [[ $(run_test) == failed ]]; then
        echo "  found by $test"
        return
    else
        echo "  NOT found by $test"
    fi
    return 1
}

echo "Without a patch"
for name in "${names[@]}"; do
    read_patch "$name"
    if [[ $kind == simulator ]]; then
        if [[ ! -e $control ]]; then
            build
            cp "$programs/chronik-simulator" "$control"
        fi
        continue
    fi
    build
    if [[ $(run_test) == passed ]]; then
        passed_controls[$test]=yes
        echo "  $test passes"
    else
        tail -n 40 "$output"
        echo "  $test does NOT pass"
    fi
done

for name in "${names[@]}"; do
    echo "$name: $(head -n 1 "$patches/$name.patch")"
    find_fault "$name" || missed+=("$name")
done
echo "Found $((${#names[@]} - ${#missed[@]})) of ${#names[@]} faults.${missed[*]:+ Not found: ${missed[*]}}"
[[ ${#missed[@]} -eq 0 ]]
