#!/usr/bin/env bash
# Builds the program as .build/release/suanpan. scripts/build/swift.sh describes the kinds of builds.
#
# On a terminal, one line shows the progress. Elsewhere, as in `make build | cat`, every line of SwiftPM is printed.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Reads SwiftPM's output. Each report of a step replaces the last one. All other lines, such as errors, stay.
show_progress() {
    local activity='Planning the build' line='' piece code
    local step='^\[[0-9]+/[0-9]+\] ([^ ]+( [^ ]+)?)'
    local download='^(Fetch|Updat|Comput)(ing|ed) |^(Creating w|W)orking copy '
    local routine='^(Building for |Build of product .* complete|$)'
    # SwiftPM warns of a stray page in another package, which the user cannot mend.
    routine+='|^warning: .swift-.* which are unhandled|^ +/.*/checkouts/.*\.md$'
    local erase=$'\r\e[K' no_wrap=$'\e[?7l' wrap=$'\e[?7h'
    while true; do
        printf '%s%d:%02d  %s' "$erase$no_wrap" $((SECONDS / 60)) $((SECONDS % 60)) "$activity$wrap"
        # The time limit keeps the clock going. When it expires, the code is above 128, and a line may be incomplete.
        code=0
        IFS= read -r -t 1 piece || code=$?
        line+=$piece
        if ((code > 128)); then continue; fi
        if [[ $line =~ $step ]]; then
            activity=${BASH_REMATCH[0]}
        elif [[ $line =~ $download ]]; then
            activity='Fetching packages'
        elif ! [[ $line =~ $routine ]]; then
            printf '%s\n' "$erase$line"
        fi
        line=
        if ((code > 0)); then break; fi
    done
    printf '%s' "$erase"
}

if [ ! -e .build/release/suanpan ]; then
    printf '\n%(%T)T  %s\n' -1 "Building Suanpan. The first time takes 10 to 20 minutes on two cores." >&2
fi
if [ ! -t 1 ] || [ "${TERM:-dumb}" = dumb ]; then exec scripts/build/swift.sh build --product suanpan; fi
scripts/build/swift.sh build --product suanpan 2>&1 | show_progress
