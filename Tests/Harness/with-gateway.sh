#!/usr/bin/env bash
# Runs a command beside a cluster of its own with a gateway. The cluster ends and is removed when the command has ended,
# or when somebody interrupts it. With SUANPAN_BINARY, the script uses that program and builds none.
#
# The command finds `suanpan` in its PATH, the cluster in SUANPAN_DIR, and the gateway in GATEWAY_ADDRESS. The gateway
# serves the banks in GATEWAY_PARTICIPANTS; their files are $SUANPAN_DIR/certificates/participant-ID.{pem,key,curl,p12}.
# GATEWAY_WORK is a folder for the command's own files. It stays until the next run, with the gateway's log.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh curl:curl jq:jq
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
binary=$(realpath "${SUANPAN_BINARY:-.build/release/suanpan}")
export GATEWAY_WORK=$PWD/.build/gateway GATEWAY_PARTICIPANTS="3001 3002"
export SUANPAN_DIR=$GATEWAY_WORK/cluster PATH=$GATEWAY_WORK/bin:$PATH no_proxy=localhost,127.0.0.1
# The cluster does not belong in the list that `suanpan cluster list` shows.
export XDG_STATE_HOME=$PWD/.build/state

remove_cluster() {
    [ -d "$SUANPAN_DIR" ] || return 0
    "$binary" cluster down >/dev/null || true
    cp "$SUANPAN_DIR"/logs/gateway-*.log "$GATEWAY_WORK" 2>/dev/null || true
    "$binary" cluster purge >/dev/null
}

command=
finish() {
    # With SIGTERM, the command ends its own children first.
    if [ -n "$command" ] && kill -TERM "$command" 2>/dev/null; then wait "$command" || true; fi
    remove_cluster
}

# An earlier run may have been killed.
remove_cluster
rm -rf "$GATEWAY_WORK"
mkdir -p "$GATEWAY_WORK/bin"
ln -s "$binary" "$GATEWAY_WORK/bin/suanpan"
trap finish EXIT

suanpan cluster up --nodes 3 --shards 2 --detach >/dev/null
GATEWAY_ADDRESS=$(suanpan gateway add 3001 --json | jq -er .address)
export GATEWAY_ADDRESS

"$@" &
command=$!
wait "$command"
