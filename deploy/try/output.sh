# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# What the reader sees: steps, errors, sizes and times.

fail() { echo "error: $*" >&2; exit 1; }
now() { date +%s%3N; }
since() { printf '%d ms' $(($(now) - $1)); }
tell() { printf '            %s\n' "$*"; }
tell_all() { sed -u 's/^/            /'; }

started_ms=$(now)
step_number=0
step() {
  step_number=$((step_number + 1))
  local passed=$(($(now) - started_ms))
  printf '\n[%3d.%03d s] %d. %s\n' $((passed / 1000)) $((passed % 1000)) "$step_number" "$*"
}

counted() {  # number, thing
  if [ "$1" -eq 1 ]; then echo "1 $2"; else echo "$1 $2s"; fi
}

size_text() {  # bytes
  local tenths=$((($1 + 50) / 100)) unit
  for unit in kB MB GB TB; do
    [[ $tenths -ge 10000 && $unit != TB ]] || break
    tenths=$(((tenths + 500) / 1000))
  done
  echo "$((tenths / 10)).$((tenths % 10)) $unit"
}

duration_text() {  # seconds
  if [ "$1" -lt 120 ]; then
    counted "$1" second
  elif [ "$1" -lt 7200 ]; then
    counted $((($1 + 30) / 60)) minute
  else
    counted $((($1 + 1800) / 3600)) hour
  fi
}

# Joins the first five lines of its input, and counts the others.
some() {
  tr '\000-\011\013-\037' '?' |
    awk 'NR <= 5 { printf "%s%s", (NR > 1 ? ", " : ""), $0 } END { if (NR > 5) printf " and %d more", NR - 5 }'
}
some_paths() { tr '\n\0' '?\n' | some; }  # each ends with a zero byte
