# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The demo: an invented office takes bids while it loses a file, overwrites rows, and then loses its site. Afterwards
# the reader can look at both sites.

office_command() {  # command, site
  office=(python3 -B "$share/sample/office.py" "$1" "$(dsn "$2" epns epns)" "$dir/$2/uploads" "$dir/work/receipts.txt")
}

bids() { wc -l <"$dir/work/receipts.txt"; }
has_bids() { [ "$(bids)" -ge "$1" ]; }

wait_for_bids() { wait_until "the arrival of more bids" has_bids $(($(bids) + $1)); }  # how many

# Prints a command as an operator types it on SPSE's server, and runs it. The options after -- are not printed: they
# name the database and the folder, which kembarctl finds automatically on a real server.
show_ctl() {  # words... [-- options...]
  local words=()
  while [[ $# -gt 0 && $1 != -- ]]; do words+=("$1"); shift; done
  prompt kembarctl "${words[@]}"
  COLUMNS=86 ctl --output table "${words[@]}" "${@:2}" 2>&1 | sed -u 's/^/  /' | tell_all ||
    fail "kembarctl {} has failed" "${words[*]}"
}

repair_at_tebo() { show_ctl "$@" -- --dsn "$(dsn tebo epns epns)" --dir "$dir/tebo/uploads"; }

# Reads tebo's rows and files without Kembar. The demo ends unless exactly so many tenders and bids differ.
check_receipts() {  # how many
  office_command check tebo
  "${office[@]}" "$1" | tell_all || fail "the office does not have the data that the receipts name"
}

is_incomplete() { [[ $(ctl --output json package list --state incomplete | fields package) == "$1" ]]; }  # package
is_complete() { [ "$(ctl --output json package show "$1" | field state)" = complete ]; }  # package

# It leaves the number of the largest change of this table in `change`.
has_change() {  # table
  change=$(ctl --output json change list --table "$1" | field index)
  [ -n "$change" ]
}

# Whether both sites know a recovery point after this time.
recovery_point_is_after() {  # milliseconds, as `now` prints them
  local points
  mapfile -t points < <(ctl --output json status 2>/dev/null | fields data_until | grep -vx null | sort)
  [[ ${#points[@]} -eq 2 && $(($(date -d "${points[0]}" +%s%N) / 1000000)) -gt $1 ]]
}

# Whether both sites have counted the packages since they have all data.
is_counted() {
  is_level && [ "$(fields outdated <<<"$status")" = $'false\nfalse' ] &&
    [ "$(fields '(at_risk|arriving)' <<<"$status" | total)" -eq 0 ] &&
    [[ $mode = import || $(fields complete <<<"$status" | sort -u) = "$after" ]]
}

open_office() {
  step "Opening an invented office at tebo"
  start_both_servers
  as_superuser tebo postgres <<<"CREATE DATABASE epns OWNER epns"
  office_command open tebo
  "${office[@]}" >"$dir/work/opening.txt"
  head -n -1 "$dir/work/opening.txt" | tell_all
  office_command work tebo
  start tebo/application "${office[@]}"
  tell "the application goes on accepting bids, and gives a receipt for each"

  step 'Protecting its database and its uploads, until Kembar says "Safe"'
  cat "$spse_mapping" "$share/sample/invented-spse-files.toml" >"$dir/tebo/mapping.toml"
  start_agent
  wait_until 'that the status is "Safe"' is_safe
  ctl --output table status | sed -n 1p | tell_all
}

lose_file() {
  local package code file
  read -r package code file < <(tail -n 1 "$dir/work/opening.txt")
  step "Losing a file: Kembar names the incomplete tender, and restores it"
  prompt rm "uploads/$file"
  rm "$dir/tebo/uploads/$file"
  check_receipts 1
  wait_until "that tender $code is incomplete" is_incomplete "$package"
  show_ctl package list --state incomplete
  repair_at_tebo restore package "$code"
  check_receipts 0
  wait_until "that tender $code is complete again" is_complete "$package"
}

overwrite_rows() {
  local mistake="UPDATE paket SET pkt_pagu = 0" bids_before change
  step "Forgetting a WHERE: Kembar undoes the UPDATE while bids go on"
  prompt "psql -c '$mistake'"
  psql -Xw -d "$(dsn tebo epns epns)" -c "$mistake" | sed 's/^/  /' | tell_all
  bids_before=$(bids)
  check_receipts 40
  wait_for_bids 3
  wait_until "the capture of the UPDATE" has_change public.paket
  show_ctl change list --table public.paket
  repair_at_tebo change undo "$change"
  tell "$(($(bids) - bids_before)) bids have come in since the mistake"
  check_receipts 0
}

# Sets before, after and missing.
lose_office() {
  open_office
  lose_file
  overwrite_rows

  step "Destroying site tebo while bids come in: node, database and uploads"
  wait_until "a recovery point after the undo" recovery_point_is_after "$(now)"
  ctl --output table status | sed -n 1p | tell_all
  destroy_tebo
  tell "its programs are killed and all its data is deleted, at $(date +%T); the bidders have receipts for $(bids) bids"

  take_over
  # The log has no passwords.
  as_superuser jambi postgres <<<"ALTER ROLE epns PASSWORD '$password'"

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
  resent=$(now)
}

bring_tebo_back() {
  step "Bringing tebo back as an empty mirror"
  local begin
  begin=$(now)
  start_site tebo
  wait_until "the return of tebo" is_level
  tell "tebo has copied everything from jambi and is a member again, after $(since "$begin")"
  if [ "$mode" != import ]; then
    wait_until "a recovery point after the last bid" recovery_point_is_after "$resent"
    wait_until 'that the status is "Safe" again' is_safe
  fi
  wait_until "a new count of the packages" is_counted
}

page_of() { echo "http://127.0.0.1:${http_port[$1]}/?lang=$language ($1)"; }  # site

typed() { printf '%q ' "$@"; }

stay_up() {
  local node=127.0.0.1:${node_port[jambi]} files=()
  [ ${#tls[@]} -eq 0 ] || files=("${tls[1]}" "${tls[3]}")
  tell "try it:  $(typed "$bin/kembarctl" --node "$node" "${tls[@]}")package list"
  if [ "$mode" != import ]; then
    tell "SPSE's database:  PGPASSFILE=$(typed "$PGPASSFILE" "$postgres_programs/psql")'$(dsn jambi epns epns)'"
    tell "SPSE's uploads:   $dir/jambi/uploads"
    tell "to repair a mistake there, give kembarctl the same PGPASSFILE, and these two as --dsn and --dir"
  fi
  tell "append from Python, with Debian's python3-grpcio and python3-grpc-tools:"
  tell "  cd $(printf %q "$dir/work")"
  echo "  /usr/bin/python3 -m grpc_tools.protoc $(typed "-I$proto")--python_out=. --grpc_python_out=." \
    "$(printf %q "$proto")/kembar/v1/*.proto" | tell_all
  tell "  PYTHONPATH=. $(typed /usr/bin/python3 "$client" "$node" "$log" "${files[@]}")'Selamat pagi'"
  tell "both sites stay up until Ctrl-C"
  while check_run; do
    sleep 1 &
    wait $!
  done
}

run_demo() {
  # On the server of a real site, kembarctl would otherwise use the certificates of that site.
  [ ! -e /etc/kembar/kembarctl.toml ] || make_certificates
  pick_port 7481; http_port["tebo"]=$picked
  pick_port 7482; http_port["jambi"]=$picked
  start_both
  if [ "$mode" = import ]; then lose_imported_data; else lose_office; fi
  bring_tebo_back
  echo
  echo '$ kembarctl status'
  ctl --output table status
  echo
  tell "status page: $(page_of jambi) and $(page_of tebo)"
  [ "$stay" = no ] || stay_up
  echo "packages before $before, after $after, missing $missing"
  [[ $missing -eq 0 && $before -eq $after && $before -gt 0 ]]
}
