#!/usr/bin/env bash
# Sets the version in Cargo.toml and in the files that repeat it. Compiles nothing.
set -euo pipefail
cd "$(dirname "$0")/.."

number='[0-9]+\.[0-9]+\.[0-9]+'
if ! [[ $* =~ ^$number$ ]]; then
    echo "usage: deploy/set-version.sh MAJOR.MINOR.PATCH" >&2
    exit 2
fi
version=$1

replace() { # PREFIX FILE...
    sed -i -E "s/($1)$number/\\1$version/g" "${@:2}"
}

replace '^version = "' Cargo.toml
replace '^version: |^appVersion: ' deploy/helm/chronik/Chart.yaml
replace 'chronik:' Dockerfile README.md deploy/compose.yaml docs/*/*.md
replace '^    "version": "' docs/openapi.json
replace '"chronikctl |^v' man/chronikctl.1
cargo update --workspace --quiet
