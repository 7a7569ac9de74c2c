#!/usr/bin/env bash
# Copies the workspace's certificates into the Secrets, replaces the pods of nodes that are outdated, and lets the
# shards go on after a long outage.
# shellcheck source=cluster/helm/scripts/common.sh
source "${0%/*}/common.sh"

# Whether a text differs from the one that 'remember' has kept under this name.
differs() { [ "$2" != "$(cat "$SUANPAN_DIR/.$1" 2>/dev/null)" ]; }
remember() { echo "$2" >"$SUANPAN_DIR/.$1"; }

take_own_secret() {
    local secret version
    secret=$(api GET "$core/secrets/$RELEASE-operator")
    version=$(jq -r .metadata.resourceVersion <<<"$secret")
    differs secret "$version" || return 0
    unpack . <<<"$secret"
    remember secret "$version"
}

share_certificates() {
    local secrets nodes node uid stamp
    # A command that changes certificates holds this lock.
    exec 9>"$keys/lock"
    flock 9
    secrets=$(api GET "$core/secrets?$nodes_only")
    nodes=$(jq -r '.items[].metadata | "\(.name | split("-")[-1]) \(.uid)"' <<<"$secrets")
    # The bootstrap Job issues the first certificate of a node.
    while read -r node uid; do
        if [ -z "$node" ] || ! differs "node-$node" "$uid"; then continue; fi
        [ ! -e "$keys/node-$node.pem" ] || cat "$keys/node-$node.pem" >>"$keys/former-node-$node"
        jq --arg uid "$uid" '.items[] | select(.metadata.uid == $uid)' <<<"$secrets" | unpack '^node-'
        remember "node-$node" "$uid"
    done <<<"$nodes"
    stamp=$(find "$keys" "$SUANPAN_DIR"/*.{yaml,csv} -type f ! -name lock ! -name topology.yaml -printf '%p %C@\n' \
        | cksum)
    differs published "$stamp" || return 0
    while read -r node _; do [ -z "$node" ] || publish_node "$node"; done <<<"$nodes"
    publish_others
    remember published "$stamp"
    echo "the Secrets have the files of the workspace"
}

# The disruption budget refuses an eviction until all other nodes are ready.
replace_outdated() {
    local pods name uid ready outdated
    pods=$(node_pods)
    while read -r name uid ready outdated; do
        [ "$outdated" = true ] || continue
        # Kubernetes needs most of a minute to notice a dead machine.
        if [ "$ready" = true ]; then
            ! grep -q ' false [a-z]*$' <<<"$pods" || continue
            status | jq -e 'all(.nodes[]; .state == "running" and .notVoting == [])' >/dev/null || continue
        fi
        jq -n --arg name "$name" --arg uid "$uid" '{apiVersion: "policy/v1", kind: "Eviction", metadata: {name: $name},
            deleteOptions: {preconditions: {uid: $uid}}}' | api POST "$core/pods/$name/eviction" json >/dev/null \
            || continue
        echo "evicted $name, which was outdated"
        return
    done <<<"$pods"
}

# The command also notes the shards' positions, by which it later recognises old disk images. A lasting refusal is
# logged once.
confirm_date() {
    local reply news=
    if reply=$(suanpan window calendar confirm --json 2>/tmp/confirmation); then
        [ "$(jq .confirmed <<<"$reply")" = false ] || news="the logs and the date are confirmed: the shards go on"
    else
        news=$(</tmp/confirmation)
    fi
    differs confirmation "$news" || return 0
    remember confirmation "$news"
    [ -z "$news" ] || echo "$news"
}

# Each step has a process of its own, so that an error ends only this step.
for ((round = 0; ; round++)); do
    if has_own_secrets; then take_own_secret & else share_certificates & fi
    wait $! || true
    replace_outdated &
    wait $! || true
    if ((round % 5 == 0)); then
        confirm_date &
        wait $! || true
    fi
    pause 3
done
