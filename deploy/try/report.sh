# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The last screen of a trial. The steps collect its sentences in four lists:
#   losses   data that did not come back; the trial then ends with 1
#   gaps     what else Kembar could not protect
#   needs    what the real server still needs
#   untried  what the trial does not show

note() { printf '%s\n' "${*:2}" >>"$dir/work/$1"; }  # list, sentence
row() { printf '  %-12s%s\n' "$1" "${*:2}"; }

section() {  # title, lists...
  local line lines
  lines=$(cd "$dir/work" && cat "${@:2}" 2>/dev/null) || true
  printf '\n%s\n' "$1"
  while IFS= read -r line; do
    fold -s -w 106 <<<"$line" | sed 's/ $//; 1s/^/  - /; 2,$s/^/    /'
  done <<<"${lines:-Nothing was found.}"
}

# As Kembar has judged them before the disaster.
package_states() {
  local state number
  for state in complete incomplete at_risk unproven arriving; do
    number=$(field "$state" <"$dir/work/status.json")
    [ "${number:-0}" -eq 0 ] || echo "$number ${state/_/ }"
  done | some
}

report_results() {
  if [ -s "$dir/work/losses" ]; then echo "NOT all of your data came back."; else echo "Every row and file came back."; fi
  row Rows "${came_back[rows]} of ${had[rows]} rows"
  row Files "${came_back[files]} of ${had[files]} files ($(size_text "$upload_bytes"))"
  if [ "${had[packages]}" -gt 0 ]; then
    row Packages "${came_back[packages]} of ${had[packages]} packages: $(package_states)"
  else
    row Packages "None were found. Rows and files are protected without them."
  fi
  [ -e "$dir/mapping.toml" ] || return 0
  row Mapping "$dir/mapping.toml"
  sed '/^error: /d' "$dir/work/proposal.log" | fold -s -w 96 | sed 's/ $//; s/^/              /'
}

# The room and the memory follow the rules of page 2 of the guide.
report_costs() {
  local room=$(((upload_bytes + 2 * database_bytes + 7000000000) * 10 / 9))
  local memory=$((700000000 + 50 * had[rows] + 700 * had[files]))
  printf '\nRoom and time\n'
  row "Each site" "needs $(size_text "$room") of free room. Each year adds 5 GB and its new uploads."
  row "The mirror" "also needs $(size_text $((upload_bytes + database_bytes))) for a takeover."
  row "Memory" "Kembar needs about $(size_text "$memory") on the real server."
  row "First copy" "has $(size_text "$stored_bytes"). It took $(duration_text "$first_copy_seconds") here." \
    "A line of 5 Mbit/s carries it in about $(duration_text $((stored_bytes * 8 / 5000000 + 1)))."
  row Takeover "took $takeover_seconds seconds here."
}

report() {
  [ -n "$own_dsn" ] || note untried "No database was tried. Name it with --dsn."
  [ -n "$own_uploads" ] || note untried "No files were tried. Name their folder with --uploads."
  note untried "It shows neither the load on the real server nor its live changes."
  report_results
  section "What Kembar could not protect" losses gaps
  report_costs
  section "What the real server still needs" needs
  section "What this trial does not show" untried
}
