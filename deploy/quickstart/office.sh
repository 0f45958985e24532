# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The main part of deploy/quickstart.sh: an office with a database and uploads loses its site, and jambi takes over.

declare -A postgres_port

# PostgreSQL refuses to run as root, and its own user may not enter a folder such as /root. So it gets the folder
# as an open descriptor. Its password keeps the other users of this machine out.
prepare_postgres() {
  postgres_programs=$(dirname "$(printf '%s\n' /usr/lib/postgresql/*/bin/postgres | sort -V | tail -n 1)")
  [ -x "$postgres_programs/postgres" ] ||
    fail "PostgreSQL is not installed (hint: as root, deploy/install-deps.sh quickstart)"
  unset "${!PG@}"
  export PATH=$postgres_programs:$PATH PGPASSFILE=$dir/work/pgpass
  password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
  (umask 077 && echo "127.0.0.1:*:*:*:$password" >"$PGPASSFILE")
  as_postgres=(env -C /)
  postgres_top=$dir
  if [ "$(id -u)" -eq 0 ]; then
    as_postgres+=(setpriv --reuid=postgres --regid=postgres --clear-groups)
    chmod a+x "$dir" "$dir/tebo" "$dir/jambi"
    exec 9<"$dir"
    postgres_top=/proc/self/fd/9
  fi
}

dsn() { echo "host=127.0.0.1 port=${postgres_port[$1]} dbname=$2 user=$3"; }  # site, database, role
as_superuser() { psql -Xq -v ON_ERROR_STOP=1 "$(dsn "$1" postgres postgres)"; }  # site

start_postgres() {  # site
  local own=$dir/$1/postgres seen=$postgres_top/$1/postgres
  mkdir -m 700 "$own"
  echo "$password" >"$own/password"
  [ "$(id -u)" -ne 0 ] || chown -R postgres: "$own"
  "${as_postgres[@]}" initdb -D "$seen/data" -U postgres -A scram-sha-256 --pwfile "$seen/password" -E UTF8 \
    --locale C.UTF-8 >"$dir/$1/postgres.log" 2>&1 || fail "initdb: $(tail -n 1 "$dir/$1/postgres.log")"
  pick_port 7432; postgres_port[$1]=$picked
  start "$1/postgres" "${as_postgres[@]}" postgres -D "$seen/data" -p "$picked" -c listen_addresses=127.0.0.1 \
    -c unix_socket_directories= -c wal_level=logical -c max_slot_wal_keep_size=1GB -c shared_buffers=16MB
  wait_until "that the PostgreSQL of $1 listens" pg_isready -q -h 127.0.0.1 -p "$picked"
  as_superuser "$1" <<<"CREATE ROLE kembar LOGIN REPLICATION PASSWORD '$password'
    IN ROLE pg_read_all_settings, pg_read_all_stats"
}

office_command() {  # command, site
  office=(python3 -B "$repository/deploy/sample/office.py" "$1" "$(dsn "$2" epns epns)" "$dir/$2/uploads"
    "$dir/work/receipts.txt")
}

open_office() {
  prepare_postgres
  start_postgres tebo
  start_postgres jambi
  as_superuser tebo <<<"CREATE ROLE epns LOGIN PASSWORD '$password' ROLE kembar; CREATE DATABASE epns OWNER epns"
  tell "each site has a PostgreSQL of its own in its folder; that of jambi is empty"
  office_command open tebo
  "${office[@]}" | tell_all
  office_command work tebo
  start tebo/application "${office[@]}"
  tell "the application goes on accepting bids"
}

is_safe() { ctl check >/dev/null 2>&1; }
bids() { wc -l <"$dir/work/receipts.txt"; }
has_bids() { [ "$(bids)" -ge "$1" ]; }

protect_office() {
  cp "$repository/deploy/sample/office-mapping.toml" "$dir/tebo/mapping.toml"
  cat >"$dir/tebo/agent.toml" <<TEXT
# The agent of the quickstart. Every key: docs/reference/agent.md
[agent]
name = "spse"
nodes = ["127.0.0.1:$tebo_port", "127.0.0.1:$jambi_port"]

[postgres]
name = "epns"
dsn = "$(dsn tebo epns kembar)"
mapping = "mapping.toml"

[documents]
name = "uploads"
dir = "$dir/tebo/uploads"
mapping = "mapping.toml"
TEXT
  start tebo/agent "$bin/kembar-agent" --config "$dir/tebo/agent.toml"
  wait_until 'that the status is "Safe"' is_safe
  ctl --output table status | sed -n 1p | tell_all
  wait_until "that more bids come" has_bids $(($(bids) + 10))
}

take_over() {
  tell "kembarctl takeover --to jambi --without tebo"
  # On an installed server, the options after --without are not needed.
  ctl --output json takeover --to jambi --without tebo --dsn "$(dsn jambi postgres postgres)" \
    --dir "$dir/jambi/uploads" --config-dir "$dir/jambi" --no-start --reason "quickstart: site tebo is lost" \
    2>&1 >"$dir/work/takeover.json" | tell_all || fail "the takeover has failed"
  # The log has no passwords.
  as_superuser jambi <<<"ALTER ROLE epns PASSWORD '$password'"
  tell "jambi has taken over, in $(field seconds <"$dir/work/takeover.json") s"
}

# Sets before, after and missing.
lose_office() {
  step "Opening an invented office at tebo"
  open_office

  step 'Protecting its database and its uploads, until Kembar says "Safe"'
  protect_office

  step "Destroying site tebo while bids come in: node, database and uploads"
  local name
  for name in kembard agent application; do stop "tebo/$name" KILL; done
  stop tebo/postgres QUIT  # it writes nothing more, but gives its shared memory back
  rm -rf "$dir/tebo/data" "$dir/tebo/postgres" "$dir/tebo/uploads"
  tell "all its data is gone, at $(date +%T); the bidders have receipts for $(bids) bids"

  step "Taking over at jambi"
  take_over

  step "Comparing every row and every file with the bidders' receipts"
  office_command compare jambi
  "${office[@]}" "$(field safe_until <"$dir/work/takeover.json")" >"$dir/work/comparison.txt"
  head -n -1 "$dir/work/comparison.txt" | tell_all
  read -r before after missing < <(tail -n 1 "$dir/work/comparison.txt")
  tell "packages before $before, after $after, missing $missing"

  step "Going on at jambi"
  start jambi/agent "$bin/kembar-agent" --config "$dir/jambi/agent.toml"
  office_command resend jambi
  "${office[@]}" | tell_all
}
