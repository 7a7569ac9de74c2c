#!/usr/bin/env bash
# Runs a command beside a console. The console shows a cluster of its own, with six nodes in three cities, under load.
# All of it ends and is removed when the command has ended, or when somebody interrupts it.
#
# The command finds the console's address in CONSOLE_ADDRESS, its process in CONSOLE_PROCESS, and the cluster in
# SUANPAN_DIR. .build/console has the load's journal, and what the processes have printed.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh chromium:chromium chromedriver:chromium-driver chromium:fonts-dejavu-core \
    /usr/lib/python3/dist-packages/selenium:python3-selenium
scripts/build.sh
suanpan=$PWD/.build/release/suanpan
work=$PWD/.build/console
export SUANPAN_DIR=$work/cluster
# The cluster does not belong in the list that `suanpan cluster list` shows.
export XDG_STATE_HOME=$PWD/.build/state

remove_cluster() {
    [ -d "$SUANPAN_DIR" ] || return 0
    "$suanpan" cluster down >/dev/null || true
    "$suanpan" cluster purge >/dev/null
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

"$suanpan" cluster up --nodes 6 --shards 12 --allow-faults --detach >/dev/null
"$suanpan" load --rate 5000 --duration 10m --journal "$work/journal" >"$work/load.log" 2>&1 &
started+=($!)
# Port 0 is any free port. The first line is the address.
exec {lines}< <(exec "$suanpan" console --port 0 2>"$work/console.log")
export CONSOLE_PROCESS=$!
started+=("$CONSOLE_PROCESS")
read -r -t 20 -u "$lines" CONSOLE_ADDRESS || { cat "$work/console.log" >&2; exit 1; }
export CONSOLE_ADDRESS

"$@" &
started+=($!)
wait $!
