#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what is missing, builds, and runs the tests; see docs/testing.md.
set -euo pipefail

usage() {
  cat <<'TEXT'
Usage: tests/run.sh [-L LABEL...]

Without -L all of them run. Labels:
  unit       one file's contract each, under AddressSanitizer and UBSan, and the structure of the tree
  sim        the protocol under faults, from seeds
  e2e        real processes: killed, paused, cut off, out of disk space
  sanitizer  a short sim and e2e under AddressSanitizer and UBSan, and unit under ThreadSanitizer
  fuzz       decoders and importers fed with any bytes, for a bounded time
  lint       clang-format and clang-tidy
  alone      each file compiled by itself, because a build of several at once hides a missing #include

The last line is "N passed, N failed"; the exit code is 0 only if none failed and some ran.
Environment: KEMBAR_BUILD_ROOT (default: the repository), KEMBAR_JOBS (default: all processors).
TEXT
}

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$repository"
root=${KEMBAR_BUILD_ROOT:-$repository}
jobs=${KEMBAR_JOBS:-$(nproc)}
all_labels=(unit sim e2e sanitizer fuzz lint alone)
passed=0
failed=0
what_failed=""  # repeated at the end, because the output is long

parse_options() {
  labels=()
  while [ $# -gt 0 ]; do
    case $1 in
      --help | -h) usage; exit 0 ;;
      -L)
        shift
        [ $# -gt 0 ] || { echo "error: -L needs a label (hint: see tests/run.sh --help)" >&2; exit 2; }
        while [ $# -gt 0 ] && [ "${1#-}" = "$1" ]; do
          [[ " ${all_labels[*]} " == *" $1 "* ]] ||
            { echo "error: unknown label '$1' (hint: one of ${all_labels[*]})" >&2; exit 2; }
          labels+=("$1")
          shift
        done ;;
      *) echo "error: unknown option '$1' (hint: see tests/run.sh --help)" >&2; exit 2 ;;
    esac
  done
  [ ${#labels[@]} -gt 0 ] || labels=("${all_labels[@]}")
}

wants() { [[ " ${labels[*]} " == *" $1 "* ]]; }

began=$(date +%s)
# With the time since the start, and the processor time of all children that have ended.
title() {
  printf '\n=== %s (after %d s, %d s of processor time)\n' "$*" $(($(date +%s) - began)) \
    "$(awk '{ print int(($16 + $17) / 100) }' "/proc/$$/stat")"
}

# One check that is no ctest test: it counts as one.
count_check() {  # name, command...
  local name=$1
  shift
  if "$@"; then
    passed=$((passed + 1))
  else
    echo "FAILED: $name"
    failed=$((failed + 1))
  fi
}

# One process at a time works in a build directory; the next one waits.
in_turn() {  # directory, command...
  mkdir -p "$1"
  flock "$1/lock" "${@:2}"
}

# While tests wait for their processes and disks, the work of later stages goes on at a priority that takes
# nothing from them. What fails here is done again, and told, when its turn comes.
ahead=""
work_ahead() {
  local idle=(nice -n 19)
  if chrt --idle 0 true 2>/dev/null; then idle=(chrt --idle 0); fi
  set -m  # a process group of its own, so that all of it can be stopped
  {
    for preset in asan tsan; do
      in_turn "$root/build-$preset" "${idle[@]}" cmake --preset "$preset" -B "$root/build-$preset" &&
        in_turn "$root/build-$preset" "${idle[@]}" cmake --build "$root/build-$preset" -j "$jobs"
    done
    for check in tidy alone; do
      in_turn "$root/build-asan" "${idle[@]}" tests/lint.py "$check" "$root/build-asan" "$jobs"
    done
  } >/dev/null 2>&1 &
  ahead=$!
  set +m
}
stop_ahead() { [ -z "$ahead" ] || kill -- "-$ahead" 2>/dev/null || true; }
trap stop_ahead EXIT

# Configures and builds a preset; a failure counts as one and leaves the rest to run.
build() {  # preset, directory, target...
  local preset=$1 dir=$2 log=$2/build.log
  shift 2
  mkdir -p "$dir"
  { in_turn "$dir" cmake --preset "$preset" -B "$dir" &&
    in_turn "$dir" cmake --build "$dir" -j "$jobs" --target "$@"; } >"$log" 2>&1 &&
    return 0
  grep -E 'error:|FAILED|CMake Error' "$log" | head -n 40 || tail -n 40 "$log"
  echo "FAILED: build of preset $preset (see $log)"
  failed=$((failed + 1))
  return 1
}

# Runs ctest and adds what it counted. At most $jobs tests at once, unless the arguments say more.
run_ctest() {  # directory, ctest arguments...
  local dir=$1 report=$1/ctest-report.xml counts why
  shift
  rm -f "$report"
  ctest --test-dir "$dir" -j "$jobs" --output-on-failure --output-junit "$report" "$@" || true
  { read -r counts; why=$(cat); } < <(python3 - "$report" <<'PY'
import sys
import xml.etree.ElementTree as tree
try:
    suite = tree.parse(sys.argv[1]).getroot()
except (OSError, tree.ParseError):
    print("0 1")  # ctest itself failed
    sys.exit()
number = {key: int(suite.get(key, 0)) for key in ("tests", "failures", "skipped", "disabled")}
# A test that could not run counts as failed.
bad = number["failures"] + number["skipped"] + number["disabled"]
print(number["tests"] - bad, bad)
for test in suite.iter("testcase"):
    if test.get("status") != "run":
        lines = (test.findtext("system-out") or "").splitlines()
        told = [n for n, line in enumerate(lines) if line.endswith(": Failure")]  # by GoogleTest
        first, last = (told[0], told[0] + 12) if told else (-20, None)
        print("FAILED: " + test.get("name"), *lines[first:last], sep="\n  ")
PY
  )
  passed=$((passed + ${counts% *}))
  failed=$((failed + ${counts#* }))
  [ -z "$why" ] || what_failed+="$why"$'\n'
}

# What is shipped is tested as a whole; its parts are tested under the sanitizers.
run_release() {
  local wanted=() label
  for label in sim e2e; do
    if wants "$label"; then wanted+=("$label"); fi
  done
  [ ${#wanted[@]} -gt 0 ] || return 0
  title "release: ${wanted[*]}"
  build release "$root/build" kembard kembarctl kembar-agent kembar-load kembar-peer-load kembar-sim kembar-mutants \
    kembar-model || return 0
  if wants e2e && wants unit; then
    work_ahead
  fi
  run_ctest "$root/build" -L "^($(IFS='|'; echo "${wanted[*]}"))\$"
}

# e2e under sanitizers is for what the nodes do, not for volume: fewer rounds, more patience.
run_address_sanitizer() {
  title "unit, fuzz: address and undefined behaviour; clang checks which locks are held"
  build asan "$root/build-asan" all || return 0
  export ASAN_OPTIONS=detect_leaks=1:halt_on_error=1 UBSAN_OPTIONS=print_stacktrace=1
  # Unit tests wait for the disk more than they compute.
  if wants unit; then run_ctest "$root/build-asan" -L '^unit$' -j $((jobs * 3)); fi
  if wants fuzz; then run_ctest "$root/build-asan" -L '^fuzz$'; fi
  if wants sanitizer; then
    run_ctest "$root/build-asan" -R '^sim_(scenarios|determinism)$'
    KEMBAR_ROUNDS=3 KEMBAR_PATIENCE=4 \
      run_ctest "$root/build-asan" -R '^e2e_(kill_primary|mirror_stopped|restart)_test$'
  fi
}

run_thread_sanitizer() {
  title "sanitizer: threads"
  build tsan "$root/build-tsan" all || return 0
  # These cases are slow and start no thread that the other cases do not start.
  GTEST_FILTER='-Damaged*:ExchangeTest.*:*UnderRandomOperations' run_ctest "$root/build-tsan" -L '^unit$' -j $((jobs * 3))
}

run_format() {
  git ls-files --cached --others --exclude-standard -- '*.h' '*.cc' | xargs -r clang-format --dry-run -Werror
}

# `tidy` or `alone`, as tests/lint.py has them.
run_lint() {
  title "lint: $1"
  build asan "$root/build-asan" all || return 0
  count_check "$1" in_turn "$root/build-asan" tests/lint.py "$1" "$root/build-asan" "$jobs"
}

main() {
  parse_options "$@"
  title "installing what is missing"
  deploy/install-deps.sh test
  run_release
  if wants unit || wants fuzz || wants sanitizer; then run_address_sanitizer; fi
  if wants sanitizer; then run_thread_sanitizer; fi
  if wants lint; then
    count_check clang-format run_format
    run_lint tidy
  fi
  if wants alone; then run_lint alone; fi
  title "done"
  printf '%s' "$what_failed"
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}

main "$@"
