# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The trial: the steps of the demo, with a private copy of the user's data as the office.

database_bytes=0 upload_bytes=0 upload_count=0

# It writes nothing.
check_own_data() {
  # Names are bytes, and the words of other programs are read in English.
  export LC_ALL=C KEMBAR_LANG=en
  [ -z "$own_dsn" ] || check_own_database
  [ -z "$own_uploads" ] || check_own_uploads
  # The copy and two logs, each with the database twice, and PostgreSQL's WAL. The takeover uses the room of tebo.
  local needed=$((3 * upload_bytes + 4096 * upload_count + 5 * database_bytes + 1000000000 + spare_bytes))
  [ "$(free_bytes)" -ge "$needed" ] || fail "the trial needs $(size_text "$needed") of room, and the disk of $dir" \
    "has $(size_text "$(free_bytes)") (hint: choose a --dir on a larger disk)"
}

proposal_progress() { echo "Kembar still reads the tables and the names of the files"; }

# Without --dir, the command would read the uploads of this server's real agent.
# If it finds no packages, it ends with 1, but it prints a mapping.
propose_mapping() {
  local uploads=$dir/tebo/uploads
  [ -d "$uploads" ] || uploads=$(mktemp -d)
  ctl mapping propose --dsn "$(dsn tebo epns epns)" --dir "$uploads" ${example:+"--example=$example"} \
    >"$dir/tebo/mapping.toml" 2>"$dir/work/proposal.log" || [ -s "$dir/tebo/mapping.toml" ] ||
    fail "$(sed -n '/^error: /,$p' "$dir/work/proposal.log" | sed 's/^error: //' | paste -sd ' ')"
  cp "$dir/tebo/mapping.toml" "$dir/mapping.toml"
  sed 's/^error: //' "$dir/work/proposal.log" | tell_all
}

run_trial() {
  local name options=()
  export TMPDIR=$dir/work
  make_certificates
  [ -z "$own_dsn" ] || copy_own_database
  [ -z "$own_uploads" ] || copy_own_uploads
  start_both
  if [ -n "$own_dsn" ]; then
    step "Proposing a mapping: which rows and files belong to which package"
    with_progress proposal_progress propose_mapping
  fi
  record_copy

  step "Noting a checksum of every table and file, and destroying site tebo"
  take_lists tebo
  destroy_tebo
  tell "its node and its copy of your data are gone"

  for name in "${extensions[@]}"; do options+=(--extension "$name"); done
  # The report names each alarm, and the comparison counts what it has cost.
  [ -z "$alarms$excluded" ] || options+=(--accept-loss --emergency)
  take_over "${options[@]}"
  [ ! -s "$dir/jambi/kembar-left-out.sql" ] ||
    note losses "The takeover has left out parts of the schema. See $dir/jambi/takeover.log."

  step "Comparing every row and every file with these checksums"
  take_lists jambi
  compare_lists
  echo
  report | tee "$dir/report.txt"
  printf '\nThis report is in %s.\n' "$dir/report.txt"
  [ ! -s "$dir/work/losses" ] || exit 1
  touch "$dir/work/passed"
}
