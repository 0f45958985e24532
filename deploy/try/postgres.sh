# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The private PostgreSQL server of each site. A random password keeps the other users of this machine out.

declare -A postgres_port
database=epns  # the office's

# Prints the version and the folder of each installed server: those on the PATH, and then from old to new.
installed_servers() {
  local initdb folder
  {
    type -ap initdb || true
    printf '%s\n' /usr/lib/postgresql/*/bin/initdb /usr/pgsql-*/bin/initdb | sort -V
  } | while read -r initdb; do
    folder=$(dirname "$(readlink -m "$initdb")")
    [[ -x $folder/postgres && -x $folder/pg_dump && -x $folder/psql ]] || continue
    echo "$("$folder/postgres" --version | sed -E 's/^[^0-9]*([0-9]+).*/\1/') $folder"
  done
}

# Sets postgres_version and postgres_programs.
choose_postgres() {  # oldest version that will do
  local packages=("postgresql-$1" "postgresql$1-server")
  [ -n "${own_version:-}" ] || packages=(postgresql postgresql-server)
  read -r postgres_version postgres_programs < <(installed_servers | awk -v least="$1" '$1 >= least') ||
    fail "this machine lacks the server programs of PostgreSQL {} or newer (hint: {})" "$1" \
      "$(say "install the package {} or {}, or put the folder with its initdb on the PATH" "${packages[@]}")"
  # PostgreSQL refuses to run as root. The user of the drills is preferred, because no real database belongs to it.
  postgres_user=
  [ "$(id -u)" -ne 0 ] || postgres_user=$(id -un kembar-drill 2>/dev/null || id -un postgres 2>/dev/null) ||
    fail "PostgreSQL does not run as root, and there is no user postgres (hint: type the command as another user)"
}

# It replaces the shell that calls it.
exec_as_postgres() {
  cd / || exit
  [ -n "$postgres_user" ] || exec "$@"
  exec setpriv --reuid="$(id -u "$postgres_user")" --regid="$(id -g "$postgres_user")" --clear-groups "$@"
}

dsn() { echo "host=127.0.0.1 port=${postgres_port[$1]} dbname=$2 user=$3"; }  # site, database, role

as_superuser() {  # site, database, options of psql...
  PGCLIENTENCODING=UTF8 PGOPTIONS='-c search_path=pg_catalog -c client_min_messages=error' \
    psql -XAtqw -v ON_ERROR_STOP=1 "${@:3}" -d "$(dsn "$1" "$2" postgres)"
}

start_postgres() {  # site
  local own=$dir/$1/postgres seen=$dir/$1/postgres descriptor locale=C settings=()
  mkdir -m 700 "$own"
  echo "$password" >"$own/password"
  if [ -n "$postgres_user" ]; then
    # That user may not enter the folders above its own, so it gets an open descriptor.
    chown -R "$postgres_user:" "$own"
    exec {descriptor}<"$own"
    seen=/proc/self/fd/$descriptor
  fi
  [ "$(env LC_ALL=C.UTF-8 locale charmap 2>/dev/null)" != UTF-8 ] || locale=C.UTF-8
  (exec_as_postgres initdb -D "$seen/data" -U postgres -A scram-sha-256 --pwfile "$seen/password" -E UTF8 \
    --locale "$locale" --no-sync) >"$dir/$1/postgres.log" 2>&1 ||
    fail "initdb has failed: {}" "$(tail -n 1 "$dir/$1/postgres.log")"
  pick_port 7432; postgres_port[$1]=$picked
  [ "$postgres_version" -lt 13 ] || settings=(-c max_slot_wal_keep_size=1GB)
  # The server logs no statement and no row, because these may have a password or a bid.
  start "$1/postgres" exec_as_postgres postgres -D "$seen/data" -p "$picked" -c listen_addresses=127.0.0.1 \
    -c unix_socket_directories= -c wal_level=logical -c shared_buffers=16MB -c max_locks_per_transaction=512 \
    -c log_min_error_statement=panic -c log_error_verbosity=terse "${settings[@]}"
  wait_until "$(say "the start of {}" "$1/postgres")" pg_isready -q -d "$(dsn "$1" postgres postgres)"
  as_superuser "$1" postgres <<<"CREATE ROLE kembar LOGIN REPLICATION PASSWORD '$password'
    IN ROLE pg_read_all_settings, pg_read_all_stats"
}

# The plain role epns owns the office's data.
start_both_servers() {
  export PATH=$postgres_programs:$PATH PGPASSFILE=$dir/work/pgpass
  unset password  # a variable of the caller would be exported
  password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
  echo "127.0.0.1:*:*:*:$password" >"$PGPASSFILE"
  start_postgres tebo
  start_postgres jambi
  as_superuser tebo postgres <<<"CREATE ROLE epns LOGIN PASSWORD '$password' ROLE kembar"
  tell "each site has a PostgreSQL {} of its own in its folder; that of jambi is empty" "$postgres_version"
}
