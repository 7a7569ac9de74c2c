#!/usr/bin/env bash
# Checks what the build scripts do with a warning, with a Swift that we have not tested, and on another system.
set -euo pipefail
cd "$(dirname "$0")/../.."
fail() { echo "FAILED: $*" >&2; exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Usage: fake PROGRAM SCRIPT COMMAND... Runs the command with a script in place of a program.
fake() {
    install -D /dev/stdin "$work/$1/$1" <<<"#!/bin/sh"$'\n'"$2"
    PATH=$work/$1:$PATH "${@:3}"
}

# A package of one module, as SwiftPM builds it.
code=$work/package/Sources/SuanpanSample/Sample.swift
install -D /dev/stdin "$code" <<<'public func sample() { let unused = 1 }'
cat >"$work/package/Package.swift" <<'END'
// swift-tools-version: 6.2
import PackageDescription
let package = Package(name: "sample", targets: [.target(name: "SuanpanSample")])
END
build() { swift build --build-system native --package-path "$work/package" --configuration release >/dev/null; }
check() { scripts/check/check-warnings.py "$work/package/.build/release" >"$work/found" 2>&1; }
if check; then fail "the check of warnings passes without a build"; fi
# The second build compiles nothing, so it prints no warning.
build && build
if check; then fail "the check misses a warning"; fi
grep -q "Sample.swift:1:28: warning: .*'unused'" "$work/found" || fail "the warning is not named: $(<"$work/found")"
echo 'public func sample() {}' >"$code"
build
check || fail "a warning that was mended still counts: $(<"$work/found")"

# Usage: call_of VERSION. Prints the compiler and the arguments with which a build calls that version of Swift.
call_of() {
    fake swift "[ \$1 = --version ] && echo 'Swift version $1 (swift)' || echo \"compiler=\$SWIFT_EXEC \$*\"" \
        env -u SWIFT_EXEC scripts/build/swift.sh build
}
for version in 6.2 6.3.1; do
    [[ $(call_of $version) == compiler=/*'--build-system native'* ]] || fail "Swift $version lacks the stand-in"
done
for version in 6.4 6.3-dev 6.30 7.2; do
    [[ $(call_of $version) == 'compiler= '*'--build-system native'* ]] || fail "Swift $version gets the stand-in"
done

# The variables of a make that has started this script must not reach the next one.
unset MAKEFLAGS
for goal in '' demo 'check T=Ledger'; do
    # shellcheck disable=SC2086
    if fake uname 'echo Darwin' make $goal >"$work/said" 2>&1; then fail "'make $goal' succeeds on a Mac"; fi
    grep -m 1 . "$work/said" | grep -q 'runs only on Linux' || fail "a Mac is not told first: $(<"$work/said")"
    mapfile -t words < <(fake docker 'printf "%s\n" "$@"' sh -c "$(sed -n '/docker run/,/^$/p' "$work/said")")
    [[ ${words[-1]} == *"make ${goal:-demo}" ]] || fail "the command for a Mac does not make ${goal:-demo}"
done
# The editor's container has the same image, folder and volume, so that it shares the build.
python3 - "${words[@]}" <<'END' || fail "the dev container differs from the Makefile's command"
import json, sys
container = json.load(open(".devcontainer/devcontainer.json"))
volume, = container["mounts"]
assert {container["image"], container["workspaceFolder"], f"{volume['source']}:{volume['target']}"} <= set(sys.argv)
END
echo "passed: warnings, other versions of Swift, another system"
