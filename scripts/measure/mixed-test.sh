#!/usr/bin/env bash
# Lets an older build judge a newer one. Their nodes form one cluster, and are killed in turn under load, so that each
# program leads the other. The replicas' hashes must agree, and the old program's audit must be valid. At last all nodes
# run the new program. What failed stays in .build/mixed.
#
#   mixed-test.sh OLD NEW [RATE]
set -euo pipefail
fail() { echo "mixed: $*" >&2; exit 1; }
[[ -x ${1:-} && -x ${2:-} ]] || fail "name two builds of suanpan: $0 OLD NEW [RATE]"
old=$(realpath "$1")
new=$(realpath "$2")
! cmp --silent "$old" "$new" || fail "the two programs are the same"
rate=${3:-20000}
cd "$(dirname "$0")/../.."
work=$PWD/.build/mixed
rm -rf "$work"
mkdir -p "$work"
export XDG_STATE_HOME=$work/state SUANPAN_DIR=$work/cluster
trap '"$old" cluster down >/dev/null 2>&1 || true' EXIT

# Node $1 gets the new program. Then the program $2 runs a load, kills each node, and audits all logs.
run() {
    "$old" cluster restart "$1" --program "$new"
    "$old" cluster status --wait 60s
    "$2" chaos run "$work/kills.yaml" --dir "$SUANPAN_DIR" --out "$work/run-$1" --unlimited
    python3 - "$work/run-$1/run.json" <<'END' || fail "not every node has led a shard"
import json, sys
leaders = {span["value"] for span in json.load(open(sys.argv[1]))["runs"][0]["leaderSpans"]}
sys.exit(not {"1", "2", "3"} <= leaders)
END
    "$old" cluster status --wait 60s
}

cat >"$work/kills.yaml" <<END
version: 1
name: mixed
load: {rate: $rate, mix: clearing, batch: 1}
faults:
  - {at: 5s, kill: 1, for: 2s}
  - {after: 1, wait: 2s, kill: 2, for: 2s}
  - {after: 2, wait: 2s, kill: 3, for: 2s}
  - {after: 3, wait: 2s, kill: 1, for: 2s}
END
"$old" cluster up --detach --nodes 3 --shards 6 --gateways 0 >/dev/null
run 1 "$old"
run 2 "$new"
run 3 "$old"
logs=$(cat "$SUANPAN_DIR"/node-{1,2,3}/node.log*)
! grep -E 'state_mismatch|entries_mismatch|replica_halted|credits_halted' <<<"$logs" || fail "the replicas differ"
"$old" cluster down >/dev/null
"$old" audit

# Only a run with its own cluster also checks notifications, the banks' books and settlements.
unset SUANPAN_DIR
trap - EXIT
cat >"$work/books.yaml" <<END
version: 1
name: mixed-books
cluster: {nodes: 3, shards: 6}
load: {rate: $rate}
faults:
  - {at: 5s, restart: {node: "1,2", program: "$new"}}
  - {after: 1, wait: 2s, kill: 3, for: 2s}
  - {after: 2, wait: 2s, kill: 1, for: 2s}
  - {after: 3, wait: 2s, kill: 2, for: 2s}
END
"$old" chaos run "$work/books.yaml" --out "$work/books" --unlimited --allow-commands
rm -rf "$work"
