#!/usr/bin/env bash
# Assembles the image's root file system. deploy/image/build.sh and the Dockerfile both use it.
#
# deploy/image/rootfs.sh PROGRAMS ROOT: the directory of the binaries, and a new directory for the result. The shared libraries
# and CA certificates come from this machine. The caller makes user 10001 the owner of var/lib/chronik.
set -euo pipefail
umask 022

programs=$1 root=$2
repository=$(dirname "$0")/../..

fail() {
    echo "error: $*" >&2
    exit 1
}

put() { # FILE PATH-IN-IMAGE [MODE]
    install -D -m "${3:-0644}" "$1" "$root$2"
}

mkdir "$root"
mkdir -p "$root"/{etc,usr/bin,usr/share/doc/chronik,var/lib}
mkdir -m 0700 "$root/var/lib/chronik"
mkdir -m 1777 "$root/tmp"

for program in chronik-server chronikctl; do
    [ -x "$programs/$program" ] || fail "$programs/$program does not exist; build it with: cargo build --release --bin $program"
    # Function names stay, for backtraces.
    strip --strip-debug -o "$root/usr/bin/$program" "$programs/$program"
    chmod 0755 "$root/usr/bin/$program"
    libraries=$(ldd "$programs/$program") || fail "$programs/$program is not a dynamically linked program for this machine"
    if grep 'not found' <<<"$libraries" >&2; then fail "this machine lacks libraries that $program needs"; fi
    # The image has no ld.so.cache, so the loader finds a library only in its default directories, such as that of libc.
    directory=$(dirname "$(awk '$1 ~ /^libc\.so/ { print $3 }' <<<"$libraries")")
    awk '$2 == "=>" { print $3 }' <<<"$libraries" | while read -r library; do put "$library" "$directory/${library##*/}" 0755; done
    loader=$(awk '$1 ~ /^\// { print $1 }' <<<"$libraries")
    put "$loader" "$loader" 0755
done

# Older versions load their DNS resolver from libraries that ldd does not list.
glibc=$(getconf GNU_LIBC_VERSION | cut -d ' ' -f 2)
printf '2.34\n%s\n' "$glibc" | sort -VC || fail "this machine has glibc $glibc, and the image needs 2.34 or newer; use the Dockerfile"

# For object stores and OAuth key sets.
for bundle in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt ""; do
    if [ -f "$bundle" ]; then break; fi
done
[ "$bundle" ] || fail "this machine has no CA certificates; install the package ca-certificates"
put "$bundle" /etc/ssl/certs/ca-certificates.crt

echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
printf 'root:x:0:0::/:/sbin/nologin\nchronik:x:10001:10001::/var/lib/chronik:/sbin/nologin\n' >"$root/etc/passwd"
printf 'root:x:0:\nchronik:x:10001:\n' >"$root/etc/group"

put "$repository/LICENSE" /usr/share/doc/chronik/LICENSE
# The tar file of deploy/package.sh has the crates' licences beside the binaries.
if [ -f "$programs/NOTICES" ]; then
    put "$programs/NOTICES" /usr/share/doc/chronik/NOTICES
else
    "$repository/deploy/notices.sh" >"$root/usr/share/doc/chronik/NOTICES"
fi
for package in ca-certificates libc6 libgcc-s1; do
    copyright=/usr/share/doc/$package/copyright
    if [ -f "$copyright" ]; then put "$copyright" "$copyright"; fi
done
