#!/usr/bin/env bash
# Runs a command of `suanpan` in a cluster of its own, and leaves only the archive of its payments.
#
#   make-archive.sh PROGRAM ARCHIVE COMMAND [ARGUMENT...]
set -euo pipefail
"$(dirname "$0")/../build/prerequisites.sh" jq:jq
suanpan=$1 archive=$2
shift 2
work=$(mktemp -d "$(dirname "$archive")/cluster.XXXXXX")
# The cluster does not belong in the list that `suanpan cluster list` shows.
export SUANPAN_DIR=$work/cluster XDG_STATE_HOME=$work/state
trap 'kill $(jobs -p) 2>/dev/null || true; "$suanpan" cluster down >/dev/null || true; rm -rf "$work"' EXIT

"$suanpan" cluster up --nodes 3 --shards 2 --gateways 0 --no-authorisation --detach >/dev/null
# No payment should be missing because a bank has reached its net debit cap.
{
    echo id,kind,currency,netDebitCapMinorUnits
    "$suanpan" participants list --csv |
        awk -F, -v OFS=, '$2 == "bank" || $2 == "paymentInstitution" { print $1, $2, "CNY", "100000000000000" }'
} >"$work/caps.csv"
"$suanpan" participants import "$work/caps.csv" >/dev/null
"$suanpan" oversight export --until-window 1 --archive "$archive" --json >"$work/export.json" &
exporter=$!
# 3 means that the load generator was the bottleneck, which does not matter here.
"$suanpan" "$@" || [ $? = 3 ]
"$suanpan" window cut-off >/dev/null
wait "$exporter"
jq -rs 'map(.lagSeconds | values) | sort | "lag of the export: median \(.[length / 2 | floor]) s, at most \(.[-1]) s"' \
    "$work/export.json"
