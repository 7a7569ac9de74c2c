#!/usr/bin/env bash
# Prints the folder with the programs of a Python environment that has scripts/build/requirements.txt. Makes it if
# necessary.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh python3:python3
python3 -c 'import ensurepip' 2>/dev/null || scripts/build/prerequisites.sh /nonexistent:python3-venv
environment=$PWD/.build/python
if ! cmp -s scripts/build/requirements.txt "$environment/requirements.txt"; then
    python3 -m venv "$environment"
    "$environment/bin/pip" install --quiet --disable-pip-version-check -r scripts/build/requirements.txt >&2
    cp scripts/build/requirements.txt "$environment"
fi
echo "$environment/bin"
