#!/usr/bin/env bash
# Lets other people's tools judge the gateway: schemathesis, generated clients, Chromium, and a real PostgreSQL.
set -euo pipefail
cd "$(dirname "$0")/../.."
say() { printf '\n%(%T)T  %s\n' -1 "$*"; }

say "The gateway's tests once more, with PostgreSQL as its store."
Tests/Harness/with-postgres.sh scripts/build/swift.sh test Gateway,GatewayStore,Cluster \
    --filter 'Gateway(Store)?Tests\.|/Gateway(Payment|Event|Reference)Tests\.swift'
export SUANPAN_BINARY=$PWD/.build/release/suanpan
for judge in gateway-schemathesis.sh gateway-examples.sh gateway-clients.sh gateway-browser.py; do
    say "Tests/Judges/$judge"
    Tests/Harness/with-gateway.sh "Tests/Judges/$judge"
done
