# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# Reads the user's database, and copies it to tebo. Only own_server.sh also connects to it.

user_schemas="n.nspname !~ '^(pg_|(information_schema|kembar|repack)\$)'"
relations="pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE $user_schemas"
relation_name="format('%I.%I', n.nspname, c.relname)"
unreadable="NOT (has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'))"
of_extension="c.oid IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e')"
# The copy gets no extension whose job is to reach other servers.
copied_extensions="pg_extension e JOIN pg_namespace n ON n.oid = e.extnamespace
  WHERE extname !~ '^(plpgsql|dblink|http|pg_net|pg_cron|pglogical|plproxy)\$|_fdw\$'"
extensions=()

use_own_variables() {
  unset PGPASSFILE
  export PGCONNECT_TIMEOUT=20 PGAPPNAME=kembar-try "${own_variables[@]}"
}

as_reader() (  # program, options...
  use_own_variables
  export PGOPTIONS="${PGOPTIONS:-} -c default_transaction_read_only=on -c lc_monetary=C" PGCLIENTENCODING=UTF8
  set -- "$postgres_programs/$1" --no-password --dbname "$own_dsn" "${@:2}"
  [ -n "$on_server" ] || exec "$@"
  postgres_user=postgres exec_as_postgres "$@"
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
      say "its form, its server, its role or its database is wrong"
  fi
}

check_extensions() {
  local names name lacking=()
  names=$(ask_own "SELECT extname FROM $copied_extensions ORDER BY e.oid")
  [ -z "$names" ] || mapfile -t extensions <<<"$names"
  names=$(as_superuser tebo postgres <<<"SELECT name FROM pg_available_extensions")
  for name in "${extensions[@]}"; do grep -qxF -- "$name" <<<"$names" || lacking+=("$name"); done
  [ ${#lacking[@]} -eq 0 ] ||
    fail "the PostgreSQL {} of this machine lacks extensions of your database: {} (hint: install their packages)" \
      "$postgres_version" "${lacking[*]}"
}

check_login() {
  local said hint
  said=$(ask_own SELECT 2>&1) && return 0
  if [[ $said == *"no password supplied"* && -t 0 ]]; then
    IFS= read -rsp "$(say "The password of this role"): " said || true
    echo >&2
    own_variables+=("PGPASSWORD=$said")
    said=$(ask_own SELECT 2>&1) && return 0
  fi
  [ -z "$on_server" ] || fail "your database could not be read: {}" "$(why_no_connection "$said")"
  case $said in
    *"Peer authentication"*) hint=$(say "add host=127.0.0.1 to the DSN") ;;
    *"password supplied"* | *"password authentication"*) hint=$(say "put its password into ~/.pgpass or PGPASSWORD") ;;
    *) hint=$(say "try it with psql") ;;
  esac
  fail "--dsn does not work: {} (hint: {}; or on SPSE's server, as root, use --here without --dsn)" \
    "$(why_no_connection "$said")" "$hint"
}

# Sets own_version, own_encoding, database_bytes, own_name and own_port.
check_own_database() {
  local said names
  choose_postgres 10
  check_login
  said=$(ask_own "SELECT current_setting('server_version_num')::int / 10000, getdatabaseencoding(),
    pg_database_size(current_database()), current_setting('port'), current_database()")
  IFS='|' read -r own_version own_encoding database_bytes own_port own_name <<<"$said"
  [ "$own_version" -ge 10 ] || fail "your server has PostgreSQL {}, and Kembar needs 10 or newer" "$own_version"
  choose_postgres "$own_version"
  # The copy has the same name, unless that needs quotes or is taken.
  database=$own_name
  [[ $database =~ ^[a-z][a-z0-9_]{0,30}$ && ! $database =~ ^(postgres$|template|kembar) ]] || database=copy
  names=$(ask_own "SELECT $relation_name FROM $relations AND relkind IN ('r', 'p') AND $unreadable
    AND NOT $of_extension ORDER BY 1" | some)
  [ -z "$names" ] ||
    fail "this role may not read these tables: {} (hint: use --here, or grant SELECT and the schema's USAGE)" "$names"
  names=$(ask_own "SELECT $relation_name FROM $relations AND relkind = 'r' AND row_security_active(c.oid)" | some)
  [ -z "$names" ] || fail "row security hides rows of these tables: {} (hint: use a role with BYPASSRLS)" "$names"
}

# The superuser runs only these statements, which have nothing but names from the user's database.
create_empty_copy() {
  local create="CREATE DATABASE \"$database\" OWNER epns TEMPLATE template0 ENCODING :'encoding'" locale
  locale=$(ask_own "SELECT format('LC_COLLATE %L LC_CTYPE %L', datcollate, datctype) FROM pg_database
    WHERE datname = current_database()")
  if ! as_superuser tebo postgres -v "encoding=$own_encoding" <<<"$create $locale" 2>/dev/null; then
    as_superuser tebo postgres -v "encoding=$own_encoding" <<<"$create LC_COLLATE 'C' LC_CTYPE 'C'"
    note untried "The copy has the locale C, because this machine lacks {}." "$locale"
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
  } | as_superuser tebo "$database" || fail "the extensions of your database could not be created in the copy"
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
    pg_restore --verbose --no-password --no-owner --no-tablespaces --dbname "$(dsn tebo "$database" epns)" 2>&1 |
    refused_objects >"$refused" || codes=("${PIPESTATUS[@]}")
  if [[ ${codes[0]} -ne 0 && -s $dir/work/dump.log ]]; then
    lost=$(sed -n 's/.*LOCK TABLE \(.*\) IN ACCESS.*/\1/p' "$dir/work/dump.log")
    [ -z "$lost" ] || fail "pg_dump could not lock {} (hint: try again when no migration runs)" "$lost"
    lost=$(sed -n 's/.*permission denied for large object //p' "$dir/work/dump.log")
    [ -z "$lost" ] || fail "this role may not read large object {} (hint: use the role of its owner, or --here)" "$lost"
    fail "your database could not be read: {}" "$(tail -n 3 "$dir/work/dump.log" | some)"
  fi
  lost=$(sed -nE '/^(TABLE|BLOB|LARGE OBJECT)/s/\t/: /p' "$refused" | some)
  [ -z "$lost" ] || fail "a plain role could not copy {} (hint: see {})" "$lost" "$refused"
  [ "${codes[0]}${codes[1]}" = 00 ] || { [ "${codes[0]}" = 0 ] && grep -qx END "$refused"; } ||
    fail "your database could not be copied: {}" "$(tail -n 1 "$refused" | cut -f 2)"
}

database_progress() {
  local bytes
  bytes=$(as_superuser tebo postgres <<<"SELECT pg_database_size('$database')")
  say "{} of about {} are copied" "$(size_text "$bytes")" "$(size_text "$database_bytes")"
}

copy_own_database() {
  step "Copying your database to tebo"
  local names name options=()
  start_both_servers
  check_extensions
  check_own_server
  create_empty_copy
  names=$(ask_own "SELECT $relation_name FROM $relations AND relkind = 'S' AND $unreadable ORDER BY 1")
  if [ -n "$names" ]; then
    while read -r name; do options+=("--exclude-table-data=$name"); done <<<"$names"
    note untried "This role may not read the values of these sequences: {}." "$(some <<<"$names")"
  fi
  tell "pg_dump only reads, and your application can work on; a migration must wait until this step has ended"
  with_progress database_progress dump_and_restore "${options[@]}"
  as_superuser tebo "$database" <<<ANALYZE
  names=$(sed -E '/^(SCHEMA|COMMENT|USER MAPPING|FOREIGN TABLE|OTHER|END)/d; s/\t.*//' "$dir/work/refused.log" | some)
  [ -z "$names" ] || note untried "The copy lacks what a plain role could not create: {}." "$names"
  names=$(ask_own "SELECT $relation_name FROM $relations AND relkind = 'f' ORDER BY 1" | some)
  [ -z "$names" ] || note gaps "The rows of foreign tables are not in this database: {}." "$names"
  tell "your database is not used again"
}
