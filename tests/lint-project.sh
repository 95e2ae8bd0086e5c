#!/usr/bin/env bash
# Checks the dependencies against deny.toml, and the workflow files. Compiles nothing.
# lint-project.sh --advisories: checks the dependencies against the RustSec database instead, which it downloads.
# That result changes without a commit, so it belongs in a scheduled run.
set -euo pipefail
if [ $# -gt 0 ] && [ "$*" != --advisories ]; then
    echo "usage: $0 [--advisories]" >&2
    exit 2
fi
cd "$(dirname "$0")/.."
tests/install.sh release
PATH=$PWD/tests/.deps/release/bin:$PATH

if [ "${1:-}" = --advisories ]; then
    exec cargo-deny --locked check advisories
fi
cargo-deny --locked check --deny unmatched-skip --deny unnecessary-skip bans licenses sources
actionlint .github/workflows/*.yml
