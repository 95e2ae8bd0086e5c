#!/usr/bin/env bash
# Records what a released commit promises; see record.py, or run with --help.
set -euo pipefail
cd "$(dirname "$0")/.."
./install.sh python
PYTHONPATH=harness:cluster exec .venv/bin/python compat/record.py "$@"
