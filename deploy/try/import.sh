# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The demo with --data: it imports files, destroys tebo, and fails over.

# Guesses the format of a file from its name or its first characters.
kind_of() {
  case $(basename "$1") in SPSE-* | RUP-Master*) echo isb; return ;; esac
  case $(head -c 4096 "$1" | tr -d ' \t\r\n' | head -c 1) in
    '{') echo ocds ;;
    *) echo rup ;;
  esac
}

load() {
  local kind file files read_rows appended before
  for kind in rup ocds isb; do
    files=()
    for file in "${data[@]}"; do
      [ "$(kind_of "$file")" != "$kind" ] || files+=("$file")
    done
    [ ${#files[@]} -gt 0 ] || continue
    before=$(now)
    ctl --output json import "$kind" "${files[@]}" >"$dir/work/import-$kind.json" ||
      fail "the import of ${files[*]} failed (hint: see $dir/work/import-$kind.json)"
    read_rows=$(field read <"$dir/work/import-$kind.json")
    appended=$(field appended <"$dir/work/import-$kind.json")
    tell "$kind: ${#files[@]} file(s), $read_rows rows read, $appended records appended in $(since "$before")"
  done
  tell "each record was acknowledged only when both sites had it on disk"
}

# Writes the packages of a site, with a checksum of each, to a file.
take_inventory() {  # name
  ctl --output json log read | python3 "$share/sample/inventory.py" | LC_ALL=C sort >"$dir/work/$1.txt"
}
count() { wc -l <"$1" | tr -d ' '; }

# Lists the packages of the first file that the second lacks or has with other contents.
missing_in() {  # before, after
  LC_ALL=C comm -23 "$dir/work/$1.txt" "$dir/work/$2.txt" | sed 's/ [0-9a-f]*$//'
}

# Sets before, after and missing.
lose_imported_data() {
  step "Loading tender data at tebo"
  load
  take_inventory before
  before=$(count "$dir/work/before.txt")
  tell "$before packages at tebo"

  step "Destroying site tebo: kill -9, data directory deleted"
  destroy_tebo
  tell "its data is gone"

  step "Failing over to jambi"
  local answer=$dir/work/failover.json
  ctl --output json failover --to jambi --without tebo --reason "kembar-try: site tebo is lost" \
    >"$answer" 2>"$dir/work/failover.txt" || fail "failover: $(tail -n 1 "$dir/work/failover.txt")"
  tell "jambi is primary: epoch $(field epoch <"$answer"), lost: $(field lost <"$answer"), $(field seconds <"$answer") s"

  step "Comparing every package, name by name and byte by byte"
  take_inventory after
  after=$(count "$dir/work/after.txt")
  missing_in before after >"$dir/work/missing.txt"
  missing=$(count "$dir/work/missing.txt")
  [ "$missing" -eq 0 ] || head -n 20 "$dir/work/missing.txt"
  tell "packages before $before, after $after, missing $missing"
}
