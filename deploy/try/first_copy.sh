# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# Records the copy of a trial, until jambi has all that Kembar can capture.

stall_seconds=600
excluded=

# Prints the alarms of `status` that have this id, each as one line of JSON.
alarms_of() {  # pattern
  grep -aoE "[{]\"id\":\"$1\",\"severity\":($json_text|[^\"}])*" <<<"$status" || true
}

# Adds the alarms of its input to the report.
note_alarms() {
  local text
  fields text | sed -E 's|^[a-z]+/[a-z0-9_]+: ||; s/ [(]since [^)]*[)]$//; s/\\(["\\])/\1/g' | while read -r text; do
    say "$text" | sed 's/.*/\u&./'
  done >>"$dir/work/gaps"
}

# Prints the tables that the agent cannot capture and that are not excluded yet, each with quotes and a comma.
uncaptured_tables() {
  local name
  alarms_of tables-not-captured | sed 's/.*"subjects"://' | { grep -aoE "$json_text" || true; } | while read -r name; do
    [[ $excluded == *"$name"* ]] || printf '%s, ' "$name"
  done
}

# This is less than "Safe", because an office with a gap shall get its report too.
is_recorded() {
  is_level && [[ $status == *'"first_copies":[]'* && $status == *'"safe_until":"'* && $status != *'"outdated":true'* ]] &&
    [ -z "$(alarms_of first-copy)" ] &&
    [[ -z $own_dsn || $status == *'"source":"postgres/'$database'"'* ]] &&
    [[ -z $own_uploads || $status == *'"source":"documents/uploads"'* ]] &&
    [ "$(fields '(missing|arriving)' <<<"$status" | total)" -eq 0 ]
}

recording_progress() {
  say "jambi has {}" "$(size_text "$(bytes_in "$dir/jambi/data")")"
}

# It waits for as long as jambi grows.
await_first_copy() {
  local megabytes last=0 deadline=$((SECONDS + stall_seconds))
  until is_recorded || [ -n "$(uncaptured_tables)" ]; do
    megabytes=$(($(bytes_in "$dir/jambi/data") / 1000000))
    [ "$megabytes" -eq "$last" ] || last=$megabytes deadline=$((SECONDS + stall_seconds))
    if [ "$SECONDS" -ge "$deadline" ]; then
      KEMBAR_LANG=$language ctl status | tell_all || true
      fail "the initial sync is stalled (hint: see {})" "$dir/tebo/agent.log"
    fi
    sleep 0.5
  done
  echo "$status" >"$dir/work/status.json"
}

record_copy() {
  step "Recording the copy, until jambi has all of it"
  local begin=$SECONDS
  while true; do
    start_agent "$excluded"
    with_progress recording_progress await_first_copy
    status=$(<"$dir/work/status.json")
    [ -n "$(uncaptured_tables)" ] || break
    # With such a table, the log gets no recovery point.
    tell "some tables cannot be captured; the trial goes on without them"
    alarms_of tables-not-captured | note_alarms
    excluded+=$(uncaptured_tables)
    stop tebo/agent TERM
  done
  [ -z "$excluded" ] || note needs "Fix the tables that are not captured, or list them under exclude in agent.toml."
  first_copy_seconds=$((SECONDS - begin))
  # Other parts of the report tell of incomplete packages, and of a trial with one source. A sample leaves out the
  # files outside the packages.
  alarms=$(alarms_of '[a-z-]+' | sed -E '/^[{]"id":"(packages-incomplete|files-missing|no-documents|no-database)"/d')
  note_alarms <<<"$alarms"
  stored_bytes=$(bytes_in "$dir/jambi/data")
}
