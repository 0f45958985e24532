# SPDX-License-Identifier: Apache-2.0
# Every *_test.cc of a folder is compiled in, so that none can be forgotten. ctest labels: unit, sim,
# e2e, fuzz; long, for the second tier; ci-only, for the first tier outside its short list; and the subject.
# Without KEMBAR_ALL_TESTS, only the short list is registered.
find_package(GTest REQUIRED)
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Puts these tests into the second tier (tests/run.sh --long).
function(kembar_long)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS long)
  set_property(TEST ${ARGN} PROPERTY TIMEOUT 1800)
endfunction()

# Adds a test that prints its CPU time. The program is a target or a path, and further arguments are its own.
function(kembar_test name program)
  if(TARGET ${program})
    set(program $<TARGET_FILE:${program}>)
  endif()
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tests/cpu_time.py ${program} ${ARGN})
  # The last line of unittest or GoogleTest, if a case was skipped. After a failure, cpu_time.py prints a line between.
  set_property(TEST ${name} PROPERTY SKIP_REGULAR_EXPRESSION
    "\n(OK .skipped=[0-9]+.|.  SKIPPED . [0-9]+ tests?\\.)\n\nCPU time: [0-9.]+ s\n$")
endfunction()

# A test belongs to these folders, and to those above them. Each is a subject, by its name and by its path.
function(kembar_subjects test)
  string(REPLACE / ";" names "${ARGN}")
  set_property(TEST ${test} APPEND PROPERTY LABELS ${names} ${ARGN})
endfunction()

# Tests are optimised less than what they test: they are half of all there is to compile.
set(test_optimisation $<$<CONFIG:Release>:-O0>)

# GoogleTest's headers are compiled once, without gRPC's and with them.
function(kembar_gtest_pch name)
  kembar_pch(${name} <gmock/gmock.h> <gtest/gtest.h> ${ARGN})
  target_compile_options(${name} PRIVATE ${test_optimisation})
endfunction()
kembar_gtest_pch(kembar_gtest_pch)
target_link_libraries(kembar_gtest_pch PRIVATE GTest::gmock kembar_warnings)
if(KEMBAR_GRPC)
  get_target_property(GRPC_HEADERS kembar_grpc_pch PRECOMPILE_HEADERS)
  kembar_gtest_pch(kembar_gtest_grpc_pch ${GRPC_HEADERS})
  target_link_libraries(kembar_gtest_grpc_pch PRIVATE GTest::gmock kembar_proto kembar_warnings)
endif()

# The store in memory: the disk of the simulator, and of tests that need none.
add_library(kembar_memory_store STATIC memory_store.cc)
target_link_libraries(kembar_memory_store PUBLIC kembar_replicator)
if(KEMBAR_SANITIZE MATCHES "address")
  target_compile_options(kembar_memory_store PRIVATE -O1)  # as for replicator/log
endif()

# A sanitizer makes the units several times slower.
set(unit_timeout 600)
if(KEMBAR_SANITIZE)
  set(unit_timeout 1800)
endif()

# Fails unless `libraries` lead to the library of each header that `sources` include, also through headers of the tests.
# The linker cannot tell: with KEMBAR_JOIN, one library has the code of many.
function(kembar_check_links name sources libraries)
  set(linked "")
  while(libraries)
    list(POP_FRONT libraries library)
    if(NOT library IN_LIST linked)
      list(APPEND linked ${library})
      list(APPEND libraries ${below_${library}})
    endif()
  endwhile()
  set(seen "")
  while(sources)
    list(POP_FRONT sources source)
    file(STRINGS ${source} headers REGEX "^#include \"")
    list(TRANSFORM headers REPLACE "^#include \"([^\"]*)\".*" "\\1")
    list(REMOVE_ITEM headers "" ${seen})
    list(APPEND seen ${headers})
    foreach(header ${headers})
      cmake_path(GET header PARENT_PATH folder)
      if(header MATCHES "^tests/")
        list(APPEND sources ${PROJECT_SOURCE_DIR}/${header})
      elseif(NOT library_of_${folder} IN_LIST linked)
        message(SEND_ERROR "${source} includes ${header}, but ${name} is not linked with ${library_of_${folder}} "
          "(hint: add that library after WITH in tests/CMakeLists.txt)")
      endif()
    endforeach()
  endwhile()
endfunction()

# unit_NAME: the tests of some folders below unit/, linked with the libraries of the same folders of the code, and with
# those after WITH. The target `units` builds them all.
add_custom_target(units)
function(kembar_unit word)
  cmake_parse_arguments(the "" "" WITH ${ARGN})
  set(name unit_${word})
  set(sources "")
  foreach(folder ${the_UNPARSED_ARGUMENTS})
    file(GLOB found CONFIGURE_DEPENDS unit/${folder}/*_test.cc)
    list(APPEND sources ${found})
    list(APPEND the_WITH ${library_of_${folder}} ${library_of_tools/${folder}})
  endforeach()
  # These cases read published data of Indonesian regencies, which is not part of the project.
  if(NOT IS_DIRECTORY ${PROJECT_SOURCE_DIR}/../shared/data)
    list(FILTER sources EXCLUDE REGEX /import_data_test\\.cc$)
  endif()
  kembar_check_links(${name} "${sources}" "${the_WITH};kembar_replicator")
  add_executable(${name} ${sources})
  add_dependencies(units ${name})
  target_link_libraries(${name} PRIVATE ${the_WITH} kembar_memory_store GTest::gmock GTest::gtest_main
    kembar_warnings)
  target_compile_definitions(${name} PRIVATE KEMBAR_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_compile_options(${name} PRIVATE ${test_optimisation})
  target_precompile_headers(${name} REUSE_FROM ${pch})
  kembar_test(${name} ${name} --gtest_brief=1)
  set_tests_properties(${name} PROPERTIES LABELS "unit;${word}" TIMEOUT ${unit_timeout}
    ENVIRONMENT "TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/tsan.supp")
  kembar_subjects(${name} ${the_UNPARSED_ARGUMENTS})
endfunction()

# These need no gRPC, so they also run under ThreadSanitizer.
set(pch kembar_gtest_pch)
kembar_unit(service node/service)
kembar_unit(objects node/objects)
kembar_unit(store node/store WITH kembar_engine RocksDB::rocksdb-shared spdlog::spdlog)
kembar_unit(engine node/engine)
kembar_unit(chunks node/chunks WITH kembar_repair RocksDB::rocksdb-shared)
kembar_unit(content node/content WITH kembar_repair kembar_view RocksDB::rocksdb-shared)
kembar_unit(repair node/repair WITH kembar_view RocksDB::rocksdb-shared)
kembar_unit(view node/view WITH kembar_repair)
kembar_unit(watch node/watch WITH kembar_config)
kembar_unit(http node/http WITH md4c-html)

# Everything below has no threads, or needs gRPC.
if(KEMBAR_SANITIZE STREQUAL "thread")
  return()
endif()
kembar_unit(checkpoints replicator/checkpoints WITH kembar_signing)
kembar_unit(replicator replicator/base replicator/core replicator/failover replicator/link replicator/log
  replicator/erasure replicator/plan replicator/text)
kembar_unit(schema replicator/schema)
kembar_unit(proof replicator/proof)
kembar_unit(import copies/import)

if(KEMBAR_GRPC)
  kembar_unit(capture common/mapping common/postgres)
  kembar_unit(propose office/propose)
  kembar_unit(archive copies/archive)
  set(pch kembar_gtest_grpc_pch)
  kembar_unit(wire proto/wire node/connection)
  kembar_unit(node node WITH kembar_history)
  kembar_unit(notify notify)
  kembar_unit(tools common/client common/status common/target restore/plan office/site copies kembarctl
    kembarctl/terminal)
  kembar_unit(takeover office/switching office/takeover office/move office/drills WITH kembar_ctl)
  kembar_unit(formats formats WITH kembar_node kembar_migrate kembar_ctl)
  kembar_unit(restore common/history restore/rows restore/repair restore/changes WITH kembar_warm)
  kembar_unit(incidents common/incidents)
  kembar_unit(documents common/files agent/documents restore/files restore/warm)
  kembar_unit(agent agent agent/postgres)
  kembar_unit(health replicator/health WITH kembar_http kembar_ctl kembar_agent_core)

  if(KEMBAR_ALL_TESTS)
    foreach(name tally lint_scripts)
      kembar_test(${name} ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py -v)
    endforeach()
    set_tests_properties(tally lint_scripts PROPERTIES LABELS "unit;ci-only")  # they test the tools of the tests
  endif()

  add_subdirectory(e2e)

  # The pages of docs/reference are made of what this program prints.
  add_executable(kembar-tables reference/tables.cc)
  target_link_libraries(kembar-tables PRIVATE kembar_settings kembar_config kembar_archive kembar_notify kembar_plan
    nlohmann_json::nlohmann_json kembar_warnings)

  # kembar-bench is a script that uses the harness of the end-to-end tests. Its load comes from a program.
  add_executable(kembar-load bench/load.cc)
  target_link_libraries(kembar-load PRIVATE kembar_allocator kembar_client CLI11::CLI11 nlohmann_json::nlohmann_json)
  target_precompile_headers(kembar-load REUSE_FROM kembar_grpc_pch)
  file(MAKE_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  file(RELATIVE_PATH BENCH_SCRIPT ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${CMAKE_CURRENT_SOURCE_DIR}/bench/kembar_bench.py)
  file(CREATE_LINK ${BENCH_SCRIPT} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/kembar-bench SYMBOLIC)
  add_custom_target(kembar-bench DEPENDS kembar-load kembar-peer-load)

  # The load for the systems that kembar-bench compares Kembar with.
  add_executable(kembar-peer-load peers/load.cc)
  target_link_libraries(kembar-peer-load PRIVATE kembar_allocator gRPC::grpc++ PostgreSQL::PostgreSQL kembar_warnings)
endif()

if(KEMBAR_ALL_TESTS AND NOT KEMBAR_SANITIZE)
  add_subdirectory(model)
endif()
add_subdirectory(sim)
if(KEMBAR_FUZZERS)
  add_subdirectory(fuzz)
elseif(KEMBAR_JOIN AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_subdirectory(fuzz EXCLUDE_FROM_ALL)
endif()
