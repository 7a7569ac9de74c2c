#!/usr/bin/env bash
# Calls SwiftPM. Every script builds through this one, because a build with other flags would compile everything again.
#
#   swift.sh build OPTIONS...         builds, as in `swift.sh build --product suanpan`
#   swift.sh test TARGETS OPTIONS...  builds only these test targets (Ledger,Wire) and what they import, and runs them;
#                                     the options are those of scripts/check/run-tests.py
#
# An option before the command chooses the kind of build. Each kind has a folder of its own.
#
#   none     .build/release       optimises all but the cold libraries of Package.swift and of quick-swiftc.sh
#   --debug  .build/check/debug   optimises nothing, and compiles only the files that an edit affects
#   --full   .build/full/release  optimises everything, and has debug information: for `make release` and for profiles
#   --fuzz   .build/fuzz/release  has libFuzzer. It is optimised, but unsafe buffers check their bounds
#   --asan   .build/asan/release  has AddressSanitizer. It is optimised, or the random histories would take too long
#   --tsan   .build/tsan/debug    has ThreadSanitizer
set -euo pipefail
cd "$(dirname "$0")/../.."
fail() { echo "$*" | fold --spaces >&2; exit 64; }

case ${1:-} in
    --debug) SUANPAN_BUILD=debug scratch=.build/check configuration=debug information=none && shift ;;
    --full) SUANPAN_BUILD=full scratch=.build/full configuration=release information=dwarf && shift ;;
    --fuzz) SUANPAN_BUILD=fuzz scratch=.build/fuzz configuration=release information=none && shift ;;
    --asan) SUANPAN_BUILD=asan scratch=.build/asan configuration=release information=dwarf && shift ;;
    --tsan) SUANPAN_BUILD=tsan scratch=.build/tsan configuration=debug information=dwarf && shift ;;
    *) SUANPAN_BUILD=quick scratch=.build configuration=release information=none ;;
esac
# Sources without a repository of their own have no commit, unless the caller names it in SUANPAN_COMMIT.
if [ -e .git ] && commit=$(git rev-parse --short=12 HEAD 2>/dev/null); then
    changes=$(git --no-optional-locks status --porcelain --untracked-files=normal)
    SUANPAN_COMMIT=$commit${changes:+-modified}
fi
# For Package.swift.
export SUANPAN_BUILD SUANPAN_COMMIT

# Runs `swift build` for the chosen kind of build. The arguments are further options.
build() {
    # The scripts know the folders and products of this build system. It is no longer the default in Swift 6.4.
    local backtracer=.build/toolchain/lib/../libexec/swift/linux/swift-backtrace
    local command=(swift build --build-system native --scratch-path "$scratch" --configuration "$configuration")
    case $SUANPAN_BUILD in
        quick)
            # The stand-in depends on how SwiftPM calls the compiler, and the static runtime on the toolchain's
            # libraries. So only the tested versions of Swift get them. Whoever has set SWIFT_EXEC keeps that compiler.
            if [[ -z ${SWIFT_EXEC:-} && $(swift --version 2>/dev/null) =~ Swift\ version\ 6\.[23][.\ ] ]]; then
                install_quick_compiler
                command=(env "SWIFT_EXEC=$PWD/.build/toolchain/bin/swiftc" SUANPAN_STATIC_RUNTIME=1 "${command[@]}")
            fi
            ;;
        asan)
            # The sanitizer cannot see a view that overruns inside its allocation, so unsafe buffers check their bounds
            # as in a debug build. The default linker would print 150 warnings about the sanitizer's symbols.
            command+=(--sanitize address -Xswiftc -assert-config -Xswiftc Debug -Xswiftc -use-ld=lld)
            ;;
        # The fuzzer calls decoders that are internal to their modules.
        fuzz) command+=(--sanitize fuzzer -Xswiftc -assert-config -Xswiftc Debug -Xswiftc -enable-testing) ;;
        tsan) command+=(--sanitize thread) ;;
    esac
    "${command[@]}" -debug-info-format "$information" "$@"
    # A static runtime prints the backtrace of a crash only if it finds this tool beside the program.
    if [[ $SUANPAN_BUILD == quick && -e $backtracer && -d .build/release ]]; then
        ln -sf "$(realpath "$backtracer")" .build/release/
    fi
}

# SwiftPM looks for the toolchain's libraries in ../lib, from the compiler's real path. So the script that stands in
# for the compiler is copied into a folder with that layout.
install_quick_compiler() {
    local libraries
    libraries=$(swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/swift".*|\1|p')
    install --compare -D scripts/build/quick-swiftc.sh .build/toolchain/bin/swiftc
    ln -sfn "$libraries" .build/toolchain/lib
}

# Provides the programs that a test target runs.
prepare() {
    case $1 in
        Codes) scripts/build/prerequisites.sh zbarimg:zbar-tools ;;
        Gateway | ISO20022 | Settlement) scripts/build/prerequisites.sh xmllint:libxml2-utils ;;
        Oversight) scripts/build/duckdb.sh ;;
        Simulation)
            build --product simulator
            export SUANPAN_SIMULATOR=$PWD/$scratch/$configuration/simulator
            ;;
        Cluster)
            scripts/build/prerequisites.sh ip:iproute2 unshare:util-linux perl:perl curl:curl tmux:tmux \
                xmllint:libxml2-utils zbarimg:zbar-tools pkill:procps
            scripts/build/duckdb.sh
            scripts/build/python.sh >/dev/null
            # Unoptimised nodes would not carry the load of the tests.
            for program in suanpan example-bank example-payer; do
                scripts/build/swift.sh build --product "$program"
            done
            export SUANPAN_BINARY=$PWD/.build/release/suanpan
            ;;
    esac
}

case ${1:-} in
    build)
        scripts/build/prerequisites.sh
        build "${@:2}"
        ;;
    test)
        export SUANPAN_TESTS=${2:-}
        known=$(basename --suffix Tests Tests/*Tests | xargs)
        [ -n "${SUANPAN_TESTS//,/}" ] || fail "name a test target, as in 'make check T=Ledger'. There are: $known"
        for target in ${SUANPAN_TESTS//,/ }; do
            [ -d "Tests/${target}Tests" ] || fail "there is no test target '$target'. Choose from: $known"
        done
        scripts/build/prerequisites.sh python3:python3
        for target in ${SUANPAN_TESTS//,/ }; do prepare "$target"; done
        build --product suanpanPackageTests
        # The clusters of the tests do not belong in the list that `suanpan cluster list` shows.
        export XDG_STATE_HOME=$PWD/.build/state
        exec scripts/check/run-tests.py "$scratch/$configuration/suanpanPackageTests.xctest" "${@:3}"
        ;;
    *) fail "usage: $0 [--debug | --full | --asan | --tsan] build OPTIONS... | test TARGETS OPTIONS..." ;;
esac
