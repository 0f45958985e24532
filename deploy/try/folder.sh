# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The folder of a run, and its disk.

marker=.kembar-quickstart
spare_bytes=1000000000  # a trial leaves this much of the disk to other programs

# It compares inodes, so it also knows a folder that is mounted twice.
lies_in() {  # resolved path, folder
  local path=$1
  until [ "${path:-/}" -ef "$2" ]; do
    [ -n "$path" ] || return 1
    path=${path%/*}
  done
}

# Resolves both folders, and changes nothing.
check_folders() {
  [[ $dir$own_uploads != *[[:cntrl:]]* ]] || fail "the name of a folder has a control character"
  dir=$(readlink -m -- "$dir")
  if [ -n "$own_uploads" ]; then
    [[ -d $own_uploads && -r $own_uploads && -x $own_uploads ]] ||
      fail "--uploads: {} is not a folder that you may read" "$own_uploads"
    own_uploads=$(readlink -f -- "$own_uploads")
    if lies_in "$dir" "$own_uploads" || lies_in "$own_uploads" "$dir"; then
      fail "of {} and {}, one contains the other (hint: choose another --dir)" "$dir" "$own_uploads"
    fi
  fi
  [ -e "$dir" ] || return 0
  [ -d "$dir" ] || fail "{} is not a directory" "$dir"
  if [[ ! -r $dir || -L $dir/$marker ]] || [[ ! -f $dir/$marker && -n $(ls -A "$dir") ]]; then
    fail "{} holds something that is not from an earlier run (hint: choose another --dir)" "$dir"
  fi
  [[ $mode != trial || (-O $dir && ! -k $dir) ]] ||
    fail "{} is not yours alone, so the copy would not be private (hint: name a new folder with --dir)" "$dir"
}

# Empties the folder of an earlier run. Each process of this run inherits the lock.
prepare_folder() {
  { mkdir -p "$dir" && [ -w "$dir" ]; } 2>/dev/null ||
    fail "you may not write to {} (hint: choose another --dir)" "$dir"
  exec 7>>"$dir/$marker"
  flock -w 3 7 || fail "an earlier run still uses {} (hint: end it with Ctrl-C)" "$dir"
  echo "made by kembar-try; replaced by its next run" >"$dir/$marker"
  if [ "$mode" = trial ]; then
    chmod u=rwx,go=,g-s "$dir"
    [ "$(stat -c %a "$dir")" = 700 ] ||
      fail "{} cannot be closed to other users (hint: choose a --dir on another disk)" "$dir"
    rm -f "$dir"/{mapping.toml,report.txt,incomplete.txt,owners.sql}
  fi
  rm -rf --one-file-system "$dir/tebo" "$dir/jambi" "$dir/work"
  mkdir -m 700 "$dir/tebo" "$dir/jambi" "$dir/work"
}

free_bytes() {
  local path=$dir
  until [ -e "$path" ]; do path=$(dirname "$path"); done
  echo $(($(stat -f -c '%a * %S' "$path")))
}

# Files may come and go while it counts.
bytes_in() { { du -sb "$1" 2>/dev/null || true; } | awk '{ bytes = $1 } END { printf "%.0f\n", bytes }'; }
