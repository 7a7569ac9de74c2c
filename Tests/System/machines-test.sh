#!/usr/bin/env bash
# Follows the deployment pages word for word, on real systemd, sshd, Ansible and Docker, with the files that
# `make release` has left in .build/dist. Needs root, micromamba and cgroups of version 1, or it ends with code 77.
#
#   machines-test.sh [--build] PART...   --build runs `make release` first
#
#   staging      a test cluster: chaos, a plan, and changes, mistakes and repairs under load
#   production   two nodes on each machine, gateways, backup, exporter and Prometheus
#   docker       the image, and Compose
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
source Tests/Harness/machines-lab.sh
repository=$PWD

# Usage: block HEADING [NUMBER [PAGE]]. Prints a block of code from that section of the page.
block() {
    awk -v heading="## $1" -v wanted="${2:-1}" '/^## / { here = $0 == heading }
        here && /^ *```/ { fences++; next } here && fences == 2 * wanted - 1 { print; found = 1 }
        END { if (!found) print "echo the page lacks this block; false" }' \
        "$repository/docs/${3:-operating/deployment.md}"
}

say() { echo "$SECONDS s: $*"; }
# Usage: expect WHAT EXPECTED ACTUAL
expect() { [ "$2" = "$3" ] || fail "$1: '$3', and not '$2'"; say "$1: $2"; }
# Both keep the command's output in $work/out.
quietly() { "$@" >"$work/out" 2>&1 || fail "$*"$'\n'"$(tail -n 60 "$work/out")"; }
refused() {
    if "${@:2}" >"$work/out" 2>&1 || ! grep -qF -e "$1" "$work/out"; then
        fail "'${*:2}' was not refused with '$1'"$'\n'"$(tail -n 60 "$work/out")"
    fi
    say "refused: $1"
}

# Runs a script as a plain user of the operator's machine.
operator() { on 9 runuser --user alice -- bash -euo pipefail -c "cd; $*" </dev/null; }
follow() { quietly operator "$(block "$@")"; say "followed: $1"; }
deploy() { operator "ansible-playbook -i ansible/inventory.yml ansible/deploy.yml $*"; }
changed_machines() { { grep -oP '^\S+(?= +: ok=\d+ +changed=[1-9])' "$work/out" || true; } | xargs; }
# Usage: property MACHINE UNIT NAME
property() { on "$1" systemctl show --value --property "$3" "suanpan-$2"; }
# Usage: of_nodes PROPERTY N... For machines that have the node with their own number.
of_nodes() { for machine in "${@:2}"; do property "$machine" "node@$machine" "$1"; done | xargs; }
keys() { on "$1" grep -rl 'PRIVATE KEY' /{etc,var/lib}/suanpan /root /tmp | xargs -n 1 basename | sort | xargs; }

start_operator() {
    home=$work/9/home/alice
    cp .build/dist/*.deb "$home/suanpan.deb"
    quietly on 9 apt-get install --yes /home/alice/suanpan.deb
}

write_participants() {
    printf '%s\n' id,kind,currency,netDebitCapDecimal {1,2,4100},bank,CNY,100.00 9000,settlementAgent,CNY,0.00 >"$1"
}
pay='suanpan participants certify 1; suanpan pay --debtor 1 --instructing 1 --creditor 2 --amount 52.00'

await_settlement() {
    local window
    window=$(operator 'suanpan window cut-off --json' | jq .window)
    await on 9 journalctl --quiet --unit 'suanpan-settle-*' --grep "window $window is settled"
    say "the agent has settled window $window"
}

# The same version with other bytes, and with a unit that does not wait for the program.
make_other_package() (
    dpkg-deb --raw-extract "$home/suanpan.deb" "$work/other"
    cd "$work/other"
    echo >>usr/bin/suanpan
    sed -i /^Type=notify/d lib/systemd/system/*
    find lib usr -type f -exec md5sum {} + >DEBIAN/md5sums
    dpkg-deb -Znone --build . "$home/other.deb" >/dev/null
)

freeze_over_ssh() {
    local page=('Faults with your own tools' 1 operating/remote.md) before
    before=$(of_nodes MainPID 1 2 3)
    block "${page[@]}" >"$home/frozen.yaml"
    refused 'run: ssh' operator 'suanpan chaos run frozen.yaml --dir .suanpan'
    operator "$(block "${page[0]}" 2 "${page[2]}")"
    quietly jq -e '.runs[0].faults[0] | .caughtUp and any(.evidence[]; endswith("unresponsive"))' \
        "$home/frozen/run.json"
    expect "the nodes' processes after one was frozen" "$before" "$(of_nodes MainPID 1 2 3)"
}

test_staging() {
    local load before machine
    start_machines 1 2 3 9
    start_operator
    make_other_package
    # This is how a new disk looks.
    mkdir -p "$work/2/var/lib/suanpan/node-2/lost+found"

    block 'A test cluster' >"$home/machines.yaml"
    follow 'A test cluster' 2
    for machine in 1 2 3; do expect "the keys of machine $machine" "node-$machine.key" "$(keys $machine)"; done
    quietly deploy -e suanpan_package=suanpan.deb -e suanpan_init=true
    expect "changed by a second run" '' "$(changed_machines)"
    follow Settlement
    operator "$(block 'Test it')"
    freeze_over_ssh
    await_settlement

    operator 'echo $$ >load.pid; exec suanpan load --rate 300 --for 1h --journal journal' >"$work/load" 2>&1 &
    load=$!
    follow Changes
    for machine in 1 2 3; do quietly on $machine journalctl --grep '"event":"started"'; done

    before=$(of_nodes MainPID 2 3)
    operator 'sed -i s/allowFaults:/allowFault:/ .suanpan/node-*/node.yaml'
    refused "'allowFault'" deploy
    refused "'allowFault'" deploy
    refused failed on 1 systemctl restart suanpan-node@1
    # Node 1 is down, so no other node may stop.
    refused /healthz deploy --limit node-2 -e suanpan_wait_seconds=2
    operator 'sed -i s/allowFault:/allowFaults:/ .suanpan/node-*/node.yaml'
    quietly deploy
    expect "the other nodes' processes after a mistake and its repair" "$before" "$(of_nodes MainPID 2 3)"

    before=$(of_nodes MainPID 1 2)
    power_off 3
    refused UNREACHABLE deploy --limit "'!node-3'" -e suanpan_package=other.deb -e suanpan_wait_seconds=2
    ! grep -q '^changed: .node-2' "$work/out" || fail "the playbook has gone on after a failure"
    expect "the other nodes' processes while a machine is off" "$before" "$(of_nodes MainPID 1 2)"
    power_on 3
    quietly deploy -e suanpan_package=other.deb
    expect "the units of the other package" 'simple simple simple' "$(of_nodes Type 1 2 3)"
    quietly deploy -e suanpan_package=suanpan.deb
    expect "the units of this package" 'notify notify notify' "$(of_nodes Type 1 2 3)"
    # This is what a run leaves that is interrupted before the restart.
    on 2 touch /etc/suanpan/node-2/node.yaml
    quietly deploy
    expect "changed after an interrupted run" node-2 "$(changed_machines)"

    operator 'kill -INT "$(<load.pid)"'
    wait $load || true
    grep -vE '^[0-9]+ s' "$work/load"
    grep -qE '^unknown +0$' "$work/load" || fail "some payments have no outcome"
    grep -qE '^availability +(100|99\.9)' "$work/load" || fail "the changes have disturbed the payments"

    for machine in 1 2 3; do on $machine systemctl stop suanpan-node@$machine; done
    expect "stopped nodes" 'inactive inactive inactive' "$(of_nodes ActiveState 1 2 3)"
    for machine in 1 2 3; do
        mount --bind "$work/$machine/var/lib/suanpan/node-$machine" "$home/.suanpan/node-$machine/data"
    done
    "$work/9/usr/bin/suanpan" audit --dir "$home/.suanpan" --journal "$home/journal"
    # A node starts without its peers, and the playbook starts the rest.
    on 1 timeout 120 systemctl start suanpan-node@1
    quietly deploy
    await_settlement
}

# Usage: check_unit MACHINE UNIT
check_unit() {
    # The threshold is in tenths: an exposure of at most 2.4.
    quietly on "$1" systemd-analyze security --threshold=24 "suanpan-$2"
    quietly on "$1" grep '^Seccomp:.2' "/proc/$(property "$1" "$2" MainPID)/status"
    ! on "$1" journalctl --quiet --unit "suanpan-$2" --grep 'thread priority' || fail "$2 logs a needless warning"
    on "$1" systemctl stop "suanpan-$2"
    expect "$2 after a stop" inactive "$(property "$1" "$2" ActiveState)"
}

# Usage: targets_are_up COUNT
targets_are_up() {
    curl -sS 'http://127.0.0.1:9090/api/v1/query?query=sum(up)' | jq -e ".data.result[0].value[1] == \"$1\""
}

test_production() {
    local node machine unit before
    start_machines 1 2 3 4 9
    start_operator
    write_participants "$home/participants.csv"
    cp .build/duckdb/duckdb "$home"
    printf 'version: 1\nshards: 4\nreplicas: 3\nnodes:\n' >"$home/machines.yaml"
    for node in {1..6}; do
        machine=$(((node + 1) / 2))
        echo "  - {id: $node, city: C$machine, dataCentre: D$machine, machine: m$machine, address: 10.0.$machine.1}"
    done >>"$home/machines.yaml"

    quietly operator "$(block Production | head -n 2)"
    refused 'Suanpan is not installed' deploy
    quietly deploy -e suanpan_package=suanpan.deb
    refused 'its disk is empty' on 1 curl --fail-with-body http://127.0.0.1:7411/healthz
    quietly operator "$(block Production | tail -n +3)"
    follow Settlement
    refused allowFaults operator 'suanpan chaos run leader-killed-under-load --dir .suanpan'
    refused 'is of another cluster' \
        operator "mkdir other; cp machines.yaml suanpan.deb other; cd other; $(block Production)"

    sed -i -e '/gateways:/{n;s/{}/{m3: {}, edge: {ansible_host: 10.0.4.1}}/}' -e 's/hosts: {}/hosts: {edge: {}}/' \
        "$home/ansible/inventory.yml"
    refused 'must share their messages' deploy
    on 4 pg_conftool set listen_addresses '*'
    echo 'host all all 10.0.0.0/16 trust' | tee -a "$work"/4/etc/postgresql/*/main/pg_hba.conf >/dev/null
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=10.0.4.1 -keyout "$work/4/etc/postgresql/store.key" \
        -out "$work/4/etc/postgresql/store.pem" 2>/dev/null
    on 4 sh -ec 'cd /etc/postgresql; chown postgres store.*
        pg_conftool set ssl on; pg_conftool set ssl_cert_file "$PWD/store.pem"
        pg_conftool set ssl_key_file "$PWD/store.key"; systemctl start postgresql'
    install --mode 644 "$work/4/etc/postgresql/store.pem" "$home/.suanpan/store-ca.pem"
    sed -i -e 's|^# store: .*|store: postgresql://postgres@10.0.4.1/postgres|' \
        -e 's/^hosts: .*/hosts: [10.0.3.1, 10.0.4.1]/' "$home/.suanpan/gateway.yaml"
    follow Gateways
    mkdir -p "$work"/4/var/lib/suanpan/{gateway,backup/files,export/oversight}/lost+found
    quietly deploy -e suanpan_package=suanpan.deb -e suanpan_duckdb=duckdb
    expect "the keys of machine 1" 'node-1.key node-2.key' "$(keys 1)"
    expect "the keys of machine 4" 'backup.key gateway-client-1.key gateway-server.key regulator.key' "$(keys 4)"
    quietly operator "$pay"
    await_settlement
    await test -e "$work/4/var/lib/suanpan/export/oversight/windows/window=1/manifest.json"
    await operator "suanpan cluster status | grep 'backup .* old'"
    quietly deploy -e suanpan_package=suanpan.deb -e suanpan_duckdb=duckdb
    expect "changed by a second run" '' "$(changed_machines)"
    before=$(property 3 gateway MainPID)$(property 4 gateway MainPID)
    sed -i '/^store:/s|1/postgres|&?sslrootcert=/no/such.pem|' "$home/.suanpan/gateway.yaml"
    refused "choose another 'sslmode'" deploy
    expect "the gateways' processes" "$before" "$(property 3 gateway MainPID)$(property 4 gateway MainPID)"
    sed -i 's|?sslrootcert=/no/such.pem||' "$home/.suanpan/gateway.yaml"

    quietly operator 'suanpan cluster generate monitoring
        cp ansible/prometheus-services.json monitoring'
    "$tools/prometheus" --config.file "$home/monitoring/prometheus.yml" \
        --storage.tsdb.path "$work/metrics" 2>/dev/null &
    await targets_are_up 10
    say "Prometheus reaches six nodes, two gateways, the backup and the exporter"

    quietly operator 'cp -r .suanpan older; suanpan gateway add 2; suanpan admin certificates renew node-3
        suanpan admin certificates revoke participant-1'
    on 1 systemctl stop suanpan-node@2
    follow Changes
    for machine in 3 4; do
        quietly operator curl -fK .suanpan/certificates/participant-2.curl https://10.0.$machine.1:7400/v1/events
    done
    refused 'revoked.pem is newer' deploy -e suanpan_workspace=/home/alice/older

    check_unit 1 node@1
    for unit in gateway backup export; do check_unit 4 $unit; done
    check_unit 9 "$(basename "$home"/ansible/suanpan-settle-* | cut -d- -f2-)"
    rm "$work"/4/var/lib/suanpan/{backup,gateway}/certificates/*.key "$work/4/usr/local/bin/duckdb"
    for unit in gateway backup export; do refused "$unit.service failed" on 4 systemctl start suanpan-$unit; done
}

compose() { docker compose --file compose/compose.yaml --profile '*' "$@"; }
shell() { bash -euo pipefail -c "$*"; }
logs_have() { docker logs "$1" 2>&1 | grep -F "$2"; }

test_docker() {
    local step
    start_docker "$(find "$tools/.." -type f -name docker-compose -print -quit)"
    tar -xzf .build/dist/*.tar.gz -C /usr/local --strip-components=1
    quietly docker load --input .build/kubernetes/image.tar
    docker tag registry.test/suanpan:test suanpan
    cp cluster/compose-3.yaml "$work/machines.yaml"
    cd "$work"
    export XDG_STATE_HOME=$work/state
    write_participants participants.csv

    for step in 1 2 3; do quietly shell "$(block 'Docker Compose' $step operating/docker.md)"; done
    mkdir .suanpan/{backup,oversight}
    quietly compose up --detach --wait
    quietly shell "$pay; suanpan window cut-off"
    await logs_have suanpan-settle-1 'is settled: 1 payment'
    await test -e .suanpan/oversight/windows/window=1/manifest.json
    await shell "suanpan cluster status | grep 'backup .* old'"
    quietly curl --fail http://10.77.0.253:7391/metrics
    expect "the keys of node 1" /cluster/certificates/node-1.key \
        "$(docker exec suanpan-node-1-1 find /cluster -name '*.key')"
    refused 'Read-only' docker exec suanpan-node-1-1 touch /cluster/node-1/node.yaml
    kill -KILL "$(docker inspect --format '{{.State.Pid}}' suanpan-node-1-1)"
    await shell "docker inspect --format '{{.RestartCount}}' suanpan-node-1-1 | grep -x 1; suanpan cluster status"
    quietly suanpan admin certificates renew node-1
    quietly shell "$(block 'Docker Compose' 4 operating/docker.md)"
    await suanpan cluster status
    ! logs_have suanpan-node-1-1 'thread priority' || fail "a node logs a needless warning"
    quietly compose down
    suanpan audit

    quietly shell "$(block 'With Docker' 1 test-from-a-container.md)"
    await logs_have suanpan healthy
    quietly shell "$(block 'With Docker' 2 test-from-a-container.md)"
    quietly shell "$(block 'With Docker' 3 test-from-a-container.md | sed 's/YOUR_IMAGE/--entrypoint sh suanpan/') -c" \
        "'cd /certificates; curl --fail --cacert ca.pem --cert participant-3001.pem --key participant-3001.key" \
        "\$SUANPAN_GATEWAY/v1/events'"
    say "a program in another container has reached the gateway"
}

if [ "${1:-}" = --inside ]; then
    isolate
    "test_$2"
    say "passed: $2"
    exit
fi
[[ "$* " =~ ^(--build )?((staging|production|docker) )+$ ]] || fail "usage: $0 [--build] staging|production|docker"
if [ "$(id -u)" != 0 ] || [ ! -d /sys/fs/cgroup/unified ] || ! command -v micromamba >/dev/null; then
    echo "skipped: the machines need root, micromamba, and cgroups of version 1 beside /sys/fs/cgroup/unified"
    exit 77
fi
if [ "$1" = --build ]; then scripts/release/release.sh; shift; fi
[ -e .build/dist/SHA256SUMS ] || fail "there is no release: run 'make release'"
scripts/build/prerequisites.sh mmdebstrap:mmdebstrap ip:iproute2 ssh-keygen:openssh-client curl:curl jq:jq
scripts/build/duckdb.sh
tools=$(scripts/build/kubernetes-tools.sh machines prometheus docker-compose)
export tools
umask 022
make_debian
for part; do
    [ "$part" != docker ] || scripts/release/image.sh
    in_lab Tests/System/machines-test.sh --inside "$part"
done
