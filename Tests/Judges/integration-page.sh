#!/usr/bin/env bash
# Follows docs/test-your-integration.md as a reader would: saves each block that follows "Save this as `NAME`", and runs
# the `sh` blocks and the CI job's steps of one line. With SUANPAN_BINARY, the script uses that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh curl:curl
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
python=$(scripts/build/python.sh)
root=$PWD
work=$(mktemp -d)
mkdir "$work/bin"
ln -s "$(realpath "${SUANPAN_BINARY:-.build/release/suanpan}")" "$work/bin/suanpan"
export PATH=$work/bin:$python:$PATH SUANPAN_DIR=$work/.suanpan XDG_STATE_HOME=$work/state no_proxy=localhost
trap 'suanpan cluster down >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
cd "$work"
ln -s "$root" suanpan

awk '
    /^```$/ { file = "" }
    file { print >file }
    /^ +- run: / { print substr($0, index($0, ":") + 2) >"page.sh" }
    match($0, /Save this as `[^`]+/) { name = substr($0, RSTART + 14, RLENGTH - 14) }
    /^```./ { file = $0 == "```sh" ? "page.sh" : name; name = "" }
' suanpan/docs/test-your-integration.md
bash -euxo pipefail page.sh
grep -q 'failures="0"' payments.xml
grep -q 'name="program: order paid twice"' chaos.xml
echo "The commands of the page work."
