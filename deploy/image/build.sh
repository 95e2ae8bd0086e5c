#!/usr/bin/env bash
# Builds the container image chronik:VERSION as a tar file, without a container engine and without root.
#
#   deploy/image/build.sh && docker load --input target/image/chronik.tar
#
# deploy/image/build.sh [PROGRAMS [OUTPUT]]: a directory of compiled binaries (by default, the release profile is built), and
# the file to write (target/image/chronik.tar). The file is an OCI archive that also has the manifest of `docker save`. The same
# commit, binaries and system libraries produce a byte-identical file.
set -euo pipefail
umask 022

repository=$(realpath "$(dirname "$0")/../..")
output=$(realpath -m "${2:-$repository/target/image/chronik.tar}")
programs=${1:+$(realpath -m "$1")}
cd "$repository"

case $(uname -m) in
x86_64) architecture=amd64 ;;
aarch64) architecture=arm64 ;;
*)
    echo "error: only x86_64 and aarch64 are supported, not $(uname -m)" >&2
    exit 1
    ;;
esac

if [ -z "$programs" ]; then
    cargo build --release --locked --bin chronik-server --bin chronikctl
    programs=${CARGO_TARGET_DIR:-target}/release
fi
deploy/replace-trial.sh "$programs"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
deploy/image/rootfs.sh "$programs" "$work/root"
version=$("$programs/chronikctl" --version | cut -d ' ' -f 2)
epoch=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}
created=$(date --utc --date="@$epoch" +%FT%TZ)
blobs=$work/archive/blobs/sha256
mkdir -p "$blobs" "$(dirname "$output")"

pack() { # OWNER TAR-ARGUMENT...
    tar --sort=name --mtime="@$epoch" --numeric-owner --owner="$1" --group="$1" "${@:2}"
}

digest() { # FILE
    sha256sum <"$1" | cut -d ' ' -f 1
}

# Stores a file as a blob, and prints the fields of its OCI descriptor.
store() { # FILE MEDIA-TYPE
    local name
    name=$(digest "$1")
    cp "$1" "$blobs/$name"
    echo "\"mediaType\": \"application/vnd.oci.image.$2\", \"digest\": \"sha256:$name\", \"size\": $(stat -c %s "$1")"
}

pack 0 --create --file "$work/layer.tar" -C "$work/root" --exclude ./var/lib/chronik .
pack 10001 --append --file "$work/layer.tar" -C "$work/root" ./var/lib/chronik
gzip --no-name --keep "$work/layer.tar"

cat >"$work/config" <<END
{
"created": "$created", "os": "linux", "architecture": "$architecture",
"config": $(<deploy/image/config.json),
"rootfs": {"type": "layers", "diff_ids": ["sha256:$(digest "$work/layer.tar")"]},
"history": [{"created": "$created", "created_by": "deploy/image/build.sh"}]
}
END
config=$(store "$work/config" config.v1+json)
layer=$(store "$work/layer.tar.gz" layer.v1.tar+gzip)

cat >"$work/manifest" <<END
{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": {$config}, "layers": [{$layer}]}
END
manifest=$(store "$work/manifest" manifest.v1+json)

echo '{"imageLayoutVersion": "1.0.0"}' >"$work/archive/oci-layout"
cat >"$work/archive/index.json" <<END
{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": [{$manifest, "annotations": {
"org.opencontainers.image.ref.name": "$version", "io.containerd.image.name": "docker.io/library/chronik:$version"}}]}
END
cat >"$work/archive/manifest.json" <<END
[{"RepoTags": ["chronik:$version"], "Config": "blobs/sha256/$(digest "$work/config")",
"Layers": ["blobs/sha256/$(digest "$work/layer.tar.gz")"]}]
END
pack 0 --create --file "$output" -C "$work/archive" blobs index.json manifest.json oci-layout
echo "$output: chronik:$version, $(numfmt --to=si --format=%.1f --suffix=B "$(stat -c %s "$output")")"
