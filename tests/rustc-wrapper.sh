#!/bin/sh
# Compiles test executables and examples with debug assertions and without optimisation, which they run too briefly to repay.
# Cargo's profiles cannot treat them differently from the libraries that they link to. As RUSTC_WRAPPER, this script does not
# invalidate what was compiled without it.
case " $* " in
*" --test "* | *"/examples "*) exec "$@" -C opt-level=0 -C debug-assertions=on ;;
*) exec "$@" ;;
esac
