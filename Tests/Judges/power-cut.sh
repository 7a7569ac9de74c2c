#!/usr/bin/env bash
# Cuts the power of a cluster's disks under load, so that they lose what was not synced. power_cut.py says how.
# Needs root and five loop devices, or it ends with code 77. With SUANPAN_BINARY, nothing is built.
#
#   power-cut.sh ext4|xfs cuts       nothing that was acknowledged may be lost, and the cluster must start again
#   power-cut.sh ext4|xfs controls   without syncs, the same checks must find lost payments and lost messages
#
# After a failure, the disks, journals and logs stay in .build/power-cut until the next run.
set -euo pipefail
cd "$(dirname "$0")/../.."
[[ $* =~ ^(ext4|xfs)\ (cuts|controls)$ ]] || { echo "usage: $0 ext4|xfs cuts|controls" >&2; exit 64; }
if [ "$(id -u)" -ne 0 ] || ! unshare --mount true 2>/dev/null || ! losetup --find >/dev/null 2>&1; then
    echo "skipped: a power cut needs root and loop devices"
    exit 77
fi
scripts/build/prerequisites.sh python3:python3 ip:iproute2 pgrep:procps mkfs.ext4:e2fsprogs mkfs.xfs:xfsprogs
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
SUANPAN_BINARY=$(realpath "${SUANPAN_BINARY:-.build/release/suanpan}")
export SUANPAN_BINARY

work=$(pwd -P)/.build/power-cut/$1-$2
rm -rf "$work"
mkdir -p "$work"
clang -shared -fPIC -Wall -Werror -DWORK="\"$work\"" Tests/Judges/power-cut.c -o "$work/power-cut.so"

# Processes, mounts and loop devices end with these namespaces, however the test ends. Their first process is a shell,
# because it must reap the orphans.
unshare --mount --net --pid --fork --kill-child --mount-proc \
    bash -c 'ip link set lo up && Tests/Judges/power_cut.py "$@"; exit' - "$work" "$@" &
lab=$!
trap 'kill -KILL $lab; wait $lab 2>/dev/null || true; rm -rf "$work"; exit 130' INT TERM
wait $lab
rm -rf "$work"
