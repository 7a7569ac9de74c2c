#!/usr/bin/env bash
# Builds the simulator and runs it. Passes all arguments to it. Without arguments it simulates 200 clusters.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/swift.sh build --product simulator
if [ $# -eq 0 ]; then set -- --count 200; fi
exec .build/release/simulator --workers "$(nproc)" "$@"
