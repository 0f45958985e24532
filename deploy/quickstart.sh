#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Shows Kembar's main job on this machine: an office loses its server room, and no package is missing.
set -euo pipefail

usage() {
  cat <<'TEXT'
Usage: deploy/quickstart.sh [--dir DIR] [--data FILE...] [--exit]

Installs what is missing, builds, and starts site tebo (primary) and site jambi (mirror). An invented
office works at tebo, with a PostgreSQL and a folder of uploads. When Kembar says "Safe", all of tebo
is destroyed. Jambi takes over, every row and file is compared, and tebo comes back as an empty mirror.
It uses no PostgreSQL and no service of this machine.

  --dir DIR       where the two sites live (default: ./var); an earlier run's is replaced
  --data FILE...  no office and no PostgreSQL: import these RUP, OCDS or ISB files as JSON; ISB files
                  are named SPSE-* or RUP-Master*, of the others { begins an OCDS package
  --exit          stop at the end instead of staying up until Ctrl-C

With --exit the last line is "packages before N, after N, missing 0", and the exit code is 0 only if
that is so. Environment: KEMBAR_BIN=DIR uses the programs in DIR instead of building them.
TEXT
}

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
marker=.kembar-quickstart
log=tebo
dir=./var
data=()
stay=yes
declare -A pids=()  # of what runs, by SITE/NAME
wait_seconds=180

fail() { echo "error: $*" >&2; exit 1; }
fail_usage() { echo "error: $* (hint: see deploy/quickstart.sh --help)" >&2; exit 2; }

started_ms=$(date +%s%3N)
step_number=0
step() {
  step_number=$((step_number + 1))
  local passed=$(($(date +%s%3N) - started_ms))
  printf '\n[%3d.%03d s] %d. %s\n' $((passed / 1000)) $((passed % 1000)) "$step_number" "$*"
}
tell() { printf '            %s\n' "$*"; }
tell_all() { sed -u 's/^/            /'; }
since() { printf '%d ms' $(($(date +%s%3N) - $1)); }
now() { date +%s%3N; }

parse_options() {
  while [ $# -gt 0 ]; do
    case $1 in
      --help | -h) usage; exit 0 ;;
      --exit) stay=no; shift ;;
      --dir)
        [ -n "${2:-}" ] || fail_usage "--dir needs a directory"
        dir=$2; shift 2 ;;
      --data)
        shift
        while [ $# -gt 0 ] && [ "${1#--}" = "$1" ]; do data+=("$1"); shift; done
        [ ${#data[@]} -gt 0 ] || fail_usage "--data needs a file" ;;
      *) fail_usage "unknown option '$1'" ;;
    esac
  done
  local file
  for file in "${data[@]}"; do
    [[ -f $file && -r $file ]] || fail "cannot read data file $file"
  done
}

# Empties the directory of an earlier run. Refuses any other directory that is not empty.
prepare_dir() {
  if [ -e "$dir" ] && [ ! -d "$dir" ]; then fail "$dir is not a directory"; fi
  if [ -d "$dir" ] && [ ! -f "$dir/$marker" ] && [ -n "$(ls -A "$dir")" ]; then
    fail "$dir holds something that is not from an earlier quickstart (hint: choose another --dir)"
  fi
  if [ -f "$dir/$marker" ]; then
    check_not_running
    rm -rf "$dir/tebo" "$dir/jambi" "$dir/work"
  fi
  mkdir -p "$dir/tebo" "$dir/jambi" "$dir/work"
  dir=$(cd "$dir" && pwd)
  echo "made by deploy/quickstart.sh; replaced by its next run" >"$dir/$marker"
}

check_not_running() {
  local file pid
  for file in "$dir"/{tebo,jambi}/*.pid; do
    pid=$(cat "$file" 2>/dev/null) || continue
    if [[ $(cat "/proc/$pid/comm" 2>/dev/null) =~ ^(kembard|kembar-agent|postgres)$ ]]; then
      fail "an earlier quickstart still runs in $dir: see process $pid (hint: end it with Ctrl-C)"
    fi
  done
}

build() {
  local program needs=clang programs=(kembard kembarctl)
  if [ ${#data[@]} -eq 0 ]; then
    needs=quickstart
    programs+=(kembar-agent)
  fi
  bin=${KEMBAR_BIN:-$repository/build-quickstart/bin}
  if [ -n "${KEMBAR_BIN:-}" ]; then
    for program in "${programs[@]}"; do
      [ -x "$bin/$program" ] || fail "KEMBAR_BIN: no $program in $bin"
    done
    tell "using the programs in $bin"
    [ "$needs" = clang ] || "$repository/deploy/install-deps.sh" server || fail "PostgreSQL could not be installed"
    return
  fi
  tell "on a fresh machine with two processors, this step takes about four minutes"
  "$repository/deploy/install-deps.sh" "$needs" 2>&1 | tell_all ||
    fail "the Debian packages that the build needs could not be installed"
  "$repository/deploy/build.py" --indent 12 quickstart "$repository/build-quickstart" "${programs[@]}"
  tell "the programs are in $bin; they are not optimised, so do not measure them"
}

port_is_free() { ! (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# Finds the first free port from $1 on that was not used yet.
given_ports=" "
pick_port() {
  local port=$1
  while ! port_is_free "$port" || [[ $given_ports == *" $port "* ]]; do
    port=$((port + 10))
    [ "$port" -lt 32000 ] || fail "no free port from $1 on"
  done
  given_ports+="$port "
  picked=$port
}

write_config() {  # site, other site, its port, own port, http port
  cat >"$dir/$1/kembard.toml" <<TEXT
# Site $1 of the quickstart.
[node]
name = "$1"
listen = "127.0.0.1:$4"
http = "127.0.0.1:$5"
data = "$dir/$1/data"

[[peer]]
name = "$2"
address = "127.0.0.1:$3"
TEXT
}

answers() { "$bin/kembarctl" --node "127.0.0.1:$1" log list >/dev/null 2>&1; }

# Repeats the command until it succeeds. The pause leaves processor time to the nodes.
wait_until() {  # what, command...
  local what=$1 deadline=$(($(date +%s) + wait_seconds))
  shift
  until "$@"; do
    check_alive
    [ "$(date +%s)" -lt "$deadline" ] || fail "$what did not happen within $wait_seconds s (hint: see $dir/*/*.log)"
    sleep 0.2
  done
}

check_alive() {
  local name
  for name in "${!pids[@]}"; do
    kill -0 "${pids[$name]}" 2>/dev/null ||
      fail "$name has ended: $(tail -n 1 "$dir/$name.log") (hint: see $dir/$name.log)"
  done
}

start() {  # SITE/NAME, command...
  "${@:2}" >>"$dir/$1.log" 2>&1 &
  pids[$1]=$!
  echo $! >"$dir/$1.pid"
}

stop() {  # SITE/NAME, signal
  [ -n "${pids[$1]:-}" ] || return 0
  kill "-$2" "${pids[$1]}" 2>/dev/null || true
  wait "${pids[$1]}" 2>/dev/null || true
  unset "pids[$1]"
}

stop_all() {
  local code=$? name
  trap '' INT TERM
  for name in {tebo,jambi}/{application,agent}; do stop "$name" TERM; done
  for name in {tebo,jambi}/postgres; do stop "$name" INT; done
  for name in {tebo,jambi}/kembard; do stop "$name" TERM; done
  exit "$code"
}

start_site() {  # site, port
  start "$1/kembard" "$bin/kembard" --config "$dir/$1/kembard.toml"
  wait_until "that site $1 listens" answers "$2"
}

ctl() { "$bin/kembarctl" --node "127.0.0.1:$tebo_port,127.0.0.1:$jambi_port" --log "$log" --yes "$@"; }
field() { python3 -c 'import json, sys; print(json.load(sys.stdin)[sys.argv[1]])' "$1"; }

is_level() {
  ctl --output json status 2>/dev/null | python3 -c '
import json, sys
try:
    status = json.load(sys.stdin)
except ValueError:
    sys.exit(1)
nodes = status["nodes"]
same = all(n["durable_index"] == n["commit_index"] == status["last_index"] for n in nodes)
whole = len(nodes) == 2 and all(n["reachable"] for n in nodes)
sys.exit(0 if status["state"] == "protected" and same and whole else 1)'
}

start_both() {
  pick_port 7401; tebo_port=$picked
  pick_port 7402; jambi_port=$picked
  pick_port 7481; tebo_http=$picked
  pick_port 7482; jambi_http=$picked
  write_config tebo jambi "$jambi_port" "$tebo_port" "$tebo_http"
  write_config jambi tebo "$tebo_port" "$jambi_port" "$jambi_http"
  start_site tebo "$tebo_port"
  start_site jambi "$jambi_port"
  ctl log create "$log" --primary "tebo=127.0.0.1:$tebo_port" --mirror "jambi=127.0.0.1:$jambi_port" \
    >"$dir/work/create.txt" || fail "log $log could not be created"
  wait_until "that log $log is protected" is_level
  tell "tebo 127.0.0.1:$tebo_port (primary), jambi 127.0.0.1:$jambi_port (mirror), both below $dir"
}

# shellcheck source=/dev/null
source "$repository/deploy/quickstart/office.sh"
# shellcheck source=/dev/null
source "$repository/deploy/quickstart/import.sh"

main() {
  parse_options "$@"
  prepare_dir
  trap stop_all EXIT
  trap 'exit 130' INT
  trap 'exit 143' TERM

  step "Building Kembar"
  build

  step "Starting site tebo as primary and site jambi as mirror"
  start_both

  before=0 after=0 missing=0
  if [ ${#data[@]} -eq 0 ]; then lose_office; else lose_imported_data; fi

  step "Bringing tebo back as an empty mirror"
  local begin
  begin=$(now)
  start_site tebo "$tebo_port"
  wait_until "the return of tebo" is_level
  tell "tebo has copied everything from jambi and is a member again, after $(since "$begin")"
  [ ${#data[@]} -gt 0 ] || wait_until 'that the status is "Safe" again' is_safe
  echo
  ctl --output table status
  echo
  tell "status page: http://127.0.0.1:$jambi_http/ (jambi) and http://127.0.0.1:$tebo_http/ (tebo)"
  finish
}

finish() {
  if [ "$stay" = yes ]; then
    tell "try it:  $bin/kembarctl --node 127.0.0.1:$jambi_port package list"
    tell "both sites stay up until Ctrl-C"
    wait -n "${pids[@]}" || true
    check_alive
    fail "a program has ended by itself (hint: see $dir/*/*.log)"
  fi
  echo "packages before $before, after $after, missing $missing"
  [ "$missing" -eq 0 ] && [ "$before" -eq "$after" ] && [ "$before" -gt 0 ]
}

main "$@"
