# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Outlives kembar-try, also after kill -9. It ends the processes of the run, and deletes the copies of a trial.
# Usage: bash keeper.sh MODE DIR. Its input has the process group of the steps, and ends when kembar-try ends.
trap '' HUP INT QUIT TERM PIPE
read -r group
read -r _

# A zombie does not count, because in a container nobody may collect it.
group_runs() { grep -qsE "\) [^ZX] [0-9]+ $group " /proc/[0-9]*/stat; }

# After QUIT, PostgreSQL ends its sessions and gives its shared memory back. After KILL it cannot.
for signal in TERM QUIT KILL; do
  { [ -n "$group" ] && group_runs; } || break
  kill -s "$signal" -- "-$group" 2>/dev/null
  deadline=$((SECONDS + 5))
  while group_runs && [ "$SECONDS" -lt "$deadline" ]; do sleep 0.1; done
done

[ "$1" = trial ] || exit 0
folders=("$2/tebo" "$2/jambi" "$2/work")
if [ -e "$2/work/passed" ]; then
  rm -rf --one-file-system "${folders[@]}"
else
  find "${folders[@]}" -mindepth 1 -maxdepth 1 ! -name '*.log' -exec rm -rf --one-file-system {} +
fi
