#!/usr/bin/env bash
# Runs before each upgrade and rollback. Decommissions the nodes that Helm would remove, and deletes their volumes.
# If none is to go, it does not need the cluster, so an upgrade can mend one that is down.
# shellcheck source=cluster/helm/scripts/common.sh
source "${0%/*}/common.sh"

read_record
[ -n "$record" ] && [ "$(recorded bootstrap)" != pending ] || exit 0
require_same_cluster
# A decommission that was interrupted has gone on by itself. Its nodes return only on empty volumes.
begun=$(recorded shrinking)
last=$((${begun:-$NODES} < NODES ? ${begun:-$NODES} : NODES))
[ "$last" -lt "$(recorded nodes)" ] || exit 0

restore
# This brings the workspace up to date. A node of a failed upgrade may never have joined.
suanpan admin rebalance --dry-run >/dev/null
leaving=$(jq -r --argjson last "$last" '[.nodes[].id | select(. > $last)] | join(",")' "$SUANPAN_DIR/cluster.json")
[ -z "$leaving" ] || suanpan admin decommission "$leaving" --dry-run >/dev/null || fail "no node was removed"
note shrinking "$last"
[ -z "$leaving" ] || suanpan admin decommission "$leaving"
# The Job of an earlier upgrade may have added a node meanwhile. Then this one ends, and its next try removes that too.
suanpan admin rebalance --dry-run >/dev/null
jq -e --argjson last "$last" 'all(.nodes[]; .id <= $last)' "$SUANPAN_DIR/cluster.json" >/dev/null \
    || { echo "a node has joined meanwhile, so no volume was deleted. If this Job fails, upgrade again" >&2; exit 1; }

for node in $(seq $((last + 1)) "$(recorded nodes)"); do
    claim=$core/persistentvolumeclaims/data-$RELEASE-node-$node-0
    api DELETE "$apps/statefulsets/$RELEASE-node-$node" >/dev/null
    api DELETE "$claim" >/dev/null
    has_own_secrets || api DELETE "$core/secrets/$RELEASE-node-$node" >/dev/null
    echo "node $node is removed, with its volume"
done
read_record
note nodes "$last" shrinking ""
