#!/usr/bin/env bash
# Runs the tests that need no cluster. scripts/check/verify.sh runs those with real and with simulated clusters.
set -euo pipefail
cd "$(dirname "$0")/../.."
targets=$(basename --suffix Tests Tests/*Tests | grep -vxE 'Cluster|Sanitizer|Simulation' | paste -sd,)
exec scripts/build/swift.sh test "$targets" "$@"
