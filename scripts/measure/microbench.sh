#!/usr/bin/env bash
# Counts what a payment costs in each step of its path, and on the whole path: instructions with Valgrind's callgrind,
# and the bytes of memcpy and memmove with its DHAT. Compares the numbers with the budgets in
# scripts/measure/microbench.txt. The numbers differ by only one or two per cent between two runs; times would differ
# much more.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh valgrind:valgrind
scripts/build/swift.sh build --product microbench
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Runs Valgrind with these arguments, and prints the number that follows the label $1 in its summary.
count() {
    local number
    valgrind "${@:2}" >"$work/out" 2>&1 || { cat "$work/out" >&2; exit 1; }
    number=$(tr -d , <"$work/out" | sed -n "s/.* $1 *\([0-9]*\).*/\1/p")
    [ "${number:-0}" -gt 0 ] || { echo "microbench: Valgrind counted nothing for ${*: -1}" >&2; exit 1; }
    echo "$number"
}

copied_bytes() { count Total: --tool=dhat --mode=copy --num-callers=1 --dhat-out-file=/dev/null "$program" "$@"; }

# Prints a number and its budget.
compare() {
    printf ' %13d %7d' "$1" "$2"
    [ "$1" -le "$2" ] || over+=" $name"
}

program=.build/release/microbench
over=
printf '%-14s %13s %7s %13s %7s\n' 'for a payment' instructions budget 'copied bytes' budget
while read -r name instruction_budget byte_budget; do
    case $name in '' | '#'*) continue ;; esac
    instructions=$(count 'Collected :' --tool=callgrind --callgrind-out-file=/dev/null \
        --toggle-collect='$s17SuanpanMicrobench8measuredyyyyXEF' "$program" "$name")
    payments=$(awk '/ payments / { print $2 }' "$work/out")
    printf '%-14s' "$name"
    compare $((instructions / payments)) "$instruction_budget"
    if [ -n "$byte_budget" ]; then
        # DHAT counts the whole process.
        all=$(copied_bytes "$name")
        prepared=$(copied_bytes --prepare "$name")
        [ "$all" -gt "$prepared" ] || { echo "microbench: no copy was counted for $name" >&2; exit 1; }
        compare $(((all - prepared) / payments)) "$byte_budget"
    fi
    echo
done <scripts/measure/microbench.txt
[ -z "$over" ] || { echo "microbench: over the budget of scripts/measure/microbench.txt:$over" >&2; exit 1; }
