# shellcheck shell=bash
# Machines with a real systemd and sshd, and a Docker engine, within one computer. Tests/System/machines-test.sh reads
# this file. The lab has namespaces and cgroups of its own and no route out, and ends with the script.
debian=$PWD/.build/machines/debian
controllers=(cpu cpuacct cpuset memory devices freezer blkio pids)

fail() { echo "FAILED: $*" >&2; exit 1; }

# Usage: await COMMAND... Repeats the command until it succeeds.
await() {
    local end=$((SECONDS + 120))
    until "$@" >"$work/awaited" 2>&1; do
        ((SECONDS < end)) || fail "this never succeeded: $*"$'\n'"$(tail "$work/awaited")"
        sleep 0.5
    done
}

# The files that all machines begin with. They include the package's libraries, because apt has no network there.
make_debian() {
    local packages=(
        libssl3 libxml2 libqrencode4 libsqlite3-0 libpq5 libjansson4 adduser procps curl jq systemd-sysv dbus sudo
        systemd-container openssh-server ansible-core postgresql docker.io iptables
    )
    [ ! -d "$debian" ] || return 0
    mkdir -p "${debian%/*}"
    rm -rf --one-file-system "$debian.new"
    mmdebstrap --quiet --variant=minbase --dpkgopt=force-unsafe-io --include="${packages[*]}" bookworm "$debian.new"
    mv "$debian.new" "$debian"
}

# Usage: in_lab COMMAND... The command gets a folder in $work, and must first call isolate.
in_lab() (
    groups=("/sys/fs/cgroup/unified$(sed -n 's/^0:://p' /proc/self/cgroup)/suanpan-lab-$$")
    for name in "${controllers[@]}"; do
        groups+=("/sys/fs/cgroup/$name$(grep -oP "^\d+:(\w+,)?$name(,\w+)?:\K.*" /proc/self/cgroup)/suanpan-lab-$$")
    done
    work=$(mktemp -d --tmpdir=/var/tmp)
    export work
    mkdir -p "${groups[@]}"
    (
        for group in "${groups[@]}"; do
            for file in cpuset.{cpus,mems}; do [ ! -e "$group/$file" ] || cat "$group/../$file" >"$group/$file"; done
            echo $BASHPID >"$group/cgroup.procs"
        done
        exec unshare --net --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc "$@"
    ) &
    lab=$!
    trap 'kill -KILL $lab' INT TERM
    wait $lab && code=0 || code=$?
    for group in "${groups[@]}"; do [ ! -d "$group" ] || await find "$group" -depth -type d -delete; done
    rm -rf --one-file-system "$work"
    exit "$code"
)

# Keeps systemd and Docker away from the computer's devices, cgroups and kernel settings.
isolate() {
    local part
    [ $$ = 1 ] || fail "this is not the first process of a lab"
    umount --recursive --lazy /sys
    mount -t sysfs -o ro sysfs /sys
    for part in vm kernel fs; do mount --bind -o ro /proc/sys/$part /proc/sys/$part; done
    mount --bind /dev/null /dev/kmsg
    mount -t tmpfs tmpfs /run
    ip link set lo up
    unset SUANPAN_DIR http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
}

# Usage: overlay FOLDERS TARGET. Changes in the target leave the folders as they are.
overlay() {
    local layer
    layer=$(mktemp -d --tmpdir="$work")
    mkdir -p "$layer"/{upper,work} "$2"
    mount -t overlay -o "lowerdir=$1,upperdir=$layer/upper,workdir=$layer/work" overlay "$2"
}

# Usage: on MACHINE COMMAND... Runs the command as root.
on() {
    nsenter --all --root --wd --target "$(head -n 1 "/sys/fs/cgroup/$1/payload/init.scope/cgroup.procs")" \
        env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin LANG=C.UTF-8 "${@:2}"
}

power_on() {
    mkdir "/sys/fs/cgroup/$1"
    (
        echo $BASHPID >"/sys/fs/cgroup/$1/cgroup.procs"
        LD_LIBRARY_PATH=$(echo "$debian"/usr/lib/*/systemd) exec "$debian/usr/bin/systemd-nspawn" --boot \
            --directory "$work/$1" --register=no --keep-unit --link-journal=no --resolv-conf=off --console=passive \
            --network-namespace-path="/run/netns/m$1"
    ) </dev/null >>"$work/$1.log" 2>&1 &
    await on "$1" systemctl is-active ssh
}

power_off() {
    kill -KILL "$(head -n 1 "/sys/fs/cgroup/$1/payload/init.scope/cgroup.procs")"
    await find "/sys/fs/cgroup/$1" -depth -type d -delete
}

# Usage: start_machines N... Machine N has the address 10.0.N.1 and the files in $work/N. The user alice may log in
# from each to each, and use sudo.
start_machines() {
    local machine root
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    ip link add lan type bridge
    ip address add 10.0.0.1/16 dev lan
    ip link set lan up
    mkdir "$work/.ssh"
    ssh-keygen -q -t ed25519 -N '' -f "$work/.ssh/id_ed25519"
    cp "$work"/.ssh/{id_ed25519.pub,authorized_keys}
    echo "* $(<"$debian/etc/ssh/ssh_host_ed25519_key.pub")" >"$work/.ssh/known_hosts"
    for machine; do
        root=$work/$machine
        overlay "$debian" "$root"
        echo "m$machine" >"$root/etc/hostname"
        echo "127.0.0.1 localhost m$machine" >"$root/etc/hosts"
        : >"$root/etc/resolv.conf"
        tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
        rm -f "$root"/etc/systemd/system/*.wants/{docker,containerd,postgresql,apt,e2scrub,fstrim}*
        chroot "$root" useradd --create-home --shell /bin/bash alice
        cp -a "$work/.ssh" "$root/home/alice"
        chroot "$root" chown --recursive alice: /home/alice
        echo 'alice ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/alice"
        ip netns add "m$machine"
        ip link add "m$machine" up master lan type veth peer name eth0 netns "m$machine"
        ip -netns "m$machine" address add "10.0.$machine.1/16" dev eth0
        ip -netns "m$machine" link set eth0 up
        ip -netns "m$machine" link set lo up
        power_on "$machine"
    done
}

# Usage: start_docker COMPOSE. Starts Debian's engine, with this program as "docker compose".
start_docker() {
    local name
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for name in "${controllers[@]}"; do
        mkdir "/sys/fs/cgroup/$name"
        mount -t cgroup -o "$(grep -oP "^\d+:\K(\w+,)?$name(,\w+)?(?=:)" /proc/self/cgroup)" \
            cgroup "/sys/fs/cgroup/$name"
    done
    for name in /etc /opt /var/lib; do overlay $name $name; done
    overlay "/usr:$debian/usr" /usr
    ln -sf /usr/sbin/xtables-nft-multi /usr/local/bin/iptables
    ln -sf "$debian/usr/bin/docker" /usr/local/bin/docker
    export DOCKER_CONFIG=$work/docker-client DOCKER_HOST=unix:///run/docker.sock
    mkdir -p "$DOCKER_CONFIG/cli-plugins"
    ln -s "$1" "$DOCKER_CONFIG/cli-plugins"
    dockerd --data-root "$work/docker" --exec-opt native.cgroupdriver=cgroupfs >"$work/dockerd.log" 2>&1 &
    await docker info
}
