#!/usr/bin/env bash
# Prints the crates that are linked into the two programs, one per line: NAME vVERSION [(PATH)]|LICENCE
set -euo pipefail
cd "$(dirname "$0")/.."

cargo tree --locked --offline --edges normal,no-proc-macro --package chronik-broker --package chronik-ctl --prefix none \
    --no-dedupe --format '{p}|{l}' | grep . | sort -u
