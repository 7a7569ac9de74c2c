#!/usr/bin/env bash
# Injects faults into real clusters under load, and checks every payment: seven fixed scenarios, and faults that
# the current commit chooses. Takes three minutes on two cores.
#
# It fails if a payment is duplicated or silently lost, if a shard does not recover after a fault, or if a fault of the
# fixed scenarios affected no payments. It never fails because something was slow. What failed is kept in .build/chaos.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/build.sh
runs=.build/chaos
rm -rf "$runs"
mkdir -p "$runs"
failed=()

# Usage: run NAME ARGUMENTS... Returns the verdict as the exit code of `suanpan chaos run`.
run() {
    printf '\n%s\n' "$1"
    .build/release/suanpan chaos run --out "$runs/$1" --unlimited "${@:2}"
}

for name in leader-killed-under-load asymmetric-partition city-power-loss-at-peak gateways-killed city-moves \
    two-disks-lost all-cities-lost; do
    code=0
    run "$name" "$name" --junit "$runs/$name.xml" || code=$?
    # 3 = the machine was too busy to measure times, or a fault was idle. Only an idle fault is a skipped test.
    [[ $code = [03] ]] && ! grep -q '<skipped' "$runs/$name.xml" || failed+=("$name")
done

commit=$(git rev-parse --short=7 HEAD 2>/dev/null || echo 1)
code=0
# A drawn fault that affects no payments is named, and fails nothing.
run "seed-$commit" --seed "$((16#$commit))" --duration 20s || code=$?
[ $code -eq 0 ] || [ $code -eq 3 ] || failed+=("seed-$commit")

[ ${#failed[@]} -eq 0 ] || { echo "chaos: not valid: ${failed[*]}. See $runs" >&2; exit 1; }
