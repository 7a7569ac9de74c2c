#!/usr/bin/env bash
# Uses the client library from another package, Tests/Consumer, with none of our build flags. SwiftPM loads all targets
# of that package and of Hummingbird, and refuses them if two have the same name.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh
exec swift run --build-system native --package-path Tests/Consumer --scratch-path "$PWD/.build/consumer" Client
