#!/usr/bin/env bash
# Installs the program, its Swift runtime, man pages and completions in $DESTDIR$PREFIX. They need neither the checkout
# nor the toolchain afterwards. With SUANPAN_BINARY, the script installs that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
fail() { echo "suanpan: $*" >&2; exit 1; }
prefix=${PREFIX:-/usr/local}
[[ $prefix == /* ]] || fail "PREFIX is '$prefix': give an absolute path, as in PREFIX=\"\$HOME/.local\""
target=${DESTDIR:-}$prefix
{ mkdir -p "$target/bin" && [ -w "$target/bin" ]; } \
    || fail "$target cannot be written: install as root, or with PREFIX=\"\$HOME/.local\""
scripts/build/prerequisites.sh patchelf:patchelf help2man:help2man jq:jq
[ -n "${SUANPAN_BINARY:-}" ] || scripts/build/build.sh
program=${SUANPAN_BINARY:-.build/release/suanpan}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree

# On Linux, a program runs only with the Swift runtime of its compiler's version. Where that is not linked in, a copy
# of it lets the program outlast an update of the toolchain.
install -D "$program" "$tree/bin/suanpan"
ldd "$program" >"$work/libraries"
if grep 'not found' "$work/libraries" >&2; then fail "$program lacks these libraries: build it again"; fi
sed -n 's|.* => \(.*/lib/swift/linux/.*\) (0x.*|\1|p' "$work/libraries" | while IFS= read -r library; do
    install -D -m 644 -t "$tree/lib/suanpan" "$library"
done
patchelf --set-rpath "\$ORIGIN/../lib/suanpan" "$tree/bin/suanpan"
scripts/release/help-files.sh "$program" "$tree/share"

# `install` replaces a file instead of writing into it, so a running node keeps its program. It leaves the modes of
# existing folders alone.
find "$tree" -type f -printf '%P\n' | while IFS= read -r file; do
    if [[ $file == bin/* ]]; then mode=755; else mode=644; fi
    install -D -m $mode "$tree/$file" "$target/$file"
done
identity=$("$target/bin/suanpan" --version)
echo "Installed $identity as $target/bin/suanpan"
