#!/usr/bin/env bash
# Builds cluster/Dockerfile around the program of `make build`, without a registry or a Docker engine. Needs root.
# Writes .build/kubernetes/image.tar, which has the image registry.test/suanpan:test.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh buildah:buildah mmdebstrap:mmdebstrap strip:binutils
out=$PWD/.build/kubernetes
program=${SUANPAN_BINARY:-.build/release/suanpan}
if [ "$out/image.tar" -nt "$program" ] && [ "$out/image.tar" -nt cluster/Dockerfile ]; then exit; fi
mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
buildah() { command buildah --root "$work/store" --runroot "$work/run" --storage-driver vfs "$@"; }

# In place of Docker Hub's Debian. Unlike the program of a release, this one needs Swift's libraries.
if [ ! -e "$out/debian.tar" ]; then
    mmdebstrap --quiet --variant=minbase --format=tar bookworm "$work/debian.tar"
    mv "$work/debian.tar" "$out"
fi
base=$(buildah from scratch)
buildah add --quiet "$base" "$out/debian.tar" /
for library in $(ldd "$program" | grep -oP '\s\K/\S*/swift/\S+'); do
    buildah copy --quiet "$base" "$library" /usr/lib/
done
buildah commit --quiet --rm "$base" docker.io/library/debian:12-slim >/dev/null

mkdir -p "$work/archive/bin"
strip --strip-debug -o "$work/archive/bin/suanpan" "$program"
scripts/duckdb.sh
cp .build/duckdb/duckdb "$work/archive/bin"
buildah build --quiet --isolation chroot --pull-never --tag registry.test/suanpan:test --file cluster/Dockerfile \
    "$work/archive" >"$work/log" 2>&1 || { cat "$work/log" >&2; exit 1; }
buildah push --quiet registry.test/suanpan:test "docker-archive:$work/image.tar:registry.test/suanpan:test"
mv "$work/image.tar" "$out"
