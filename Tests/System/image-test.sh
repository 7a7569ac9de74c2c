#!/usr/bin/env bash
# Runs the image of scripts/release/image.sh with Podman, as docs/operating/docker.md does with Docker: a cluster, a
# payment, the console from another host, a second container on the same volume, and oversight. Needs root.
# All of it has namespaces of its own, and ends with this script.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
if [ "${1:-}" != --inside ]; then
    scripts/build/prerequisites.sh podman:podman crun:crun ip:iproute2 curl:curl jq:jq
    scripts/release/image.sh
    exec unshare --net --mount --pid --fork --kill-child --mount-proc Tests/System/image-test.sh --inside
fi

image=registry.test/suanpan:test
export STORAGE_DRIVER=overlay
fail() { echo "FAILED: $*" >&2; podman logs suanpan >&2; exit 1; }
# Usage: expect WHAT EXPECTED ACTUAL
expect() { [ "$2" = "$3" ] || fail "$1: '$3', and not '$2'"; echo "$1: $2"; }
podman() { command podman --runtime crun --cgroup-manager cgroupfs --events-backend none "$@"; }
suanpan() { podman exec suanpan suanpan "$@"; }
# Usage: console PATH [ARGUMENT...]. Prints the status. The name and the port are those of a port mapping.
console() {
    curl -sS --noproxy '*' --connect-to ::192.0.2.2:7390 -o /run/response -w '%{http_code}' \
        "http://localhost:8080$1" "${@:2}"
}

start() {
    local end=$((SECONDS + 300))
    podman run --detach --replace --name suanpan --volume suanpan:/var/lib/suanpan --network ns:/run/netns/container \
        --cgroups disabled --read-only --cap-drop all --security-opt no-new-privileges \
        $image cluster up --console --console-host 0.0.0.0 >/dev/null
    until token=$(podman logs suanpan 2>&1 | grep -oP 'http://127.0.0.1:7390/#\K\w+'); do
        [ -n "$(podman ps --quiet)" ] || fail "the container has ended"
        ((SECONDS < end)) || fail "the container shows no console"
        sleep 1
    done
}

trap 'exit 130' INT TERM
# Podman's images, volumes and locks end with the namespace.
for folder in /run /var/lib /dev/shm; do mount -t tmpfs tmpfs $folder; done
# crun refuses to see both versions of cgroups, even if it uses none. This hides one in this namespace only.
if mountpoint --quiet /sys/fs/cgroup/unified; then mount -t tmpfs tmpfs /sys/fs/cgroup/unified; fi
ip netns add container
ip link add host type veth peer name eth0 netns container
ip address add 192.0.2.1/24 dev host
ip link set host up
ip -netns container address add 192.0.2.2/24 dev eth0
for link in lo eth0; do ip -netns container link set $link up; done
podman load --quiet --input .build/kubernetes/image.tar >/dev/null

start
expect "the user" 10001 "$(podman exec suanpan id -u)"
podman exec suanpan test -s /usr/local/share/doc/suanpan/licences/duckdb.txt || fail "the image lacks the licences"
payment=$(suanpan pay --debtor 17 --creditor 2 --amount 52.00 --json)
id=$(jq -r .id <<<"$payment")
expect "a payment" accepted "$(jq -r .outcome <<<"$payment")"

kill_node=(/faults --json '{"kill": "3"}')
expect "the console's page" 200 "$(console /)"
expect "the payment without the token" 403 "$(console "/payment/$id")"
expect "the payment with the token" 200 "$(console "/payment/$id" -H "X-Suanpan-Token: $token")"
grep -q 52.00 /run/response || fail "the console does not show the payment: $(cat /run/response)"
expect "a fault without the token" 403 "$(console "${kill_node[@]}")"
expect "a fault with the token" 200 "$(console "${kill_node[@]}" -H "X-Suanpan-Token: $token")"
expect "the cluster" degraded "$(suanpan cluster status --json | jq -r .health)"

podman stop --time 60 suanpan >/dev/null
[ "$(podman wait suanpan)" != 137 ] || fail "the container has ignored SIGTERM"
old_token=$token
start
expect "the token of the first container" 403 "$(console "/payment/$id" -H "X-Suanpan-Token: $old_token")"
suanpan oversight export --until-window "$(suanpan window cut-off --json | jq .window)"
expect "its payment in the archive" "$id,5200" \
    "$(suanpan oversight sql --csv 'SELECT id, amount FROM payments' | tail -n +2)"
podman rm --force suanpan >/dev/null
echo passed
