#!/usr/bin/env bash
# Times each risk rule on the archive of a load with N payments (default 20 million), and shows its peak memory. The
# archive stays in .build/oversight-bench for the next run. With SUANPAN_BINARY, the script builds no program.
set -euo pipefail
cd "$(dirname "$0")/../.."
count=${1:-20000000} rate=${RATE:-80000}
scripts/build/prerequisites.sh /usr/bin/time:time jq:jq
command -v duckdb >/dev/null || scripts/build/duckdb.sh
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
suanpan=$(realpath "${SUANPAN_BINARY:-.build/release/suanpan}")
export PATH=$PATH:$PWD/.build/duckdb
work=$PWD/.build/oversight-bench
archive=$work/$count
mkdir -p "$work"
if [ ! -f "$archive/windows/window=1/manifest.json" ]; then
    rm -rf "$archive"
    scripts/measure/make-archive.sh "$suanpan" "$archive" load --rate "$rate" --for "$((count * 1000 / rate))ms" \
        --batch 256 --mix clearing --authorise never --plant "$archive-key.csv" >&2
fi

measure() {
    rm -f "$archive/cases.json"
    /usr/bin/time -o "$work/time" -f '%e %U %S %M' "$suanpan" oversight check --archive "$archive" --json "${@:2}" \
        >"$work/check.json"
    awk -v name="$1" -v alerts="$(jq '[.rules[].alerts] | add' "$work/check.json")" \
        '{ printf "%-18s %8d %8.1f %8.1f %8d\n", name, alerts, $1, $2 + $3, $4 / 1024 }' "$work/time"
}

printf '%-18s %8s %8s %8s %8s\n' rule alerts seconds CPU 'peak MiB'
for file in cluster/oversight/rules/*.sql; do
    rule=$(basename "$file" .sql)
    measure "$rule" --rule "$rule"
done
measure all
echo "$(jq .outcomes "$work/check.json") outcomes, $(nproc) cores"
