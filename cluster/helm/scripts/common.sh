# shellcheck shell=bash disable=SC2034
# What the chart's scripts share. docs/internals/tools.md#deployment says who writes what.
set -euo pipefail
shopt -s inherit_errexit nullglob
umask 077
# The first process of a container has no default action for a signal.
trap 'exit 143' TERM

core=api/v1/namespaces/$NAMESPACE
apps=apis/apps/v1/namespaces/$NAMESPACE
record_path=$core/configmaps/$RELEASE-record
nodes_only="labelSelector=app.kubernetes.io/instance=$RELEASE,app.kubernetes.io/component=node"
keys=$SUANPAN_DIR/certificates

# For what another try cannot mend.
fail() { echo "error: $*" >&2; exit 78; }
pause() { sleep "$1" & wait $!; }
fixed() { jq -r --arg name "$1" '.[$name]' <<<"$FIXED"; }
# Whether the user brings the certificates.
has_own_secrets() { [ -n "$(fixed certificates.cluster)" ]; }
address() { echo "$RELEASE-node-$1-0.$RELEASE.$NAMESPACE.svc"; }
zone() { jq -r --argjson node "$1" '.zones | .[($node - 1) % length]' <<<"$FIXED"; }

# Usage: api METHOD PATH [CONTENT_TYPE]. With a type, it sends its input. Prints the reply, or nothing if there is no
# such object to get or delete.
api() {
    local account=/var/run/secrets/kubernetes.io/serviceaccount reply code
    reply=$(curl -sS --max-time 30 --cacert $account/ca.crt -X "$1" --write-out '\n%{http_code}' \
        -H @<(echo "Authorization: Bearer $(<$account/token)") \
        ${3:+-H "Content-Type: application/$3" --data-binary @-} "https://kubernetes.default.svc/$2") || return
    code=${reply##*$'\n'}
    case $1$code in
    *2??) echo "${reply%$'\n'*}" ;;
    GET404 | DELETE404) ;;
    *) echo "$1 $2: $(jq -r .message <<<"${reply%$'\n'*}" 2>/dev/null || echo "$code")" >&2; return 1 ;;
    esac
}

# Makes or replaces the object that it reads.
apply() { api PATCH "$1?fieldManager=suanpan&force=true" apply-patch+yaml >/dev/null; }

# The record says which cluster this is, and how far its bootstrap has come. No release owns it, so it outlives them.
# A record that does not say how far the bootstrap has come must never pass for that of a new cluster.
read_record() {
    record=$(api GET "$record_path")
    [ -z "$record" ] || [ -n "$(recorded bootstrap)" ] \
        || fail "the ConfigMap $RELEASE-record lacks the key 'bootstrap': restore it, or use the chart that made it"
}
recorded() { jq -j --arg key "$1" '.data[$key] // ""' <<<"$record"; }

# Usage: note KEY VALUE ... Fails if somebody has changed the record since it was read.
note() {
    record=$(jq -n --arg version "$(jq -r .metadata.resourceVersion <<<"$record")" \
        '{metadata: {resourceVersion: $version},
          data: ($ARGS.positional | [range(0; length; 2) as $at | {(.[$at]): .[$at + 1]}] | add)}' --args "$@" \
        | api PATCH "$record_path" merge-patch+json)
}

require_same_cluster() {
    jq -e --argjson now "$FIXED" '.data.fixed | fromjson == $now' <<<"$record" >/dev/null \
        || fail "these values can never change: $(recorded fixed). Set them back"
}

# Usage: publish NAME FILE ... Makes the Secret RELEASE-NAME have exactly those of the files that exist.
publish() {
    local file
    for file in "${@:2}"; do [ ! -e "$file" ] || echo "${file##*/} $(base64 -w0 "$file")"; done \
        | jq -Rn --arg release "$RELEASE" --arg name "$1" '{apiVersion: "v1", kind: "Secret",
            metadata: {name: "\($release)-\($name)", labels: {"app.kubernetes.io/instance": $release,
                "app.kubernetes.io/component": ($name | split("-")[0])}},
            data: [inputs | split(" ") | {(.[0]): .[1]}] | add}' \
        | apply "$core/secrets/$RELEASE-$1"
}

publish_node() { publish "node-$1" "$keys"/{ca,revoked}.pem "$keys/node-$1".{pem,key}; }

publish_others() {
    local shared=("$SUANPAN_DIR"/{gateway.yaml,rates.csv} "$keys"/{ca.pem,revoked.pem,account.key} "$keys"/gateway-*)
    publish gateway "${shared[@]}"
    publish backup "$keys"/{ca,revoked}.pem "$keys"/backup.{pem,key}
    publish export "$keys"/{ca,revoked}.pem "$keys"/regulator.{pem,key}
    # A Secret has no room for thousands of real participants.
    [ "$(fixed demo.enabled)" = false ] || shared+=("$keys"/participant-*.{pem,key})
    publish operator "${shared[@]}" "$keys"/{ca,new-ca}.key "$keys"/{operator,regulator,backup}.{pem,key}
}

# Writes the files of the Secret that it reads into the workspace. Takes a pattern of their names.
unpack() {
    local name text path
    jq -r --arg names "$1" '.data | to_entries[] | select(.key | test($names)) | "\(.key) \(.value)"' \
        | while read -r name text; do
            case $name in *.yaml | *.csv) path=$SUANPAN_DIR/$name ;; *) path=$keys/$name ;; esac
            base64 -d <<<"$text" >"$path.new"
            mv "$path.new" "$path"
        done
}

# Makes a workspace from the record and the operator's Secret.
restore() {
    local secret
    secret=$(api GET "$core/secrets/$RELEASE-operator")
    [ -n "$secret" ] || fail "the Secret $RELEASE-operator is missing: make it, or restore it from your copy"
    mkdir -p "$keys"
    unpack . <<<"$secret"
    recorded topology.yaml >"$SUANPAN_DIR/topology.yaml"
    recorded cluster.json | jq --arg stage "$(recorded bootstrap)" '.bootstrap = $stage' >"$SUANPAN_DIR/state.new"
    mv "$SUANPAN_DIR/state.new" "$SUANPAN_DIR/cluster.json"
}

# Gives the gateways' certificate the names of the chart.
name_gateways() {
    ! grep -qxF "hosts: $GATEWAY_HOSTS" "$SUANPAN_DIR/gateway.yaml" || return 0
    sed -i "s/^hosts: .*/hosts: $GATEWAY_HOSTS/" "$SUANPAN_DIR/gateway.yaml"
    suanpan admin certificates renew gateway-server >/dev/null 2>/tmp/renewal || { cat /tmp/renewal >&2; exit 1; }
}

# Prints a line for each node: its pod's name and id, whether the pod is ready, and whether it is outdated.
node_pods() {
    { api GET "$apps/statefulsets?$nodes_only" && api GET "$core/pods?$nodes_only"; } | jq -rs '
        .[1].items as $pods | .[0].items[] | . as $set | "\(.metadata.name)-0" as $name
        | ($pods | map(select(.metadata.name == $name and .metadata.deletionTimestamp == null))[0]) as $pod
        | [$name, $pod.metadata.uid // "none", any($pod.status.conditions[]?; .type == "Ready" and .status == "True"),
           $pod != null and ($set.status.observedGeneration != $set.metadata.generation
               or $pod.metadata.labels["controller-revision-hash"] != $set.status.updateRevision)]
        | map(tostring) | join(" ")'
}

# The status of the cluster as JSON, also if it is degraded or down.
status() { suanpan cluster status --json || [[ $? == [45] ]]; }
