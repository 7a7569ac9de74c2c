#!/usr/bin/env bash
# Runs the tests that need no other process, with a release build. The tests use no `@testable` import.
# `scripts/test-clusters.sh` runs all others.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh xmllint:libxml2-utils zbarimg:zbar-tools python3:python3
scripts/duckdb.sh
unset SUANPAN_MUTATIONS
printf '\n%(%T)T  %s\n' -1 "Building everything, about 17 minutes the first time; then the tests, about two."
test=(swift test --configuration release --disable-testable-imports --disable-xctest)
# Tests with sockets have timeouts. Among the others, their tasks would wait for a thread for a minute.
sockets='ConsoleTests|LocalClusterTests|NodeTests|WorkloadTests'
# These block no thread, and a server ends their connections after ten seconds.
servers='GatewayStoreTests|GatewayTests|HTTPTests'
"${test[@]}" --skip "^(ClusterTests|SimulationTests|$sockets|$servers)\."
"${test[@]}" --skip-build --filter "^($sockets)\."
exec "${test[@]}" --skip-build --filter "^($servers)\."
