#!/usr/bin/env bash
# Builds the program as .build/release/suanpan. scripts/swift.sh describes the kinds of builds.
set -euo pipefail
cd "$(dirname "$0")/.."
if [ ! -e .build/release/suanpan ]; then
    printf '\n%(%T)T  %s\n' -1 "Building the program. The first time takes 10 to 20 minutes on two cores." >&2
fi
exec scripts/swift.sh build --product suanpan
