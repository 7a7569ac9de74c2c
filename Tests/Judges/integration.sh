#!/usr/bin/env bash
# Runs the examples through the scenario `integration`, and copies with one classic bug each. The examples
# must pass, and each copy must fail for its bug alone. Reports and copies stay in .build/integration.
set -euo pipefail
cd "$(dirname "$0")/../.."
for product in suanpan example-bank example-payer; do scripts/swift.sh build --product $product; done
python=$(scripts/python.sh)/python
runs=.build/integration
rm -rf $runs
mkdir -p $runs

# Usage: check NAME MISTAKE PROGRAM... With an empty mistake, the run must be valid.
check() {
    local code=0 found
    .build/release/suanpan chaos run integration --out "$runs/$1" --junit "$runs/$1.xml" -- "${@:3}" \
        >"$runs/$1.log" 2>&1 || code=$?
    rm -rf "$runs/$1/cluster"
    found=$(sed -n 's/.* name="program: \([^"]*\)"><failure.*/\1/p' "$runs/$1.xml" || true)
    if [ "$found" != "$2" ] || ((code != (${#2} > 0))) || grep -q 'no journal\|ended before' "$runs/$1.xml" ||
        grep -q '^Traceback' "$runs/$1.log"; then
        cat "$runs/$1.log"
        echo "integration: $1: expected '$2', but got '$found' and exit code $code" >&2
        return 1
    fi
    echo "$1: ${2:-valid}"
}

# Usage: bug NAME MISTAKE EXAMPLE EDIT
bug() {
    sed "$4" "docs/examples/$3" >"$runs/$1.py"
    check "$1" "$2" "$python" "$runs/$1.py"
}

# Usage: shop NAME MISTAKE TILL
shop() { check "$1" "$2" "$python" Tests/Judges/shoppers.py .build/release/suanpan "$3" docs/examples/wallet.py; }

# A run mostly waits, so two go on at a time.
{
    bug new-id 'order paid twice' payer.py 's/pass  # The same request.*/id += "r"; believe(order=order, id=id)/'
    bug time-out 'believed failed, but paid' payer.py \
        's/pass  # The same request.*/return believe(order=order, id=id, outcome="rejected")/'
    # This copy backs off for long, and errs only after a real time-out. So the late response must wait for it.
    bug slow-new-id 'order paid twice' payer.py 's/time.sleep(1)/time.sleep(6)/
        s/print(f"{method} {path}.*/env["ERROR"] = type(error).__name__/
        s/pass  # The same request.*/if env.pop("ERROR", "") == "ReadTimeout": id += "r"; believe(order=order, id=id)/'
    bug repeated-events 'credit booked twice' bank.py 's/ledgerId PRIMARY KEY/ledgerId/'
    # This till takes its time-out for the end of the bill.
    sed '/\/closure/d' docs/examples/till.py >$runs/no-closure.py
    shop no-closure 'believed failed, but paid' $runs/no-closure.py
} &
bugs=$!
trap wait EXIT
for example in payer bank; do
    check "python-$example" '' "$python" "docs/examples/$example.py"
    check "swift-$example" '' ".build/release/example-$example"
done
shop till-and-wallet '' docs/examples/till.py
wait $bugs
