#!/usr/bin/env bash
# Renews the example in docs/operating/capacity-planning.md: runs its command, keeps the result next to the page, and
# pastes the output. That takes five minutes on a quiet machine. With `--keep`, it measures nothing, and pastes the
# advice from the result that is there. SUANPAN names another program than the release build.
set -euo pipefail
cd "$(dirname "$0")/../.."
page=docs/operating/capacity-planning.md
result=docs/operating/capacity-example.json
if [ -z "${SUANPAN:-}" ]; then scripts/build/build.sh >&2; fi
suanpan=${SUANPAN:-.build/release/suanpan}
mkdir -p .build

if [ "${1:-}" != --keep ]; then
    "$suanpan" plan --peak 125000 --events 1.6 --average 44000 --latency 20ms \
        --out .build/plan-example.json >/dev/null
    mv .build/plan-example.json "$result"
fi
"$suanpan" plan --from "$result" >.build/plan-example.txt
sed -i -e '/^```text$/,/^```$/{/^```/!d}' -e '/^```text$/r .build/plan-example.txt' "$page"
# The README has the first lines.
sed '/^The trials had /,$d' .build/plan-example.txt >.build/plan-readme.txt
sed -i -e '/^## Plan capacity$/,/^…$/{' -e '/^\$ suanpan/,/^…$/{/^\$ suanpan\|^…$/!d}' \
    -e '/^\$ suanpan/r .build/plan-readme.txt' -e '}' README.md
cat .build/plan-example.txt
