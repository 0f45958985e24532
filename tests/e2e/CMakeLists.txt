# SPDX-License-Identifier: Apache-2.0
# End-to-end tests: real kembard processes, driven by kembarctl. Every *_test.py below the folders e2e, office, days,
# formats and life is one ctest test. Its labels are e2e, its folder and its name. The label `long` puts a test into the
# second tier (tests/run.sh --long). Each promise keeps a case in the first tier (docs/internals/testing.md).

# These belong to the second tier, and so does every *_long_test.py.
set(long_tests bench_test committee_test documents_pair_test drill_test haproxy_test install_test main_job_test
  package_test packs_test pg_attachments_test pg_bad_input_test pg_committee_test pg_compare_test
  pg_hostile_names_test pg_reader_test pg_refused_test pg_roundtrip_test pg_schemas_test pg_sink_test pg_snapshot_test
  pg_versions_test pg_wide_test reload_test restart_test s3_test surroundings_test)

# These run in both tiers: in the first with these settings or only these cases, and in the second at their full
# length, as NAME_full.
set(short_chaos_test KEMBAR_CHAOS_SECONDS=20)
set(short_documents_sink_test KEMBAR_KILLS=10)
set(short_documents_test KEMBAR_DOCUMENTS_KILLS=4)
set(short_frozen_takeover_test Of050.test_what_was_restored_stays)
set(short_frozen_test KEMBAR_MOMENTS_AT_TEBO=1)
set(short_kill_primary_test KEMBAR_ROUNDS=5)
set(short_migrate_test KEMBAR_KILL_EVERY=4)
set(short_pg_audit_test Audit.test_a_repair_and_an_unlogged_table_are_told)
set(short_pg_chaos_test KEMBAR_ROUNDS=6 KEMBAR_PACKAGES=50)  # each kind of fault once
set(short_pg_harm_test Harm.test_dump_and_reload Harm.test_guard_while_the_agent_is_dead)
set(short_pg_incident_test Incidents.test_ransomware)
set(short_pg_large_values_test LargeValues.test_rows_of_the_stream)
set(short_pg_lost_test Lost.test_dropped_slot Lost.test_server_set_back)
set(short_pg_schema_test SchemaChanges.test_rewritten_rows)
set(short_pg_standstill_test Standstill.test_the_mirror_is_lost Standstill.test_failed_side_jobs_spare_the_stream)
set(short_pg_sync_test KEMBAR_ROUNDS=1)
set(short_rejoin_test KEMBAR_ROUNDS=2)
set(short_rot_random_test KEMBAR_DAMAGES=8)
set(short_takeover_rebuild_test RebuildTest.test_a_rollback_names_the_later_bids)

# Two tests run on each processor, because most of them wait. These compute, and take one for themselves.
set(busy_tests bench_test chaos_test documents_test documents_sink_test kill_primary_test life_test pg_chaos_test
  pg_sync_test rot_random_test)

# These set up many offices, or play a long day. They get more time than the others of the second tier.
set(longest_tests all_days_long_test planted_long_test power_cuts_long_test silence_long_test slips_long_test
  upgrade_long_test)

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
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${script} -v ${cases})  # -v prints why a case is skipped
  set_tests_properties(${name} PROPERTIES LABELS "e2e;${stem}" TIMEOUT 900 ENVIRONMENT "${environment}")
  kembar_subjects(${name} ${subject})
  if(${stem}_test IN_LIST busy_tests)
    set_tests_properties(${name} PROPERTIES PROCESSORS 2 COST 100)
  endif()
  if(path MATCHES "^(office|days)/")  # their disks are in memory. These tests are the longest, and begin first
    set_tests_properties(${name} PROPERTIES RESOURCE_LOCK office COST 1000)
  endif()
endfunction()

foreach(folder e2e office days formats life)
  file(GLOB_RECURSE scripts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/${folder}/*_test.py)
  foreach(script ${scripts})
    get_filename_component(name ${script} NAME_WE)
    if(name MATCHES "_long_test$" OR name IN_LIST long_tests)
      kembar_e2e(${folder}_${name} ${script})
      kembar_long(${folder}_${name})
    elseif(DEFINED short_${name} AND NOT KEMBAR_SANITIZE)  # under sanitizers, tests/run.sh sets the rounds
      kembar_e2e(${folder}_${name} ${script} ${short_${name}})
      kembar_e2e(${folder}_${name}_full ${script})
      kembar_long(${folder}_${name}_full)
    else()
      kembar_e2e(${folder}_${name} ${script})
    endif()
    if(name IN_LIST longest_tests)
      set_property(TEST ${folder}_${name} PROPERTY TIMEOUT 5400)
    endif()
  endforeach()
endforeach()
