#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# kembar-try: an office loses its server room on this machine, and the other site takes over (docs/more/trial.md).
# The parts in try/ share their variables. They may use only what CentOS 7 has: bash 4.2 and coreutils 8.22.
set -eo pipefail
# Before bash 4.4, an empty array counts as unset.
((BASH_VERSINFO[0] * 100 + BASH_VERSINFO[1] < 404)) || set -u
umask 077
unset CDPATH

here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
bin=$(readlink -m "${KEMBAR_BIN:-$here}")
mode=
# shellcheck disable=SC2034
if [ -f "$here/try/keeper.sh" ]; then
  share=$here certificates=$here/certificates.sh proto=${here%/*}/proto client=$here/client/example.py
  spse_mapping=$here/config/spse-mapping.toml
else
  share=${here%/*}/share/kembar
  certificates=$here/kembar-certificates proto=$share/proto client=$share/example.py spse_mapping=$share/spse-mapping.toml
fi
for part in output options folder processes sites postgres disaster demo import \
  own_database own_server own_uploads first_copy compare packages report trial; do
  # shellcheck source=/dev/null
  source "$share/try/$part.sh"
done

check_programs() {
  local program programs=(kembard kembarctl)
  [ "$mode" = import ] || programs+=(kembar-agent)
  for program in "${programs[@]}"; do
    [ -x "$bin/$program" ] ||
      fail "there is no {} in {} (hint: install kembar-node and kembar-agent, or set KEMBAR_BIN)" "$program" "$bin"
  done
  [ "$mode" = trial ] || python3 -c 'import sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null ||
    fail "the demo needs Python 3.10 or newer (hint: a trial with --dsn or --uploads needs no Python)"
}

parse_options "$@"
check_folders
check_programs
[ -z "$on_server" ] || find_own_data
set_own_variables_aside
if [ "$mode" = trial ]; then
  check_own_data
  prepare_folder
  run_kept run_trial
else
  [ "$mode" = import ] || choose_postgres 10
  prepare_folder
  run_kept run_demo
fi
