#!/usr/bin/env bash
# Renews the example in docs/operating/capacity-planning.md: runs its command, keeps the result next to the page, and
# pastes the output. That takes four minutes on a quiet machine. Further arguments go to `suanpan plan`, as in
# `--budget 30m`. With `--keep`, it measures nothing, and pastes the forecast from the result that is there.
# SUANPAN names another program than the release build.
set -euo pipefail
cd "$(dirname "$0")/.."
page=docs/operating/capacity-planning.md
result=docs/operating/capacity-example.json
if [ -z "${SUANPAN:-}" ]; then scripts/build.sh >&2; fi
suanpan=${SUANPAN:-.build/release/suanpan}
mkdir -p .build
# There is a forecast with each of the exit codes 0 to 3.
plan() { "$suanpan" plan "$@" || [ $? -le 3 ]; }

if [ "${1:-}" != --keep ]; then
    rm -f .build/plan-example.json
    plan --peak 125000 --average 44000 --growth 40% --slo p99=200ms --budget 4m \
        --out .build/plan-example.json "$@" >/dev/null
    mv .build/plan-example.json "$result"
fi
plan --from "$result" >.build/plan-example.txt
sed -i -e '/^```text$/,/^```$/{/^```/!d}' -e '/^```text$/r .build/plan-example.txt' "$page"
cat .build/plan-example.txt
