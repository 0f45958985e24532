# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# Reads the user's database, and copies it to tebo. No other part connects to it.

user_schemas="n.nspname !~ '^(pg_|(information_schema|kembar|repack)\$)'"
relations="pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE $user_schemas"
relation_name="format('%I.%I', n.nspname, c.relname)"
unreadable="NOT (has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'))"
of_extension="c.oid IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e')"
# The copy gets no extension whose job is to reach other servers.
copied_extensions="pg_extension e JOIN pg_namespace n ON n.oid = e.extnamespace
  WHERE extname !~ '^(plpgsql|dblink|http|pg_net|pg_cron|pglogical|plproxy)\$|_fdw\$'"
extensions=()

as_reader() (  # program, options...
  unset PGPASSFILE
  export PGCONNECT_TIMEOUT=20 PGAPPNAME=kembar-try "${own_variables[@]}"
  export PGOPTIONS="${PGOPTIONS:-} -c default_transaction_read_only=on -c lc_monetary=C" PGCLIENTENCODING=UTF8
  exec "$postgres_programs/$1" --no-password --dbname "$own_dsn" "${@:2}"
)

ask_own() {  # query
  as_reader psql -XAtq -v ON_ERROR_STOP=1 <<<"BEGIN READ ONLY; SET LOCAL search_path = pg_catalog; $1; COMMIT"
}

# libpq repeats the parts of a DSN that it does not understand. So if the DSN may have a password, only known words pass.
why_no_connection() {  # what psql has said
  if [[ $own_dsn != *[Pp][Aa][Ss][Ss]* && $own_dsn != *@* ]]; then
    sed -E 's/^psql: (error: )?//; q' <<<"$1"
  else
    grep -m 1 -oE -e '[a-zA-Z]+ authentication failed|no pg_hba.conf entry|no password supplied|Connection refused' \
      -e 'timeout expired|could not translate host name|permission denied' <<<"$1" ||
      echo "its form, its server, its role or its database is wrong"
  fi
}

check_extensions() {
  local names name lacking=()
  names=$(ask_own "SELECT extname FROM $copied_extensions ORDER BY e.oid")
  [ -z "$names" ] || mapfile -t extensions <<<"$names"
  names=$(as_superuser tebo postgres <<<"SELECT name FROM pg_available_extensions")
  for name in "${extensions[@]}"; do grep -qxF -- "$name" <<<"$names" || lacking+=("$name"); done
  [ ${#lacking[@]} -eq 0 ] ||
    fail "the PostgreSQL $postgres_version of this machine lacks extensions of your database:" \
    "${lacking[*]} (hint: install their packages)"
}

# Sets own_version, own_encoding and database_bytes.
check_own_database() {
  local said names
  choose_postgres 10
  said=$(ask_own SELECT 2>&1) || fail "--dsn does not work: $(why_no_connection "$said")" \
    "(hint: try it with psql; put a password into ~/.pgpass or PGPASSWORD)"
  said=$(ask_own "SELECT current_setting('server_version_num')::int / 10000, getdatabaseencoding(),
    pg_database_size(current_database())")
  IFS='|' read -r own_version own_encoding database_bytes <<<"$said"
  [ "$own_version" -ge 10 ] || fail "your server has PostgreSQL $own_version, and Kembar needs 10 or newer"
  choose_postgres "$own_version"
  names=$(ask_own "SELECT $relation_name FROM $relations AND relkind IN ('r', 'p') AND $unreadable
    AND NOT $of_extension ORDER BY 1" | some)
  [ -z "$names" ] ||
    fail "this role may not read these tables: $names (hint: grant it SELECT, and USAGE on their schemas)"
  names=$(ask_own "SELECT $relation_name FROM $relations AND relkind = 'r' AND row_security_active(c.oid)" | some)
  [ -z "$names" ] || fail "row security hides rows of these tables: $names (hint: use a role with BYPASSRLS)"
}

list_needs_of_server() {
  local found
  found=$(ask_own "SELECT 'It needs wal_level = logical, and so one restart of PostgreSQL. Now it has ' || setting || '.'
      FROM pg_settings WHERE name = 'wal_level' AND setting <> 'logical';
    SELECT 'It needs a free replication slot and a free WAL sender. More of these need a restart.'
      WHERE current_setting('max_replication_slots')::int <= (SELECT count(*) FROM pg_replication_slots)
         OR current_setting('max_wal_senders')::int <= (SELECT count(*) FROM pg_stat_replication);
    SELECT 'This server is a standby. Kembar must record its primary server.' WHERE pg_is_in_recovery()")
  [ -z "$found" ] || note needs "$found"
  note needs "kembarctl init asks, and then adds a role, a schema, a publication and a replication slot."
  found=$(ask_own "SELECT $relation_name FROM $relations AND relkind = 'r' AND relpersistence = 'p'
    AND NOT $of_extension AND relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid
      AND (indisreplident OR indisprimary AND indimmediate AND relreplident = 'd')) ORDER BY 1" | some)
  [ -z "$found" ] || note needs "These tables have no key, and will get REPLICA IDENTITY FULL: $found."
  found=$(ask_own "SELECT $relation_name FROM $relations AND relkind = 'r' AND NOT $of_extension
    AND relowner IN (SELECT oid FROM pg_roles WHERE rolsuper) ORDER BY 1" | some)
  [ -z "$found" ] || note needs "These tables need an owner who is no superuser: $found."
  note needs "The other site needs PostgreSQL $own_version or newer${extensions[0]:+, with ${extensions[*]}}."
}

# The superuser runs only these statements, which have nothing but names from the user's database.
create_empty_copy() {
  local create="CREATE DATABASE epns OWNER epns TEMPLATE template0 ENCODING :'encoding'" locale
  locale=$(ask_own "SELECT format('LC_COLLATE %L LC_CTYPE %L', datcollate, datctype) FROM pg_database
    WHERE datname = current_database()")
  if ! as_superuser tebo postgres -v "encoding=$own_encoding" <<<"$create $locale" 2>/dev/null; then
    as_superuser tebo postgres -v "encoding=$own_encoding" <<<"$create LC_COLLATE 'C' LC_CTYPE 'C'"
    note untried "The copy has the locale C, because this machine lacks $locale."
  fi
  {
    echo "ALTER SCHEMA public OWNER TO epns;"
    ask_own "SELECT format('CREATE SCHEMA IF NOT EXISTS %I AUTHORIZATION epns;', nspname) FROM $copied_extensions
        AND nspname !~ '^pg_';
      SELECT format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %I CASCADE;', extname, nspname) FROM $copied_extensions
        ORDER BY e.oid;
      SELECT format('CREATE ROLE %I;', rolname) FROM pg_roles WHERE oid IN (SELECT unnest(polroles) FROM pg_policy)
        AND rolname !~ '^(pg_|(postgres|epns|kembar)\$)'"
    printf '%s\n' "SELECT format('GRANT ALL ON %s TO epns', unnest(extconfig)::regclass) FROM pg_extension \gexec"
  } | as_superuser tebo epns || fail "the extensions of your database could not be created in the copy"
}

# Makes one line of each object that pg_restore could not create. Its statement is dropped: it may have a password.
refused_objects() {
  awk '/^(pg_restore: warning|WARNING): errors ignored on restore/ { print "END"; next }
    !/^pg_restore: / { next }
    sub(/^.* from TOC entry [0-9]+; [0-9]+ [0-9]+ /, "") { sub(/ ([(]no owner[)]|[^ ]*)$/, ""); object = $0; next }
    object != "" { sub(/^.*ERROR: +/, ""); print object "\t" $0; object = ""; next }
    /^pg_restore: (error:|\[)/ && !/while PROCESSING TOC/ { print "OTHER\t" $0 }'
}

# No dump is stored. The plain role epns cannot create a foreign server, a user mapping or an untrusted function.
dump_and_restore() {  # options of pg_dump...
  local codes=(0 0) refused=$dir/work/refused.log lost
  as_reader pg_dump --format custom --compress 0 --encoding "$own_encoding" --lock-wait-timeout 30000 --blobs \
    --exclude-schema kembar --exclude-schema repack --no-privileges --no-publications --no-subscriptions \
    --no-security-labels "$@" 2>"$dir/work/dump.log" |
    pg_restore --verbose --no-password --no-owner --no-tablespaces --dbname "$(dsn tebo epns epns)" 2>&1 |
    refused_objects >"$refused" || codes=("${PIPESTATUS[@]}")
  if [[ ${codes[0]} -ne 0 && -s $dir/work/dump.log ]]; then
    lost=$(sed -n 's/.*LOCK TABLE \(.*\) IN ACCESS.*/\1/p' "$dir/work/dump.log")
    [ -z "$lost" ] || fail "pg_dump could not lock $lost (hint: try again when no migration runs)"
    fail "your database could not be read: $(tail -n 3 "$dir/work/dump.log" | some)"
  fi
  lost=$(sed -nE '/^(TABLE|BLOB|LARGE OBJECT)/s/\t/: /p' "$refused" | some)
  [ -z "$lost" ] || fail "a plain role could not copy $lost (hint: see $refused)"
  [ "${codes[0]}${codes[1]}" = 00 ] || { [ "${codes[0]}" = 0 ] && grep -qx END "$refused"; } ||
    fail "your database could not be copied: $(tail -n 1 "$refused" | cut -f 2)"
}

database_progress() {
  echo "$(size_text "$(as_superuser tebo postgres <<<"SELECT pg_database_size('epns')")")" \
    "of about $(size_text "$database_bytes") are copied"
}

copy_own_database() {
  step "Copying your database to tebo"
  local names name options=()
  start_both_servers
  check_extensions
  list_needs_of_server
  create_empty_copy
  names=$(ask_own "SELECT $relation_name FROM $relations AND relkind = 'S' AND $unreadable ORDER BY 1")
  if [ -n "$names" ]; then
    while read -r name; do options+=("--exclude-table-data=$name"); done <<<"$names"
    note untried "This role may not read the values of these sequences: $(some <<<"$names")."
  fi
  tell "pg_dump only reads, and your application can work on; a migration must wait until this step has ended"
  with_progress database_progress dump_and_restore "${options[@]}"
  as_superuser tebo epns <<<ANALYZE
  names=$(sed -E '/^(SCHEMA|COMMENT|USER MAPPING|FOREIGN TABLE|OTHER|END)/d; s/\t.*//' "$dir/work/refused.log" | some)
  [ -z "$names" ] || note untried "The copy lacks what a plain role could not create: $names."
  names=$(ask_own "SELECT $relation_name FROM $relations AND relkind = 'f' ORDER BY 1" | some)
  [ -z "$names" ] || note gaps "The rows of foreign tables are not in this database: $names."
  tell "your database is not used again"
}
