#!/usr/bin/env bash
# Rewrites the generated references: docs/reference/commands.md and docs/reference/metrics.md.
set -euo pipefail
cd "$(dirname "$0")/.."
SUANPAN_WRITE_DOCS=1 exec scripts/swift.sh test Cluster,Monitoring --filter 'ReferenceIsUpToDate'
