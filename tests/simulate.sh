#!/usr/bin/env bash
# Runs simulated clusters: the fixed ones of tests/seeds.txt, or the seeds FROM..TO for as many virtual MINUTES (30) each.
# A run that fails prints the command that repeats it.
#
#   tests/simulate.sh
#   tests/simulate.sh --quick          # without the last section of tests/seeds.txt
#   tests/simulate.sh --fresh 50000    # the same kinds of runs, with the seeds from 50000 on
#   tests/simulate.sh 1000 9999        # a night
#   tests/simulate.sh 1 20 600         # ten hours each
#   tests/simulate.sh 1 40 2 --swarm   # further options go to the simulator
set -euo pipefail
cd "$(dirname "$0")/.."
simulator=${CHRONIK_SIMULATOR:-target/release/chronik-simulator}

if [[ $# -eq 0 || $1 == --quick ]]; then
    # The same seed is the same run, to the last line of its trace.
    short_run=("$simulator" --quiet --swarm --seed 3 --minutes 1 --faults-every 4)
    one=$("${short_run[@]}") again=$("${short_run[@]}")
    if [[ ${one##* } != "${again##* }" ]]; then
        printf 'the same seed gave two runs:\n%s\n%s\n' "$one" "$again"
        exit 1
    fi
    runs=$(sed "${1:+/^# Left out by --quick/q}" tests/seeds.txt | grep -v '^#')
elif [[ $1 == --fresh ]]; then
    runs=$(awk -v seed="${2:?--fresh needs the first seed}" '/^--/ { sub(/--seed [0-9]+/, "--seed " seed++); print }' tests/seeds.txt)
else
    runs=$(seq -f "--seed %.0f --minutes ${3:-30} ${*:4}" "$1" "$2")
fi
printf '%s\n' "$runs" | xargs -P "$(nproc)" -I{} sh -c "$simulator --quiet {}"
