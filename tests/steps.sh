# Sourced by tests/run.sh and .ci/run, in the repository's root. The first step that fails ends the run. The end shows the minutes
# of each step and what the run omitted.
# shellcheck shell=bash

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
logs=$(mktemp -d)
declare -A jobs=()
omitted=()

# Several at a time, since most of them wait for something.
parallel=(-n 4 --dist loadfile --durations=30)

finish() {
    local status=$? job
    for job in "${jobs[@]}"; do kill -- "-$job" 2>/dev/null || true; done
    printf '\n=== Minutes\n'
    cat "$logs/minutes" 2>/dev/null || true
    minutes "in all" 0
    if [ ${#omitted[@]} -gt 0 ]; then
        printf '\n=== Not run\n'
        printf -- '- %s\n' "${omitted[@]}"
    fi
    if [ "$status" != 0 ]; then printf '\n%s failed with status %d.\n' "$0" "$status"; fi
    rm -rf "$logs"
}
trap finish EXIT

minutes() { # NAME START
    local tenths=$(((SECONDS - $2 + 3) / 6))
    printf '%3d.%d  %s\n' $((tenths / 10)) $((tenths % 10)) "$1"
}

# Whether any of these is in the caller's `parts`.
selected() { # PART...
    local part
    for part; do [[ " ${parts[*]} " != *" $part "* ]] || return 0; done
    return 1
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
    # Other programs must not starve the job while the run waits for it. Only root can raise its priority again.
    { nice >"/proc/${jobs[$1]}/autogroup" || true; renice "$(nice)" -g "${jobs[$1]}" || true; } >/dev/null 2>&1
    wait "${jobs[$1]}" || status=$?
    unset "jobs[$1]"
    cat "$logs/$1"
    return "$status"
}

pytest() { # ARGUMENT...
    local status=0
    tests/.venv/bin/pytest -c tests/pytest.ini "$@" | tee "$logs/pytest" || status=$?
    mapfile -t -O ${#omitted[@]} omitted < <(sed -n 's/^SKIPPED //p' "$logs/pytest")
    return "$status"
}
