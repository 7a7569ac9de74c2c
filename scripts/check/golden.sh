#!/usr/bin/env bash
# Rewrites the generated files: docs/reference/commands.md, docs/reference/metrics.md and the screens in Tests/Golden.
set -euo pipefail
cd "$(dirname "$0")/../.."
SUANPAN_WRITE_DOCS=1 exec scripts/build/swift.sh test Cluster,Monitoring,Operations \
    --filter 'ReferenceIsUpToDate|goldenMistakes|Cluster(Health|Table)Tests'
