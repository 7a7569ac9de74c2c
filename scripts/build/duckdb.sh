#!/usr/bin/env bash
# Installs DuckDB's program as .build/duckdb/duckdb, where `suanpan oversight` finds it. Debian 12 has no package, so it
# comes from the makers' package on PyPI, in the version that the image has.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=$(grep -oP 'duckdb-cli==\K\S+' cluster/Dockerfile)
[[ $(.build/duckdb/duckdb -version 2>/dev/null) != "v$version "* ]] || exit 0
scripts/build/prerequisites.sh python3:python3
python3 -c 'import ensurepip' 2>/dev/null || scripts/build/prerequisites.sh /nonexistent:python3-venv
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work"
"$work/bin/pip" install --quiet --disable-pip-version-check --target "$work/package" "duckdb-cli==$version" >&2
install -D "$work/package/duckdb_cli/duckdb" .build/duckdb/duckdb
