# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# Reads the user's folder, and copies it to tebo. The copy has no link, so nothing can be written through one.

# Files whose names begin with .kembar- belong to an agent.
find_in() (  # folder, expression...
  cd "$1" && find . -ignore_readdir_race -mindepth 1 -name '.kembar-*' -prune -o \( "${@:2}" \)
)

# Sets upload_bytes and upload_count.
check_own_uploads() {
  local names
  [ ! -t 1 ] || say "Counting the files in {}" "$own_uploads"
  names=$(find_in "$own_uploads" \( -type d ! -executable -o \( -type d -o -type f \) ! -readable \) \
    -printf '%P\0' -prune | some_paths) || fail "{} could not be read" "$own_uploads"
  [ -z "$names" ] ||
    fail "you may not read these in {}: {} (hint: type the command as their owner, or as root)" "$own_uploads" "$names"
  read -r upload_bytes upload_count < <(measure_files "$own_uploads")
}

# Prints their bytes and their number.
measure_files() { find_in "$1" -type f -printf '%s\n' | awk '{ bytes += $1 } END { printf "%.0f %d\n", bytes, NR }'; }

copy_files() {
  local copy=$dir/tebo/uploads errors=$dir/work/copy.log names
  mkdir "$copy"
  if [ -n "$sample" ]; then
    part_of_init sample "$dir/work" "${own_dsn:+$(dsn tebo "$database" epns)}" "$own_uploads" "$sample_bytes_max"
    # cp would give a new folder the mode of the real one, which may forbid writing.
    sed -z 's|/[^/]*$||' "$dir/work/paths" | sort -zu >"$dir/work/folders"
  else
    { find_in "$own_uploads" -type d -print0 >"$dir/work/folders" &&
      find_in "$own_uploads" -type f -print0 >"$dir/work/paths"; } || fail "{} could not be read" "$own_uploads"
  fi
  (cd "$copy" && xargs -0r mkdir -p) <"$dir/work/folders" || fail "the folders could not be copied"
  if ! (cd "$own_uploads" && xargs -0r cp --no-dereference --parents --reflink=auto --preserve=timestamps -t "$copy") \
    <"$dir/work/paths" 2>"$errors"; then
    names=$(sed '/No such file or directory$/d' "$errors" | some)
    [[ -s $errors && -z $names ]] || fail "your files could not be copied: {}" "$names"
    note untried "{} {file|files} vanished from your folder during the copy." "$(wc -l <"$errors")"
  fi
  find "$copy" -type l -delete  # a file may have become a link meanwhile
  chmod -R u+rwX "$copy"
}

list_links() {
  local link names
  : >"$dir/work/outside"
  names=$(find_in "$own_uploads" ! -type d ! -type f -printf '%P\0' | while IFS= read -r -d '' link; do
    if [ -e "$own_uploads/$link" ] && ! lies_in "$(readlink -f "$own_uploads/$link")" "$own_uploads"; then
      printf '%s\0' "$link" >>"$dir/work/outside"
    else
      printf '%s\0' "$link"
    fi
  done | some_paths)
  [ -z "$names" ] || note gaps "Links and special files are not recorded: {}." "$names"
  names=$(some_paths <"$dir/work/outside")
  [ -z "$names" ] || note losses "These links lead out of the folder, and Kembar does not follow them: {}." "$names"
}

uploads_progress() {
  say "{} are copied" "$(size_text "$(bytes_in "$dir/tebo/uploads")")"
}

# Sets tried_bytes and tried_count.
copy_own_uploads() {
  if [ -n "$sample" ]; then
    step "Copying a sample of your uploads to tebo"
  else
    step "Copying your uploads to tebo: {} {file|files}, {}" "$upload_count" "$(size_text "$upload_bytes")"
  fi
  with_progress uploads_progress copy_files
  read -r tried_bytes tried_count < <(measure_files "$dir/tebo/uploads")
  [ ! -e "$dir/work/whole" ] || sample=
  list_links
  tell "your folder is not used again"
}
