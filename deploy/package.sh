#!/usr/bin/env bash
# Builds a Debian package and a tar file from compiled binaries and their supporting files.
#
#   cargo build --release --bin chronik-server --bin chronikctl && deploy/package.sh
#
# deploy/package.sh [PROGRAMS [OUTPUT]]: the directory of the binaries (target/release), and the output directory
# (target/package). The same commit and binaries produce byte-identical files.
set -euo pipefail

# The newest glibc that the programs of a release may require. It is in Debian 12, Ubuntu 22.04, RHEL 9 and Amazon Linux 2023.
GLIBC=2.34
required=$GLIBC

programs=$(realpath -m "${1:-$(dirname "$0")/../target/release}")
cd "$(dirname "$0")/.."
output=$(realpath -m "${2:-target/package}")

fail() {
    echo "error: $*" >&2
    exit 1
}

deploy/replace-trial.sh "$programs"
for program in chronik-server chronikctl; do
    [ -x "$programs/$program" ] || fail "there is no $programs/$program; make it by: cargo build --release --bin $program"
    newest=$(objdump -T "$programs/$program" | grep -o 'GLIBC_[0-9.]*' | cut -d _ -f 2 | sort -V | tail -n 1)
    required=$(printf '%s\n' "$newest" "$required" | sort -V | tail -n 1)
done
if [ "$required" != $GLIBC ]; then
    [ -z "${FOR_RELEASE:-}" ] || fail "the programs require glibc $required, and a release promises $GLIBC: build them on Debian 12"
    echo "warning: the programs require glibc $required, so they do not run on systems older than this one" >&2
fi

version=$("$programs/chronikctl" --version | cut -d ' ' -f 2)
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$output"
umask 022

# Strip any debug information. Function names stay, for backtraces.
for program in chronik-server chronikctl; do
    strip --strip-debug -o "$work/$program" "$programs/$program"
done
deploy/notices.sh >"$work/NOTICES"

# The server's man page is generated from its help; chronikctl's pages are in man/.
manual() {
    help() { "$programs/chronik-server" "$@" --help | sed 's/-/\\-/g'; }
    cat <<END
.TH chronik-server 1 "" "chronik-server $version"
.SH NAME
chronik\-server \- a Kafka\-compatible streaming broker, clustered by Raft
.SH SYNOPSIS
.nf
$(help)
.SH START
.nf
$(help start)
.SH CLUSTER
.nf
$(help cluster)
.SH FILES
/etc/chronik/chronik.toml
.SH SEE ALSO
chronikctl(1)
END
}
mkdir "$work/man"
cp man/*.1 "$work/man"
manual >"$work/man/chronik-server.1"

debian_package() {
    local root=$work/debian/chronik architecture
    architecture=$(dpkg --print-architecture)
    put() { install -D -m 0644 "$@"; }

    install -D -m 0755 "$work/chronik-server" "$work/chronikctl" -t "$root/usr/bin"
    put deploy/systemd/chronik.service -t "$root/lib/systemd/system"
    put deploy/profiles/production.toml "$root/etc/chronik/chronik.toml"
    put deploy/logrotate/chronik -t "$root/etc/logrotate.d"
    put deploy/debian/needrestart.conf "$root/etc/needrestart/conf.d/chronik.conf"
    put "$work"/man/* -t "$root/usr/share/man/man1"
    put CHANGELOG.md deploy/debian/copyright "$work/NOTICES" -t "$root/usr/share/doc/chronik"
    put deploy/profiles/* deploy/prometheus/* deploy/grafana/* -t "$root/usr/share/doc/chronik/examples"
    gzip -9n "$root"/usr/share/man/man1/* "$root/usr/share/doc/chronik/NOTICES"
    put completions/chronikctl.bash "$root/usr/share/bash-completion/completions/chronikctl"
    put completions/_chronikctl -t "$root/usr/share/zsh/vendor-completions"
    put completions/chronikctl.fish -t "$root/usr/share/fish/vendor_completions.d"

    install -D -m 0755 deploy/debian/{postinst,prerm,postrm} -t "$root/DEBIAN"
    put deploy/debian/conffiles -t "$root/DEBIAN"
    sed -e "s/@version@/$version/; s/@architecture@/$architecture/; s/@depends@/$(libraries)/" \
        -e "s/@size@/$(du -sk --apparent-size "$root" | cut -f 1)/" deploy/debian/control >"$root/DEBIAN/control"
    (cd "$root" && find usr lib -type f -print0 | sort -z | xargs -0 md5sum >DEBIAN/md5sums)
    # The package is a sixth larger than with xz, and takes a thirtieth of the time.
    dpkg-deb --root-owner-group -Zgzip -z4 --build "$root" "$output/chronik_${version}_$architecture.deb"
}

# The packages that provide the binaries' shared libraries, in Debian's notation.
libraries() {
    printf 'Source: chronik\n\nPackage: chronik\nArchitecture: any\n' >"$work/debian/control"
    # A compiler that was not installed from a package may have put its own libgcc first in the search path.
    (cd "$work" && dpkg-shlibdeps -O -l"/lib/$(dpkg-architecture -qDEB_HOST_MULTIARCH)" debian/chronik/usr/bin/*) | sed 's/^shlibs:Depends=//'
}

tar_file() {
    local name=chronik-$version-$(uname -m)-linux folder=$work/chronik-$version
    mkdir -p "$folder"/man/man1
    cp "$work/chronik-server" "$work/chronikctl" "$work/NOTICES" CHANGELOG.md LICENSE "$folder"
    cp -r completions "$folder"
    cp "$work"/man/* "$folder/man/man1"
    cp deploy/profiles/production.toml "$folder/chronik.toml"
    cp deploy/systemd/chronik.service "$folder"
    cp deploy/logrotate/chronik "$folder/chronik.logrotate"
    sed "s/@glibc@/$required/" deploy/README.txt >"$folder/README.txt"
    tar --create --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -C "$work" "chronik-$version" |
        gzip -4n >"$output/$name.tar.gz"
    echo "$output/$name.tar.gz"
}

debian_package
tar_file
