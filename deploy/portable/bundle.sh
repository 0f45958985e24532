#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes an installed tree independent of the system: it gets this machine's loader, libraries and openssl, with their
# licences. Nothing is compiled again.
# Usage: bundle.sh ROOT PREFIX   (the tree is in ROOT/PREFIX, and will run in PREFIX)
set -euo pipefail
prefix=$2
tree=$1$prefix
fail() { echo "error: $*" >&2; exit 1; }

# The C++ runtime is in the tree already, with its licence. All else comes from Debian.
licences=$tree/share/licenses
mv "$tree"/lib/kembar/*.so.* "$tree/lib"
mv "$tree/lib/kembar" "$licences/gcc-runtime"
strip "$tree"/lib/*.so.*

openssl=/usr/bin/openssl
install -D "$openssl" "$tree/libexec/kembar/openssl"
programs=()
for file in "$tree"/bin/* "$tree/libexec/kembar/openssl"; do
  [ "$(head -c 4 "$file")" != $'\177ELF' ] || programs+=("$file")
done
loader=$(patchelf --print-interpreter "$openssl")
found=$(env -u LD_PRELOAD LD_LIBRARY_PATH="$tree/lib" ldd "${programs[@]}")
! grep 'not found' <<<"$found" || fail "this machine lacks a library (hint: deploy/install-deps.sh)"
mapfile -t libraries < <(awk '$2 == "=>" { print $3 }' <<<"$found" | grep -vF "$tree/" | sort -u)
install -m 755 "${libraries[@]}" "$loader" "$tree/lib"

# A library with a search path of its own would ignore that of the program.
for library in "$tree"/lib/*.so*; do
  [ -z "$(patchelf --print-rpath "$library")" ] || patchelf --remove-rpath "$library"
done
for program in "${programs[@]}"; do
  strip "$program"
  patchelf --set-interpreter "$prefix/lib/${loader##*/}" "$program"
  # The loader ignores $ORIGIN without /proc, and for a program with a file capability. Then the second path counts.
  # An RPATH also holds for the libraries' libraries. Other programs that ours start, such as pg_dump, inherit nothing.
  patchelf --force-rpath --set-rpath \
    "\$ORIGIN/$(realpath --relative-to="${program%/*}" "$tree/lib"):$prefix/lib" "$program"
  listed=$("$tree/lib/${loader##*/}" --list "$program")
  ! grep '=>' <<<"$listed" | grep -vF "=> $tree/" || fail "${program##*/} would use a library of the system"
done

# Debian's database may know a file below /usr or outside it.
mapfile -t patterns < <(realpath "${libraries[@]}" "$loader" "$openssl" | sed 's|^/usr||; s|^|*|')
owners=$(dpkg-query --search "${patterns[@]}")
mapfile -t packages < <(sed '/^diversion /d; s/: .*//' <<<"$owners" | sort -u)
for package in "${packages[@]%:*}"; do install -D -m 644 "/usr/share/doc/$package/copyright" "$licences/$package/copyright"; done
cp -rL /usr/share/common-licenses "$licences"
{
  cat <<TEXT
gcc-runtime/README names the licence and the source of the C++ runtime.
The other files in lib/, and openssl in libexec/, come from Debian $(cat /etc/debian_version). Only their search paths were changed.
Each package has its licence in the folder of its name. The texts that these refer to are in common-licenses/.
To get the source of one, type on Debian: apt-get source SOURCE=VERSION
Whoever passes this package on must also offer the sources of the parts under the GPL and the LGPL.
Each release of Kembar has them in kembar-library-sources-*.tar, which deploy/portable/sources.sh makes.

PACKAGE SOURCE=VERSION
TEXT
  dpkg-query --show --showformat '${Package} ${source:Package}=${source:Version}\n' "${packages[@]}"
} >"$licences/README"
chmod -R u=rwX,go=rX "$tree"
