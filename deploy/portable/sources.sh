#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Downloads the sources of all libraries in a portable installer, in exactly the bundled versions: Debian's source
# packages, and GCC for the C++ runtime. The GPL and the LGPL require that of whoever distributes an installer.
# It uses this machine's mirrors of Debian, and leaves apt's state alone.
# Usage: sources.sh PORTABLE.tar.gz SOURCES.tar
set -euo pipefail
fail() { echo "error: $*" >&2; exit 1; }
[ $# -eq 2 ] || { echo "usage: $0 PORTABLE.tar.gz SOURCES.tar" >&2; exit 2; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{sources,parts,lists/partial,cache}
tar -xzOf "$1" opt/kembar/share/licenses/README >"$work/sources/README"
mapfile -t wanted < <(sed '1,/^PACKAGE SOURCE=VERSION$/d; s/.* //' "$work/sources/README" | sort -u)
[ ${#wanted[@]} -gt 0 ] || fail "$1 lists no source package"

for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.{list,sources}; do
  [ ! -e "$file" ] || sed -E '/^deb-src/d; s/^deb /deb-src /; s/^Types:.*/Types: deb-src/' "$file" \
    >"$work/parts/${file##*/}"
done
apt=(apt-get -q -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work/parts"
  -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache")
"${apt[@]}" update
env -C "$work/sources" "${apt[@]}" source --download-only --only-source "${wanted[@]}" ||
  fail "a source package is missing (hint: Debian drops outdated versions; upgrade this machine, and build again)"
gcc=$(tar -xzOf "$1" opt/kembar/share/licenses/gcc-runtime/README | sed -n 's/^Source: //p')
curl -fsSL --output-dir "$work/sources" --remote-name "$gcc" || fail "the source of GCC could not be fetched from $gcc"
tar -cf "$2" -C "$work" --owner=root:0 --group=root:0 --sort=name sources
