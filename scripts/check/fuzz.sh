#!/usr/bin/env bash
# Lets libFuzzer attack the parsers of bytes from outside, with the targets of Tests/Fuzzer.
#
#   fuzz.sh [SECONDS [TARGET...]]   each target for so long; by default all, for 20 s each
#
# What a run has learnt stays in .build/fuzz/corpus. An input that fails belongs in Tests/Fuzzer/Seeds.
set -euo pipefail
cd "$(dirname "$0")/../.."
seconds=${1:-20} work=.build/fuzz targets=("${@:2}")
[[ $seconds =~ ^[1-9][0-9]*$ ]] || { echo "usage: $0 [SECONDS [TARGET...]]" >&2; exit 64; }
[ $# -gt 1 ] || targets=(json xml csv qr iso8583 frames participant peer log)
scripts/build/prerequisites.sh python3:python3
scripts/build/swift.sh --fuzz build --product SuanpanFuzzer

mkdir -p "$work"/corpus/{frames,participant,peer,log}
cp -r Tests/Fuzzer/Seeds/. "$work/corpus"
# The examples of the protocol's reference are the seeds of the frames.
python3 - "$work/corpus/frames" <<'END'
import pathlib, re, sys
page = pathlib.Path("docs/reference/protocol.md").read_text()
for name, digits in re.findall(r"```hex (\w+)\n((?:[0-9a-f]{2}\s)*)", page):
    pathlib.Path(sys.argv[1], name).write_bytes(bytes.fromhex(digits))
END

code=0
for target in "${targets[@]}"; do
    log=$work/$target.log
    export SUANPAN_FUZZ=$target SUANPAN_CORPUS=$work/corpus/$target
    # Write batches and checkpoints are whole blocks of 4 KiB.
    case $target in peer | log) length=16384 ;; participant) length=4096 ;; *) length=2048 ;; esac
    if "$work/release/SuanpanFuzzer" "$SUANPAN_CORPUS" -max_total_time="$seconds" -timeout=20 -max_len=$length \
        -artifact_prefix="$work/$target-" >"$log" 2>&1; then
        awk -v name="$target" '/DONE/ { printf "%-12s %9d inputs, %5d edges\n", name, substr($1, 2), $4 }' "$log"
    else
        echo "$target has failed: see $log" >&2
        grep -a 'Fatal error\|failed\|ERROR\|Test unit written' "$log" >&2 || true
        code=1
    fi
done
exit $code
