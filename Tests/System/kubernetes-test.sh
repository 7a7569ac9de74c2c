#!/usr/bin/env bash
# Installs the chart, disturbs it under load, and looks for every payment in the nodes' logs, in the backup and in the
# exporter's archive. It starts a Kubernetes of its own, with the image that scripts/release/image.sh makes of the
# release. With the argument REGISTRY/suanpan:TAG it uses that image on the Kubernetes of KUBECONFIG, which needs three
# zones. There it makes a namespace, and cordons the machines of two zones for a minute.
# shellcheck disable=SC2016
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
IMAGE=${1:-}
if [ -z "$IMAGE" ]; then
    scripts/build/prerequisites.sh pg_ctlcluster:postgresql setpriv:util-linux
    IS_OWN=1 exec Tests/Harness/with-kubernetes.sh Tests/System/kubernetes-test.sh registry.test/suanpan:test
fi

namespace=suanpan-test-$RANDOM
work=$(mktemp -d)
nodes=app.kubernetes.io/component=node
cordoned=()
kubectl() { command kubectl --namespace $namespace "$@"; }
helm() { command helm --namespace $namespace "$@"; }
say() { printf '%(%T)T  %s\n' -1 "$*"; }
fail() { echo "FAILED: $*" >&2; exit 1; }
quietly() { "$@" >"$work/output" 2>&1 || { cat "$work/output" >&2; fail "$*"; }; }
await() {
    local end=$((SECONDS + 300))
    until "$@" >"$work/output" 2>&1; do
        ((SECONDS < end)) || { cat "$work/output" >&2; fail "still not true after 5 minutes: $*"; }
        sleep 1
    done
}
# Usage: says TEXT COMMAND...
says() { local output; output=$("${@:2}" 2>&1) || true; echo "$output"; [[ $output == *"$1"* ]]; }
refused() {
    if "${@:2}" >"$work/refusal" 2>&1; then fail "not refused: ${*:2}"; fi
    quietly grep -F -- "$1" "$work/refusal"
}

finish() {
    local code=$?
    set +e
    if ((code != 0 && code != 130)); then
        cat "$work/refusal"
        kubectl get pods -o wide
        # Only the events say why a container is not created.
        kubectl events --types Warning | tail -n 30
        for pod in $(kubectl get pods -o name); do kubectl logs "$pod" --all-containers --prefix --tail 8; done
    fi >&2
    if [ -z "${IS_OWN:-}" ]; then
        ((${#cordoned[@]} == 0)) || kubectl uncordon "${cordoned[@]}"
        kubectl delete namespace $namespace
    fi >/dev/null
    rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT TERM

chart=(cluster/helm --set "image.repository=${IMAGE%:*},image.tag=${IMAGE##*:}")
waiting=(--wait --wait-for-jobs --timeout 8m)
demo=(suanpan "${chart[@]}" --set demo.enabled=true --set monitoring.dashboard=true --set networkPolicy.enabled=true)
demo+=(--set backup.enabled=true --set export.enabled=true --set node.allowFaults=true)
suanpan() { kubectl exec suanpan-operator-0 -c operator -- suanpan "$@"; }
oversight() { kubectl exec suanpan-export-0 -- suanpan oversight "$@"; }
on_load() { kubectl exec -i load -- "$@"; }
pods() { kubectl get pods -l "$1" -o json | jq -r ".items[] | ${2:-.metadata.name}"; }
are_ready() { [ "$(pods $nodes 'select(.metadata.deletionTimestamp | not) | .status.containerStatuses[0].ready' \
    | grep -c true)" = "$1" ] && on_load suanpan cluster status; }
are_gone() { ! pods $nodes .metadata.uid | grep -xF "$1"; }
recorded() { kubectl get configmap suanpan-record -o json | jq -r '.data["cluster.json"] | fromjson | .cluster'; }

refuse_bad_values() {
    refused "3 replicas need as many zones" helm install "${demo[@]}" --set 'zones={a,b}'
    refused "/shards" helm install "${demo[@]}" --set shards=0
    refused "set gateway.store" helm install "${demo[@]}" --set gateway.count=2
    [ -n "${IS_OWN:-}" ] || return 0
    quietly kubectl create -f - <<<'{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass",
        "metadata": {"name": "eager"}, "provisioner": "kubernetes.io/no-provisioner"}'
    refused "binds at once" helm install "${demo[@]}" --set storage.className=eager
}

install() {
    if [ -n "${IS_OWN:-}" ]; then
        # No Prometheus Operator runs here. These definitions let Kubernetes store its objects.
        for kind in ServiceMonitor PrometheusRule; do
            quietly kubectl create -f - <<END
{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
 "metadata": {"name": "${kind,,}s.monitoring.coreos.com"},
 "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"kind": "$kind", "plural": "${kind,,}s"},
  "versions": [{"name": "v1", "served": true, "storage": true,
   "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}
END
        done
        demo+=(--set monitoring.serviceMonitor=true --set monitoring.alerts=true)
    fi
    quietly helm install "${demo[@]}" "${waiting[@]}"
    quietly helm test suanpan --logs
    cluster=$(recorded)
    mapfile -t zones < <(pods $nodes '.metadata.labels["suanpan/zone"]')
    [ "$(printf '%s\n' "${zones[@]}" | sort -u | wc -l)" = 3 ] || fail "the nodes are in ${zones[*]}"
    [ "$(kubectl exec suanpan-node-2-0 -- ls /etc/suanpan | xargs)" = \
        "ca.pem node-2.key node-2.pem node.yaml revoked.pem" ] || fail "node 2 has files that are not its own"
    await says "127.0.0.1:7390/#" kubectl logs suanpan-operator-0 -c console
    quietly says "$cluster" kubectl get configmap suanpan-dashboard -o yaml
    [ -z "${IS_OWN:-}" ] || quietly says "kubectl describe pod suanpan-node-" kubectl get prometheusrule -o json
}

# In the zone of node 1, which is never lost. The pod has a copy of the workspace, and may delete pods.
start_load_pod() {
    quietly kubectl create serviceaccount load
    quietly kubectl create role load --resource pods --verb get,list,watch,delete
    quietly kubectl create rolebinding load --role load --serviceaccount $namespace:load
    quietly kubectl create -f - <<END
apiVersion: v1
kind: Pod
metadata: {name: load, labels: {app.kubernetes.io/name: suanpan, app.kubernetes.io/instance: suanpan}}
spec:
  nodeSelector: {topology.kubernetes.io/zone: ${zones[0]}}
  serviceAccountName: load
  terminationGracePeriodSeconds: 0
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: load
      image: $IMAGE
      command: [sleep, infinity]
      env: [{name: SUANPAN_DIR, value: /tmp/workspace}, {name: HOME, value: /tmp}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
END
    quietly kubectl wait --for=condition=Ready --timeout=5m pod/load
    kubectl exec suanpan-operator-0 -c operator -- tar -C /var/lib/suanpan -c workspace | on_load tar -C /tmp -x
}

# The scenario of docs/operating/kubernetes.md, with this computer's kubectl.
delete_pod_in_scenario() {
    local before
    before=$(pods $nodes .metadata.uid)
    on_load install -D /dev/stdin /tmp/bin/kubectl <"$(type -P kubectl)"
    sed -n '/^```yaml/,/^```$/{/^```/!p}' docs/operating/kubernetes.md | quietly on_load tee /tmp/pod.yaml
    on_load sh -c 'PATH=/tmp/bin:$PATH suanpan chaos run /tmp/pod.yaml --allow-commands --out /tmp/run' </dev/null
    [ "$(pods $nodes .metadata.uid | grep -cvxF "$before")" = 1 ] || fail "the scenario has not replaced one pod"
    await are_ready 3
}

start_load() {
    on_load bash -c 'suanpan load --rate 1000 --for 2h --mix transfers --journal /tmp/journal \
        --series /tmp/series.csv --json >/tmp/load.json 2>/tmp/load.log </dev/null & echo $! >/tmp/pid' </dev/null
    await second
}
# The load's last second.
second() { on_load cat /tmp/load.log </dev/null | awk '$2 == "s:" { last = $1 } END { print last; exit !last }'; }

# Usage: step NAME FUNCTION. The next one begins when all nodes are ready.
step() {
    local from
    say "$1"
    from=$(second)
    "$2"
    await are_ready "$(kubectl get statefulsets -l $nodes -o name | wc -l)"
    echo "$1,$from,$(second)" >>"$work/steps"
}

kill_leader() {
    local leader
    leader=$(on_load suanpan cluster status --json | jq '.shards[0].leader')
    quietly kubectl delete pod "suanpan-node-$leader-0" --force --grace-period 0
}

restart_all() {
    local before
    before=$(pods $nodes .metadata.uid)
    quietly kubectl rollout restart statefulset -l $nodes
    await are_gone "$before"
}

# Both drains begin at once. The second has to wait until the first machine is back, and its node is ready.
drain_two() {
    local machine drains=()
    mapfile -t cordoned < <(pods "$nodes,suanpan/node in (2,3)" .spec.nodeName)
    for machine in "${cordoned[@]}"; do
        { kubectl drain "$machine" --pod-selector "$nodes,app.kubernetes.io/instance=suanpan" --timeout 5m \
            && kubectl uncordon "$machine"; } >"$work/drain-$machine" 2>&1 &
        drains+=($!)
    done
    for drain in "${drains[@]}"; do wait "$drain" || fail "$(cat "$work"/drain-*)"; done
    quietly grep "disruption budget" "$work"/drain-*
    cordoned=()
}

renew_certificates() {
    quietly suanpan admin certificates renew node-1 node-2 node-3
    for node in 1 2 3; do await says event=certificates_reloaded kubectl logs "suanpan-node-$node-0"; done
}

kill_backup_and_exporter() {
    quietly kubectl delete pods suanpan-{backup,export}-0 --force --grace-period 0
    await says "is current" kubectl logs suanpan-backup-0
    await says "wrote" kubectl logs suanpan-export-0
}

delete_volume() {
    quietly kubectl delete persistentvolumeclaim data-suanpan-node-2-0 --wait=false
    quietly kubectl delete pod suanpan-node-2-0
    await says "peer=2.2" kubectl logs suanpan-node-1-0
}

lose_zone() {
    local zone=topology.kubernetes.io/zone=${zones[2]}
    if [ -n "${IS_OWN:-}" ]; then
        ip link set "${zones[2]}" down
        await says NotReady kubectl get nodes -l "$zone"
        ip link set "${zones[2]}" up
    else
        mapfile -t cordoned < <(kubectl get nodes -l "$zone" -o json \
            | jq -r '.items[] | select(.spec.unschedulable | not) | .metadata.name')
        quietly kubectl cordon "${cordoned[@]}"
        quietly kubectl delete pods -l "suanpan/zone=${zones[2]}" --force --grace-period 0
        await says degraded on_load suanpan cluster status
        quietly kubectl uncordon "${cordoned[@]}"
        cordoned=()
    fi
}

resize() {
    quietly helm upgrade "${demo[@]}" "${waiting[@]}" --set "nodes=$1"
    await are_ready "$1"
    on_load suanpan cluster status --json | quietly jq -e "[.shards[].replicas[]] | unique == [range(1; $1 + 1)]"
}
grow() { resize 6; }
shrink() {
    resize 3
    await are_gone "$(pods "$nodes,suanpan/node in (4,5,6)" .metadata.uid | grep . || echo none)"
}

# A shard's outage is as long as the wait of the payment that was due when it began.
report() {
    on_load bash -c 'kill -TERM "$(cat /tmp/pid)"'
    await on_load test -s /tmp/series.csv
    on_load cat /tmp/series.csv >"$work/series"
    awk -F, 'NR == FNR { unknown[$1] = $6 + $7 + $9; longest[$1] = $12; next }
        FNR == 1 { printf "\n%-32s %8s %16s %10s\n", "step", "took", "longest outage", "undecided" }
        { most = 0; open = 0
          for (at = $2 + 1; at <= $3; at++) { open += unknown[at]; if (longest[at] > most) most = longest[at] }
          printf "%-32s %6d s %13d ms %10d\n", $1, $3 - $2, most, open }' "$work/series" "$work/steps"
    echo
}

commits() { suanpan cluster status --json | jq -ce '[.directory, .shards[] | .commit] | select(all)'; }

# Copies each node's data on its own volume. Fails if an entry is committed meanwhile, as after an election: the audit
# would take its absence from the earlier copies for a loss.
copy_disks() {
    local before node
    before=$(commits) || return
    for node in 1 2 3; do
        kubectl exec "suanpan-node-$node-0" -- \
            sh -ec 'cd /var/lib/suanpan; rm -rf copy; mkdir copy; cp -a data copy' || return
    done
    [ "$(commits)" = "$before" ]
}

# Usage: download POD FOLDER NAME. Writes $work/NAME.tgz. A long output of `kubectl exec` can arrive without its end, so
# the checksum is tested.
download() { kubectl exec "$1" -- tar -C "$2" -I 'gzip -1' -c "$3" >"$work/$3.tgz" && gzip --test "$work/$3.tgz"; }

# Replays copies of the disks. The nodes are idle, and each decision of the journal must be in their logs once.
audit() {
    quietly suanpan load --rate 200 --for 3s --mix clearing
    quietly suanpan window cut-off
    quietly suanpan settle
    await copy_disks
    for node in 1 2 3; do
        await download "suanpan-node-$node-0" /var/lib/suanpan/copy data
        on_load mkdir -p "/tmp/workspace/node-$node"
        on_load tar -C "/tmp/workspace/node-$node" -xz <"$work/data.tgz"
    done
    await download load /tmp journal
    on_load suanpan audit --journal /tmp/journal
}

# The backup has run through all steps. Its replay must have each decision of the journal, and it must restore.
check_backup() {
    local in_pod=(kubectl exec -i suanpan-backup-0 --) backup=/var/lib/suanpan/backup
    await has_current_backup
    quietly "${in_pod[@]}" suanpan backup verify $backup
    "${in_pod[@]}" tar -C /tmp -xz <"$work/journal.tgz"
    "${in_pod[@]}" suanpan audit --backup $backup --journal /tmp/journal >"$work/audit" || fail "$(cat "$work/audit")"
    grep -E '^(acknowledged|missing|verdict)' "$work/audit"
    quietly "${in_pod[@]}" suanpan backup rehearse $backup
}
has_current_backup() { suanpan cluster status --json | jq -e '.backup.ageSeconds | numbers < 3'; }

# Queries see a window only when its sums in the archive equal the ledger's report.
check_export() {
    local window
    window=$(suanpan window cut-off --json | jq .window)
    await says "window $window is complete" kubectl logs suanpan-export-0
    oversight sql --verify --csv "SELECT id FROM outcomes WHERE outcome = 'accepted'" | sort >"$work/exported"
    tar -xzOf "$work/journal.tgz" | jq -r 'select(.outcome == "accepted") | .id' | sort -u >"$work/accepted"
    [ -s "$work/accepted" ] || fail "the journal has no accepted payment"
    comm -23 "$work/accepted" "$work/exported" >"$work/missing"
    [ ! -s "$work/missing" ] || fail "the archive lacks payments, such as $(head -n 1 "$work/missing")"
    [ -z "$(uniq -d "$work/exported")" ] || fail "the archive has a payment twice"
    quietly says suanpan_export_lag on_load curl -fsS http://suanpan-export-0.suanpan:7421/metrics
    echo "the archive has each of $(wc -l <"$work/accepted") accepted payments once"
}

# The commands of docs/operating/kubernetes.md. The agent must also go on with its books after its pod is replaced.
settle_on_schedule() {
    quietly helm upgrade suanpan cluster/helm --reuse-values --set settlement.enabled=true "${waiting[@]}"
    quietly suanpan window schedule 5s
    pay_and_await_settlement
    quietly kubectl delete pod suanpan-operator-0
    await suanpan cluster status
    pay_and_await_settlement
    quietly suanpan window schedule off
}
pay_and_await_settlement() {
    local window
    window=$(suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY --json | jq -e .window)
    await says "window $window is settled" suanpan window show "$window"
}

reinstall() {
    local payment
    payment=$(on_load grep -m 1 '"accepted"' /tmp/journal | jq -r .id)
    refused "shards can never change" helm upgrade "${demo[@]}" --set shards=6
    quietly helm uninstall suanpan --wait
    quietly helm install "${demo[@]}" "${waiting[@]}"
    [ "$(recorded)" = "$cluster" ] || fail "the cluster has another id"
    await says accepted suanpan payment show "$payment"
    await helm test suanpan --logs
    await has_current_backup
    check_export
}

lose_all_disks() {
    quietly helm uninstall suanpan --wait
    quietly kubectl delete persistentvolumeclaims --all
    quietly helm install "${demo[@]}"
    await says "not ready" kubectl logs -l app.kubernetes.io/component=bootstrap
    quietly says "never bootstrapped again" kubectl logs -l app.kubernetes.io/component=bootstrap
    for node in 1 2 3; do
        await says event=node_waiting kubectl logs "suanpan-node-$node-0"
        refused "No such file" kubectl exec "suanpan-node-$node-0" -- ls /var/lib/suanpan/data/identity
    done
    quietly helm uninstall suanpan --wait
}

# One node without the demo, whose certificates somebody else has issued. The node's has expired.
use_own_secrets() {
    local keys=$work/own/certificates id
    quietly on_load suanpan cluster create --dir /tmp/own --nodes 1 --shards 1 --replicas 1 --participants 0
    on_load tar -C /tmp -c own | tar -C "$work" -x
    id=$(jq -r .cluster "$work/own/cluster.json")
    secret() {
        kubectl create secret generic "own-$1" --dry-run=client -o yaml "${@:2}" \
            --from-file="$keys"/{ca,revoked}.pem | quietly kubectl apply -f -
    }
    openssl x509 -x509toreq -in "$keys/node-1.pem" -key "$keys/node-1.key" -copy_extensions copy -out "$work/request"
    quietly openssl x509 -req -in "$work/request" -copy_extensions copy -CA "$keys/ca.pem" -CAkey "$keys/ca.key" \
        -days -1 -out "$work/node-1.pem"
    secret node-1 --from-file={"$work/node-1.pem","$keys/node-1.key"}
    secret operator --from-file="$keys"/operator.{pem,key}
    secret gateway --from-file={"$keys"/{account.key,gateway-server.{pem,key}},"$work/own/gateway.yaml"}
    local own=(own "${chart[@]}" --set "nodes=1,replicas=1,shards=1,dnsCacheSeconds=0")
    own+=(--set-string "certificates.cluster=$id")
    quietly helm install "${own[@]}"
    await says "certificates.isNew=true" \
        kubectl logs -l app.kubernetes.io/instance=own,app.kubernetes.io/component=bootstrap
    quietly helm upgrade "${own[@]}" --set certificates.isNew=true
    await says "certificate has expired" kubectl logs own-node-1-0
    secret node-1 --from-file="$keys"/node-1.{pem,key}
    quietly kubectl delete pod own-node-1-0
    quietly helm upgrade "${own[@]}" "${waiting[@]}"
    quietly helm test own --logs
    quietly says healthy kubectl exec own-operator-0 -c operator -- suanpan cluster status
}

# The gateway's store is on another host, so its certificate must be verified. Here an earlier install has not done that.
check_store() {
    local server=$work/postgres host=10.240.0.254 bin before
    local gateways=app.kubernetes.io/instance=stored,app.kubernetes.io/component=gateway
    local stored=(stored "${chart[@]}" --set "demo.enabled=true,nodes=1,replicas=1,shards=1" "${waiting[@]}")
    local url=postgresql://suanpan@$host/postgres
    bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
    pg_ctl() { (cd / && setpriv --reuid nobody --regid nogroup --clear-groups "$bin/pg_ctl" -D "$server/data" "$@"); }
    authority() {
        quietly openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=$1" -addext subjectAltName=IP:$host \
            -keyout "$server/$1.key" -out "$server/$1.crt"
        quietly kubectl create secret generic "$1" --from-file="ca.crt=$server/$1.crt"
    }
    mkdir "$server"
    authority right
    authority wrong
    chmod 711 "$work"
    chown -R nobody "$server"
    quietly pg_ctl initdb --options "--username suanpan --auth trust --no-sync"
    echo "hostssl all all 10.0.0.0/8 trust" >>"$server/data/pg_hba.conf"
    quietly pg_ctl start --log "$server/log" \
        --options "-h $host -k $server -c ssl=on -c ssl_cert_file=$server/right.crt -c ssl_key_file=$server/right.key"

    quietly helm install "${stored[@]}" --set-literal "gateway.store=$url?sslmode=require"
    before=$(pods $gateways .metadata.uid)
    stored+=(--set "gateway.store=$url")
    refused sslrootcert helm upgrade "${stored[@]}"
    refused "certificate verify failed" helm upgrade "${stored[@]}" --set gateway.caSecret=wrong
    [ "$(pods $gateways .metadata.uid)" = "${before:?}" ] || fail "a refused upgrade has replaced the gateway"
    quietly helm upgrade "${stored[@]}" --set gateway.caSecret=right
    [ "$(pods $gateways .metadata.uid)" != "$before" ] || fail "the upgrade has not replaced the gateway"
    quietly helm test stored --logs
    quietly pg_ctl stop
    await says false pods $gateways '.status.containerStatuses[0].ready'
    quietly helm uninstall stored --wait
}

quietly command kubectl create namespace $namespace
quietly kubectl label namespace $namespace pod-security.kubernetes.io/enforce=restricted
touch "$work/refusal"
if [ -n "${IS_OWN:-}" ]; then say "an upgrade checks the gateway's store"; check_store; fi
say "bad values are refused"; refuse_bad_values
say "install"; install
start_load_pod
say "a chaos run deletes a pod"; delete_pod_in_scenario
start_load
step "kill the leader's pod" kill_leader
step "restart all pods" restart_all
step "drain two machines at once" drain_two
step "renew the nodes' certificates" renew_certificates
step "kill backup and exporter" kill_backup_and_exporter
step "delete a volume" delete_volume
step "lose a zone" lose_zone
step "grow to six" grow
step "shrink to three" shrink
report
say "audit"; audit
say "the backup"; check_backup
say "the exporter's archive"; check_export
say "the settlement agent"; settle_on_schedule
say "uninstall, and install again"; reinstall
say "lose all disks"; lose_all_disks
say "own Secrets, and an expired certificate"; use_own_secrets
say "passed"
