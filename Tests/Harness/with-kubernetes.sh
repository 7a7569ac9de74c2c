#!/usr/bin/env bash
# Runs a command beside a real Kubernetes: a control plane, CoreDNS with a cache of 30 s, and three machines with
# kubelet, containerd and runc, each in a zone. They have the image of scripts/release/image.sh.
#
# All of it has namespaces of its own, each machine has them again, and the network has no way out. The cgroups lie
# below the caller's. /sys and the kernel's tunables are read-only. Everything ends with the command.
# The command sees kubectl and helm, and the link to the machine of zone X is named X.
set -euo pipefail
self=$(realpath "$0")
cd "$(dirname "$self")/../.."
tools=$PWD/.build/kubernetes
controllers=(cpu cpuacct cpuset memory devices freezer blkio pids)
zones=(zone-a zone-b zone-c)
isolated=(unshare --net --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc)

fail() { echo "suanpan: $*" >&2; exit 1; }
await() {
    local end=$((SECONDS + 180))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || { tail -n 5 "$state"/*.log >&2; fail "Kubernetes does not start: '$*' keeps failing"; }
        sleep 0.3
    done
}
cgroup() { echo "/sys/fs/cgroup/$1$(grep -oP "^\d+:$1:\K.*" /proc/self/cgroup)"; }

# Moves this process into a new cgroup below its own.
descend() {
    local controller parent file
    for controller in "${controllers[@]}"; do
        parent=$(cgroup "$controller")
        mkdir "$parent/$1"
        [ "$controller" != cpuset ] || for file in cpuset.{cpus,mems}; do cat "$parent/$file" >"$parent/$1/$file"; done
        echo $BASHPID >"$parent/$1/cgroup.procs"
    done
}

# Afterwards only the own cgroups are visible, and nothing else of the kernel can be changed.
confine() {
    umount --recursive --lazy /sys
    mount -t sysfs -o ro sysfs /sys
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for controller in "${controllers[@]}"; do
        mkdir "/sys/fs/cgroup/$controller"
        mount -t cgroup -o "$controller" cgroup "/sys/fs/cgroup/$controller"
    done
    for part in vm kernel fs; do mount --bind -o ro "/proc/sys/$part" "/proc/sys/$part"; done
    mount --bind /dev/null /dev/kmsg
    ip link set lo up
    echo 1 >/proc/sys/net/ipv4/ip_forward
}

machine() {
    local home=$state/machine-$1
    confine
    hostname "machine-$1"
    mkdir -p "$home"/{lib,log,cni,tunables}
    mount --bind "$home/lib" /var/lib
    mount --bind "$home/log" /var/log
    mount -t tmpfs tmpfs /run
    # kubelet insists on these values. It reads plain files here, and the real ones stay.
    for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        name=${pair%=*}
        echo "${pair#*=}" >"$home/tunables/${name##*/}"
        mount --bind -o ro "$home/tunables/${name##*/}" "/proc/sys/$name"
    done
    # Only with this machine's containers: unshare has cut the ties to the parent.
    mount --make-rshared /
    await ip link show eth0
    ip address add "10.240.0.$1/24" dev eth0
    ip link set eth0 up
    ip route add default via 10.240.0.254
    for other in 1 2 3; do [ "$other" = "$1" ] || ip route add "10.244.$other.0/24" via "10.240.0.$other"; done
    cat >"$home/cni/pods.conflist" <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
  "ipam": {"type": "host-local", "subnet": "10.244.$1.0/24"}}]}
END
    cat >"$home/containerd.toml" <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "registry.test/pause:test"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "$tools/debian/usr/lib/cni", conf_dir = "$home/cni"}
END
    cat >"$home/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
resolvConf: ""
cgroupDriver: cgroupfs
protectKernelDefaults: true
oomScoreAdj: 0
makeIPTablesUtilChains: false
hairpinMode: none
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: "0%"}
localStorageCapacityIsolation: false
volumePluginDir: /var/lib/kubelet/volume-plugins
END
    containerd --config "$home/containerd.toml" &
    await ctr version
    for image in "$tools/image.tar" "$state/pause.tar"; do ctr --namespace k8s.io images import "$image"; done
    exec kubelet --config "$home/kubelet.yaml" --kubeconfig "$KUBECONFIG" --node-ip "10.240.0.$1" \
        --node-labels "topology.kubernetes.io/zone=${zones[$1 - 1]}"
}

# The image that holds a pod's namespaces.
make_pause_image() {
    { echo /usr/bin/sleep; ldd /usr/bin/sleep | grep -oP '\s\K/\S+(?= \()'; } | tar -chf layer.tar -T - 2>/dev/null
    jq -n --arg layer "sha256:$(sha256sum layer.tar | cut -c1-64)" --arg architecture "$(dpkg --print-architecture)" \
        '{$architecture, os: "linux", config: {User: "65535", Cmd: ["/usr/bin/sleep", "infinity"]},
          rootfs: {type: "layers", diff_ids: [$layer]}}' >pause.json
    echo '[{"Config": "pause.json", "RepoTags": ["registry.test/pause:test"], "Layers": ["layer.tar"]}]' >manifest.json
    tar -cf pause.tar manifest.json pause.json layer.tar
}

# Disks as a cloud has them: each belongs to a zone, and is bound when its pod is placed.
disks() {
    cat <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: zonal, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
    for zone in "${zones[@]}"; do for number in {1..16}; do
        mkdir -p "disks/$zone-$number"
        cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $zone-$number}
spec:
  storageClassName: zonal
  capacity: {storage: 200Gi}
  accessModes: [ReadWriteOnce]
  local: {path: $state/disks/$zone-$number}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [$zone]}]}]
END
    done; done
}

control_plane() {
    confine
    cd "$state"
    make_pause_image
    openssl req -x509 -newkey rsa:2048 -nodes -days 7 -subj /CN=kubernetes -keyout api.key -out api.pem \
        -addext subjectAltName=IP:10.96.0.1,DNS:kubernetes.default.svc 2>/dev/null
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >tokens.csv
    (umask 077; cat >kubeconfig) <<END
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://10.96.0.1", certificate-authority: $state/api.pem}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
END
    ip link add machines type bridge
    # The API server and CoreDNS have the addresses of their Services. So headless Services need no kube-proxy.
    for address in 10.240.0.254/24 10.96.0.1/32 10.96.0.10/32; do ip address add $address dev machines; done
    ip link set machines up
    etcd --data-dir etcd --logger zap --unsafe-no-fsync >etcd.log 2>&1 &
    kube-apiserver --etcd-servers http://127.0.0.1:2379 --secure-port 443 --advertise-address 10.240.0.254 \
        --service-cluster-ip-range 10.96.0.0/24 --tls-cert-file api.pem --tls-private-key-file api.key \
        --token-auth-file tokens.csv --authorization-mode RBAC --kubelet-preferred-address-types InternalIP \
        --service-account-issuer https://kubernetes.default.svc --service-account-key-file api.key \
        --service-account-signing-key-file api.key >apiserver.log 2>&1 &
    for number in 1 2 3; do
        (descend "machine-$number"; exec "${isolated[@]}" "$self" --machine $number) >"machine-$number.log" 2>&1 &
        await pgrep --parent $! --full "machine $number"
        ip link add "${zones[number - 1]}" type veth peer name eth0 netns $!
        ip link set "${zones[number - 1]}" master machines up
        ip route add "10.244.$number.0/24" via "10.240.0.$number"
    done
    await kubectl get --raw /readyz
    kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --root-ca-file api.pem \
        --service-account-private-key-file api.key --flex-volume-plugin-dir "$state/flex" >controllers.log 2>&1 &
    kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0 >scheduler.log 2>&1 &
    cat >Corefile <<END
.:53 {
    bind 10.96.0.10
    errors
    kubernetes cluster.local {
        kubeconfig $KUBECONFIG test
        ttl 30
    }
    cache 30
}
END
    coredns -conf Corefile >coredns.log 2>&1 &
    await kubectl get serviceaccount default
    disks | kubectl apply -f - >/dev/null
    await kubectl wait --for=condition=Ready --timeout=0 node/machine-{1,2,3}
    cd "$OLDPWD"
    "$@"
}

clean_up() {
    trap '' INT TERM
    # The kernel ends all processes of a namespace with its first one. Mounts and links go with their namespaces.
    [ -z "${first:-}" ] || { kill -KILL "$first"; wait "$first"; } 2>/dev/null || true
    for controller in "${controllers[@]}"; do
        group=$(cgroup "$controller")/suanpan-$$
        for _ in {1..150}; do
            [ -d "$group" ] || break
            find "$group" -depth -type d -delete 2>/dev/null || sleep 0.2
        done
        [ ! -d "$group" ] || echo "suanpan: the cgroup $group is still in use" >&2
    done
    rm -rf --one-file-system "$state"
}

case ${1:?usage: with-kubernetes.sh COMMAND...} in
--machine) machine "$2" ;;
--control-plane) control_plane "${@:2}" ;;
*)
    other="To use another Kubernetes: Tests/System/kubernetes-test.sh REGISTRY/suanpan:TAG"
    [ "$(id -u)" = 0 ] || fail "only root can start Kubernetes' containers. $other"
    [ -d /sys/fs/cgroup/cpuacct ] || fail "this Kubernetes needs cgroups of version 1. $other"
    "${isolated[@]}" true || fail "this machine allows no namespaces. $other"
    scripts/build/prerequisites.sh ip:iproute2 pgrep:procps openssl:openssl jq:jq
    PATH=$(scripts/build/kubernetes-tools.sh server kubernetes-{server,node}=1.34 coredns):$PATH
    PATH=$(scripts/build/kubernetes-tools.sh client kubernetes-client=1.34 kubernetes-helm):$PATH
    if [ ! -d "$tools/debian" ]; then
        # The packages are only unpacked, because they would install services.
        rm -rf "$tools/packages"
        mkdir "$tools/packages"
        (cd "$tools/packages" && apt-get update && apt-get download containerd runc containernetworking-plugins \
            etcd-server && for package in *.deb; do dpkg -x "$package" debian; done && mv debian ..) >/dev/null 2>&1 \
            || fail "apt-get could not download containerd, runc, containernetworking-plugins and etcd-server"
        rm -r "$tools/packages"
    fi
    scripts/release/image.sh
    state=$(mktemp -d /var/tmp/suanpan-kubernetes.XXXXXX)
    chmod 755 "$state"
    trap clean_up EXIT
    trap 'exit 130' INT TERM HUP
    export state PATH=$tools/debian/usr/bin:$tools/debian/usr/sbin:$PATH KUBECONFIG=$state/kubeconfig
    export KUBECACHEDIR=$state/cache TMPDIR=$state
    # The shares: otherwise all of it would get as much time as one process of a busy machine.
    (descend "suanpan-$$"; echo 6144 >"$(cgroup cpu)/cpu.shares"; exec "${isolated[@]}" "$self" --control-plane "$@") &
    first=$!
    wait $first
    ;;
esac
