# SPDX-License-Identifier: Apache-2.0
# End-to-end tests: real kembard processes, driven by kembarctl. Every *_test.py below the folders e2e, office, days,
# formats and life is one ctest test. Its first lines name its tier, and its subjects beside its folder
# (docs/internals/testing.md).

# The short list, which the bare tests/run.sh runs. It stays this short: a seventh test must replace one of these.
# The other tests of the first tier get the label ci-only.
set(short_list e2e_readme_test e2e_kill_primary_test e2e_pg_restore_test e2e_documents_test e2e_takeover_test
  formats_frozen_test)

# Two tests run on each processor, because most of them wait. These compute, and take one for themselves.
set(busy_tests bench_test chaos_test documents_test documents_sink_test kill_primary_test life_test pg_chaos_test
  pg_sync_test rot_random_test)

# These set up many offices, play a long day, or build Kembar. They get more time than the others of the second tier.
set(longest_tests all_days_long_test debian_13_long_test matrix_long_test plain_build_long_test planted_long_test
  power_cuts_long_test silence_long_test slips_long_test upgrade_long_test)

# Sets `result` to the words of the script's line "# KEY: WORD...".
function(kembar_read_line result key script)
  file(STRINGS ${script} line REGEX "^# ${key}: " LIMIT_COUNT 1)
  string(REPLACE "# ${key}: " "" line "${line}")
  separate_arguments(line)
  set(${result} "${line}" PARENT_SCOPE)
endfunction()

# Further arguments are more environment, or the cases to run.
function(kembar_e2e name script)
  set(settings ${ARGN})
  set(cases ${ARGN})
  list(FILTER settings INCLUDE REGEX =)
  list(FILTER cases EXCLUDE REGEX =)
  file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR}/tests ${script})
  string(REGEX MATCH "^(e2e/)?(.+)/([^/]+)_test\\.py$" _ ${path})
  set(subject ${CMAKE_MATCH_2})
  set(stem ${CMAKE_MATCH_3})
  set(environment KEMBAR_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
    PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/harness:${PROJECT_SOURCE_DIR}/tests/office ${settings})
  kembar_test(${name} ${Python3_EXECUTABLE} -B ${script} -v ${cases})  # -v prints why a case is skipped
  set_tests_properties(${name} PROPERTIES LABELS "e2e;${stem}" TIMEOUT 900 ENVIRONMENT "${environment}")
  kembar_read_line(further Subjects ${script})
  kembar_subjects(${name} ${subject} ${further})
  if(NOT name IN_LIST short_list)
    set_property(TEST ${name} APPEND PROPERTY LABELS ci-only)
  endif()
  if(${stem}_test IN_LIST busy_tests)
    set_tests_properties(${name} PROPERTIES PROCESSORS 2 COST 100)
  endif()
  if(name MATCHES "^(e2e_takeover|formats_frozen)_test$")  # the longest of the short list begin first
    set_tests_properties(${name} PROPERTIES COST 200)
  endif()
  if(path MATCHES "^(office|days)/")  # their disks are in memory. These tests are the longest, and begin first
    set_tests_properties(${name} PROPERTIES RESOURCE_LOCK office COST 1000)
  endif()
endfunction()

foreach(folder e2e office days formats life)
  file(GLOB_RECURSE scripts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/${folder}/*_test.py)
  foreach(script ${scripts})
    get_filename_component(name ${script} NAME_WE)
    if(NOT KEMBAR_ALL_TESTS AND NOT ${folder}_${name} IN_LIST short_list)
      continue()
    endif()
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
    kembar_read_line(tier Tier ${script})
    # Under sanitizers, tests/run.sh sets the rounds.
    if(tier STREQUAL "first" OR (KEMBAR_SANITIZE AND tier MATCHES "^both,"))
      kembar_e2e(${folder}_${name} ${script})
    elseif(tier STREQUAL "long")
      kembar_e2e(${folder}_${name} ${script})
      kembar_long(${folder}_${name})
    elseif(tier MATCHES "^both,;in;the;first;with;(.+)")
      kembar_e2e(${folder}_${name} ${script} ${CMAKE_MATCH_1})
      if(KEMBAR_ALL_TESTS)
        kembar_e2e(${folder}_${name}_full ${script})
        kembar_long(${folder}_${name}_full)
      endif()
    else()
      message(FATAL_ERROR "${script} names no tier (hint: add the line '# Tier: first' or '# Tier: long')")
    endif()
    if(name IN_LIST longest_tests)
      set_property(TEST ${folder}_${name} PROPERTY TIMEOUT 5400)
    endif()
  endforeach()
endforeach()

foreach(name ${short_list})
  if(NOT TEST ${name})
    message(FATAL_ERROR "the short list names ${name}, which is no test")
  endif()
endforeach()
