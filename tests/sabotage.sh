#!/usr/bin/env bash
# Shows that the tests find deliberate faults. Builds a copy of the working tree with all patches of tests/sabotage, enables one
# fault at a time, and simulates clusters until one breaks a guarantee.
#
#   tests/sabotage.sh [NAME...]   all faults, or these: tests/sabotage.sh fsync-forgotten
#   tests/sabotage.sh --check     only checks that the patches apply
#
# A patch may change behaviour only if crate::sabotage("NAME") is true, which the variable SABOTAGE=NAME causes.
# A patch with a line "Test: NAME" is too rarely reached in a whole cluster. That test of crates/partition/tests/raft_integration
# must fail. With a line "Cluster test: FILE::NAME", that test of tests/cluster must fail.
# A line "Simulation: OPTIONS" names the simulator's options. The simulator must then find the fault, even if a test does too.
# A fault counts as found only if the run that failed passes without it (the control run).
set -euo pipefail
cd "$(dirname "$0")/.."
readonly most_runs=40 patches=$PWD/tests/sabotage

mapfile -t all_names < <(basename -s .patch -a "$patches"/*.patch)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Writes the patched sources to $work/sources.
apply_patches() {
    local name crate failed=()
    git init --quiet "$work/sources"
    git --git-dir "$work/sources/.git" --work-tree . ls-files -z --others --exclude-standard | tar -c --null -T - | tar -x -C "$work/sources"
    for name in "${all_names[@]}"; do
        # One patch may change the context of another.
        git -C "$work/sources" apply --quiet -C1 "$patches/$name.patch" &&
            grep -qF "sabotage(\"$name\")" "$patches/$name.patch" || failed+=("$name")
    done
    if [[ ${#failed[@]} -gt 0 ]]; then
        echo "These patches do not apply, or do not call sabotage() with their name: ${failed[*]}" >&2
        exit 1
    fi
    for crate in $(grep -ohP '^\+\+\+ b/\Kcrates/[^/]+' "$patches"/*.patch | sort -u); do
        cat "$patches/switch.rs" >>"$work/sources/$crate/src/lib.rs"
    done
}

# Makes $copy equal to the patched sources. Unchanged files keep their times, so that cargo does not compile them again.
update_copy() {
    local git=(git -C "$copy" --git-dir "$copy.git") tree
    mkdir -p "$copy"
    git init --quiet --bare "$copy.git"
    GIT_INDEX_FILE=$work/index "${git[@]}" --work-tree "$work/sources" add --force --all
    tree=$(GIT_INDEX_FILE=$work/index "${git[@]}" write-tree)
    "${git[@]}" --work-tree "$copy" read-tree --reset -u "$tree"
}

# Sets `kinds`, `test` and `simulation` to the means that must find the fault.
read_patch() { # NAME
    kinds=()
    if test=$(grep -oP -m1 '^Test: \K.*' "$patches/$1.patch"); then
        kinds=(rust)
    elif test=$(grep -oP -m1 '^Cluster test: \K.*' "$patches/$1.patch"); then
        kinds=(cluster)
    fi
    if simulation=$(grep -oP -m1 '^Simulation: \K.*' "$patches/$1.patch") || [[ ${#kinds[@]} -eq 0 ]]; then
        kinds+=(simulator)
    fi
}

# The simulator is optimised, because its runs take longer than its build. LTO would be repeated for every patch.
build() (
    cd "$copy"
    if [[ $kind == simulator ]]; then
        CARGO_PROFILE_RELEASE_LTO=off cargo build --quiet --locked --release --bin chronik-simulator
    else
        cargo build --quiet --locked --profile trial --workspace --bin chronik-server --bin chronikctl --test raft_integration \
            --message-format json-render-diagnostics >"$work/built"
    fi
)

# Prints "passed" or "failed", or nothing if the test did not run.
run_test() {
    if [[ $kind == rust ]]; then
        "$(grep -oP '"executable":"\K[^"]*/raft_integration-[^"]*' "$work/built")" "$test" >"$output" 2>&1 || true
        sed -n "s/^test .*$test \.\.\. ok$/passed/p; s/^test .*$test \.\.\. FAILED$/failed/p" "$output"
    else
        CHRONIK_SERVER=$CARGO_TARGET_DIR/trial/chronik-server CHRONIK_TEST_LOGS=$work/logs \
            tests/.venv/bin/pytest -q -c tests/pytest.ini "tests/cluster/$test" >"$output" 2>&1 || true
        tail -n 1 "$output" | sed -n 's/^1 \(passed\|failed\)\b.*/\1/p'
    fi
}

find_by_test() { # NAME
    if [[ $(run_test) != passed ]]; then
        tail -n 40 "$output"
        echo "  NOT found: $test does not pass without the fault"
    elif [[ $(SABOTAGE=$1 run_test) == failed ]]; then
        echo "  found by $test"
        return
    else
        echo "  NOT found by $test"
    fi
    return 1
}

simulator_options() { # NAME
    case $1 in
    expiry-*) echo --expiry --minutes 6 --faults-every 8 ;;
    clock-*) echo --expiry --clocks --minutes 6 --faults-every 8 ;;
    damage-*) echo --sweep --minutes 600 ;;
    repair-*) echo --repair --minutes 25 ;;
    racks-*) echo --racks ;;
    histories-* | archive-restore-splits-transactions) echo --histories --faults-every 10 ;;
    admission-*) echo --with stray-nodes --without joins,address-changes --minutes 2 --liveness-rounds 0 ;;
    leftover-*) echo --favour leftover-files --minutes 4 --faults-every 5 --liveness-rounds 0 ;;
    corrupt-*) echo --favour corrupt-messages --minutes 2 --faults-every 5 --liveness-rounds 0 ;;
    archive-same-producer-ids) echo --archive --minutes 1 --liveness-rounds 0 ;;
    archive-settings-by-clock) echo --archive --without standby --favour date-jumps --minutes 15 --faults-every 30 ;;
    archive-without-compacted-copies) echo --archive --without standby --minutes 55 --faults-every 60 ;;
    archive-*) echo --archive --without standby --minutes 20 --faults-every 60 ;;
    liveness-* | acknowledged-before-the-disk) echo --minutes 0 ;;
    volume-*) echo --minutes 0 --with second-volume --liveness-rounds 12 ;;
    demotion-*) echo --slow-nodes --minutes 0 ;;
    groups-*) echo --groups --minutes 10 --faults-every 8 ;;
    jobs-link-*) echo --shares --jobs --with link --minutes 1 --faults-every 8 --liveness-rounds 0 ;;
    jobs-*) echo --shares --jobs --minutes 2 --faults-every 8 ;;
    memory-*) echo --memory --minutes 14 ;;
    shares-archive-*) echo --shares --archive --minutes 25 --liveness-rounds 0 ;;
    shares-link-*) echo --shares --link --minutes 1 --liveness-rounds 0 ;;
    shares-*) echo --shares --minutes 15 --faults-every 8 ;;
    verdicts-*) echo --verdicts --minutes 20 ;;
    health-*) echo --minutes 0 --liveness-rounds 0 --health-rounds 6 ;;
    *) echo --minutes 15 --faults-every 5 ;;
    esac
}

find_by_simulator() { # NAME
    local simulator=$CARGO_TARGET_DIR/release/chronik-simulator seed options arguments control
    read -ra options <<<"${simulation:-$(simulator_options "$1")}"
    for seed in $(seq "$most_runs"); do
        arguments=(--seed "$seed" "${options[@]}")
        if SABOTAGE=$1 "$simulator" "${arguments[@]}" >"$output" 2>&1; then continue; fi
        echo "  run $seed failed after $SECONDS s: $(grep -m1 -v -e '^seed' -e '^$' -e '^  ' "$output")"
        # Faults share their control runs. This file exists once the run has passed.
        control="$work/control ${arguments[*]}"
        if ! (flock 9 && { [[ -e $control ]] || "$simulator" "${arguments[@]}"; } && touch "$control") 9>"$control.lock" >"$output" 2>&1; then
            tail -n 20 "$output"
            echo "  NOT found: it also fails without the fault: chronik-simulator ${arguments[*]}"
            return 1
        fi
        echo "  found by run $seed"
        return
    done
    echo "  NOT found in $most_runs runs"
    return 1
}

# Prints its report at once, since several faults are tried in parallel.
find_fault() { # NAME
    local output=$work/$1.output method report='' is_found=true
    read_patch "$1"
    for kind in "${kinds[@]}"; do
        [[ $kind == simulator ]] && method=find_by_simulator || method=find_by_test
        report+=${report:+$'\n'}$("$method" "$1") || is_found=false
    done
    if $is_found; then touch "$work/$1.found"; fi
    flock "$work" printf '%s: %s\n%s\n' "$1" "$(head -n 1 "$patches/$1.patch")" "$report"
}

apply_patches
if [[ ${1:-} == --check ]]; then
    echo "All ${#all_names[@]} patches apply."
    exit
fi

names=("${@:-${all_names[@]}}")
for name in "${names[@]}"; do
    [[ ! -e $patches/$name.patch ]] || continue
    echo "There is no tests/sabotage/$name.patch." >&2
    exit 2
done
CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-target}/sabotage")
copy=$CARGO_TARGET_DIR/sources
export CARGO_TARGET_DIR CHRONIK_BUILD_COMMIT=sabotage most_runs patches work
unset SABOTAGE
update_copy
for name in "${names[@]}"; do
    read_patch "$name"
    for kind in "${kinds[@]}"; do
        [[ -e $work/$kind.built ]] || build
        touch "$work/$kind.built"
    done
done

# Unlike background jobs, those of xargs end on Ctrl-C.
export -f read_patch run_test find_by_test simulator_options find_by_simulator find_fault
printf '%s\n' "${names[@]}" | xargs -P "$(nproc)" -I {} bash -uc 'find_fault {}'
missed=()
for name in "${names[@]}"; do [[ -e $work/$name.found ]] || missed+=("$name"); done
echo "Found $((${#names[@]} - ${#missed[@]})) of ${#names[@]} faults.${missed[*]:+ Not found: ${missed[*]}}"
[[ ${#missed[@]} -eq 0 ]]
