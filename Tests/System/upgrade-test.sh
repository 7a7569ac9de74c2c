#!/usr/bin/env bash
# Upgrades real clusters from this program to the invented next version of Tests/NextVersion: first as a scenario under
# load, and then command by command. What failed stays in .build/upgrade.
#
#   upgrade-test.sh [OLD NEW [RATE]]    with the paths of both programs, it builds nothing
set -euo pipefail
old=${1:+$(realpath "$1")}
new=${2:+$(realpath "$2")}
cd "$(dirname "$0")/../.."
[ $# -gt 0 ] || scripts/build/build.sh
old=${old:-$PWD/.build/release/suanpan}
new=${new:-$(scripts/check/mutations.py next)}
rate=${3:-2000}
work=$PWD/.build/upgrade
rm -rf "$work"
mkdir -p "$work"
export XDG_STATE_HOME=$work/state

fail() { echo "upgrade: $*" >&2; exit 1; }

# Usage: expect CODE TEXT COMMAND... The command must end with this exit code, and print the text.
expect() {
    local code=0 output
    output=$("${@:3}" 2>&1) || code=$?
    [[ $code == "$1" && $(tr -s ' \n' ' ' <<<"$output") == *"$2"* ]] ||
        fail "'${*:3}' should end with $1 and say '$2', but ends with $code: $output"
    echo "passed: ${*:4}"
}

# Usage: back_up PROGRAM DIRECTORY. Returns when the backup is current.
back_up() {
    "$1" backup "$2" >"$2.log" 2>&1 &
    local process=$! deadline=$((SECONDS + 60))
    until grep -qs 'is current' "$2.log" || ((SECONDS > deadline)); do sleep 0.1; done
    kill $process || fail "the backup has ended by itself: $(cat "$2.log")"
    wait $process || true
    grep -q 'is current' "$2.log" || fail "the backup does not catch up: $(cat "$2.log")"
    rm "$2.log"
}

# Usage: refuses DIRECTORY ARGUMENTS... The old program must end with exit code 78, and write nothing there.
refuses() {
    local before
    before=$(find "$1" -printf '%p %s %T@\n')
    expect 78 'needs cluster version' timeout 30 "$old" "${@:2}"
    [ "$before" = "$(find "$1" -printf '%p %s %T@\n')" ] || fail "the old program has written to $1"
}

cat >"$work/upgrade.yaml" <<END
version: 1
name: upgrade
cluster: {nodes: 3, shards: 3, program: "$old"}
load: {rate: $rate}
faults:
  - {at: 5s, restart: {node: all, program: "$new"}}
  - {after: 1, restart: {node: all, program: "$old"}}
  - {after: 2, restart: {node: all, program: "$new"}}
  - {after: 3, upgrade: all}
  - {after: 4, wait: 2s, restart: all}
expect: {availability: 100%}
END
"$new" chaos run "$work/upgrade.yaml" --out "$work/run" --unlimited --allow-commands

export SUANPAN_DIR=$work/cluster
trap '"$new" cluster down >/dev/null 2>&1 || true' EXIT
# The next version forbids this amount.
pay=(pay --debtor 17 --creditor 2 --amount 44444444.44 --json)
"$old" cluster up --detach --shards 2 --participants 50 --no-authorisation >/dev/null
"$old" load --rate 100 --for 2s --journal "$work/journal" >/dev/null
back_up "$old" "$work/before"
cp -r "$work/before" "$work/across"

expect 78 'no build of suanpan' "$old" cluster restart all --program /bin/true
expect 0 restarted "$old" cluster restart 1,2 --program "$new"
expect 0 'not ready for' "$old" cluster status --wait 60s
expect 1 'node 3 knows only version' "$new" admin upgrade
expect 0 restarted "$old" cluster restart all --program "$new"
expect 0 ', ready for' "$new" cluster status --wait 60s
expect 0 accepted "$new" "${pay[@]}"
expect 0 'upgraded to cluster version' "$new" admin upgrade
expect 0 'nothing to upgrade' "$new" admin upgrade
for tool in "$old" "$new"; do expect 78 'an upgrade is final' "$tool" cluster restart 1 --program "$old"; done

"$new" cluster down >/dev/null
refuses "$SUANPAN_DIR/node-1/data" node --config "$SUANPAN_DIR/node-1/node.yaml"
refuses "$SUANPAN_DIR/node-1" cluster up --detach
refuses "$SUANPAN_DIR/node-1" cluster up --detach --ports 7900
"$new" cluster up --detach >/dev/null
# A client may be one version behind.
expect 1 amountOverLimit "$old" "${pay[@]}"
expect 0 'verdict: valid' "$new" audit --journal "$work/journal"
expect 2 'needs cluster version' "$old" audit
expect 78 'needs cluster version' timeout 30 "$old" backup "$work/across"
back_up "$new" "$work/across"
refuses "$work/across" backup "$work/across"
"$new" cluster down >/dev/null
expect 0 'verdict: valid' "$new" backup rehearse "$work/across"

rm -r "$SUANPAN_DIR"/node-*/data
expect 0 recovered "$new" admin restore "$work/before" --accept-loss
"$new" cluster up --detach >/dev/null
# After a restore, the operator confirms the difference to the central bank's books.
difference=$("$new" settle 2>&1 || true)
"$new" settle --confirm "${difference##*--confirm }" >/dev/null
expect 0 ', ready for' "$new" cluster status --wait 60s
expect 0 'upgraded to cluster version' "$new" admin upgrade
expect 0 'verdict: valid' "$new" audit --journal "$work/journal"
"$new" cluster down >/dev/null
rm -rf "$work"
