#!/usr/bin/env bash
# Checks the files that `suanpan cluster generate` writes for Prometheus and Grafana. First dashboard.py compares the
# dashboard with a known run, and promtool tries every alert with the series of monitoring-test.yml. Then a Prometheus
# watches a healthy cluster, and no alert may fire. Then this cluster and three others break, and the alerts must notice
# it. All of it takes about 4 minutes on two cores.
#
# LedgerImbalance, ReplicaStateMismatch, IdDecidedTwice and EventLoopStall are tried only with the series: on a real
# cluster, only a bug in Suanpan can cause them. So is HistoryForked: LostFileTests makes a real fork.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh promtool:prometheus openssl:openssl python3:python3 curl:curl
scripts/build/duckdb.sh
scripts/build/build.sh
suanpan=$PWD/.build/release/suanpan
work=$PWD/.build/monitoring
files=$work/files
export SUANPAN_DIR=$work/cluster
# The cluster does not belong in the list that `suanpan cluster list` shows.
export XDG_STATE_HOME=$PWD/.build/state
# No cluster takes a port below 7400 by itself.
address=127.0.0.1:7399
backup_address=127.0.0.1:7398
export_address=127.0.0.1:7397
fail() { echo "monitoring-test: $*" >&2; exit 1; }

remove_cluster() {
    [ -d "$SUANPAN_DIR" ] || return 0
    "$suanpan" cluster down >/dev/null || true
    "$suanpan" cluster purge >/dev/null
}

# Prometheus and the loads.
started=()
end_all() {
    kill -KILL "${started[@]}" 2>/dev/null || true
    wait "${started[@]}" 2>/dev/null || true
    started=()
    remove_cluster
}

finish() {
    if [ $? -ne 0 ]; then
        "$suanpan" cluster status >"$work/status.log" 2>&1 || true
        "$suanpan" cluster logs --lines 1000 >"$work/nodes.log" 2>&1 || true
        echo "monitoring-test: see status.log, nodes.log, load.log and prometheus.log in $work" >&2
    fi
    end_all
}

# An earlier run may have been killed.
remove_cluster
rm -rf "$work"
mkdir -p "$work"
trap finish EXIT
trap 'exit 130' INT TERM

# Usage: begin FLAGS. Replaces the cluster by a new one with these flags, and starts a Prometheus that watches it.
begin() {
    end_all
    rm -rf "$files" "$work/data"
    "$suanpan" cluster up "$@" --detach >/dev/null
    "$suanpan" cluster generate monitoring --out "$files"
    # Prometheus scrapes every second, so that the test need not wait for it.
    sed -i 's/_interval: 5s/_interval: 1s/' "$files/prometheus.yml"
    echo "  - {job_name: clients, static_configs: [{targets: ['$backup_address', '$export_address']}]}" \
        >>"$files/prometheus.yml"
    # This also checks alerts.yml, because prometheus.yml names it.
    promtool check config "$files/prometheus.yml"
    prometheus --config.file "$files/prometheus.yml" --storage.tsdb.path "$work/data" --web.listen-address "$address" \
        >"$work/prometheus.log" 2>&1 &
    prometheus=$!
    started+=("$prometheus")
}

# Usage: send FLAGS. Sends payments in the background.
send() {
    "$suanpan" load --for 10m "$@" >>"$work/load.log" 2>&1 &
    started+=($!)
}

end_last_load() {
    kill -KILL "${started[-1]}" 2>/dev/null || true
    wait "${started[-1]}" 2>/dev/null || true
    unset 'started[-1]'
}

query() { promtool query instant "http://$address" "$1"; }
# Whether an expression has a result.
finds() { [ -n "$(query "$1" 2>/dev/null)" ]; }

# Usage: await WHAT COMMAND. Waits until the command succeeds.
await() {
    local what=$1 end=$((SECONDS + 60))
    shift
    until "$@"; do
        kill -0 "$prometheus" 2>/dev/null || fail "Prometheus has ended. See $work/prometheus.log"
        [ $SECONDS -lt $end ] || fail "not within 60 s: $what. The alerts now:"$'\n'"$(query ALERTS)"
        sleep 0.5
    done
    echo "noticed: $what"
}

# Usage: await_alerts NAMES. Before its time is over, an alert is pending.
await_alerts() {
    local name
    for name in "$@"; do await "$name" finds "ALERTS{alertname='Suanpan$name'}"; done
}

begin --nodes 3 --shards 2 --participants 30 --gateways 2
await "three nodes and two gateways" finds "count(up == 1) == 5"
# As in a deployment, the job also has a backup and an exporter.
cluster=$(query "up{node='1'}" | grep -oP 'cluster="\K[^"]+')
sed -i '/job_name: clients/d; s/scrape_interval: 1s/scrape_interval: 500ms/' "$files/prometheus.yml"
cat >>"$files/prometheus.yml" <<END
    static_configs:
      - {targets: ['$backup_address'], labels: {cluster: '$cluster', service: backup}}
      - {targets: ['$export_address'], labels: {cluster: '$cluster', service: export}}
END
kill -HUP "$prometheus"
python3 Tests/Judges/dashboard.py "$suanpan" "$files/grafana.json" "$address"

begin --topology cluster/local-6.yaml --card-link --no-authorisation
promtool test rules Tests/Judges/monitoring-test.yml
await "six nodes, a gateway and a card link" finds "count(up == 1) == 8"
await "a leader of every shard" finds "sum(suanpan_shard_leader) == 13"
grep -o '"expr": "[^"]*"' "$files/grafana.json" | cut -d '"' -f 4 | while read -r expression; do
    expression=${expression//\$__range/1h}
    query "${expression//\$__rate_interval/1m}" >/dev/null || fail "Prometheus refuses a query of the dashboard"
done

# The healthy cluster. An alert may be pending for a moment, for example while a shard changes its leader. Two may stay
# pending: the log of a new cluster grows, and other programs may keep this machine's disk busy.
"$suanpan" load --rate 200 --for 15s >"$work/load.log" 2>&1 || fail "the small load failed. See $work/load.log"
fired=$(query "last_over_time(ALERTS{alertstate='firing'}[10m])")
[ -z "$fired" ] || fail "alerts fire although the cluster is healthy:"$'\n'"$fired"
await "full service" finds "cluster:suanpan_service_level:ratio == 1"
await_alerts NoBackup
"$suanpan" backup "$work/backup" --admin "$backup_address" >"$work/backup.log" 2>&1 &
started+=($!)
"$suanpan" oversight export --admin "$export_address" >"$work/export.log" 2>&1 &
exporter=$!
started+=("$exporter")
await "a current archive" finds "resets(suanpan_export_lag_seconds[1m]) > 0"
await "no alert" finds "absent(ALERTS{alertname!~'SuanpanDisk(FillingUp|Slow)'})"

# The wallet and the issuer get no refund any more.
leg=$("$suanpan" exchange pay --merchant 5005 --amount 7.75 2>&1 | grep -o '3005-[0-9-]*' | tail -n 1)
"$suanpan" participants set 3003 --status suspended >/dev/null
"$suanpan" payment refund "$leg" >/dev/null 2>&1
card=$("$suanpan" pay --debtor 3006 --card tok_1 --creditor 3002 --amount 1.00 2>/dev/null | grep -om 1 '^3006-[0-9-]*')
"$suanpan" admin certificates revoke card-issuer-3006 >/dev/null
await_alerts CardIssuerDown
"$suanpan" payment refund "$card" >/dev/null 2>&1
while "$suanpan" window cut-off >/dev/null 2>&1; do :; done
# No certificate is valid for longer than its authority. This one now expires in 20 days.
authority=$SUANPAN_DIR/certificates/ca
openssl x509 -in "$authority.pem" -signkey "$authority.key" -days 20 -out "$work/ca.pem"
mv "$work/ca.pem" "$authority.pem"
"$suanpan" admin certificates renew node-3 >/dev/null
"$suanpan" admin certificates renew gateway-server >/dev/null
"$suanpan" fault clock 1 --ahead 1h >/dev/null
"$suanpan" fault disk 2 --full >/dev/null
# Now the alerts seem to be made by another version.
sed -i "s/version!='[^']*'/version!='0.0.0'/" "$files/alerts.yml"
kill -HUP "$prometheus"
await_alerts SettlementBacklog SettlementStalled TableFull CertificateExpiring ClockSkew FaultActive VersionMismatch
await_alerts DiskFull DiskFillingUp ReplicaNotVoting GatewayCertificateExpiring
await_alerts CardBooksDiffer ExchangeUnresolved
rm "$SUANPAN_DIR/gateway/exchanges.sqlite"
await_alerts ProviderDown
# Two of three cities.
"$suanpan" fault kill 1,2,3,4 >/dev/null
await_alerts NoLeader NodeDown GatewayCheckFailing GatewayBehind BackupBehind ErrorBudgetBurn
await "no uptime" finds "cluster:suanpan_uptime:ratio == 0"
"$suanpan" cluster down >/dev/null
kill "$exporter"
await_alerts GatewayDown ExportBehind

# Each node has every shard. Node 3 misses the next maps, the rebalance waits for it, and then it counts as dead.
begin --nodes 3 --shards 1 --no-authorisation
await "the first map" finds "count(suanpan_map_number) == 3"
"$suanpan" fault partition 3 >/dev/null
await "the loss of node 3" eval '"$suanpan" admin rebalance --dry-run 2>&1 | grep "waits for node 3" >/dev/null'
"$suanpan" admin rebalance >"$work/rebalance.log" 2>&1 &
started+=($!)
await_alerts MoveStuck MapStale
"$suanpan" admin dead-after 1s >/dev/null
await_alerts NodeIrreplaceable
# A new node takes its place. Prometheus follows, and no alert stays.
"$suanpan" fault kill 3 >/dev/null
"$suanpan" admin add-node --city "$(query "up{node='3'}" | grep -oP 'city="\K[^"]+')" >/dev/null
"$suanpan" admin decommission 3 >/dev/null
await "the replicas of node 4" finds "suanpan_replicas_held{node='4'} == 2"
await "no alert after the move" \
    finds "absent(ALERTS{alertname!~'Suanpan(DiskFillingUp|DiskSlow|FaultActive|NoBackup)'})"

# Node 1 has the directory and shard 2, and node 2 has shard 1. No bank responds.
begin --nodes 2 --shards 2 --replicas 1 --no-authorisation
"$suanpan" fault partition 1 >/dev/null
"$suanpan" load --rate 100 --for 1s >>"$work/load.log" 2>&1 || true
"$suanpan" window cut-off >/dev/null
await_alerts CreditsDelayed WindowNotClosing
"$suanpan" fault heal >/dev/null
"$suanpan" fault clock all --ahead 5m >/dev/null
"$suanpan" pay --debtor 17 --instructing 1 --creditor 2 --amount 0.01 --currency CNY --authorise \
    --response-timeout 7s --timeout 2s >/dev/null 2>&1 || true
"$suanpan" fault heal >/dev/null
"$suanpan" fault disk all --full >/dev/null
await_alerts LedgerTimeAhead TimeoutsStopped
"$suanpan" fault heal >/dev/null
"$suanpan" fault clock all --ahead 240h >/dev/null
"$suanpan" cluster restart 1,2 >/dev/null
await_alerts ClockAheadOfLog

# In the last cluster, each shard has only one replica, so nobody can help it. Node 1 has the directory and shard 2,
# and node 2 has shard 1. With so few open files, each node has room for 59 clients.
ulimit -n 620
begin --nodes 2 --shards 2 --replicas 1 --no-authorisation
data=$SUANPAN_DIR/node-2/data
"$suanpan" fault kill 2 >/dev/null
cp -a "$data" "$work/older-data"
"$suanpan" cluster restart 2 >/dev/null
"$suanpan" fault disk all --slow 200ms >/dev/null
send --rate 100
await_alerts DiskSlow
"$suanpan" fault heal >/dev/null

# The gateway has room for 27 handshakes.
gateway=$("$suanpan" cluster status --json | grep -o 'https://[^"]*') || true
for _ in {1..27}; do sleep 10 <"/dev/tcp/127.0.0.1/${gateway##*:}" & done
await_alerts GatewayLimitFull

# A node drops most handshakes of a burst, and a client dials again only if it must. So these clients come by and by.
for count in 10 20 30 40 50; do
    send --rate 10 --connections 22
    await "$count clients of a node" finds "suanpan_connections > $count"
done
send --rate 10 --connections 22
await_alerts Overloaded LimitFull
for _ in {1..6}; do end_last_load; done

send --rate max --batch 8000 --per-shard 4
# Only a later checkpoint relies on the runs. From an earlier one, the node would write them again.
await "a horizon of node 2" finds "suanpan_shard_horizon{node='2'} > 0"
touch "$work/horizon"
has_checkpoint() { [ -n "$(find "$data" -name 'checkpoint-*.state' -newer "$work/horizon")" ]; }
await "a checkpoint of node 2" has_checkpoint
await "the second log file of node 2" [ -e "$data/segment-0000000002.log" ]
end_last_load

# Node 2 loses its first log file and its runs. The checkpoint has the positions, but nobody has the payments.
"$suanpan" fault kill 2 >/dev/null
rm "$data/segment-0000000001.log" "$data"/ids-*.run
"$suanpan" cluster restart 2 >/dev/null
await_alerts EntriesMissing RunsMissing

# Node 2 comes back with an older copy of its disk. So shard 2 remembers credits that shard 1 does not know. Node 1
# restarts too, or it would notice the copy.
"$suanpan" fault kill 1,2 >/dev/null
rm -r "$data"
mv "$work/older-data" "$data"
"$suanpan" cluster restart 1,2 >/dev/null
await_alerts CreditsHalted
