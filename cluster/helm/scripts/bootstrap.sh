#!/usr/bin/env bash
# Runs at each install and upgrade. Issues certificates, bootstraps the cluster once in its life, and adds nodes.
# It can be interrupted anywhere.
# shellcheck source=cluster/helm/scripts/common.sh
source "${0%/*}/common.sh"

# Makes the files of a cluster that was never bootstrapped.
create() {
    local cluster node participants=0
    cluster=$(fixed certificates.cluster)
    if [ -z "$record" ]; then
        if has_own_secrets; then
            [ "$IS_NEW" = true ] || fail "the ConfigMap $RELEASE-record is missing. If cluster $cluster was ever" \
                "bootstrapped, restore the ConfigMap. Otherwise: --set certificates.isNew=true"
        elif [ -n "$(api GET "$core/secrets/$RELEASE-operator")" ]; then
            fail "the Secret $RELEASE-operator is of an earlier cluster, whose ConfigMap $RELEASE-record is missing." \
                "Restore the ConfigMap. For a new cluster, take another namespace or release name"
        fi
        record=$(jq -n --arg name "$RELEASE-record" '{metadata: {name: $name}, data: {bootstrap: "pending"}}' \
            | api POST "$core/configmaps" json)
    fi
    {
        jq -r '"version: 1\nshards: \(.shards)\nreplicas: \(.replicas)\nretainedDays: \(.retainedDays)"' <<<"$FIXED"
        [ -z "$cluster" ] || echo "cluster: \"$cluster\""
        echo nodes:
        for node in $(seq "$NODES"); do
            echo "  - {id: $node, city: \"$(zone "$node")\", dataCentre: \"$(zone "$node")\"," \
                "address: $(address "$node"), port: 7401, adminPort: 7411}"
        done
    } >/tmp/topology.yaml
    [ "$(fixed demo.enabled)" = false ] || participants=3000
    suanpan cluster create --topology /tmp/topology.yaml --participants $participants >/dev/null
    # Until the end of this function, the Secrets may be of two clusters.
    note fixed ""
    if ! has_own_secrets; then
        name_gateways
        for node in $(seq "$NODES"); do publish_node "$node"; done
        publish_others
    fi
    note fixed "$FIXED" nodes "$NODES" topology.yaml "$(<"$SUANPAN_DIR/topology.yaml")" \
        cluster.json "$(<"$SUANPAN_DIR/cluster.json")"
    rm -r "$SUANPAN_DIR"
}

# Waits until a node responds, ready or not. A name that is looked up too early stays unknown in caches.
await_node() {
    local own="$core/pods?$nodes_only,suanpan/node=$1" why said=
    while :; do
        why=$(api GET "$own" | jq -r '.items[0].status | if .containerStatuses[0].state.running then "" else
            .containerStatuses[0].lastState.terminated.message // .containerStatuses[0].state.waiting.reason
            // .conditions[0].message // "its pod has not started" end')
        [ -n "$why" ] \
            || why=$(pause 1; curl -sS --max-time 5 -o /dev/null "http://$(address "$1"):7421/healthz" 2>&1) || :
        [ -n "$why" ] || return 0
        [ "$why" = "$said" ] || echo "waiting for node $1: $why"
        said=$why
        pause 1
    done
}

# The record says "begun" before any node may vote. From then on, 'cluster init' refuses nodes that are all empty.
init_cluster() {
    local node code=0
    for node in $(seq "$(recorded nodes)"); do await_node "$node"; done
    [ "$(recorded bootstrap)" = "done" ] || note bootstrap begun by "$HOSTNAME"
    suanpan cluster init || code=$?
    # A cluster that has failed before its first vote may try again.
    note bootstrap "$(jq -r .bootstrap "$SUANPAN_DIR/cluster.json")" cluster.json "$(<"$SUANPAN_DIR/cluster.json")"
    is_complete || exit $((code == 78 ? 78 : 1))
}

is_complete() {
    recorded cluster.json | jq -e '.bootstrap == "done" and (.participants == 0 or .isImported)' >/dev/null
}

grow() {
    local node members new
    note nodes "$NODES" growing true
    suanpan admin rebalance --dry-run >/dev/null
    members=$(jq '.nodes[].id' "$SUANPAN_DIR/cluster.json")
    new=$(seq "$NODES" | grep -vxF "$members" || true)
    for_node() {
        suanpan admin add-node "${@:2}" --id "$1" --address "$(address "$1"):7401" --city "$(zone "$1")" \
            --data-centre "$(zone "$1")" --no-rebalance
    }
    for node in $new; do
        [ -z "$(api GET "$core/secrets/$RELEASE-node-$node")" ] || continue
        ! has_own_secrets || fail "the Secret $RELEASE-node-$node is missing: make it, and upgrade again"
        for_node "$node" --prepare >/dev/null
        publish_node "$node"
    done
    for node in $new; do
        await_node "$node"
        for_node "$node" >/dev/null
        echo "node $node has joined"
    done
    suanpan admin rebalance
    read_record
    note growing ""
}

# The alerts and the dashboard name the cluster's id and the program's version. They end with the release.
monitor() {
    local owner rules=apis/monitoring.coreos.com/v1/namespaces/$NAMESPACE/prometheusrules/$RELEASE
    local dashboard=$core/configmaps/$RELEASE-dashboard
    jq '{metadata: {annotations: {"suanpan/cluster": .cluster}}}' "$SUANPAN_DIR/cluster.json" \
        | api PATCH "$core/services/$RELEASE" merge-patch+json >/dev/null
    owner=$(api GET "$core/configmaps/$RELEASE-scripts" | jq -c '{apiVersion, kind} + (.metadata | {name, uid})')
    suanpan cluster generate monitoring --out /tmp 2>/dev/null
    if jq -e .alerts <<<"$MONITORING" >/dev/null; then
        apply "$rules" <<END
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: $RELEASE, labels: $(jq -c .labels <<<"$MONITORING"), ownerReferences: [$owner]}
spec:
$(sed -e 's/^/  /' -e "s| --dir $SUANPAN_DIR||" -e 's/Start it,$/See why it is down:/' \
    -e "s/on its machine: systemctl restart suanpan\(-node\)@\({{[^}]*}}\)/kubectl describe pod $RELEASE\1-\2-0/" \
    /tmp/alerts.yml)
END
    else
        api DELETE "$rules" >/dev/null
    fi
    if jq -e .dashboard <<<"$MONITORING" >/dev/null; then
        jq -Rs --arg name "$RELEASE-dashboard" --argjson owner "$owner" '{apiVersion: "v1", kind: "ConfigMap",
            metadata: {name: $name, labels: {grafana_dashboard: "1"}, ownerReferences: [$owner]},
            data: {"\($name).json": .}}' /tmp/grafana.json | apply "$dashboard"
    else
        api DELETE "$dashboard" >/dev/null
    fi
}

# So --wait-for-jobs also waits for a rolling restart.
await_readiness() {
    local late said=
    while late=$(node_pods | awk '$3 != "true" || $4 != "false" { printf " %s", $1 }'); [ -n "$late" ]; do
        [ "$late" = "$said" ] || echo "not ready, or outdated:$late"
        said=$late
        pause 2
    done
}

read_record
if [ -z "$record" ] || [ "$(recorded bootstrap)" = pending ]; then
    [ "$(recorded fixed) $(recorded nodes)" = "$FIXED $NODES" ] || create
fi
require_same_cluster
[ "$NODES" -ge "$(recorded nodes)" ] || fail "the cluster has $(recorded nodes) nodes: set nodes to that, then lower it"
restore
monitor
if is_complete; then
    echo "cluster $(recorded cluster.json | jq -r .cluster) exists, and is never bootstrapped again." \
        "If all its nodes say that their disks are empty, bring the volumes back"
else
    init_cluster
fi
if [ "$NODES" -gt "$(recorded nodes)" ] || [ -n "$(recorded growing)" ]; then grow; fi
await_readiness
echo "all $NODES nodes are ready"
