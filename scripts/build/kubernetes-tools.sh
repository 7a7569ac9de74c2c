#!/usr/bin/env bash
# Installs programs of conda-forge into .build/kubernetes/NAME, and prints the folder that has them.
# Usage: kubernetes-tools.sh NAME PACKAGE...
set -euo pipefail
cd "$(dirname "$0")/../.."
prefix=$PWD/.build/kubernetes/$1
if [ ! -e "$prefix/complete" ]; then
    command -v micromamba >/dev/null \
        || { echo "suanpan: ${*:2} come from conda-forge: install micromamba" >&2; exit 1; }
    rm -rf "$prefix"
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "${@:2}" >&2
    touch "$prefix/complete"
fi
echo "$prefix/bin"
