#!/usr/bin/env bash
# The compiler of the usual build. It is swiftc, but does not optimise those modules of other packages that no payment
# passes through. scripts/build/swift.sh names it in SWIFT_EXEC, because a manifest cannot set the flags of another
# package.
#
# SwiftPM does not see the flags that are added here. Run `make clean` after you have changed the list.
if [ "${1:-}" = -module-name ]; then
    case $2 in
        ArgumentParser* | AsyncAlgorithms | Mustache | NIOEmbedded | OrderedCollections | ServiceLifecycle \
            | Subprocess | SystemPackage | Yams)
            exec swiftc "$@" -Onone -no-emit-module-separately-wmo
            ;;
    esac
fi
exec swiftc "$@"
