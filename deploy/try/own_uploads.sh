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
  [ ! -t 1 ] || echo "Counting the files in $own_uploads"
  names=$(find_in "$own_uploads" \( -type d ! -executable -o \( -type d -o -type f \) ! -readable \) \
    -printf '%P\0' -prune | some_paths) || fail "$own_uploads could not be read"
  [ -z "$names" ] ||
    fail "you may not read these in $own_uploads: $names (hint: type the command as their owner, or as root)"
  read -r upload_bytes upload_count < <(find_in "$own_uploads" -type f -printf '%s\n' |
    awk '{ bytes += $1 } END { printf "%.0f %d\n", bytes, NR }')
}

copy_files() {
  local copy=$dir/tebo/uploads errors=$dir/work/copy.log names
  mkdir "$copy"
  find_in "$own_uploads" -type d -print0 | (cd "$copy" && xargs -0r mkdir -p) || fail "the folders could not be copied"
  find_in "$own_uploads" -type f -print0 >"$dir/work/paths" || fail "$own_uploads could not be read"
  if ! (cd "$own_uploads" && xargs -0r cp --no-dereference --parents --reflink=auto --preserve=timestamps -t "$copy") \
    <"$dir/work/paths" 2>"$errors"; then
    names=$(sed '/No such file or directory$/d' "$errors" | some)
    [[ -s $errors && -z $names ]] || fail "your files could not be copied: $names"
    note untried "$(counted "$(wc -l <"$errors")" file) vanished from your folder during the copy."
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
  [ -z "$names" ] || note gaps "Links and special files are not recorded: $names."
  names=$(some_paths <"$dir/work/outside")
  [ -z "$names" ] || note losses "These links lead out of the folder, and Kembar does not follow them: $names."
}

uploads_progress() { echo "$(size_text "$(bytes_in "$dir/tebo/uploads")") of $(size_text "$upload_bytes") are copied"; }

copy_own_uploads() {
  step "Copying your uploads to tebo: $(counted "$upload_count" file), $(size_text "$upload_bytes")"
  with_progress uploads_progress copy_files
  list_links
  tell "your folder is not used again"
}
