#!/usr/bin/env bash
# Runs the commands of the gateway's guides as they are printed, and the Python examples.
# Usage: Tests/Harness/with-gateway.sh Tests/Judges/gateway-examples.sh
set -euo pipefail
root=$(realpath "$(dirname "$0")/../..")
python=$("$root/scripts/build/python.sh")/python
files=$SUANPAN_DIR/certificates
mkdir "$GATEWAY_WORK/examples"
cd "$GATEWAY_WORK/examples"

fail() { echo "gateway-examples: $*" >&2; exit 1; }
expect() { [ "$2" = "$3" ] || fail "$1: expected '$2', but got '$3'"; }
sql() { "$python" -c 'import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as file: print(*(row[0] for row in file.execute(sys.argv[2])))' "$@"; }
run_page() {
    sed -n '/^```sh$/,/^```$/{/^```/!p}' "$root/$1" >page.sh
    bash -euo pipefail page.sh >page.out || fail "a command of $1 has failed; see $PWD/page.out"
}
await() {
    local end=$((SECONDS + 30))
    until [ "$(sql bank.sqlite "$2" 2>/dev/null)" = "$1" ]; do
        ((SECONDS < end)) || fail "'$2' is not $1 within 30 s"
        sleep 0.1
    done
}

# The last command of the page prints the reconciliation.
run_page docs/small-bank.md
expect "the reconciliation" "2 0" "$(tail -n 1 page.out | jq -r '"\(.payments) \(.differences)"')"
expect "the lines of the statement" 3 "$(wc -l <statement.csv)"

suanpan gateway add 3002 --no-stand-in >/dev/null
export SUANPAN_GATEWAY=$GATEWAY_ADDRESS SUANPAN_CA=$files/ca.pem SUANPAN_COUNTERPARTY=3002
act_as() { export SUANPAN_PARTICIPANT=$1 SUANPAN_CERT=$files/participant-$1.pem SUANPAN_KEY=$files/participant-$1.key; }
start_bank() { act_as 3002; "$python" "$root/docs/examples/bank.py" & bank=$!; }
pay() { act_as 3001; timeout 60 "$python" "$root/docs/examples/payer.py" "$1"; }
paid="FROM entries WHERE amount = 5200"
trap 'kill $bank 2>/dev/null; suanpan gateway add 3002 --stand-in >/dev/null' EXIT

start_bank
first=$(pay order/1)
expect "the outcome" accepted "${first#* }"
await 1 "SELECT count(*) $paid"
expect "a retry" "$first" "$(pay order/1)"
# The bank crashes, and loses its cursor. So all events come again. The payer waits for it meanwhile.
kill -KILL "$bank"
wait "$bank" 2>/dev/null || true
sql bank.sqlite "UPDATE cursor SET next = NULL" >/dev/null
pay order/2 >/dev/null &
payer=$!
start_bank
wait "$payer" || fail "the second order is not paid"
await 2 "SELECT count(*) $paid"
expect "the credits" 10400 "$(sql bank.sqlite "SELECT sum(amount) $paid AND account = '6222 0212 3456 7890'")"
# A refund goes to the account of its original, and a credit to an unknown account waits for a clerk.
put() { curl -sS --fail -K "$files/participant-$1.curl" -X PUT --json "$3" "$GATEWAY_ADDRESS/v1/$2" >/dev/null; }
original=${first% *}
day=$(cut -d - -f 3 <<<"$original")
money='"amount": "100", "currency": "CNY"'
put 3002 "refunds/3002-3002-$day-back" "{$money, \"original\": \"$original\", \"originalAmount\": \"5200\"}"
put 3001 "payments/3001-3001-$day-stray" "{$money, \"creditor\": {\"participant\": 3002}}"
await "suspense 6222 0212 3456 7890" "SELECT account FROM entries WHERE amount = 100 ORDER BY type"
# A sender cancels two requests for which the bank holds funds, and the bank dies before it has learnt that. A third
# hold is for a request that is paid, and whose event it has booked. No event releases any of them.
kill -KILL "$bank"
wait "$bank" 2>/dev/null || true
for name in void-1 void-2; do
    put 3001 "payments/3001-3001-$day-$name?wait=0" \
        "{$money, \"authorisedBy\": \"creditor\", \"authorisationTimeout\": 600, \"creditor\": {\"participant\": 3002}}"
    put 3001 "payments/3001-3001-$day-$name/cancellation" ""
    sql bank.sqlite "INSERT INTO holds VALUES ('3001-3001-$day-$name', '', 100, 0)" >/dev/null
done
sql bank.sqlite "INSERT INTO holds SELECT ledgerId, '', 100, 0 $paid LIMIT 1" >/dev/null
# The cluster has forgotten the day of this hold. So it must stay, and wait for a clerk.
sql bank.sqlite "INSERT INTO holds VALUES ('3002-1-20200101-1', '', 100, 0)" >/dev/null
start_bank
await "3002-1-20200101-1 clerk" "SELECT ledgerId || ' ' || ifnull(since, 'clerk') FROM holds"
# The payer keeps the id that it has stored, even if the day is another one by now.
sql payer.sqlite "INSERT INTO orders VALUES ('order/3', '3001-3001-20200101-order/3', '52.00', NULL)" >/dev/null
if pay order/3 2>/dev/null; then fail "the payer has taken a new id for an old order"; fi

run_page docs/concepts/abroad.md
expect "the exchange" "accepted 3323" "$(jq -r '"\(.status) \(.sourceLeg.amount)"' exchange.json)"
expect "the refund" accepted "$(grep '"kind":"refund"' page.out | jq -r .status)"

run_page docs/products.md
for name in table-1 table-2; do
    bill=$GATEWAY_ADDRESS/v1/bills/3002-3002-$day-$name
    expect "the bill $name" paid "$(curl -sS -K "$files/participant-3002.curl" "$bill" | jq -r .status)"
done
expect "the agreement" ended "$(suanpan agreement show --as 16 --json | jq -r '.[-1].status')"
echo "The walk-throughs and the Python examples work."
