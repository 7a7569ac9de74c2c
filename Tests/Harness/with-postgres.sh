#!/usr/bin/env bash
# Runs a command beside a PostgreSQL server of its own, from Debian's package. The command finds its URL in
# SUANPAN_TEST_POSTGRES, and `psql` on the PATH. The server has only a private socket, and is removed afterwards.
set -euo pipefail
[ $# -gt 0 ] || { echo "usage: $0 COMMAND..." >&2; exit 64; }

initdb() { printf '%s\n' /usr/lib/postgresql/*/bin/initdb | sort -V | tail -n 1; }
"$(dirname "$0")/../../scripts/build/prerequisites.sh" "$(initdb):postgresql" setpriv:util-linux
bin=$(dirname "$(initdb)")

# The path of a socket is short, so the folder cannot be in the repository.
work=$(mktemp -d /tmp/suanpan-postgres-XXXXXX)
user=()
# PostgreSQL refuses to run as root.
if [ "$(id -u)" -eq 0 ]; then
    chown nobody "$work"
    user=(setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups)
fi
server() { (cd "$work" && "${user[@]}" "$bin/$1" --pgdata "$work/data" "${@:2}"); }

finish() {
    server pg_ctl stop --mode immediate >/dev/null 2>&1 || true
    rm -rf "$work"
}
trap finish EXIT

server initdb --username suanpan --auth trust --no-locale --encoding UTF8 --no-sync >/dev/null
server pg_ctl start --log "$work/log" --options "-c listen_addresses= -k $work -c max_connections=200" >/dev/null \
    || { cat "$work/log" >&2; exit 1; }

SUANPAN_TEST_POSTGRES="postgresql:///postgres?host=$work&user=suanpan" PATH="$bin:$PATH" "$@"
