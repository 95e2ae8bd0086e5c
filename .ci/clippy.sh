#!/bin/sh
# Compiles the crates of this workspace for .ci/run (RUSTC_WORKSPACE_WRAPPER) with clippy-driver, which is rustc with clippy's
# lints. Each target is checked once: the unit tests in the trial build, and all others in the checked build.
case " $* " in
*" --test "*) ;;
*"/trial/deps "*) exec "$@" ;;
esac
exec clippy-driver "$@" -D warnings
