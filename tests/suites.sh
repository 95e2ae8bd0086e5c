#!/usr/bin/env bash
# Runs the tests that other projects have for their clients, librdkafka's and franz-go's, against a cluster of its own.
# --quick runs those that tests/run.sh --all runs too; other arguments are pytest's, such as -k 'franz and Regex'.
# Which tests cannot pass yet, and why, is in tests/suites/*.toml.
set -euo pipefail
cd "$(dirname "$0")/.."

tests/install.sh
exec tests/.venv/bin/pytest -c tests/pytest.ini tests/suites "$@"
