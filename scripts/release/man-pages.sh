#!/usr/bin/env bash
# Writes a man page for each command, such as suanpan.cluster.up.1, from the program's help. It uses help2man, because
# the generator of ArgumentParser omits the options' defaults, and runs the examples together.
# Usage: man-pages.sh PROGRAM FOLDER
set -euo pipefail
program=$1
folder=$2
"$(dirname "$0")/../build/prerequisites.sh" help2man:help2man jq:jq
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
version=$("$program" --version | cut -d ' ' -f 2)
# help2man writes only the month and the year, which mandoc does not accept as a date.
date=$(date --utc --date "@${SOURCE_DATE_EPOCH:-$EPOCHSECONDS}" +%F)
mkdir -p "$folder"

# Prints a line for each command: its page, its summary, and the pages of its parent and its subcommands.
commands() {
    "$program" --experimental-dump-help | jq --raw-output '
        def children: .subcommands[]? | select(.shouldDisplay and .commandName != "help");
        def words: .superCommands + [.commandName];
        .command | recurse(children)
        | [.superCommands // empty, (children | words) | join(".") + "(1)"] as $related
        | [(words | join(".")), .abstract, ($related | join(", "))] | @tsv'
}

commands | while IFS=$'\t' read -r page summary related; do
    IFS=. read -ra words <<<"$page"
    COLUMNS=10000 "$program" "${words[@]:1}" --help >"$work/help"
    # help2man expects the usage first, headings as *Heading*, a prompt before each example, and two spaces before
    # the description of an option, which starts in column 27.
    {
        sed -n 's/^USAGE:/Usage:/p' "$work/help"
        sed -E -e '/^USAGE:|^  See .suanpan help/d; s/^OVERVIEW: //' \
            -e '/^Examples?:$/,/^$/ { s/^Example:/Examples:/; s/^  ([^ ])/  $ \1/ }' \
            -e '/^[A-Z ]+:$/,$ s/^(  .{23}) ([^ <-])/\1  \2/' \
            -e 's/^([A-Z ]+):$/*\1*/' "$work/help"
    } >"$work/text"
    printf '[NAME]\n%s \\- %s\n[SEE ALSO]\n.ad l\n.nh\n%s\n' "$page" "${summary%.}" "$related" >"$work/sections"
    LC_ALL=C.UTF-8 help2man --no-info --locale C.UTF-8 --include "$work/sections" --source "Suanpan $version" \
        --version-string "$version" --help-option "$work/text" cat \
        | sed -E "/^\.TH/ s/\"\w+ [0-9]{4}\"/$date/" >"$folder/$page.1"
done
