#!/usr/bin/env bash
# Rewrites the generated references: docs/reference/commands.md and docs/reference/metrics.md.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh
unset SUANPAN_MUTATIONS
SUANPAN_WRITE_DOCS=1 SUANPAN_BINARY="$PWD/.build/release/suanpan" exec swift test --configuration release \
    --disable-testable-imports --disable-xctest \
    --filter 'theCommandReferenceIsUpToDate|^MonitoringTests\.ReferenceTests'
