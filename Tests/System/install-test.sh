#!/usr/bin/env bash
# Runs `make install`, moves the result, and runs its demo where the checkout and Swift's libraries are hidden. Needs
# root or user namespaces. With SUANPAN_BINARY, the script uses that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
fail() { echo "install test: $*" >&2; exit 1; }
scripts/build/prerequisites.sh ip:iproute2 unshare:util-linux
# Not in /tmp, which may be in memory.
work=$(mktemp -d --tmpdir=/var/tmp)
trap 'rm -rf "$work"' EXIT

make install DESTDIR="$work/stage" PREFIX='/opt/my tools'
prefix=$work/prefix
mv "$work/stage/opt/my tools" "$prefix"
for file in man/man1/suanpan.cluster.up.1.gz bash-completion/completions/suanpan; do
    [ -s "$prefix/share/$file" ] || fail "share/$file is not installed"
done

runtime=$(swiftc -print-target-info | jq -er .paths.runtimeResourcePath)
unshare --map-root-user --mount --net bash -euo pipefail -s "$work" "$PWD" "$runtime" <<'END'
    cd "$1"
    ip link set lo up
    for folder in "${@:2}"; do mount -t tmpfs tmpfs "$folder"; done
    if [ -e "$3/linux/libswiftCore.so" ]; then echo "install test: the runtime is not hidden" >&2; exit 1; fi
    env -i HOME="$1" PATH="$1/prefix/bin:/usr/bin:/bin" suanpan demo --rate 1000 --for 3s </dev/null | tee demo.txt
END
grep -qE '^audit +valid' "$work/demo.txt" || fail "the demo has no valid audit"
echo "The installed program runs the demo without the checkout and the toolchain."
