#!/usr/bin/env bash
# Runs the tests with clusters: simulated ones with known bugs, and real processes. Real clusters run two at a time on
# two cores. Those that measure speed run alone.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh ip:iproute2 unshare:util-linux perl:perl curl:curl tmux:tmux systemd-analyze:systemd
scripts/duckdb.sh
scripts/python.sh >/dev/null
unset SUANPAN_MUTATIONS
say() { printf '\n%(%T)T  %s\n' -1 "$*"; }

test=(swift test --configuration release --disable-testable-imports --disable-xctest)

# Only the simulator's own build can contain known bugs, which the simulator must find. It is made during the first
# tests, because they wait most of their time. It has the lowest priority, or the nodes would wait for the processors.
swift package resolve
log=$(mktemp)
SUANPAN_MUTATIONS=1 nice -n 19 swift build --configuration release --product simulator \
    --scratch-path .build/mutations >"$log" 2>&1 &
simulator=$!
trap 'kill "$simulator" 2>/dev/null || true; rm -f "$log"' EXIT

# The clusters of the tests do not belong in the list that `suanpan cluster list` shows.
export XDG_STATE_HOME="$PWD/.build/state"
export SUANPAN_BINARY="$PWD/.build/release/suanpan" SUANPAN_SIMULATOR="$PWD/.build/mutations/release/simulator"
say "Building, if 'make test' has not done it. Then tests with real nodes: about 15 minutes."
"${test[@]}" --filter '^ClusterTests\.' --skip TimedProcesses
wait "$simulator" || { cat "$log" >&2; exit 1; }
say "Tests of the simulator: about 2 minutes."
"${test[@]}" --skip-build --filter '^SimulationTests\.'
say "Tests that measure real nodes: about 7 minutes."
"${test[@]}" --skip-build --no-parallel --filter TimedProcesses
