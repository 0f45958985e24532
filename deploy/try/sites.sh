# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The two nodes, their certificates, and the questions that kembarctl answers.

log=tebo
declare -A node_port http_port
tls=()  # the options of kembarctl; empty: the sites have no certificates

make_certificates() {
  (cd "$dir/jambi" && "$certificates" site trial.invalid node/tebo node/jambi agent/spse person/trial >/dev/null)
  cp "$dir"/jambi/{authorities,node-tebo,agent-spse}.pem "$dir/tebo"
  tls=(--tls-cert "$dir/jambi/person-trial.pem" --tls-ca "$dir/jambi/authorities.pem")
}

tls_section() {  # certificate
  [ ${#tls[@]} -eq 0 ] || printf '\n[tls]\ncertificate = "%s.pem"\nauthorities = "authorities.pem"\n' "$1"
}

toml_text() { printf '"%s"' "$(printf %s "$1" | sed 's/["\\]/\\&/g')"; }

write_config() {  # site, other site
  cat >"$dir/$1/kembard.toml" <<TEXT
[node]
name = "$1"
listen = "127.0.0.1:${node_port[$1]}"
http = "${http_port[$1]:+127.0.0.1:${http_port[$1]}}"
data = $(toml_text "$dir/$1/data")

[[peer]]
name = "$2"
address = "127.0.0.1:${node_port[$2]}"
$(tls_section "node-$1")
TEXT
}

ctl() {
  "$bin/kembarctl" --node "127.0.0.1:${node_port[tebo]},127.0.0.1:${node_port[jambi]}" --log "$log" "${tls[@]}" --yes "$@"
}

# Prints each plain value of this key, at any depth of the JSON of kembarctl. A text keeps its escapes.
json_text='"([^"\\]|\\.)*"'
fields() { { grep -aoE "[{,]\"$1\":($json_text|[^]\"[{},]+)" || true; } | sed -E 's/^[^:]*:"?//; s/"$//'; }
field() { fields "$1" | sed -n 1p; }

answers() { "$bin/kembarctl" --node "127.0.0.1:${node_port[$1]}" "${tls[@]}" log list >/dev/null 2>&1; }
is_safe() { ctl check >/dev/null 2>&1; }

# Whether both sites have every record. It leaves their answer in `status`.
is_level() {
  status=$(ctl --output json status 2>/dev/null) || true
  [[ $status == *'"state":"protected"'* && $(fields reachable <<<"$status") == $'true\ntrue' ]] &&
    [ "$(fields '(durable|commit)_index' <<<"$status" | sort -u)" = "$(field last_index <<<"$status")" ]
}

start_site() {  # site
  start "$1/kembard" "$bin/kembard" --config "$dir/$1/kembard.toml"
  wait_until "$(say "the start of {}" "$1/kembard")" answers "$1"
}

start_both() {
  step "Starting site tebo as primary and site jambi as mirror"
  pick_port 7401; node_port[tebo]=$picked
  pick_port 7402; node_port[jambi]=$picked
  write_config tebo jambi
  write_config jambi tebo
  start_site tebo
  start_site jambi
  ctl log create "$log" --primary "tebo=127.0.0.1:${node_port[tebo]}" --mirror "jambi=127.0.0.1:${node_port[jambi]}" \
    >"$dir/work/create.txt" || fail "log {} could not be created" "$log"
  wait_until "$(say "the joining of the sites")" is_level
  tell "tebo {} (primary), jambi {} (mirror), both below {}" \
    "127.0.0.1:${node_port[tebo]}" "127.0.0.1:${node_port[jambi]}" "$dir"
}
