#!/usr/bin/env bash
# Prints the licences of all crates in the two programs; they must be distributed with the binaries.
set -euo pipefail
shopt -s globstar nocaseglob nullglob
cd "$(dirname "$0")/.."

sources=("${CARGO_HOME:-$HOME/.cargo}"/registry/src/*)

deploy/crates.sh | grep -v '^chronik-' | while IFS='|' read -r crate terms; do
    read -r name version _ <<<"$crate"
    printf '\n==== %s %s: %s\n\n' "$name" "${version#v}" "$terms"
    for folder in "${sources[@]/%//$name-${version#v}}"; do
        # MIT if the crate offers a choice; otherwise all its licences, and those of its C sources.
        files=("$folder"/license*mit*)
        if [ ${#files[@]} = 0 ]; then files=("$folder"/**/{licen[cs]e,notice}{,[.-]*}); fi
        for file in "${files[@]}"; do
            if [ -f "$file" ]; then echo "$(<"$file")"; fi
        done
    done
done
