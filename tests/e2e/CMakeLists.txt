# SPDX-License-Identifier: Apache-2.0
# End-to-end tests: real kembard processes, driven by kembarctl. Every *_test.py below the folders e2e, office and
# formats is one ctest test of label e2e. The label `long` puts a test into the second tier (tests/run.sh --long).

# These belong to the second tier, and so does every *_long_test.py.
set(long_tests bench_test committee_test documents_pair_test drill_test haproxy_test install_test main_job_test
  package_test packs_test pg_attachments_test pg_audit_test pg_bad_input_test pg_committee_test pg_compare_test
  pg_harm_test pg_hostile_names_test pg_incident_test pg_lost_test pg_reader_test pg_refused_test
  pg_restore_package_test pg_roundtrip_test pg_schema_test pg_schemas_test pg_sink_test pg_snapshot_test pg_sync_test
  pg_versions_test pg_wide_test reload_test restart_test s3_test surroundings_test)

# These guard against the loss of data, so they run in both tiers: in the first with this setting, and in the second
# at their full length, as NAME_full.
set(short_chaos_test KEMBAR_CHAOS_SECONDS=20)
set(short_documents_sink_test KEMBAR_KILLS=10)
set(short_documents_test KEMBAR_DOCUMENTS_KILLS=4)
set(short_kill_primary_test KEMBAR_ROUNDS=5)
set(short_migrate_test KEMBAR_KILL_EVERY=4)
set(short_pg_chaos_test KEMBAR_ROUNDS=6)  # each kind of fault once
set(short_rot_random_test KEMBAR_DAMAGES=8)

# The tests wait more than they compute, so one of each lane runs at a time: "sources", "office", and the others.
# The office has only tests of the second tier. The lanes have their own ports. Further arguments are more environment.
function(kembar_e2e name script)
  set(lane nodes)
  set(first_port 15000)
  if(name MATCHES "^office_")
    set(lane office)
    set(first_port 26000)
  elseif(name MATCHES "^(e2e_pg|e2e_documents|e2e_takeover|e2e_archive|e2e_quickstart|formats)_"
         AND NOT name MATCHES "^formats_.*_long_test$")
    set(lane sources)
    set(first_port 20500)
  endif()
  set(environment KEMBAR_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} KEMBAR_FIRST_PORT=${first_port}
    PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/harness ${ARGN})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${script} -v)  # -v prints why a case is skipped
  set_tests_properties(${name} PROPERTIES LABELS e2e TIMEOUT 600 RESOURCE_LOCK e2e_${lane} ENVIRONMENT "${environment}")
  if(lane STREQUAL office)
    set_tests_properties(${name} PROPERTIES COST 1000)  # the longest lane begins first
  endif()
endfunction()

foreach(folder e2e office formats)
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
  endforeach()
endforeach()
