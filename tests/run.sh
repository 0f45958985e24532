#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what is missing, builds, and runs the tests; see docs/internals/testing.md.
set -euo pipefail

usage() {
  cat <<'TEXT'
Usage: tests/run.sh [--ci | --long | --coverage] [--list] [SUBJECT...] [-L LABEL...]

Without arguments, it checks that Kembar works on this machine. That is the short list: the structure of the tree, all
unit tests, the simulator, and six tests with real processes.
--ci runs the whole first tier: the short list, then the other tests with real processes, and the linters. Only here
does a warning of the compiler stop the build.
--long runs the second tier only: what is slow or needs more than Debian's packages.
The first tier uses the unoptimised programs of the quickstart, and the second one those of the release.
Subjects and labels choose from a whole tier. Each run installs the Debian packages that it needs.

A subject is a folder of the code, such as takeover, restore or agent/postgres. It runs the units and the real processes
of that folder. Further subjects are hub, power, formats, days, life, deploy and docs, and one test, such as pg_sync.
--list only prints the names of the tests that would run.
--long goes on after an interruption: it leaves out what has passed with exactly these programs and tests.
--coverage runs the first tier's e2e and unit, and then lists the functions of the product that were never entered.

Labels of the first tier:
  unit       one file's contract each, and the structure of the tree
  sim        the protocol under faults, from seeds
  e2e        real processes: killed, paused, cut off, out of disk space
  lint       clang-format, clang-tidy and the warnings of g++; flake8, mypy and shellcheck; the fuzz targets build

Labels of the second tier:
  sim        fresh seeds; planted bugs must be found; all states of a small model are checked
  e2e        packages on servers with systemd, other versions of Kembar and PostgreSQL, S3, the benchmarks, and the
             tests with faults at full length
  sanitizer  unit, a short sim and a short e2e under AddressSanitizer and UBSan; unit under ThreadSanitizer
  fuzz       decoders and importers fed with any bytes, for a bounded time
  alone      each file compiled by itself, because a build of several at once hides a missing #include

The last three labels also work without --long. ThreadSanitizer is then left out.

The last line is "N passed, N failed, N skipped"; the exit code is 0 only if none failed and some passed.
Environment: KEMBAR_BUILD_ROOT (default: the repository), KEMBAR_JOBS (default: all processors).
TEXT
}

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$repository"
root=${KEMBAR_BUILD_ROOT:-$repository}
jobs=${KEMBAR_JOBS:-$(nproc)}
first_labels=(unit sim e2e lint)
long_labels=(sim e2e sanitizer fuzz alone)
quickstart=$root/build-quickstart
first_preset=quickstart
long=false
ci=false
list=false
# What runs of the first tier: "short" is the short list, "ci" is that and then the rest, "chosen" is a selection.
scope=chosen
# The arguments of ctest that choose a tier, and the two parts of the first one.
tier=(-LE '^long$')
short_list=(-LE '^(long|ci-only)$')
ci_only=(-LE '^long$' -L '^ci-only$')
subjects=()
unit_targets=(units)
other_programs=(kembar-notify kembar-tables)  # tests with real processes need these, but not those of the short list
of_subjects=()  # the arguments of ctest that choose them
results=()  # the arguments of tests/tally.py

# The tests of this tier that have one of the wanted labels.
tests_with() {  # further arguments of ctest
  ctest --test-dir "$root/build-$first_preset" -N "${tier[@]}" -L "$(one_of "${labels[@]}")" "$@" |
    sed -n 's/^ *Test *#[0-9]*: //p'
}

tests_outside_short_list() {
  local tier=("${ci_only[@]}")
  tests_with
}

# Only CMake knows the tests. This builds nothing.
find_tests() {
  local said dir=$root/build-$first_preset
  deploy/install-deps.sh clang >&2
  said=$(in_turn "$dir" cmake --preset "$first_preset" -B "$dir" 2>&1) || { echo "$said" >&2; exit 1; }
}

# Keeps the labels and the programs of units that have tests of the subjects.
choose_subjects() {
  local subject label found=()
  for subject in "${subjects[@]}"; do
    if [[ ! $subject =~ ^[a-z0-9_/]+$ ]] || [ -z "$(tests_with -L "^$subject\$")" ]; then
      echo "error: unknown subject '$subject' in this tier (hint: see tests/run.sh --help)" >&2
      exit 2
    fi
  done
  of_subjects=(-L "$(one_of "${subjects[@]}")")
  for label in "${labels[@]}"; do
    if [[ $label =~ ^(unit|sim|e2e)$ ]] && [ -z "$(tests_with -L "^$label\$" "${of_subjects[@]}")" ]; then continue; fi
    found+=("$label")
  done
  labels=("${found[@]}")
  mapfile -t unit_targets < <(tests_with -R '^unit_' "${of_subjects[@]}")
}

# The other labels have builds of their own, and stand for their tests.
list_tests() {
  tests_with "${of_subjects[@]}"
  if [ $scope = ci ]; then tests_outside_short_list; fi
  printf '%s\n' "${labels[@]}" | sed -E '/^(unit|sim|e2e)$/d'
}

one_of() { (IFS='|'; echo "^($*)\$"); }

parse_options() {
  local label known subject
  labels=()
  while [ $# -gt 0 ]; do
    case $1 in
      --help | -h) usage; exit 0 ;;
      --long) long=true; tier=(-L '^long$'); shift ;;
      --ci) ci=true; export KEMBAR_WERROR=ON; shift ;;
      --list) list=true; shift ;;
      --coverage) first_preset=coverage; first_labels=(unit e2e); shift ;;
      nodes) subjects+=(node switching); shift ;;  # these three words stand for several subjects
      pages) subjects+=(http health notify); shift ;;
      setup) subjects+=(site kembarctl deploy docs); shift ;;
      [a-z]*) subject=${1%/}; subject=${subject#tools/}; subjects+=("${subject%_test}"); shift ;;
      -L)
        shift
        if [ $# -eq 0 ] || [ "${1#-}" != "$1" ]; then
          echo "error: -L needs a label (hint: see tests/run.sh --help)" >&2
          exit 2
        fi
        while [ $# -gt 0 ] && [ "${1#-}" = "$1" ]; do
          labels+=("$1")
          shift
        done ;;
      *) echo "error: unknown option '$1' (hint: see tests/run.sh --help)" >&2; exit 2 ;;
    esac
  done
  if $long && [ "$first_preset" = coverage ]; then
    echo "error: --coverage is for the first tier (hint: leave --long out)" >&2
    exit 2
  fi
  if $ci && { $long || [ "$first_preset" = coverage ]; }; then
    echo "error: --ci cannot be combined with --long or --coverage (hint: run them one after the other)" >&2
    exit 2
  fi
  if ! $long && [[ $first_preset = quickstart && ${#subjects[@]} -eq 0 && ${#labels[@]} -eq 0 ]]; then
    tier=("${short_list[@]}")
    if $ci; then scope=ci; else scope=short labels=(unit sim e2e); fi
  fi
  if [ ${#subjects[@]} -gt 0 ] && [ ${#labels[@]} -eq 0 ]; then
    for label in "${first_labels[@]}"; do
      case $long-$label in *-lint | true-unit) ;; *) labels+=("$label") ;; esac
    done
  fi
  if $long; then
    known=("${long_labels[@]}")
    [ ${#labels[@]} -gt 0 ] || labels=("${long_labels[@]}")
  else
    known=("${first_labels[@]}" sanitizer fuzz alone)
    [ ${#labels[@]} -gt 0 ] || labels=("${first_labels[@]}")
  fi
  for label in "${labels[@]}"; do
    [[ " ${known[*]} " == *" $label "* ]] ||
      { echo "error: unknown label '$label' in this tier (hint: one of ${known[*]})" >&2; exit 2; }
  done
}

wants() { [[ " ${labels[*]} " == *" $1 "* ]]; }

began=$(date +%s)
stage=0
stages=0
times_so_far() {  # since the start, and the CPU time of all children that have ended
  printf 'after %d s, %d s of CPU time' $(($(date +%s) - began)) \
    "$(awk '{ print int(($16 + $17) / 100) }' "/proc/$$/stat")"
}
title() {
  stage=$((stage + 1))
  printf '\n=== stage %d of %d: %s (%s)\n' "$stage" "$stages" "$*" "$(times_so_far)"
}

# One check that is no ctest test: it counts as one.
count_check() {  # name, command...
  local name=$1
  shift
  if "$@"; then
    results+=(--passed "$name")
  else
    echo "FAILED: $name"
    results+=(--failed "$name")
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
  [ -z "$ahead" ] || return 0
  local idle=(nice -n 19)
  if chrt --idle 0 true 2>/dev/null; then idle=(chrt --idle 0); fi
  set -m  # a process group of its own, so that all of it can be stopped
  ahead_build() {  # preset, target
    in_turn "$root/build-$1" "${idle[@]}" cmake --preset "$1" -B "$root/build-$1" &&
      in_turn "$root/build-$1" "${idle[@]}" cmake --build "$root/build-$1" -j "$jobs" --target "$2"
  }
  ahead_lint() { in_turn "$quickstart/lint" "${idle[@]}" tests/lint.py "$1" "$quickstart" "$jobs"; }
  {
    set +e
    # Most of g++'s work is one process, which would leave a processor idle at the end.
    wants lint && ahead_lint gcc && ahead_lint tidy
    { wants sanitizer || wants fuzz; } && ahead_build asan all
    $long && wants sanitizer && ahead_build tsan all
    wants alone && ahead_build quickstart kembar_grpc_pch && ahead_lint alone
  } >/dev/null 2>&1 &
  ahead=$!
  set +m
}
stop_ahead() { [ -z "$ahead" ] || kill -- "-$ahead" 2>/dev/null || true; }

# Configures and builds a preset; a failure counts as one and leaves the rest to run.
build() {  # preset, directory, target...
  mkdir -p "$2"
  (
    # The work ahead may have this directory, and goes on with it.
    waited=0
    until flock --wait 30 9; do
      waited=$((waited + 30))
      echo "still busy in $2 after $waited s, with what began beside the earlier tests"
    done
    deploy/build.py --jobs "$jobs" "$@"
  ) 9>"$2/lock" && return 0
  results+=(--failed "build of preset $1 (see $2/build.log)")
  return 1
}

# Runs ctest and keeps its report. At most $jobs at once, unless the arguments say more.
run_ctest() {  # directory, ctest arguments...
  local report=$reports/${#results[@]}.xml runner=(ctest --output-on-failure)
  if $long; then runner=(python3 -B tests/resume.py); fi
  # The report must hold all output of a test that passed, because skipped cases are named there.
  "${runner[@]}" --test-dir "$1" -j "$jobs" --no-label-summary --output-junit "$report" \
    --test-output-size-passed 10000000 --test-output-size-failed 10000000 "${@:2}" || true
  results+=(--report "$report")
}

run_programs() {
  local wanted=() targets=() preset=$first_preset dir=$root/build-$first_preset
  if wants sim; then wanted+=(sim); targets+=(kembar-sim); fi
  if wants e2e; then wanted+=(e2e); targets+=(kembard kembarctl kembar-agent kembar-load); fi
  if wants e2e && [ $scope = chosen ]; then targets+=("${other_programs[@]}"); fi
  if $long; then
    preset=release dir=$root/build
    if wants sim; then targets+=(kembar-mutants kembar-model); fi
    # The tests of S3 run two programs of unit tests against a real server.
    if wants e2e; then targets+=(kembar-bench unit_objects unit_chunks); fi
  fi
  title "${wanted[*]}, with the preset $preset"
  build "$preset" "$dir" "${targets[@]}" || return 0
  if wants e2e; then work_ahead; fi
  if [ "$preset" = coverage ]; then tests/coverage.py prepare "$dir"; fi
  # Most of these tests wait more than they compute. The others count twice (PROCESSORS in CMake).
  run_ctest "$dir" -j $((jobs * 2)) -L "$(one_of "${wanted[@]}")" "${tier[@]}" "${of_subjects[@]}"
  sed -n 's/.*\(fresh seeds from [^<]*\).*/\1/p' "$reports"/*.xml
}

run_ci_only() {
  title "the rest of the first tier"
  build quickstart "$quickstart" kembard kembarctl kembar-agent kembar-load "${other_programs[@]}" || return 0
  run_ctest "$quickstart" -j $((jobs * 2)) "${ci_only[@]}"
}

# Unit tests wait for the disk more than they compute.
run_units_in() { run_ctest "$1" -L '^unit$' -j $((jobs * 3)) "${@:2}"; }

run_units() {
  title "unit"
  build "$first_preset" "$root/build-$first_preset" "${unit_targets[@]}" || return 0
  work_ahead
  run_units_in "$root/build-$first_preset" "${tier[@]}" "${of_subjects[@]}"
}

# e2e under sanitizers is for what the nodes do, not for volume: fewer rounds, more patience.
run_address_sanitizer() {
  title "sanitizer, fuzz: address and undefined behaviour"
  build asan "$root/build-asan" all || return 0
  export ASAN_OPTIONS=detect_leaks=1:halt_on_error=1 UBSAN_OPTIONS=print_stacktrace=1
  if wants fuzz; then run_ctest "$root/build-asan" -L '^fuzz$'; fi
  if wants sanitizer; then
    run_units_in "$root/build-asan" -R '^unit_'
    run_ctest "$root/build-asan" -R '^sim_(scenarios|determinism)$'
    KEMBAR_ROUNDS=3 KEMBAR_PATIENCE=4 \
      run_ctest "$root/build-asan" -R '^e2e_(kill_primary|mirror_stopped|restart)_test$'
  fi
}

run_thread_sanitizer() {
  title "sanitizer: threads"
  build tsan "$root/build-tsan" all || return 0
  # These cases are slow and start no thread that the other cases do not start.
  GTEST_FILTER='-Damaged*:ExchangeTest.*:*UnderRandomOperations' run_units_in "$root/build-tsan"
}

# A check as tests/lint.py has it.
run_lint() {  # check
  title "lint: $1"
  build quickstart "$quickstart" kembar_grpc_pch || return 0
  count_check "$1" in_turn "$quickstart/lint" tests/lint.py "$1" "$quickstart" "$jobs"
}

run_fuzz_build() {
  title "lint: the fuzz targets build"
  if build quickstart "$quickstart" fuzzers; then results+=(--passed "the fuzz targets build"); fi
}

run_structure() {
  title "the structure of the tree, and the translations"
  count_check structure python3 -B tests/structure.py .
  count_check texts python3 -B tests/texts.py .
}

run_cheap_linters() {
  title "lint: the format and the scripts"
  count_check clang-format python3 -B tests/new_code.py .
  count_check "flake8, mypy and shellcheck" python3 -B tests/lint_scripts.py .
}

run_coverage() {
  title "functions that were never entered"
  count_check coverage tests/coverage.py list "$root/build-coverage"
}

install_packages() {
  local sets=(test-short)
  title "installing what is missing"
  if [ $scope != short ]; then
    if wants e2e; then sets+=(test-first); fi
    # The tests of the test tools belong to the label unit, and to no subject.
    if wants lint || { wants unit && [ ${#subjects[@]} -eq 0 ]; }; then sets+=(lint-scripts); fi
    if wants lint || wants alone; then sets+=(lint-cpp); fi
    if wants sanitizer || wants fuzz || [ "$first_preset" = coverage ]; then sets+=(sanitizers); fi
    if $long && { wants e2e || wants sim; }; then sets+=(test-long); fi
  fi
  deploy/install-deps.sh "${sets[@]}"
}

note_what_is_left_out() {
  local count
  count=$(tests_outside_short_list | wc -l)
  results+=(--note "This was the short list. It leaves out:"
    --note "  $count more tests, most with real processes, and the linters: tests/run.sh --ci"
    --note "  the second tier, which takes hours: tests/run.sh --long")
}

main() {
  parse_options "$@"
  if $list || [ ${#subjects[@]} -gt 0 ]; then find_tests; fi
  if [ ${#subjects[@]} -gt 0 ]; then choose_subjects; fi
  if $list; then list_tests; return; fi
  reports=$(mktemp -d)
  trap 'stop_ahead; rm -rf "$reports"' EXIT
  local step steps=()
  if wants unit; then steps+=(run_structure); fi
  if wants lint && [ $scope != ci ]; then steps+=(run_cheap_linters); fi
  if wants unit; then steps+=(run_units); fi
  if wants sim || wants e2e; then steps+=(run_programs); fi
  if [ $scope = ci ]; then steps+=(run_cheap_linters run_ci_only); fi
  if wants sanitizer || wants fuzz; then steps+=(run_address_sanitizer); fi
  if $long && wants sanitizer; then steps+=(run_thread_sanitizer); fi
  if wants lint; then steps+=(run_fuzz_build "run_lint tidy" "run_lint gcc"); fi
  if wants alone; then steps+=("run_lint alone"); fi
  if [ "$first_preset" = coverage ]; then
    tests/coverage.py clear "$root/build-coverage"
    steps+=(run_coverage)
  fi
  stages=$((${#steps[@]} + 1))
  install_packages
  for step in "${steps[@]}"; do $step; done
  if [ $scope = short ]; then note_what_is_left_out; fi
  printf '\n=== done (%s)\n' "$(times_so_far)"
  python3 -B tests/tally.py "${results[@]}"
}

main "$@"
