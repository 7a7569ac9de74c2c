#!/usr/bin/env bash
# Makes an archive that installs Suanpan on a Debian without Swift: .build/suanpan-VERSION-linux-ARCH.tar.gz. Its files
# have their places below /usr/local. Fails if Debian 12 could not run the program.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh strip:binutils
fail() { echo "release: $*" >&2; exit 1; }

build=.build/full
scripts/swift.sh --full build --product suanpan --static-swift-stdlib

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
version=$("$build/release/suanpan" --version)
name=suanpan-$version-linux-$(uname -m)
suanpan=$work/$name/bin/suanpan
share=$work/$name/share
manual=$share/doc/suanpan
units=$work/$name/lib/systemd/system
mkdir -p "$work/$name/bin" "$share/bash-completion/completions" "$share/zsh/site-functions" "$manual/licences" "$units"
strip --strip-debug -o "$suanpan" "$build/release/suanpan"

# Debian 12 always has the first libraries. INSTALL.md names the packages of the others. Only what the program itself
# needs counts: the packages bring what they need.
known='ld-linux.*|lib(c|m)\.so\.6|libstdc\+\+\.so\.6|libgcc_s\.so\.1'
known+='|lib(ssl|crypto)\.so\.3|libxml2\.so\.2|libqrencode\.so\.4|libsqlite3\.so\.0|libpq\.so\.5|libjansson\.so\.4'
others=$(readelf --dynamic "$suanpan" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' | grep -vxE "$known" || true)
[ -z "$others" ] || fail "the instructions do not install these libraries:" $others
# A newer system has newer functions in the same libraries. The program must not need them.
for newest in GLIBC_2.36 GLIBCXX_3.4.30; do
    used=$(readelf --version-info --wide "$suanpan" | grep -o "${newest%_*}_[0-9.]*" || true)
    last=$(printf '%s\n' "$used" "$newest" | sort --version-sort | tail -n 1)
    [ "$last" = "$newest" ] || fail "the program needs $last, and Debian 12 has $newest. Build it on Debian 12"
done

"$suanpan" --generate-completion-script bash >"$share/bash-completion/completions/suanpan"
"$suanpan" --generate-completion-script zsh >"$share/zsh/site-functions/_suanpan"

cp cluster/systemd/*.service "$units"

# The program contains the packages and Swift's own libraries.
toolchain=$(swift -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p')
cp "$toolchain/share/swift/LICENSE.txt" "$manual/licences/swift.txt"
(cd "$build/checkouts" \
    && find . -type f \( -name 'LICENSE*' -o -name 'NOTICE*' \) -exec cp --parents {} "$manual/licences" \;)

cp -r docs/. cluster/Dockerfile cluster/helm "$manual"
cat >"$manual/INSTALL.md" <<END
# Suanpan $version

Install it as root, on Debian 12 or newer:

    apt-get install libssl3 libxml2 libqrencode4 libsqlite3-0 libpq5 libjansson4
    tar -xzf $name.tar.gz -C /usr/local --strip-components=1

\`suanpan cluster up\` starts a cluster on this machine. \`suanpan --help\` lists all commands.
[Deployment](operating/deployment.md) explains how to run nodes on several machines.
The licences of all parts are in \`licences\`.
END

# Only files and no directories, so that tar does not change the directories of /usr/local.
(cd "$work" && find "$name" -type f | sort) \
    | tar --create --gzip --file ".build/$name.tar.gz" --directory "$work" --owner=0 --group=0 --files-from=-
echo ".build/$name.tar.gz"
