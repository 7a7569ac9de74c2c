#!/usr/bin/env bash
# Builds the documentation as a static site in .build/site. MkDocs renders the pages, and DocC the reference of the
# client library, from the modules of the ordinary build. A broken link, or a page without a place in the navigation of
# scripts/docs/mkdocs.yml, is an error.
#
# DocC needs to know where the site is served. If that is not the root of a host, set SITE_PATH, such as /suanpan.
set -euo pipefail
cd "$(dirname "$0")/../.."
python=$(scripts/build/python.sh)
prefix=${SITE_PATH:-}
prefix=${prefix%/}

SWIFT_REFERENCE=$prefix/swift/documentation/suanpanclient/ NO_MKDOCS_2_WARNING=1 PYTHONDONTWRITEBYTECODE=1 \
    "$python/mkdocs" build --config-file scripts/docs/mkdocs.yml

# `swift package dump-symbol-graph` would compile the whole package again.
scripts/build/build.sh
symbols=.build/docc/symbols
mkdir -p $symbols
c_modules=()
for map in .build/release/*.build/module.modulemap Sources/Support/*/module.modulemap \
    .build/checkouts/swift-{nio,atomics}/Sources/*/include/module.modulemap; do
    c_modules+=(-Xcc "-fmodule-map-file=$PWD/$map")
done
swift symbolgraph-extract -module-name SuanpanClient -target "$(uname -m)-unknown-linux-gnu" \
    -I .build/release/Modules "${c_modules[@]}" -module-cache-path .build/docc/cache -skip-synthesized-members \
    -experimental-allowed-reexported-modules=SuanpanClearingModel,SuanpanClientCore,SuanpanWire -output-dir $symbols
# Some comments name symbols that are not public. DocC would warn of each, and shows them as code without a link.
docc convert Sources/Client/SuanpanClient/SuanpanClient.docc --additional-symbol-graph-dir $symbols \
    --diagnostic-level error --hosting-base-path "$prefix/swift" --output-path .build/site/swift
# DocC's pages request this optional file.
echo '{}' >.build/site/swift/theme-settings.json

echo "The site is in .build/site. To read it at http://127.0.0.1:8000, run:"
echo "    python3 -m http.server --bind 127.0.0.1 --directory .build/site"
