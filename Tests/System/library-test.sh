#!/usr/bin/env bash
# Uses the client library from another package, Tests/Consumer, by a git URL and a version, and with none of our build
# flags. SwiftPM loads all targets of that package and of Hummingbird, and refuses them if two have the same name. The
# package also builds the Swift examples of 0.1.0, which then pay on a cluster. With SUANPAN_BINARY, that program runs
# the cluster, and the script builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export SUANPAN_URL=file://$work/suanpan.git SUANPAN_VERSION
SUANPAN_VERSION=$(<VERSION)

# A repository whose release is the sources as they are now, whether committed or not.
snapshot() { git --git-dir "$work/suanpan.git" --work-tree . -c user.name=test -c user.email=test@example.com "$@"; }
git init --quiet --bare "$work/suanpan.git"
snapshot add --all
snapshot commit --quiet --no-gpg-sign --no-verify --message "Release $SUANPAN_VERSION"
snapshot tag --no-sign "v$SUANPAN_VERSION"

cp -r Tests/Consumer "$work/bank"
cp -r Tests/Compatibility/0.1.0/examples/{Bank,Payer} "$work/bank/Sources"
# SwiftPM remembers the commit of each version, and would refuse the tag of the next run.
options=(--build-system native --package-path "$work/bank" --cache-path "$work/cache" --security-path "$work/security")
swift run "${options[@]}" Client
for example in Bank Payer; do swift build "${options[@]}" --product $example; done
SUANPAN_SWIFT_EXAMPLES=$work/bank/.build/debug Tests/System/compatibility-test.sh Tests/Compatibility/swift_examples.py
