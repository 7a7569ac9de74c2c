#!/usr/bin/env bash
# Runs Python with these arguments beside PostgreSQL, in namespaces of its own. So the ports and the absolute paths in a
# fixture are always free, no process outlives the command, and a new fixture learns no name of this machine.
set -euo pipefail
cd "$(dirname "$0")/../../.."
folder=/tmp/suanpan-fixture

if [ "${1:-}" = --inside ]; then
    work=$2
    ip link set lo up
    # A rule that comes before the one for local addresses can drop packets.
    ip rule add pref 100 lookup local
    ip rule del pref 0
    hostname fixture
    # The results of experiments name the kernel's build.
    echo unnamed >"$work/kernel"
    mount --bind "$work/kernel" /proc/sys/kernel/osrelease
    mount --bind "$work" $folder
    # Python must not be process 1, because it does not reap the detached supervisors.
    "${@:3}"
    exit
fi

scripts/build/prerequisites.sh cc:gcc curl:curl ip:iproute2 unshare:util-linux hostname:hostname
command -v duckdb >/dev/null || scripts/build/duckdb.sh
python=$(scripts/build/python.sh)/python
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p $folder "$work/bin"
cp "${SUANPAN_BINARY:-.build/release/suanpan}" "$work/bin/suanpan"
cp "$(PATH=$PATH:.build/duckdb command -v duckdb)" "$work/bin/duckdb"
cc -shared -fPIC -O2 -Wall -o "$work/shifted-clock.so" Tests/System/stored/shifted-clock.c

namespaces=(--net --mount --pid --uts --fork --kill-child --mount-proc)
[ "$(id -u)" -eq 0 ] || namespaces+=(--map-root-user)
Tests/Harness/with-postgres.sh unshare "${namespaces[@]}" \
    Tests/System/stored/isolated.sh --inside "$work" "$python" -B "$@"
