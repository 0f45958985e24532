# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The demo: an invented office takes bids while its site is lost. Afterwards the reader can look at both sites.

office_command() {  # command, site
  office=(python3 -B "$share/sample/office.py" "$1" "$(dsn "$2" epns epns)" "$dir/$2/uploads" "$dir/work/receipts.txt")
}

bids() { wc -l <"$dir/work/receipts.txt"; }
has_bids() { [ "$(bids)" -ge "$1" ]; }

# Sets before, after and missing.
lose_office() {
  step "Opening an invented office at tebo"
  start_both_servers
  as_superuser tebo postgres <<<"CREATE DATABASE epns OWNER epns"
  office_command open tebo
  "${office[@]}" | tell_all
  office_command work tebo
  start tebo/application "${office[@]}"
  tell "the application goes on accepting bids"

  step 'Protecting its database and its uploads, until Kembar says "Safe"'
  cp "$share/sample/office-mapping.toml" "$dir/tebo/mapping.toml"
  start_agent
  wait_until 'that the status is "Safe"' is_safe
  ctl --output table status | sed -n 1p | tell_all
  wait_until "that more bids come" has_bids $(($(bids) + 10))

  step "Destroying site tebo while bids come in: node, database and uploads"
  destroy_tebo
  tell "all its data is gone, at $(date +%T); the bidders have receipts for $(bids) bids"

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
}

bring_tebo_back() {
  step "Bringing tebo back as an empty mirror"
  local begin
  begin=$(now)
  start_site tebo
  wait_until "the return of tebo" is_level
  tell "tebo has copied everything from jambi and is a member again, after $(since "$begin")"
  [ "$mode" = import ] || wait_until 'that the status is "Safe" again' is_safe
}

page_of() { echo "http://127.0.0.1:${http_port[$1]}/?lang=$language ($1)"; }  # site

typed() { printf '%q ' "$@"; }

stay_up() {
  local node=127.0.0.1:${node_port[jambi]} files=()
  [ ${#tls[@]} -eq 0 ] || files=("${tls[1]}" "${tls[3]}")
  tell "try it:  $(typed "$bin/kembarctl" --node "$node" "${tls[@]}")package list"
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
  ctl --output table status
  echo
  tell "status page: $(page_of jambi) and $(page_of tebo)"
  [ "$stay" = no ] || stay_up
  echo "packages before $before, after $after, missing $missing"
  [[ $missing -eq 0 && $before -eq $after && $before -gt 0 ]]
}
