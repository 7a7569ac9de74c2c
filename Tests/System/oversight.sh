#!/usr/bin/env bash
# Tells the regulator's story on a cluster of its own: a mule is found among honest payments and blocked, and the money
# goes back, all before a cut-off. It fails if a step does not show what it claims. The cluster is removed at the end,
# also after Ctrl-C. The files stay in .build/oversight. With SUANPAN_BINARY, it uses that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh jq:jq curl:curl
command -v duckdb >/dev/null || scripts/build/duckdb.sh
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
binary=$(realpath "${SUANPAN_BINARY:-.build/release/suanpan}")
work=.build/oversight
# Payments per second. A debug build needs fewer.
rate=${OVERSIGHT_RATE:-5000}
export SUANPAN_DIR=$PWD/$work/cluster PATH=$PATH:$PWD/.build/duckdb
# The cluster does not belong in the list that `suanpan cluster list` shows.
export XDG_STATE_HOME=$PWD/.build/state

remove_cluster() {
    [ -d "$SUANPAN_DIR" ] || return 0
    "$binary" cluster down >/dev/null || true
    "$binary" cluster purge >/dev/null
}

finish() {
    local code=$?
    trap '' INT TERM
    [[ $code == @(0|130) ]] || { tail -n 20 log; echo "oversight: failed; $work has the files"; } >&2
    jobs -p | xargs -r kill 2>/dev/null || true
    wait
    remove_cluster
}

step() { printf '\n%s\n' "$*"; }
show() { sed 's/^./   &/'; }
require() { "${@:2}" || { echo "not true: $1" >>log; exit 1; }; }
suanpan() { "$binary" "$@" 2>>log; }
oversight() { suanpan oversight "$@" --archive archive; }
sql() { oversight sql --provisional --csv "$1" | tail -n +2; }
holds() { jq -e "$@" >/dev/null; }
is_exported() { [ "$(sql "SELECT count(*) FROM outcomes WHERE $1")" -ge "$2" ]; }

eventually() {
    local deadline=$((SECONDS + 180))
    until "${@:2}"; do
        require "$1" [ $SECONDS -lt $deadline ]
        sleep 0.5
    done
}

# Usage: call PARTICIPANT PATH [ARGUMENT...]. Each participant calls the gateway with its own certificate.
call() { curl -sSK "$SUANPAN_DIR/certificates/participant-$1.curl" "$gateway/v1/$2" "${@:3}" | tee -a log; }

# Usage: put PARTICIPANT COLLECTION REFERENCE BODY
put() { call "$1" "$2/$1-$1-$today-$3?wait=20" -X PUT -H 'Content-Type: application/json' -d "$4"; }

# Usage: pay BANK:ACCOUNT BANK:ACCOUNT MINOR-UNITS OUTCOME
pay() {
    put "${1%:*}" payments "${1#*:}-to-${2#*:}" '{"amount": "'"$3"'", "currency": "CNY", "authorisedBy": "nobody",
        "debtor": {"account": "'"${1#*:}"'"},
        "creditor": {"participant": '"${2%:*}"', "account": "'"${2#*:}"'"}}' >reply
    require "the payment from $1 to $2 is $4" holds ".outcome == \"$4\"" reply
}

# Usage: has_recall PARTICIPANT ID. Copies this recall from the participant's events to a file.
has_recall() {
    call "$1" events | jq -e "first(.events[] | select(.type == \"recall\") | .notice | select(.id == \"$2\"))" >recall
}

# An earlier run may have been killed.
remove_cluster
rm -rf "$work"
mkdir -p "$work"
cd "$work"
: >log
trap finish EXIT
# The shell waits for the running command before it obeys.
trap 'exit 130' INT TERM

victims=27 mule=28:2001 holder=29:3001 shop=30:4001

step "1. Three nodes clear payments. The regulator exports and checks them as they come."
suanpan cluster up --nodes 3 --shards 2 --card-link --detach >>log
for bank in 27 28 29 30; do gateway=$(suanpan gateway add $bank --json | jq -r .address); done
today=$(call $victims caller | jq -r .day)
oversight export --once >>log
oversight check >>log && code=0 || code=$?
require "a check of nothing is no success" [ "$code" = 3 ]
"$binary" oversight export --archive archive >>log 2>&1 &
"$binary" oversight check --follow --json --archive archive >followed.json 2>>log &
# Institution 1 will declare less than it has deposited, and institution 2 more than it has.
for id in 1 2; do suanpan participants fund $id 900000000.00 --currency CNY >>log; done
# The exporter must notice a shop that is added while it runs.
eventually "the exporter runs" is_exported true 2
printf '%s\n' merchant,acquirer,account,category,name,city "9001,${shop/:/,},5462,Corner Bakery,Hangzhou" >shop.csv
suanpan participants import shop.csv >>log
# Exit code 3 is about latency.
suanpan load --rate "$rate" --for 10s --plant key.csv --journal journal >>log || [ $? -eq 3 ]

step "2. Eight victims pay a mule CNY 8,000.00. It buys for 5.00, and passes on the rest."
for account in {1001..1008}; do pay "$victims:$account" $mule 100000 accepted; done
pay $mule $shop 500 accepted
pay $mule $holder 799500 accepted
start=$SECONDS
its_case='first(inputs | select(.rule == "fan-in" and .participant == 28)).number'
eventually "the mule has a case" holds -n "$its_case" followed.json
number=$(jq -n "$its_case" followed.json)
echo "After $((SECONDS - start)) s:" | show
oversight case show "$number" | show

step "3. Where is the money?"
oversight trace --case "$number" --accounts suspects.csv --extracts extracts --recalls recalls | show
oversight trace --case "$number" --json >trace.json
require "the trace is provisional, and knows the roles" \
    holds '.isProvisional and [.accounts[].role] == ["relay", "merchant", "holder"]' trace.json
require "the mule's bank has an extract" [ -s extracts/participant-28.csv ]

step "4. The operator blocks the relay and the holder."
suanpan oversight block import suspects.csv | show
pay $victims:1009 $mule 100000 blockedByAuthority
pay $holder $victims:1010 799500 blockedByAuthority
pay $victims:1011 $shop 500 accepted
echo "The mule's next victim is rejected. The shop's next customer is accepted." | show

step "5. Each paying bank sends its recalls, the last hop first."
# What the banks know, and the network does not: the balances that they have frozen. The shop has sold in good faith.
frozen=([27]=0 [28]=0 [29]=799500 [30]=0)
for file in recalls/*; do
    IFS=-. read -r order _ sender _ <<<"${file#*/}"
    bank=$(jq .to "$file")
    put "$sender" recalls "recall-$order" "@$file" >reply
    require "$file is sent" holds '.status == "sent"' reply
    eventually "bank $bank gets $file" has_recall "$bank" "$(jq -r .id reply)"
    amount=$(jq "[(.amount | tonumber), ${frozen[bank]}] | min" recall)
    if [ "$amount" = 0 ]; then
        put "$bank" refusals "answer-$order" "$(jq '{answers: .id, reason: "CUST"}' recall)" >reply
        require "bank $bank refuses $file" holds '.status == "sent"' reply
    else
        refund=$(jq "{original, originalAmount: .amount, amount: \"$amount\", currency}" recall)
        put "$bank" refunds "answer-$order" "$refund" >reply
        require "bank $bank refunds $file" holds '.outcome == "accepted"' reply
        frozen[bank]=$((frozen[bank] - amount)) frozen[sender]=$((frozen[sender] + amount))
    fi
done
eventually "the refunds are exported" is_exported "kind = 'refund' AND debtor IN (28, 29)" 9
oversight trace --case "$number" | show
require "the victims have 7,995.00 back" holds '.refunded == 799500' <(oversight trace --case "$number" --json)
oversight case close "$number" --reason "blocked; CNY 7,995.00 returned" | show
require "there was no cut-off" [ "$(sql "SELECT max(settlement_window) FROM outcomes")" = 1 ]

step "6. After the cut-off: the full check, and its score on what the load has planted."
suanpan window cut-off >>log
eventually "the window is complete" grep -q "window 1 is complete" log
sql "SELECT id FROM outcomes WHERE outcome = 'accepted'" | sort >exported
jq -r 'select(.outcome == "accepted") | .id' journal | sort -u | comm -23 - exported >missing
require "the archive has every payment that the load saw accepted" [ ! -s missing ]
oversight check >>log
oversight score --key key.csv | show
echo "The key does not have the mule of step 2, so its alert counts as false." | show
oversight case list --json >open.json
require "the mule's case stays closed" holds "all(.number != $number)" open.json
jq -r '.[] | select(.rule == "fan-in") | ",fan-in,\(.participant),\(.account),"' open.json >mules
IFS=, read -r attempt _ bank token _ < <(grep -F -f mules key.csv) || require "fan-in finds a planted mule" false
mapfile -t stolen < <(sql "SELECT id FROM payments WHERE creditor = $bank AND creditor_account = token('$token')")
require "a trace has exactly the accounts of the planted ring" cmp -s \
    <(grep "^$attempt," key.csv | cut -d, -f3,4 | sort -u) \
    <(oversight trace "${stolen[@]}" --json | jq -r '.accounts[] | "\(.participant),\(.account)"' | sort)

step "7. The report, with two institutions' declarations of what they owe their customers."
day=$(sql "SELECT mode(day) FROM outcomes WHERE outcome = 'accepted'")
mkdir -p archive/declarations
printf '%s\n' participant,day,currency,owedDecimal "1,$day,CNY,500000000.00" "2,$day,CNY,1400000000.00" \
    >archive/declarations/institutions.csv
oversight report --case "$number" | sed '$d' | show
require "institution 1 is covered" grep -q "^$day,1,.*,covered," report/reserves.csv
require "institution 2 has a shortfall" grep -q "^$day,2,.*,shortfall," report/reserves.csv
require "the report counts the blocked payments" grep -q blockedByAuthority report/rejections.csv
require "the report has the planted mule's case" grep -q ",fan-in,$bank,$token," report/cases.csv
require "the page draws the trace" grep -qF ">relay at 28<" report/report.html
echo "Open $work/report/report.html."
