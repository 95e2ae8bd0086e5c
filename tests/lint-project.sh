#!/usr/bin/env bash
# Checks the dependencies against deny.toml, and the workflow files. Compiles nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
tests/install.sh release
PATH=$PWD/tests/.deps/release/bin:$PATH

cargo-deny --locked check --deny unmatched-skip --deny unnecessary-skip bans licenses sources
actionlint .github/workflows/*.yml
