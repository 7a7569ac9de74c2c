#!/usr/bin/env bash
# Injects faults into real clusters under load, and checks every payment. The arguments are built-in scenarios, or
# `random` for faults that the current commit chooses.
#
# It fails if a payment is duplicated or silently lost, if a shard does not recover after a fault, or if a fault of a
# built-in scenario affected no payments. It never fails because something was slow. What failed stays in .build/chaos.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || { echo "usage: $0 SCENARIO..." >&2; exit 64; }
scripts/build.sh
runs=.build/chaos
mkdir -p "$runs"
failed=()

# Usage: run NAME ARGUMENTS... Returns the verdict as the exit code of `suanpan chaos run`.
run() {
    printf '\n%s\n' "$1"
    rm -rf "${runs:?}/$1" "$runs/$1.xml"
    .build/release/suanpan chaos run --out "$runs/$1" --unlimited "${@:2}"
}

for name; do
    code=0
    if [ "$name" = random ]; then
        commit=$(git rev-parse --short=7 HEAD 2>/dev/null || echo 1)
        # A drawn fault that affects no payments is named, and fails nothing.
        run "seed-$commit" --seed "$((16#$commit))" --duration 20s || code=$?
        [[ $code = [03] ]] || failed+=("seed-$commit")
    else
        run "$name" "$name" --junit "$runs/$name.xml" || code=$?
        # 3 = the machine was too busy to measure times, or a fault was idle. Only an idle fault is a skipped test.
        [[ $code = [03] ]] && ! grep -q '<skipped' "$runs/$name.xml" || failed+=("$name")
    fi
done

[ ${#failed[@]} -eq 0 ] || { echo "chaos: not valid: ${failed[*]}. See $runs" >&2; exit 1; }
