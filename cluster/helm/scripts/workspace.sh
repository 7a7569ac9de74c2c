#!/usr/bin/env bash
# Prepares the volume of the operator's pod, when the cluster is bootstrapped.
# shellcheck source=cluster/helm/scripts/common.sh
source "${0%/*}/common.sh"

echo "waiting until the bootstrap Job has initialised the cluster"
until read_record && recorded cluster.json \
    | jq -se '.[0] | .bootstrap == "done" and (.participants == 0 or .isImported)' >/dev/null; do pause 2; done

if [ ! -e "$SUANPAN_DIR/cluster.json" ]; then
    mkdir -p "$SUANPAN_DIR"
    # The simulated central bank refuses books that are lost. So only the first workspace begins with none.
    if [ -z "$(recorded workspace)" ]; then echo 0; else echo 1; fi >"$SUANPAN_DIR/central-bank.revision"
    restore
fi
[ "$(jq .cluster "$SUANPAN_DIR/cluster.json")" = "$(recorded cluster.json | jq .cluster)" ] \
    || fail "the volume data-$RELEASE-operator-0 is of another cluster: delete its claim, and this pod"
[ -n "$(recorded workspace)" ] || note workspace made
has_own_secrets || name_gateways
