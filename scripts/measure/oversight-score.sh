#!/usr/bin/env bash
# Replays AMLSim and AMLworld through real clusters, and scores the rules that use no amount's size. Their thresholds
# were chosen on the other part of each set, which the argument `tuning` takes. The archives stay in
# .build/oversight-score. With SUANPAN_BINARY, the script uses that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
case ${1:-} in
    '') run=20K_fanin200cycle200 part=0 ;;
    tuning) run=20K_cycle200 part=1 ;;
    *) echo "usage: $0 [tuning]" >&2; exit 64 ;;
esac
data=${SUANPAN_TEST_DATA:-}
if [ ! -f "$data/amlsim/$run/transactions.csv" ] || [ ! -f "$data/amlworld/patterns.csv" ]; then
    cat >&2 <<'END'
oversight-score: SUANPAN_TEST_DATA must name a folder with IBM's laundering data. The repository has none of it.
  amlsim/RUN/             nodes.csv and transactions.csv of 20K_cycle200 and 20K_fanin200cycle200, from the folder
                          `sample` of https://github.com/IBM/AMLSim
  amlworld/patterns.csv   the patterns of HI-Small (https://github.com/IBM/AML-Data), with the columns attempt (a
                          number), pattern, timestamp, from_bank, from_account, to_bank, to_account, amount_paid and
                          payment_currency
END
    exit 1
fi
command -v duckdb >/dev/null || scripts/build/duckdb.sh
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
suanpan=$(realpath "${SUANPAN_BINARY:-.build/release/suanpan}")
export PATH=$PATH:$PWD/.build/duckdb
work=$PWD/.build/oversight-score
rm -rf "$work"
mkdir -p "$work"

# score SET FOLDER
score() {
    local archive=$work/$1
    DATA=$2 HONEST=$work/honest duckdb -no-init -csv -nullvalue '' -cmd "SET VARIABLE data = getenv('DATA');
        SET VARIABLE honest = getenv('HONEST'); SET VARIABLE part = $part" -f "scripts/measure/$1.sql" >"$archive.csv"
    printf '\n== %s\n' "$1"
    scripts/measure/make-archive.sh "$suanpan" "$archive" oversight replay "$archive.csv" --key "$archive-key.csv"
    "$suanpan" oversight score --archive "$archive" --key "$archive-key.csv" --replayed \
        --rule={cycle,fan-in,fan-out,pass-through,velocity}
}

scripts/measure/make-archive.sh "$suanpan" "$work/honest" load --rate 25000 --for 40s --batch 256 --seed $((part + 1)) \
    >"$work/load.log" 2>&1 || { cat "$work/load.log" >&2; exit 1; }
score amlworld "$data/amlworld"
score amlsim "$data/amlsim/$run"
printf '\n== the honest load alone, at its own speed\n'
echo attempt,pattern,participant,account,payment >"$work/empty-key.csv"
"$suanpan" oversight score --archive "$work/honest" --key "$work/empty-key.csv" \
    --rule={cycle,fan-in,fan-out,merchant-anomaly,pass-through,structuring,unmatched-refund,velocity}
