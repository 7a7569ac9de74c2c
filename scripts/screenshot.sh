#!/usr/bin/env bash
# Takes the README's picture of the console: a cluster under load, after a settlement, the outage of a bank, and the
# kill of a node.
# Usage: scripts/screenshot.sh FILE [--dark] [--width 1400] [--rate 10000]. A relative path begins in the repository's
# directory, as in docs/images/console.png, which is the README's picture.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || { echo "screenshot: name a file for the picture, as in docs/images/console.png" >&2; exit 1; }
scripts/prerequisites.sh pngquant:pngquant /usr/share/fonts/opentype/inter:fonts-inter
exec scripts/with-console.sh scripts/browser.py --picture "$@"
