# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The packages of a trial: their mapping, their states, and those that are incomplete.

proposal_progress() {
  say "Kembar still reads the tables and the names of the files"
}

# It reads the copy of the database, and the whole real folder.
propose_mapping() {
  local said=$dir/work/proposal.log
  step "Proposing a mapping: which rows and files belong to which package"
  with_progress proposal_progress run_proposal
  tee "$dir/mapping.toml" <"$dir/work/mapping.toml" >"$dir/tebo/mapping.toml"
  cat "$said" "$dir/work/summary" | tell_all
}

run_proposal() {
  part_of_init propose "$dir/work" "$(dsn tebo "$database" epns)" "$own_uploads" "$example" "$force_example" \
    2>"$said" || { cat "$said" >&2; exit 1; }
}

# Prints the name, the title and the state of each package, with tabs between them.
packages_of_tebo() {
  fields '(package|title|state)' <"$dir/work/tebo.json" | paste - - - |
    sed -E 's/\\(["\\])/\1/g; s/\xc2[\x80-\x9f]/?/g'
}

# Kembar has judged the packages before the disaster. That says nothing about one whose files a sample has left out,
# so the look at the real folder counts for it. Writes the list `states`, and the incomplete packages by their cause.
judge_packages() (
  cd "$dir/work" || exit
  # That look reads no contents. But if all data came back, any other flaw is in that data itself.
  otherwise=${excluded:+capture}
  [ ! -s losses ] || otherwise=capture
  packages_of_tebo |
    awk -F '\t' -v otherwise="$otherwise" -v differs="$(say "a file or its row is missing or differs")" '
      FILENAME == "left-out" { left[$1]; next }
      FILENAME == "lacks" { cause[$1] = $2; lacks[$1] = $3; next }
      !($1 in left) { print $3 >"states" }
      ($1 in lacks) || (!($1 in left) && $3 == "incomplete") {
        of_office = ($1 in lacks) ? cause[$1] == "office" : otherwise == ""
        print $1 " " $2 ": " (($1 in lacks) ? lacks[$1] : differs) >(of_office ? "old-gaps" : "new-gaps")
      }' left-out lacks -
  [[ -s old-gaps || -s new-gaps ]] || return 0
  cat old-gaps new-gaps >"$dir/incomplete.txt"
  [ ! -s new-gaps ] || note gaps "These packages are incomplete, perhaps only because of what is named above: {}." \
    "$(cut -d ' ' -f 1 new-gaps | some)"
  [ -s old-gaps ] || return 0
  note old "{} {package is|packages are} incomplete without any disaster. These files are missing or differ:" \
    "$(wc -l <old-gaps)"
  sed -E 's/^(([^,]*,){5}).*/\1 …/; 5q' old-gaps >>old
  note old "A file that was deleted during the trial is named here too."
  note old "The whole list is in {}." "$dir/incomplete.txt"
)

package_states() {
  local number state
  sort "$dir/work/states" | uniq -c | while read -r number state; do echo "$number $(say "$state")"; done | some
}
