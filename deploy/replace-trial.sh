#!/usr/bin/env bash
# deploy/replace-trial.sh PROGRAMS: makes the release build if that directory links to the trial build of tests/cluster/start.sh,
# which is too slow to deploy.
set -euo pipefail
programs=$(realpath -m "$1")
cd "$(dirname "$0")/.."

for program in chronik-server chronikctl; do
    if [ "$(readlink "$programs/$program")" = "../trial/$program" ]; then
        exec cargo build --release --locked --target-dir "$(dirname "$programs")" --bin chronik-server --bin chronikctl
    fi
done
