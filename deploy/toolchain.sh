#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kembar is built with GCC 16 and CMake 4.4, which Debian 12 and 13 do not have.
#   toolchain.sh check PROGRAM...   fails unless each of these (a cmake, g++ or clang++) is new enough
#   toolchain.sh install DIR        installs both from conda-forge, with micromamba; then put DIR/bin first in PATH
set -euo pipefail
fail() { echo "error: $*" >&2; exit 1; }
gcc=16 cmake=4.4

check() {
  local name=GCC needed=$gcc found hint="conda-forge has it; deploy/toolchain.sh install DIR gets it from there"
  case ${1##*/} in
    cmake*) name=CMake needed=$cmake ;;
    clang*) name=clang needed=22 hint="Debian's package is clang-22" ;;
  esac
  found=$("$1" --version 2>/dev/null | sed -nE '1s/.* ([0-9]+\.[0-9]+\.[0-9]+).*/\1/p') || found=""
  printf '%s\n' "$needed" "$found" | sort -CV ||
    fail "Kembar needs $name $needed or newer, but $1 is ${found:-not installed} (hint: $hint)"
}

# Each tool has a prefix of its own, and the compiler gets the system's root, so that Kembar uses Debian's libraries.
install_into() {
  local name create=(micromamba create --yes --quiet --override-channels --channel conda-forge --prefix)
  command -v micromamba >/dev/null || fail "micromamba is not installed (hint: see https://mamba.readthedocs.io)"
  "${create[@]}" "$1/gcc" "gxx=$gcc"
  "${create[@]}" "$1/cmake" "cmake=$cmake"
  for name in gcc g++ cc c++; do
    printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' "$1/gcc/bin/$name" | install -D /dev/stdin "$1/bin/$name"
  done
  ln -sf "$1"/cmake/bin/{cmake,ctest} "$1/bin"
  echo "Now type: export PATH=\"$1/bin:\$PATH\""
}

case ${1:-}-$# in
  check-*) for program in "${@:2}"; do check "$program"; done ;;
  install-2) install_into "$(realpath -m "$2")" ;;
  *) echo "usage: $0 check PROGRAM... | install DIR" >&2; exit 2 ;;
esac
