#!/usr/bin/env bash
# Builds all artifacts of a release for this machine's architecture: the Debian package, the tar file, the container image,
# the Helm chart, an SBOM and their checksums. It publishes nothing.
#
# deploy/release.sh [PROGRAMS [OUTPUT]]: a directory of compiled binaries (by default, the release profile is built from a clean
# checkout), and a new or empty directory for the result (target/dist/VERSION).
set -euo pipefail

fail() {
    echo "error: $*" >&2
    exit 1
}

if [ $# -gt 2 ] || [[ ${1:-} == -* ]]; then
    echo "usage: deploy/release.sh [PROGRAMS [OUTPUT]]" >&2
    exit 2
fi
programs=${1:+$(realpath -m "$1")}
output=${2:+$(realpath -m "$2")}
cd "$(dirname "$0")/.."

version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
output=${output:-$PWD/target/dist/$version}
[ -z "$(ls -A "$output" 2>/dev/null)" ] || fail "$output is not empty; remove it, or name another directory"
tags=$(git tag --points-at HEAD --list 'v*')
for tag in $tags; do
    [ "$tag" = "v$version" ] || fail "this commit has the tag $tag, but Cargo.toml declares $version; correct one of them"
done
if [ -z "$programs" ]; then
    [ -z "$(git status --porcelain)" ] || fail "the checkout differs from the commit that the programs would report; commit first"
    [ "$tags" ] || [ -z "$(git tag --list "v$version")" ] || fail "another commit is released as $version; run deploy/set-version.sh"
fi

tests/install.sh release
PATH=$PWD/tests/.deps/release/bin:$PATH

if [ -z "$programs" ]; then
    CHRONIK_BUILD_COMMIT=$(git rev-parse HEAD) cargo build --release --locked --bin chronik-server --bin chronikctl
    programs=${CARGO_TARGET_DIR:-target}/release
fi
for program in chronik-server chronikctl; do
    [ "$("$programs/$program" --version)" = "$program $version" ] ||
        fail "$programs/$program is not version $version; build it with: cargo build --release --bin $program"
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
artifacts=$work/artifacts
name=chronik-$version-$(uname -m)

FOR_RELEASE=1 deploy/package.sh "$programs" "$artifacts" >/dev/null
deploy/image/build.sh "$programs" "$artifacts/$name-image.tar" >/dev/null
helm package deploy/helm/chronik --destination "$artifacts" >/dev/null

# Cargo.lock also has the crates of tests, of build tools and of other platforms, so syft gets a copy without them.
mkdir "$work/linked"
deploy/crates.sh | cut -d '|' -f 1 >"$work/crates"
awk 'NR == FNR { linked[$1, $2]; next } !/^\[\[package\]\]/ || ($2, "v" $4) in linked' \
    "$work/crates" RS= ORS='\n\n' FS='["]' Cargo.lock >"$work/linked/Cargo.lock"
SYFT_CHECK_FOR_APP_UPDATE=false SYFT_FILE_METADATA_SELECTION=none syft scan "dir:$work/linked" --quiet \
    --source-name chronik --source-version "$version" --output "cyclonedx-json=$artifacts/$name.cdx.json"

(cd "$artifacts" && sha256sum -- *) >"$work/SHA256SUMS"
mkdir -p "$output"
mv "$artifacts"/* "$work/SHA256SUMS" "$output"
printf '%s\n' "$output"/*
