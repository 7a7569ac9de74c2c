#!/usr/bin/env bash
# Injects faults into real clusters under load, and checks every payment. The arguments are built-in scenarios, or
# `random` for faults that the current commit chooses.
#
# It fails unless the safety of each run is valid, and if a fault of a built-in scenario left no evidence. It also fails
# if such a scenario misses its availability, but never because of a time. What failed stays in .build/chaos.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ $# -gt 0 ] || { echo "usage: $0 SCENARIO..." >&2; exit 64; }
scripts/build/build.sh
runs=.build/chaos
mkdir -p "$runs"
failed=()

# Usage: run NAME ARGUMENTS... Succeeds if the safety of the run is valid.
run() {
    printf '\n%s\n' "$1"
    rm -rf "${runs:?}/$1" "$runs/$1.xml"
    .build/release/suanpan chaos run --out "$runs/$1" --junit "$runs/$1.xml" --unlimited "${@:2}" || true
    grep -qs 'name="safety"/>' "$runs/$1.xml"
}

# Usage: serves NAME. Judges the service of the run that has just ended. The capacity of a shared machine changes
# between trial and run, so `collapse: never` has to hold in two of three runs. Each of them must be safe.
serves() {
    local failure='name="service"><failure'
    grep -q "$failure" "$runs/$1.xml" || return 0
    grep -q 'collapse: only' "$runs/$1.xml" || return 1
    for again in 2 3; do
        run "$1-$again" "$1" && ! grep -q "$failure" "$runs/$1-$again.xml" || return 1
    done
}

for name; do
    if [ "$name" = random ]; then
        commit=$(git rev-parse --short=7 HEAD 2>/dev/null || echo 1)
        run "seed-$commit" --seed "$((16#$commit))" --for 20s || failed+=("seed-$commit")
    elif ! run "$name" "$name" || grep -q 'left no evidence' "$runs/$name.xml"; then
        failed+=("$name")
    elif ! serves "$name"; then
        failed+=("$name")
    fi
done

[ ${#failed[@]} -gt 0 ] || exit 0
# The reasons stand at the end, because a CI system may keep only the last lines.
for name in "${failed[@]}"; do grep -hs 'message=' "$runs/$name"{,-2,-3}.xml >&2 || true; done
echo "chaos: not valid: ${failed[*]}. See $runs" >&2
exit 1
