#!/usr/bin/env bash
# Writes a program's man pages and shell completions into a new folder with the layout of /usr/local/share.
# Usage: help-files.sh PROGRAM FOLDER
set -euo pipefail
program=$1
share=$2

# Usage: add_completion SHELL PATH. A shell reads the file itself, so the file names no interpreter.
add_completion() {
    "$program" --generate-completion-script "$1" | sed '1{/^#!/d}' | install -D -m 644 /dev/stdin "$share/$2"
}

add_completion bash bash-completion/completions/suanpan
add_completion zsh zsh/site-functions/_suanpan
add_completion fish fish/vendor_completions.d/suanpan.fish
"$(dirname "$0")/man-pages.sh" "$program" "$share/man/man1"
gzip --best --no-name "$share"/man/man1/*
