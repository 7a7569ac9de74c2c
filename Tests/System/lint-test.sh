#!/usr/bin/env bash
# Plants scripts in a folder without git, and checks which of them scripts/check/lint-scripts.sh refuses.
set -euo pipefail
cd "$(dirname "$0")/../.."
fail() { echo "lint test: $*" >&2; exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree

plant() { install -D /dev/stdin "$tree/$1" <<<"$2"; }
lint() { scripts/check/lint-scripts.sh "$@" "$tree" >"$work/output" 2>&1; }

# Usage: expect_refusal PATH TEXT FINDING
expect_refusal() {
    rm -rf "$tree"
    plant "$1" "$2"
    if lint; then fail "$1 passes"; fi
    for text in "$1" "$3"; do
        grep -qF "$text" "$work/output" || fail "the output for $1 lacks '$text': $(<"$work/output")"
    done
}

untyped=$'def double(number):\n    return 2 * number'
unquoted=$'#!/bin/sh\nls $1'
expect_refusal scripts/untyped.py "$untyped" no-untyped-def
expect_refusal scripts/untyped $'#!/usr/bin/env python3\n'"$untyped" no-untyped-def
expect_refusal Tests/unused.py 'import os' F401
expect_refusal Tests/unquoted.sh "$unquoted" SC2086
expect_refusal '.ci/no extension' "$unquoted" SC2086
expect_refusal Tests/unformatted.py 'print( 1 )' reformat

lint --fix || fail "--fix fails: $(<"$work/output")"
plant Tests/untyped.py "$untyped"
plant scripts/typed.py $'def double(number: int) -> int:\n    return 2 * number'
plant scripts/check/run-tests.py 'import os'
plant .gitignore ignored/
plant ignored/unquoted.sh "$unquoted"
lint || fail "formatted, typed, exempt and ignored files must pass: $(<"$work/output")"
grep -qF '3 by ruff, 1 by mypy, 0 by shellcheck' "$work/output" || fail "other files are checked: $(<"$work/output")"
echo "The lint refuses each planted mistake."
