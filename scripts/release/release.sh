#!/usr/bin/env bash
# Makes the files of a release in .build/dist, and prints the path of the archive. They install Suanpan on a Debian
# without Swift. Fails if Debian 12 could not run the program. Tests/System/release-test.sh tries the files.
#
#   release.sh           builds the program with all optimisations and the static Swift runtime
#   release.sh PROGRAM   packs a program that has already been built in that way
set -euo pipefail
program=${1:+$(realpath "$1")}
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh objcopy:binutils dpkg-shlibdeps:dpkg-dev zstd:zstd
fail() { echo "release: $*" >&2; exit 1; }

# After a failure, no older release must be left to pass for this one.
rm -rf .build/dist
if [ -z "$program" ]; then
    scripts/build/swift.sh --full build --product suanpan --static-swift-stdlib >&2
    program=.build/full/release/suanpan
fi
checkouts=.build/full/checkouts
[ -d $checkouts ] || fail "the licences of the packages are missing: there is no $checkouts"
version=$(<VERSION)
identity=$("$program" --version)
[[ $identity == "suanpan $version ("* ]] || fail "the file VERSION has $version, but the program says '$identity'"

# The dates in the archives and in the man pages are those of the commit.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH
umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
name=suanpan-$version-linux-$(uname -m)
symbols=suanpan-$version-debug-$(uname -m)
suanpan=$work/$name/bin/suanpan
share=$work/$name/share
manual=$share/doc/suanpan
dist=$work/dist

# A debugger finds the symbols in the folder .debug beside the program.
split_program() {
    local debug=$work/$symbols/bin/.debug/suanpan.debug
    mkdir -p "${suanpan%/*}" "${debug%/*}"
    objcopy --only-keep-debug "$program" "$debug"
    chmod 644 "$debug"
    objcopy --strip-all --remove-section .comment --add-gnu-debuglink "$debug" "$program" "$suanpan"
}

check_libraries() {
    local known others newest used last
    # Debian 12 always has the first libraries. INSTALL.md names the packages of the others. Only what the program
    # itself needs counts: the packages bring what they need.
    known='ld-linux.*|lib(c|m)\.so\.6|libstdc\+\+\.so\.6|libgcc_s\.so\.1'
    known+='|lib(ssl|crypto)\.so\.3|libxml2\.so\.2|libqrencode\.so\.4|libsqlite3\.so\.0|libpq\.so\.5|libjansson\.so\.4'
    others=$(readelf --dynamic "$suanpan" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' | grep -vxE "$known" || true)
    [ -z "$others" ] || fail "the instructions do not install these libraries: $others"
    # A newer system has newer functions in the same libraries. The program must not need them.
    for newest in GLIBC_2.36 GLIBCXX_3.4.30; do
        used=$(readelf --version-info --wide "$suanpan" | grep -o "${newest%_*}_[0-9.]*" || true)
        last=$(printf '%s\n' "$used" "$newest" | sort --version-sort | tail -n 1)
        [ "$last" = "$newest" ] || fail "the program needs $last, and Debian 12 has $newest. Build it on Debian 12"
    done
}

add_documents() {
    local toolchain
    mkdir -p "$manual/licences"
    tar --create --directory docs --exclude __pycache__ --exclude '.[a-z]*' . | tar -xC "$manual"
    cp -r CHANGELOG.md cluster/Dockerfile cluster/helm scripts/release/debian/copyright "$manual"

    # The program contains the packages and Swift's own libraries. scripts/release/licences has the texts that neither
    # ships.
    cp scripts/release/licences/* "$manual/licences"
    toolchain=$(swift -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p')
    cp "$toolchain/share/swift/LICENSE.txt" "$manual/licences/swift.txt"
    sed '\|\*/|q' "$toolchain/lib/swift/_FoundationCShims/uuid.h" >"$manual/licences/uuid.txt"
    (cd $checkouts && find . -type f \( -name 'LICENSE*' -o -name 'NOTICE*' \) \
        -exec install -D -m 644 {} "$manual/licences/{}" \;)
}

add_instructions() {
    cat >"$manual/INSTALL.md" <<END
# Suanpan $version

The program needs these libraries. On Debian 12, install them as root:

    apt-get install libssl3 libxml2 libqrencode4 libsqlite3-0 libpq5 libjansson4

Any user can then run \`bin/suanpan demo\` in the unpacked archive. To install Suanpan for all users, run as root:

    tar -xzf $name.tar.gz -C /usr/local --strip-components=1

[Getting started](getting-started.md) shows the first steps, and [Deployment](operating/deployment.md) explains how to
run nodes on several machines. The licences of the libraries inside the program are in \`licences\`.
END
}

# The Debian package has the files of the archive, in Debian's places. dpkg's tools expect the folder "debian".
make_package() (
    root=$work/debian/suanpan
    cp -r scripts/release/debian "$work"
    cd "$work"
    mkdir -p "$root/usr" "$root/DEBIAN"
    cp -r "$name/bin" "$name/share" "$root/usr"
    cp -r "$name/lib" "$root"
    mv "$root"/usr/share/zsh/{site-functions,vendor-completions}
    install debian/{postinst,prerm,postrm} "$root/DEBIAN"
    install -D -m 644 debian/lintian-overrides "$root/usr/share/lintian/overrides/suanpan"
    # Debian sorts 1.0.0~rc1 before 1.0.0, but 1.0.0-rc1 after it.
    printf 'suanpan (%s) unstable; urgency=medium\n\n  * See CHANGELOG.md.\n\n -- %s  %s\n' "${version//-/\~}" \
        "$(sed -n 's/^Maintainer: //p' debian/control)" "$(date -uR --date "@$SOURCE_DATE_EPOCH")" >debian/changelog
    gzip --best --no-name <debian/changelog >"$root/usr/share/doc/suanpan/changelog.gz"
    (cd "$root" && find lib usr -type f -print0 | LC_ALL=C sort -z | xargs -0 md5sum >DEBIAN/md5sums)
    dpkg-shlibdeps --warnings=1 "$root/usr/bin/suanpan"
    dpkg-gencontrol -P"$root"
    dpkg-deb --root-owner-group -Zxz -z1 --build "$root" "$dist" >/dev/null
)

# Writes a folder to standard output. Only its files, so that unpacking does not change the directories of /usr/local.
pack() (
    cd "$work"
    find "$1" -type f | LC_ALL=C sort | tar --create --owner=0 --group=0 --mtime "@$SOURCE_DATE_EPOCH" --files-from=-
)

echo "release: packing $identity" >&2
split_program
check_libraries
scripts/release/help-files.sh "$suanpan" "$share"
add_documents
install -D -m 644 -t "$work/$name/lib/systemd/system" cluster/systemd/*.service
chmod -R u=rwX,go=rX "$work/$name"

mkdir "$dist"
make_package
add_instructions
pack "$name" | gzip --no-name >"$dist/$name.tar.gz"
pack "$symbols" | zstd --quiet --threads=0 >"$dist/$symbols.tar.zst"
(cd "$dist" && sha256sum suanpan* >SHA256SUMS)
mv "$dist" .build/dist
du --apparent-size --si .build/dist/suanpan* >&2
echo ".build/dist/$name.tar.gz"
