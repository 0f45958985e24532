# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# What `kembarctl init` would find on the user's server, and what it would change there.

# For --here. It sets own_dsn and own_uploads.
find_own_data() {
  local name
  # No variable of root's shell may lead to another server.
  for name in "${!PG@}"; do [[ $name == PGPASSWORD || $name == PGPORT ]] || unset "$name"; done
  say "The trial only reads your data. Press Enter to accept an answer in brackets."
  for name in own_dsn own_name own_port own_uploads; do
    IFS= read -r -u 3 -d '' "${name?}" || exit 1
  done 3< <(part_of_init choose "${PGPORT:-}" "$own_uploads")
  check_folders
}

check_own_server() {
  local whole=$own_dsn
  # psql also takes the bare name of a database.
  [[ $whole == *=* || $whole == postgres*://* ]] || whole="dbname='$(printf %s "$whole" | sed "s/['\\]/\\\\&/g")'"
  (use_own_variables && part_of_init check "$dir/work" "$whole" "${on_server:+$own_name}" "$own_port")
  note needs "The other site needs PostgreSQL {} or newer." "$own_version"
  [ ${#extensions[@]} -eq 0 ] || note needs "It also needs these extensions: {}." "${extensions[*]}"
  [ -s "$dir/work/closed" ] || return 0
  echo "SET client_encoding = 'UTF8';" | cat - "$dir/work/opening" >"$dir/owners.sql"
}

# Only root can open the file, so the shell that redirects it must be root's.
owners_command() {
  local inner sudo=
  [[ $EUID -eq 0 && -z ${SUDO_USER:-} ]] || sudo='sudo '
  printf -v inner 'runuser -u postgres -- psql -v ON_ERROR_STOP=1 -p %q -d %q <%q' "$own_port" "$own_name" \
    "$dir/owners.sql"
  printf "%sbash -c '%s'\n" "$sudo" "$(printf %s "$inner" | sed "s/'/'\\\\''/g")"
}
