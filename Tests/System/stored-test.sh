#!/usr/bin/env bash
# Opens what earlier releases have stored in Tests/Fixtures, and compares the answers with theirs. The arguments are for
# pytest. With SUANPAN_BINARY, the script uses that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
exec Tests/System/stored/isolated.sh -m pytest -p no:cacheprovider --tb=short Tests/System/stored "$@"
