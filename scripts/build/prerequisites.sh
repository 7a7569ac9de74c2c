#!/usr/bin/env bash
# Checks that the packages for the build are installed. Arguments (COMMAND:PACKAGE or PATH:PACKAGE) name further ones.
# If packages are missing, root gets them installed with apt-get. Other users are told which command to run.
set -euo pipefail

say() { printf 'suanpan: %s\n' "$*" >&2; }
fail() { say "$*"; exit 1; }

[ "$(uname -s)" = Linux ] || fail "Suanpan runs only on Linux. 'make' prints a command that runs it in Docker."

# Look for the files and commands, not for the packages. So an OpenSSL from another source is also found.
missing=()
command -v git >/dev/null 2>&1 || missing+=(git ca-certificates)
command -v pkg-config >/dev/null 2>&1 || missing+=(pkg-config)
for library in 'openssl >= 3.0:libssl-dev' libxml-2.0:libxml2-dev libqrencode:libqrencode-dev sqlite3:libsqlite3-dev \
    libpq:libpq-dev jansson:libjansson-dev; do
    pkg-config --exists "${library%:*}" 2>/dev/null || missing+=("${library##*:}")
done
[ -e /usr/include/stdio.h ] || missing+=(libc6-dev)
compgen -G '/usr/lib/gcc/*/*/libstdc++.so' >/dev/null || missing+=(libstdc++-12-dev)
for extra in "$@"; do
    command -v "${extra%%:*}" >/dev/null 2>&1 || [[ $extra == /* && -e ${extra%%:*} ]] || missing+=("${extra##*:}")
done

if [ ${#missing[@]} -gt 0 ]; then
    command -v apt-get >/dev/null 2>&1 \
        || fail "missing: ${missing[*]} (names of Debian packages). Install them with this system's package manager."
    if [ "$(id -u)" -ne 0 ]; then
        say "missing: ${missing[*]}. Run this, then try again:"
        printf '    sudo apt-get update && sudo apt-get install -y %s\n' "${missing[*]}" >&2
        exit 1
    fi
    say "installing ${missing[*]} with apt-get"
    log=$(mktemp)
    trap 'rm -f "$log"' EXIT
    { apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "${missing[@]}"; } \
        >"$log" 2>&1 \
        || { tail -n 20 "$log" >&2; fail "apt-get could not install ${missing[*]}; its last lines are above."; }
fi

command -v swift >/dev/null 2>&1 \
    || fail "no 'swift' on the PATH. Suanpan needs Swift 6.2 or newer: https://www.swift.org/install/linux/"
# Do not pipe this into `head`: `head` would close the pipe early, and swift would die of SIGPIPE.
version=$(swift --version 2>/dev/null || true)
if [[ $version =~ Swift\ version\ ([0-9]+)\.([0-9]+) ]]; then
    major=${BASH_REMATCH[1]} minor=${BASH_REMATCH[2]}
    if ((major < 6 || (major == 6 && minor < 2))); then
        fail "Swift $major.$minor is too old. Suanpan needs 6.2 or newer: https://www.swift.org/install/linux/"
    fi
else
    fail "'swift --version' does not say a version: ${version:-nothing}. Is $(command -v swift) a whole toolchain?"
fi
