#!/usr/bin/env bash
# Runs the simulator with a special build, about three times as fast as `make sim`. This build is made for the processor
# of this machine and for a single thread. It leaves out Swift's checks of exclusive access, which `make sim` and the
# tests keep. It also uses a profile: ten simulated clusters show the compiler which code runs most.
# The first run makes this profile, and needs another build for it. `make clean` deletes the profile.
# Passes all arguments to the simulator.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh
profile=$PWD/.build/soak/worlds.profdata

# Usage: build DIRECTORY MORE_OPTIONS...
build() {
    scripts/build/swift.sh build --product simulator --scratch-path "$1" --static-swift-stdlib \
        -Xcc -march=native -Xswiftc -enforce-exclusivity=unchecked -Xswiftc -cross-module-optimization \
        -Xswiftc -use-ld=lld -Xswiftc -Xfrontend -Xswiftc -assume-single-threaded "${@:2}"
}

take_profile() {
    local toolchain runtime worlds
    toolchain=$(swift -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p')
    runtime=$("$toolchain/bin/clang" -print-resource-dir)/lib/linux/libclang_rt.profile-$(uname -m).a
    [ -f "$runtime" ] || { echo "soak: no $runtime; is $toolchain a whole toolchain?" >&2; exit 1; }
    # Delete the old builds. Otherwise the compiler would use old object files that were made without a profile.
    rm -rf .build/soak .build/profiling
    build .build/profiling -Xswiftc -Xfrontend -Xswiftc -ir-profile-generate \
        -Xlinker "$runtime" -Xlinker -u__llvm_profile_runtime
    echo "Ten worlds for the profile."
    # With %m, all processes write to the same file, one after the other, and their counts are added up.
    export LLVM_PROFILE_FILE=$PWD/.build/profiling/%m.profraw
    for worlds in '--count 2 --standard' '--count 8'; do
        # No quotes around $worlds, because it contains several arguments.
        .build/profiling/release/simulator $worlds >.build/profiling/report \
            || { cat .build/profiling/report >&2; exit 1; }
    done
    unset LLVM_PROFILE_FILE
    mkdir .build/soak
    "$toolchain/bin/llvm-profdata" merge .build/profiling/*.profraw --output "$profile.part"
    mv "$profile.part" "$profile"
    rm -rf .build/profiling
}

more=(--experimental-lto-mode full)
# Swift 6.2 does not support profiles yet. Without one, the simulation takes a quarter longer.
if [[ $(swiftc -frontend -help-hidden) == *-ir-profile-use* ]]; then
    if [ ! -f "$profile" ]; then take_profile; fi
    more+=(-Xswiftc -Xfrontend -Xswiftc "-ir-profile-use=$profile")
fi
build .build/soak "${more[@]}"
exec .build/soak/release/simulator --workers "$(nproc)" "$@"
