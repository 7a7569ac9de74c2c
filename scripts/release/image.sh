#!/usr/bin/env bash
# Builds the image from the archive that `make release` has left in .build/dist, with the Dockerfile in it, but without
# a registry or a Docker engine. Needs root.
# Writes .build/kubernetes/image.tar, which has the image registry.test/suanpan:test.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh buildah:buildah mmdebstrap:mmdebstrap
out=$PWD/.build/kubernetes
archive=.build/dist/suanpan-$(<VERSION)-linux-$(uname -m).tar.gz
[ -e "$archive" ] || { echo "suanpan: there is no release: run 'make release'" >&2; exit 1; }
checksum=$(sha256sum <"$archive")
if [ -e "$out/image.tar" ] && [ "$checksum" = "$(cat "$out/image.source" 2>/dev/null)" ]; then exit; fi
mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
buildah() { command buildah --root "$work/store" --runroot "$work/run" --storage-driver vfs "$@"; }

# In place of Docker Hub's Debian.
if [ ! -e "$out/debian.tar" ]; then
    mmdebstrap --quiet --variant=minbase --format=tar bookworm "$work/debian.tar"
    mv "$work/debian.tar" "$out"
fi
base=$(buildah from scratch)
buildah add --quiet "$base" "$out/debian.tar" /
buildah commit --quiet --rm "$base" docker.io/library/debian:12-slim >/dev/null

mkdir "$work/archive" "$work/pip"
tar -xzf "$archive" -C "$work/archive" --strip-components=1
# During the build, pip trusts the same authorities as this machine, which may be behind a proxy.
cp /etc/ssl/certs/ca-certificates.crt "$work/pip"
printf '[global]\ncert = /etc/xdg/pip/ca-certificates.crt\n' >"$work/pip/pip.conf"
buildah build --isolation chroot --pull-never --volume "$work/pip:/etc/xdg/pip:ro" --tag registry.test/suanpan:test \
    --file "$work/archive/share/doc/suanpan/Dockerfile" "$work/archive" >"$work/log" 2>&1 \
    || { cat "$work/log" >&2; exit 1; }
buildah push --quiet registry.test/suanpan:test "docker-archive:$work/image.tar:registry.test/suanpan:test"
mv "$work/image.tar" "$out"
echo "$checksum" >"$out/image.source"
