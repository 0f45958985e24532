# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# What the reader sees: steps, errors, sizes and times. A message is a pattern and its values, as in
# replicator/base/msg.h. The pattern must be a literal, because tests/texts.py looks for it. It finds none
# directly behind a brace.

# The language is chosen as the programs choose it.
language=en
[[ ${KEMBAR_LANG:-${LC_ALL:-${LC_MESSAGES:-${LANG:-}}}} != id* ]] || language=id

# The parts of `kembarctl init`: tools/kembarctl/setup/trial_steps.cc.
part_of_init() { KEMBAR_LANG=$language "$bin/kembarctl" --trial "$@"; }

# The catalogue is in kembarctl, which the quickstart has not built at first.
say() {  # pattern, values...
  local rest=$1 values=("$@") text='' value='' next=1 place='^([^{]*)[{]([^}]*)[}](.*)$'
  [[ $language = en || $mode != trial || ! -x ${bin:-/nonexistent}/kembarctl ]] || rest=$(part_of_init translate "$1")
  while [[ $# -gt 1 && $rest =~ $place ]]; do
    text+=${BASH_REMATCH[1]} rest=${BASH_REMATCH[3]}
    case ${BASH_REMATCH[2]} in
      *'|'*) if [ "$value" = 1 ]; then text+=${BASH_REMATCH[2]%|*}; else text+=${BASH_REMATCH[2]#*|}; fi ;;
      *) value=${values[${BASH_REMATCH[2]:-$next}]} text+=$value next=$((next + 1)) ;;
    esac
  done
  printf '%s\n' "$text$rest"
}

fail() {
  say "error: {}" "$(say "$@")" >&2; exit 1
}
tell() { printf '            %s\n' "$(say "$@")"; }
tell_all() { sed -u 's/^/            /'; }
prompt() { echo "\$ $*" | tell_all; }  # the words of a command

now() { echo $(($(date +%s%N) / 1000000)); }  # not every date knows %3N
since() { printf '%d ms' $(($(now) - $1)); }

started_ms=$(now)
step_number=0
step() {
  step_number=$((step_number + 1))
  local passed=$(($(now) - started_ms))
  printf '\n[%3d.%03d s] %d. %s\n' $((passed / 1000)) $((passed % 1000)) "$step_number" "$(say "$@")"
}

size_text() {  # bytes
  local tenths=$((($1 + 50) / 100)) unit point=.
  [[ $language = en || $mode != trial ]] || point=,
  for unit in kB MB GB TB; do
    [[ $tenths -ge 9995 && $unit != TB ]] || break
    tenths=$(((tenths + 500) / 1000))
  done
  if ((tenths < 100 && tenths % 10)); then
    echo "$((tenths / 10))$point$((tenths % 10)) $unit"
  else
    echo "$(((tenths + 5) / 10)) $unit"
  fi
}

duration_text() {  # seconds
  if [ "$1" -lt 120 ]; then
    say "{} {second|seconds}" "$1"
  elif [ "$1" -lt 7200 ]; then
    say "{} {minute|minutes}" $((($1 + 30) / 60))
  elif [ "$1" -lt 172800 ]; then
    say "{} {hour|hours}" $((($1 + 1800) / 3600))
  else
    say "{} {day|days}" $((($1 + 43200) / 86400))
  fi
}

# Joins the first five lines of its input, and counts the others.
some() {
  local found
  found=$(tr '\000-\011\013-\037' '?' | awk 'NR <= 5 { printf "%s%s", (NR > 1 ? ", " : ""), $0 } END { print "/" NR }')
  if [ "${found##*/}" -le 5 ]; then
    printf %s "${found%/*}"
  else
    say "{} and {} more" "${found%/*}" $((${found##*/} - 5))
  fi
}
some_paths() { tr '\n\0' '?\n' | some; }  # each ends with a zero byte
