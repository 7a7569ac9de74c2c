#!/usr/bin/env bash
# Tells the regulator's story on a cluster of its own: a mule ring is found among honest payments, traced and blocked.
# It fails if a step does not show what it claims. The cluster is removed at the end, also after Ctrl-C. The archive,
# the notices and the report stay in .build/oversight. With SUANPAN_BINARY, it uses that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh jq:jq
command -v duckdb >/dev/null || scripts/duckdb.sh
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build.sh
binary=$(realpath "${SUANPAN_BINARY:-.build/release/suanpan}")
work=.build/oversight
# Payments per second. A debug build needs fewer.
rate=${OVERSIGHT_RATE:-10000}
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
    remove_cluster
}

step() { printf '\n%s\n' "$*"; }
show() { sed 's/^./   &/'; }
require() { "${@:2}" || { echo "not true: $1" >>log; exit 1; }; }
suanpan() { "$binary" "$@" 2>>log; }
oversight() { suanpan oversight "$@" --archive archive; }
sql() { oversight sql --csv "$1" | tail -n +2; }

# Usage: load SECONDS KEY WINDOW. The same seed gives the same offenders. Exit code 3 is about latency.
load() {
    suanpan load --rate "$rate" --duration "$1s" --plant "$2" --journal "journal-$3" >>log || [ $? -eq 3 ]
    suanpan window cut-off >>log
    oversight export --until-window "$3" >>log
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

step "1. Three nodes clear ten seconds of payments. Offenders hide among them."
suanpan cluster up --nodes 3 --shards 2 --card-link --detach >>log
# Institution 1 will declare less than it has deposited, and institution 2 more than it has.
for id in 1 2; do suanpan participants fund $id 900000000.00 --currency CNY >>log; done
load 10 key.csv 1
sql "SELECT id FROM outcomes WHERE outcome = 'accepted' AND kind <> 'deposit'" | sort >exported
jq -r 'select(.outcome == "accepted") | .id' journal-1 | sort -u | comm -23 - exported >missing
require "the archive has every payment that the load saw accepted" [ ! -s missing ]
echo "$(wc -l <exported) accepted payments are in Parquet files, with the ledger's sums." | show

step "2. The rules raise alerts. The load's key says how good they are."
oversight check --json >alerts.json
oversight score --key key.csv | show
# Of the key's mules, the first one that has an alert. The key only spares us a person's review of the alerts.
jq -r '.newAlerts[] | select(.rule == "fan-in") | ",fan-in,\(.participant),\(.account),"' alerts.json >mules
IFS=, read -r _ _ bank mule _ < <(grep -F -f mules key.csv) || require "the rule fan-in finds a planted mule" false

step "3. Account $mule at participant $bank is a mule. Where is its money?"
mapfile -t stolen < <(sql "SELECT id FROM payments WHERE creditor = $bank AND creditor_account = $mule")
oversight trace "${stolen[@]}" --accounts ring.csv --notices notices | show
oversight trace "${stolen[@]}" --json >trace.json
attempt=$(grep -F ",fan-in,$bank,$mule," key.csv | cut -d, -f1)
require "the trace has exactly the accounts of the planted ring" cmp -s \
    <(grep "^$attempt," key.csv | cut -d, -f3,4 | sort -u) \
    <(jq -r '.accounts[] | "\(.participant),\(.account)"' trace.json | sort)
require "the mule's bank has a notice" [ -s "notices/participant-$bank.csv" ]

step "4. The operator blocks the accounts, and the ring tries again."
suanpan oversight block import ring.csv | show
load 3 second-key.csv 2
again="FROM outcomes WHERE settlement_window = 2 AND kind <> 'refund'
    AND ((creditor = $bank AND creditor_account = $mule) OR (debtor = $bank AND debtor_account = $mule))"
IFS=, read -r id outcome < <(sql "SELECT id, outcome $again ORDER BY time LIMIT 1") || true
require "the mule's next payment is rejected" [ "$outcome" = blockedByAuthority ]
require "the mule gets and pays nothing" [ "$(sql "SELECT count(*) $again AND outcome = 'accepted'")" = 0 ]
echo "The next payment to the mule, $id, is rejected: $outcome." | show

step "5. The report, with two institutions' declarations of what they owe their customers."
day=$(sql "SELECT mode(day) FROM outcomes WHERE outcome = 'accepted'")
mkdir -p archive/declarations
printf '%s\n' participant,day,currency,owedDecimal "1,$day,CNY,500000000.00" "2,$day,CNY,1400000000.00" \
    >archive/declarations/institutions.csv
oversight report "${stolen[@]/#/--trace=}" | sed '$d' | show
require "institution 1 is covered" grep -q "^$day,1,.*,covered," report/reserves.csv
require "institution 2 has a shortfall" grep -q "^$day,2,.*,shortfall," report/reserves.csv
require "the report counts the blocked payments" grep -q blockedByAuthority report/rejections.csv
require "the page draws the trace" grep -qF ">$mule<" report/report.html
echo "Open $work/report/report.html. Each bank's notice is in $work/notices."
