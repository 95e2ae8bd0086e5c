#!/bin/sh
# The RUSTC_WORKSPACE_WRAPPER of .ci/run. clippy-driver is rustc with clippy's lints, so the lints need no build of their own.
exec clippy-driver "$@" -D warnings
