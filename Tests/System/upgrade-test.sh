#!/usr/bin/env bash
# Upgrades real clusters from release 0.1.0 to this program: as a scenario under load, command by command as in
# docs/operating/upgrades.md, and with one command. What failed stays in .build/upgrade.
#
#   upgrade-test.sh [OLD NEW [RATE]]    with the paths of both programs, it builds nothing
set -euo pipefail
old=${1:+$(realpath "$1")}
new=${2:+$(realpath "$2")}
cd "$(dirname "$0")/../.."
release=f9b2df79
if [ $# = 0 ]; then
    scripts/build/prerequisites.sh curl:curl jq:jq
    scripts/build/build.sh
    new=$PWD/.build/release/suanpan
    old=$PWD/.build/$release/.build/release/suanpan
    if [ ! -e "$old" ]; then
        mkdir -p .build/$release
        git archive $release | tar -xC .build/$release
        SUANPAN_COMMIT=$release .build/$release/scripts/build/build.sh
    fi
fi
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

# Usage: await COMMAND... Repeats the command until it succeeds.
await() {
    local deadline=$((SECONDS + 60))
    until "$@" >/dev/null; do
        ((SECONDS < deadline)) || fail "'$*' does not succeed"
        sleep 0.1
    done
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

# Usage: call PARTICIPANT PATH [OPTION...]. Calls the cluster's gateway, and prints the body.
call() {
    curl --silent --show-error --noproxy '*' --max-time 60 --config "$SUANPAN_DIR/certificates/participant-$1.curl" \
        --header 'Content-Type: application/json' "${@:3}" "$gateway$2"
}

# Usage: pay REFERENCE AMOUNT [FIELDS [WAIT]]. Bank 3001 pays account 7 of bank 18.
pay() {
    call 3001 "/v1/payments/3001-3001-$day-$1?wait=${4:-30}" --request PUT --data \
        "{${3:-}\"amount\": \"$2\", \"currency\": \"CNY\", \"creditor\": {\"participant\": 18, \"account\": \"7\"}}"
}

# Pays one fen after the other until the file `stop` exists, and notes each outcome.
keep_paying() {
    local number
    for ((number = 1; ; number++)); do
        [ ! -e "$work/stop" ] || break
        pay "flow-$number" 1 | jq -r .outcome
    done >"$work/outcomes"
}

# Prints the type and the reference of all events of bank 18.
events() {
    local page cursor=''
    while page=$(call 18 "/v1/events?wait=1${cursor:+&after=$cursor}"); do
        [ "$(jq '.events | length' <<<"$page")" != 0 ] || break
        jq -r '.events[] | "\(.type) \(.payment.id | split("-")[3:] | join("-"))"' <<<"$page"
        cursor=$(jq -r .next <<<"$page")
    done
}

# Usage: cancel REFERENCE. Bank 3001 cancels a payment that waits for bank 18.
cancel() {
    expect 0 reserved pay "$1" 5 '"authorisedBy": "creditor", "authorisationTimeout": 300, ' 0
    expect 0 voided call 3001 "/v1/payments/3001-3001-$day-$1/cancellation" --request PUT
}

# Usage: kill_leader PROGRAM. Returns when the cluster is healthy again.
kill_leader() {
    expect 0 '' "$1" fault kill leader:1 --for 1s
    expect 0 healthy "$1" cluster status --wait 60s
}

cat >"$work/upgrade.yaml" <<END
version: 1
name: upgrade
cluster: {nodes: 3, shards: 3, program: "$old"}
load: {rate: $rate}
faults:
  - {at: 5s, restart: {node: all, program: "$new"}}
  - {after: 1, kill: leader:busiest, for: 1s}
  - {after: 2, restart: {node: all, program: "$old"}}
  - {after: 3, restart: {node: [1, 2], program: "$new"}}
  - {after: 4, kill: leader:busiest, for: 1s}
  - {after: 5, restart: {node: 3, program: "$new"}}
  - {after: 6, upgrade: all}
  - {after: 7, kill: leader:busiest, for: 1s}
  - {after: 8, restart: all}
expect: {availability: 100%}
END
"$new" chaos run "$work/upgrade.yaml" --out "$work/run" --unlimited --allow-commands

export SUANPAN_DIR=$work/cluster
trap 'kill $(jobs -p) 2>/dev/null || true; "$new" cluster down >/dev/null 2>&1 || true' EXIT
gateway=$("$old" cluster up --detach --shards 2 --participants 50 --json | jq -r '.gateways[0].address')
"$old" gateway add 18 --no-stand-in >/dev/null
await call 18 /v1/events --fail
day=$(call 3001 /v1/caller | jq -r .day)
back_up "$old" "$work/before"
cp -r "$work/before" "$work/across"
# The gateway, the banks, the load and the subscriber keep the old program to the end.
"$old" load --rate 100 --for 1h --journal "$work/journal" >"$work/load.log" 2>&1 &
load=$!
"$old" payment subscribe 18 --authorisations --from start --json >"$work/lines" 2>"$work/subscriber.log" &
subscriber=$!
keep_paying &
payer=$!

expect 78 'no build of suanpan' "$old" cluster restart all --program /bin/true
expect 0 'not ready for 2' "$new" cluster status --wait 60s
expect 0 restarted "$old" cluster restart 1,2 --program "$new"
kill_leader "$old"
expect 1 'node 3 knows only version' "$new" admin upgrade
expect 0 restarted "$old" cluster restart 3 --program "$new"
cancel untold
expect 0 restarted "$old" cluster restart 1,2,3 --program "$old"
kill_leader "$old"
expect 0 restarted "$old" cluster restart 1,2,3 --program "$new"
expect 0 "ready for 2: suanpan admin upgrade until the upgrade, refunds pass" "$new" cluster status --wait 60s
expect 0 '' "$old" oversight block add 18 --account 9 --scope receiving
blocked=(call 3001 "/v1/payments/3001-3001-$day-REFERENCE" --request PUT --data
    '{"amount": "999999999999", "currency": "CNY", "creditor": {"participant": 18, "account": "9"}}')
expect 0 blockedByAuthority "${blocked[@]/REFERENCE/before}"
expect 0 'the supervisor still runs the old program' "$new" admin upgrade
expect 0 'nothing to upgrade' "$new" admin upgrade
kill_leader "$old"
expect 0 insufficientFunds "${blocked[@]/REFERENCE/after}"
cancel told
# Institution 1 cancels a debit that bank 18 was to authorise.
"$old" pay --id "18-1-$day-77" --creditor 2 --amount 5.00 --authorise --response-timeout 60s >/dev/null 2>&1 &
await grep "18-1-$day-77" "$work/lines"
expect 1 voided "$old" payment void "18-1-$day-77"
expect 0 accepted pay last 1

touch "$work/stop"
wait $payer
kill -INT $load
wait $load || [ $? = 130 ] || fail "the old load has failed: $(cat "$work/load.log")"
[ "$(sort -u "$work/outcomes")" = accepted ] || fail "the old gateway has not paid all: see $work/outcomes"
events >"$work/events"
[ "$(grep -c '^credit flow-' "$work/events")" = "$(wc -l <"$work/outcomes")" ] || fail "bank 18 lacks credits"
expect 0 'rejection told rejection 77 credit last' grep -E '^(rejection (told|untold|77)|credit last)$' "$work/events"
kill -INT $subscriber
wait $subscriber || [ $? = 130 ] || fail "the old subscriber has failed: $(cat "$work/subscriber.log")"
[ "$(grep -c voided "$work/lines")" = 2 ] || fail "the old subscriber has not heard of two cancellations"
for tool in "$old" "$new"; do expect 78 'an upgrade is final' "$tool" cluster restart 1 --program "$old"; done

"$new" cluster down >/dev/null
refuses "$SUANPAN_DIR/node-1/data" node --config "$SUANPAN_DIR/node-1/node.yaml"
refuses "$SUANPAN_DIR/node-1" cluster up --detach
refuses "$SUANPAN_DIR/node-1" cluster up --detach --ports 7900
"$new" cluster up --detach >/dev/null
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
expect 0 'verdict: valid' "$new" audit
"$new" cluster down >/dev/null

export SUANPAN_DIR=$work/local
"$old" cluster up --detach --shards 2 --participants 50 >/dev/null
expect 0 accepted "$old" pay --debtor 17 --creditor 2 --amount 1.00
expect 0 restarted "$old" cluster restart 1 --program "$old"
expect 0 'upgraded to cluster version 2' "$new" cluster up --detach --upgrade
pids=$("$new" cluster status --json | jq '.nodes[].pid, .gateways[].pid')
for pid in $pids $(ps -o ppid= -p "${pids%%$'\n'*}"); do
    [ "$(readlink "/proc/$pid/exe")" = "$(realpath "$new")" ] || fail "process $pid has not got the new program"
done
expect 0 'nothing to upgrade' "$new" cluster up --detach --upgrade
[ "$pids" = "$("$new" cluster status --json | jq '.nodes[].pid, .gateways[].pid')" ] || fail "it has restarted again"
expect 0 accepted "$new" pay --debtor 17 --creditor 2 --amount 2.00
expect 0 'verdict: valid' "$new" audit
"$new" cluster down >/dev/null
rm -rf "$work"
