#!/usr/bin/env bash
# Checks the Python files that ruff.toml does not exclude: all of them with ruff, and those that are not tests with mypy.
set -euo pipefail
cd "$(dirname "$0")/.."
bin=tests/.venv/bin

$bin/ruff check --no-cache
$bin/ruff format --no-cache --check
mapfile -t sources < <($bin/ruff check --no-cache --show-files | grep -vE '/(test_[^/]*|conftest)\.py$')
$bin/mypy "${sources[@]}"
