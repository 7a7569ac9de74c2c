#!/usr/bin/env bash
# Runs `make demo` and `make test` in a bare Debian unstable that has only its own Swift and make. So it tries the
# newest libraries, another compiler than ours, and whether the scripts install all that they need. Needs root.
#
# The system is new in each run. The build stays in .build/unstable.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ "$(id -u)" = 0 ] || { echo "only root can make the bare Debian: run this with sudo" >&2; exit 1; }
scripts/build/prerequisites.sh mmdebstrap:mmdebstrap unshare:util-linux

umask 022
root=$(mktemp -d --tmpdir=/var/tmp)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"

# The new system reaches its packages as this one does: it gets the settings for proxies, mirrors and certificates.
mapfile -t apt < <(apt-config dump Acquire | grep -iE '^Acquire::(https?::|Check-)')
mmdebstrap --quiet --variant=minbase --dpkgopt=force-unsafe-io "${apt[@]/#/--aptopt=}" --include=swiftlang,make \
    unstable "$root"
for file in /etc/hosts /etc/gitconfig /usr/local/share/ca-certificates; do
    [ ! -e $file ] || cp --recursive --parents $file "$root"
done
mirrors=$(git config --system --name-only --get-regexp '^url\./.*\.insteadof$' | sed 's/^url.//; s/.insteadof$//' \
    | sort -u) || true

mkdir -p .build/unstable "$root/suanpan/.build"
# The files keep their times, so the next run compiles only what has changed.
git ls-files -z --cached --others --exclude-standard \
    | tar --create --null --ignore-failed-read --format=posix --files-from - \
    | tar --extract --no-same-owner --directory "$root/suanpan"

# The mounts and the processes end with this command.
unshare --mount --pid --fork --kill-child bash -es "$root" "$mirrors" <<'END'
    mount -t proc proc "$1/proc"
    mount --rbind /sys "$1/sys"
    mount --rbind /dev "$1/dev"
    mount --bind .build/unstable "$1/suanpan/.build"
    for folder in $2; do [ ! -d "$folder" ] || mount --bind --mkdir -o ro "$folder" "$1$folder"; done
    mapfile -t proxies < <(env | grep -iE '^(https?|no)_proxy=')
    chroot "$1" env --ignore-environment --chdir /suanpan HOME=/root PATH=/usr/sbin:/usr/bin "${proxies[@]}" \
        sh -exc 'swift --version; make demo; make test; pkg-config --modversion libxml-2.0 openssl' </dev/null
END
