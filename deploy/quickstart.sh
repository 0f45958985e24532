#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds Kembar, and runs deploy/try.sh with these programs: the demo, or the trial on your own data.
set -euo pipefail

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck disable=SC2034  # for the help
self=deploy/quickstart.sh first="It first installs what is missing, and builds Kembar."
mode=
for part in output options folder; do
  # shellcheck source=/dev/null
  source "$repository/deploy/try/$part.sh"
done

build() {
  local needs=quickstart programs=(kembard kembarctl)
  if [ "$mode" = import ]; then needs=clang; else programs+=(kembar-agent); fi
  "$repository/deploy/toolchain.sh" check g++ cmake
  echo "Building Kembar"
  tell "on a fresh machine with two processors, this step takes three to ten minutes"
  "$repository/deploy/install-deps.sh" "$needs" 2>&1 | tell_all ||
    fail "the Debian packages that the build needs could not be installed"
  "$repository/deploy/build.py" --indent 12 quickstart "$repository/build-quickstart" "${programs[@]}"
  export KEMBAR_BIN=$repository/build-quickstart/bin
  tell "the programs are in $KEMBAR_BIN; they are not optimised, so the installed ones are faster"
}

# A mistake is told before the build.
parse_options "$@"
check_folders
if [ -z "${KEMBAR_BIN:-}" ]; then
  build
elif [ "$mode" = demo ]; then
  "$repository/deploy/install-deps.sh" server || fail "PostgreSQL could not be installed"
fi
exec "$repository/deploy/try.sh" "$@"
