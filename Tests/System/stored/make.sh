#!/usr/bin/env bash
# Writes fixtures with the program in SUANPAN_BINARY, and never overwrites one. `make.sh --help` says more.
set -euo pipefail
cd "$(dirname "$0")/../../.."
: "${SUANPAN_BINARY:?name the program of the release}"
exec Tests/System/stored/isolated.sh Tests/System/stored/make.py "$@"
