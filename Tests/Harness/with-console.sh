#!/usr/bin/env bash
# Runs a command beside a console. The console shows a cluster of its own, with six nodes in three cities.
# All of it ends and is removed when the command has ended, or when somebody interrupts it.
#
# The command finds the console's address in CONSOLE_ADDRESS, its process in CONSOLE_PROCESS, the cluster in
# SUANPAN_DIR, and the program in SUANPAN. If SUANPAN is set already, nothing is built. .build/console has the logs.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh chromium:chromium chromedriver:chromium-driver chromium:fonts-dejavu-core \
    /usr/lib/python3/dist-packages/selenium:python3-selenium
[ -n "${SUANPAN:-}" ] || scripts/build/build.sh
export SUANPAN=${SUANPAN:-$PWD/.build/release/suanpan}
work=$PWD/.build/console
export SUANPAN_DIR=$work/cluster
# The cluster does not belong in the list that `suanpan cluster list` shows.
export XDG_STATE_HOME=$PWD/.build/state

remove_cluster() {
    [ -d "$SUANPAN_DIR" ] || return 0
    "$SUANPAN" cluster down >/dev/null || true
    "$SUANPAN" cluster purge >/dev/null
}

started=()
finish() {
    # With SIGTERM, the command ends its browser first.
    kill -TERM "${started[@]}" 2>/dev/null || true
    wait "${started[@]}" 2>/dev/null || true
    remove_cluster
}

# An earlier run may have been killed.
remove_cluster
rm -rf "$work"
mkdir -p "$work"
trap finish EXIT

"$SUANPAN" cluster up --nodes 6 --shards 12 --detach >/dev/null
# Port 0 is any free port. The first line is the address.
exec {lines}< <(exec "$SUANPAN" console --port 0 2>"$work/console.log")
export CONSOLE_PROCESS=$!
started+=("$CONSOLE_PROCESS")
read -r -t 20 -u "$lines" CONSOLE_ADDRESS || { cat "$work/console.log" >&2; exit 1; }
export CONSOLE_ADDRESS

"$@" &
started+=($!)
wait $!
