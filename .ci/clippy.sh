#!/bin/sh
# The RUSTC_WORKSPACE_WRAPPER of .ci/run. clippy-driver is rustc with clippy's lints, so the lints need no build of their own.
# Tests and examples are not optimised, so that they can share the libraries of the optimised programs at little cost.
# A profile cannot express that.
case " $* " in
*" --test "* | */examples/*) set -- "$@" -C opt-level=0 ;;
esac
exec clippy-driver "$@" -D warnings
