#!/usr/bin/env bash
# Holds the program against the names and the examples of earlier releases: see docs/concepts/stability.md. Arguments
# go to pytest. With SUANPAN_BINARY, the script uses that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
python=$(scripts/build/python.sh)/python
[ $# -gt 0 ] || set -- Tests/Compatibility
exec "$python" -B -m pytest --quiet -p no:cacheprovider --disable-plugin-autoload "$@"
