#!/bin/sh
# Compiles the crates of this workspace for tests/run.sh (RUSTC_WORKSPACE_WRAPPER), so that one build serves three purposes.
# clippy-driver is rustc with clippy's lints. Test executables and examples run too briefly to repay optimisation, and Cargo's
# profiles cannot treat them differently from the libraries that they link to.
case " $* " in
*" --test "* | *"/examples "*) exec clippy-driver "$@" -D warnings -C opt-level=0 -C debug-assertions=on ;;
*) exec clippy-driver "$@" -D warnings ;;
esac
