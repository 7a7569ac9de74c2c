#!/usr/bin/env bash
# Tries the files that `make release` has left in .build/dist, each in a bare Debian 12 without Swift. Needs root.
#
#   release-test.sh           all four parts
#   release-test.sh licences  the archive and the package have the licence texts of what the program contains
#   release-test.sh lint      lintian judges the package, and mandoc the man pages; the symbols must fit the program
#   release-test.sh package   the package is installed, clears a payment, and is purged without a loss of data
#   release-test.sh archive   a plain user unpacks the archive, and runs the demo
set -euo pipefail
cd "$(dirname "$0")/../.."
fail() { echo "release test: $*" >&2; exit 1; }
[ $# -gt 0 ] || set -- licences lint package archive
for part; do
    [[ $part =~ ^(licences|lint|package|archive)$ ]] || fail "usage: $0 [licences] [lint] [package] [archive]"
done
[ "$(id -u)" = 0 ] || fail "only root can make the bare Debian"
dist=$PWD/.build/dist
[ -e "$dist/SHA256SUMS" ] || fail "there is no release: run 'make release'"
(cd "$dist" && sha256sum --check --strict SHA256SUMS)
scripts/build/prerequisites.sh mmdebstrap:mmdebstrap ip:iproute2 unshare:util-linux lintian:lintian \
    mandoc:mandoc zstd:zstd

umask 022
# Not in /tmp, which may be in memory: the demo writes gigabytes.
work=$(mktemp -d --tmpdir=/var/tmp)
trap 'rm -rf --one-file-system "$work"' EXIT
chmod 755 "$work"
root=$work/root

# Usage: as USER <SCRIPT. Runs a script in the bare Debian. Its mounts and processes end with it. Only root reaches the
# network, for apt.
as() {
    local namespaces=(--mount --pid --fork --kill-child)
    [ "$1" = root ] || namespaces+=(--net)
    cat >"$root/script"
    unshare "${namespaces[@]}" bash -es "$root" "$1" <<'END'
        [ "$2" = root ] || ip link set lo up
        mount -t proc proc "$1/proc"
        mount -t sysfs -o ro sysfs "$1/sys" 2>/dev/null || mount --bind -o ro /sys "$1/sys"
        mount --rbind /dev "$1/dev"
        chroot "$1" setpriv --reuid "$2" --regid "$2" --init-groups --reset-env \
            env DEBIAN_FRONTEND=noninteractive bash -euo pipefail -c 'cd; set -x; . /script' </dev/null
END
}

# Makes a Debian with only its essential packages, apt, the user "alice", and the release in /dist.
new_debian() {
    [ -d "$work/bare" ] || mmdebstrap --quiet --variant=minbase --skip=cleanup/apt/lists bookworm "$work/bare"
    rm -rf --one-file-system "$root"
    cp -a "$work/bare" "$root"
    cp /etc/hosts "$root/etc"
    printf 'APT::Get::Assume-Yes true;\nAPT::Install-Recommends false;\n' >"$root/etc/apt/apt.conf.d/test"
    install -D -m 644 -t "$root/dist" "$dist"/*.deb "$dist"/*.tar.gz
    as root <<<'useradd --create-home alice'
}

test_licences() {
    local files=$work/licences texts=$work/licences/share/doc/suanpan/licences icu name
    mkdir "$files"
    tar -xf "$dist"/*.tar.gz -C "$files" --strip-components=1
    dpkg-deb --extract "$dist"/*.deb "$files"
    diff -r "$texts" "$files/usr/share/doc/suanpan/licences" || fail "the package and the archive have other licences"
    # A new toolchain may bring a new ICU, whose licence names other parts.
    icu=$(grep -aoP -m 1 'icudt\K\d+' "$files/bin/suanpan" | sort -u) || fail "the program has no ICU any more"
    for name in "icu-$icu.txt" swift-nio/Sources/CNIOLLHTTP/LICENSE swift-nio/NOTICE.txt \
        $(grep -oP '^  \K\S+' scripts/release/licences/README.txt); do
        grep -qsi copyright "$texts/$name" || fail "the licence $name is missing: see scripts/release/licences"
    done
    for name in $(grep -oP '"identity" ?: "\K[^"]+' Package.resolved); do
        [ -n "$(find "$texts" -ipath "$texts/$name/LICENSE*" -size +0)" ] || fail "the package $name has no licence"
    done
}

test_lint() {
    local files=$work/files file entry
    lintian --fail-on error,warning --tag-display-limit 0 --allow-root "$dist"/*.deb
    mkdir "$files"
    for file in "$dist"/*.tar.*; do tar -xf "$file" -C "$files" --strip-components=1; done
    gunzip "$files"/share/man/man1/*
    mandoc -T lint -W warning "$files"/share/man/man1/*
    # The stripped program has no names of its own: addr2line must follow its link to the symbols.
    entry=$(nm --no-sort "$files/bin/.debug/suanpan.debug" | awk '$3 == "suanpan_files" { print $1 }')
    [[ $(addr2line --functions --exe "$files/bin/suanpan" "0x$entry") == suanpan_files* ]] \
        || fail "the program does not lead to its debug symbols"
}

test_package() {
    new_debian
    as root <<<'apt-get install /dist/*.deb >/dev/null'
    as suanpan <<'END'
        suanpan --version
        suanpan cluster up --detach --nodes 1 --shards 1 --participants 50
        suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY
        suanpan window cut-off
        suanpan settle
        suanpan cluster down
END
    as root <<'END'
        data() { find /var/lib/suanpan -printf '%p %u %m %s %T@\n' | sort | sha256sum; }
        before=$(data)
        apt-get install --reinstall /dist/*.deb >/dev/null
        apt-get purge suanpan >/dev/null
        test -z "$(find /usr -name '*suanpan*')"
        test "$(data)" = "$before"

        apt-get install /dist/*.deb systemd man-db >/dev/null
        test -z "$(find /etc/systemd -name 'suanpan*')"
        # This also looks for the programs and the man pages that the units name.
        systemd-analyze verify --recursive-errors=no suanpan-{node@1,gateway,backup,export,clock}.service
        source /usr/share/bash-completion/completions/suanpan
        complete -p suanpan
END
    as suanpan <<<'suanpan audit'
}

test_archive() {
    local start
    new_debian
    # Exactly the libraries that the archive's own instructions name.
    tar -xzOf "$dist"/*.tar.gz --wildcards '*/INSTALL.md' | grep '^ *apt-get install' | as root >/dev/null
    start=$SECONDS
    as alice <<'END'
        tar -xzf /dist/*.tar.gz
        suanpan-*/bin/suanpan demo
END
    echo "From the archive to the end of the demo: $((SECONDS - start)) s"
}

for part; do
    "test_$part"
    echo "passed: $part"
done
