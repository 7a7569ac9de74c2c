#!/usr/bin/env bash
# Runs ruff and shellcheck on each Python or shell file that is not in unlinted-scripts.txt, and `mypy --strict` on
# those Python files that are outside Tests.
#
#   lint-scripts.sh [FOLDER]        checks the repository, or another folder with its layout
#   lint-scripts.sh --fix [FOLDER]  sorts the imports of the same Python files, and formats them
set -euo pipefail
root=$(realpath "$(dirname "$0")/../..")
mode=check
if [ "${1:-}" = --fix ]; then mode=fix && shift; fi
"$root/scripts/build/prerequisites.sh" shellcheck:shellcheck
tools=$("$root/scripts/build/python.sh")
cd "${1:-$root}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# To an empty repository all files are new. So git applies .gitignore, and needs no history of the sources.
git init --quiet --bare "$work/git"
git --git-dir "$work/git" --work-tree . ls-files -z --others --exclude-per-directory .gitignore >"$work/files"

declare -A is_exempt
while IFS= read -r file; do is_exempt[$file]=1; done <"$root/scripts/check/unlinted-scripts.txt"

python=() typed=() shell=()
while IFS= read -r -d '' file; do
    if [[ ${is_exempt[$file]:-} || ! -f $file ]]; then continue; fi
    # `read` fails on a file without a line break, but still sets the variable.
    LC_ALL=C read -r -n 200 first_line <"$file" || true
    if [[ $file == *.py || $file == *.pyi || $first_line =~ ^#!.*[/\ ]python[0-9.]*(\ |$) ]]; then
        python+=("./$file")
        [[ $file == Tests/* ]] || typed+=("./$file")
    elif [[ $file == *.sh || $file == *.bash || $first_line =~ ^#!.*[/\ ](ba|da|k)?sh(\ |$) ]]; then
        shell+=("./$file")
    fi
done <"$work/files"

ruff() { "$tools/ruff" "$1" --quiet --config "$root/ruff.toml" "${@:2}" "${python[@]}"; }

if [ $mode = fix ]; then
    if ((${#python[@]})); then ruff check --select I --fix && ruff format; fi
    exit
fi

status=0
if ((${#python[@]})); then
    ruff check || status=1
    ruff format --check || status=1
fi
# Each script is a program of its own, and mypy refuses two of one name in a run. It reads the exempt files that a
# script imports, but does not judge them. A lasting cache would report errors under the name of an earlier script.
for file in "${typed[@]}"; do
    "$tools/mypy" --strict --follow-imports silent --no-error-summary --cache-dir "$work/mypy" "$file" || status=1
done
if ((${#shell[@]})); then shellcheck --external-sources --source-path SCRIPTDIR "${shell[@]}" || status=1; fi
echo "scripts checked: ${#python[@]} by ruff, ${#typed[@]} by mypy, ${#shell[@]} by shellcheck"
exit $status
