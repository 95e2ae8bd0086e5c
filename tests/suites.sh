#!/usr/bin/env bash
# Runs other projects' tests against Chronik.
#
#   tests/suites.sh                     librdkafka's, franz-go's and Apache Kafka's
#   tests/suites.sh kafka [ARGUMENT...] Apache Kafka's; see tests/suites/kafka/README.md
#   tests/suites.sh ARGUMENT...         librdkafka's and franz-go's, with pytest's arguments, such as -k 'franz and Regex'
#
# --quick selects the samples that tests/run.sh --all runs. The .toml files in tests/suites list the tests that cannot pass, and why.
set -euo pipefail
cd "$(dirname "$0")/.."

if [ "${1:-}" = kafka ]; then
    tests/install.sh kafka-suites
    PYTHONPATH=tests/harness exec python3 tests/suites/kafka/run_suites.py "${@:2}"
fi
tests/install.sh
status=0
tests/.venv/bin/pytest -c tests/pytest.ini tests/suites "$@" || status=$?
if [ $# -eq 0 ]; then tests/suites.sh kafka || status=$?; fi
exit "$status"
