#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds Kembar and makes its packages (docs/more/installers.md). Each wraps the tree of deploy/CMakeLists.txt.
# Usage: deploy/package.sh [DIR]   (DIR: where to put them; default: build/packages)
# Environment:
#   KEMBAR_BIN=DIR           packages the programs in DIR, such as build/bin, and compiles nothing
#   KEMBAR_PACKAGES="KIND…"  makes only these: debian (the three packages for Debian 12), and the portable tar, deb, rpm
#   KEMBAR_COMPRESSION=fast  makes larger files in less time
set -euo pipefail
umask 022
[ -z "${KEMBAR_BIN:-}" ] || KEMBAR_BIN=$(realpath -m "$KEMBAR_BIN")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
fail() { echo "error: $*" >&2; exit 1; }

packages=$(realpath -m "${1:-build/packages}")
programs=(kembard kembar-agent kembarctl kembar-notify)
read -ra kinds <<<"${KEMBAR_PACKAGES:-debian tar deb rpm}"
for kind in "${kinds[@]}"; do
  [[ $kind =~ ^(debian|tar|deb|rpm)$ ]] || fail "KEMBAR_PACKAGES: $kind is not debian, tar, deb or rpm"
done
# Old versions of dpkg and rpm know gzip and xz, but not zstd.
case ${KEMBAR_COMPRESSION:-small} in
  small) gzip_level=9 rpm_payload=w6.xzdio deb_type=xz ;;
  fast) gzip_level=1 rpm_payload=w1.gzdio deb_type=none ;;
  *) fail "KEMBAR_COMPRESSION is $KEMBAR_COMPRESSION, but must be small or fast" ;;
esac
export DPKG_DEB_COMPRESSOR_TYPE=${DPKG_DEB_COMPRESSOR_TYPE:-$deb_type}
version=$(sed -n 's/^project(kembar VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
# A rebuild with updated libraries must count as an upgrade.
portable_release=1.$(date -u -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}" +%Y%m%d%H%M%S)

deploy/install-deps.sh "${kinds[@]/#/package-}"
if [ -z "${KEMBAR_BIN:-}" ]; then
  deploy/build.py release build "${programs[@]}"
  KEMBAR_BIN=$PWD/build/bin
fi
for program in "${programs[@]}"; do
  [ -x "$KEMBAR_BIN/$program" ] || fail "$KEMBAR_BIN has no $program (hint: build the target $program)"
done

work=$(realpath "$(mktemp -d)")
trap 'rm -r "$work"' EXIT
mkdir -p "$packages" "$work/made"
cmake -S deploy -B "$work/tree" -G Ninja -DKEMBAR_BIN="$KEMBAR_BIN" >/dev/null
root=$work/root

portable_tree() {
  [ ! -d "$root" ] || return 0
  DESTDIR=$root cmake --install "$work/tree" --prefix /opt/kembar >/dev/null
  deploy/portable/bundle.sh "$root" /opt/kembar
}

make_debian() {
  # debhelper wants a folder `debian` at the top, and writes into it. So it works in a copy.
  mkdir "$work/source"
  cp -r deploy/debian "$work/source"
  sed -i "1s/([^)]*)/($version-1)/" "$work/source/debian/changelog"
  DEB_BUILD_OPTIONS="noautodbgsym ${DEB_BUILD_OPTIONS:-}" \
    env -C "$work/source" debian/rules binary PACKAGES="$work/made" TREE="$work/tree"
}

make_tar() {
  portable_tree
  # It has no entry for /opt itself, so unpacking changes nothing of the system.
  tar -c -C "$root" --owner=root:0 --group=root:0 --sort=name opt/kembar |
    gzip -"$gzip_level" >"$work/made/kembar-portable-$version.tar.gz"
}

make_deb() {
  portable_tree
  mkdir -p "$work/deb/DEBIAN"
  cp -al "$root/opt" "$work/deb"
  install -m 755 deploy/portable/{postinst,prerm} "$work/deb/DEBIAN"
  sed -e "s/@VERSION@/$version/; s/@ARCHITECTURE@/$(dpkg --print-architecture)/; s/@SIZE@/$(du -sk "$root" | cut -f1)/" \
    -e "s/@RELEASE@/$portable_release/; s/@MAINTAINER@/$(sed -n 's/^Maintainer: //p' deploy/debian/control)/" \
    deploy/portable/control >"$work/deb/DEBIAN/control"
  (cd "$root" && find opt -type f -exec md5sum {} +) >"$work/deb/DEBIAN/md5sums"
  dpkg-deb --root-owner-group --build "$work/deb" "$work/made"
}

make_rpm() {
  portable_tree
  rpmbuild -bb --quiet --define "_topdir $work/rpm" --define "_tmppath $work/rpm" --define "_dbpath $work/rpm/db" \
    --define "kembar_root $root" --define "kembar_version $version" --define "_binary_payload $rpm_payload" \
    --define "kembar_release $portable_release" --define "_buildhost localhost" deploy/portable/kembar-portable.spec
  mv "$work"/rpm/RPMS/*/*.rpm "$work/made"
}

for kind in "${kinds[@]}"; do "make_$kind"; done
for file in "$work"/made/*; do
  # The manual's commands name an installer by a pattern, so a rebuild replaces its predecessor.
  name=${file##*/}
  [[ $name != *"$portable_release"* ]] || rm -f "$packages/${name%"$portable_release"*}"*"${name#*"$portable_release"}"
  mv "$file" "$packages"
  echo "$packages/${file##*/}"
done
