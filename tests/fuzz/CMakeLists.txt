# SPDX-License-Identifier: Apache-2.0
# Every *_fuzz.cc here is one libFuzzer binary. The preset `asan` runs each for a bounded time under ctest (label fuzz).
# When libFuzzer finds an error, it prints its seed and leaves the input in this build directory as crash-*.
# Without KEMBAR_FUZZERS nothing is instrumented or run, and the target `fuzzers` only shows that they still build.
set(KEMBAR_FUZZ_SECONDS 6 CACHE STRING "How long ctest runs each fuzz target")

# The code under test tells libFuzzer which of its branches an input reached. Its precompiled headers need the same
# option.
kembar_pch(kembar_fuzz_pch)
target_compile_options(kembar_fuzz_pch PRIVATE -fsanitize=fuzzer-no-link)
function(kembar_trace_branches)
  if(NOT KEMBAR_FUZZERS)
    return()
  endif()
  foreach(target ${ARGN})
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer-no-link)
    get_target_property(pch ${target} PRECOMPILE_HEADERS_REUSE_FROM)
    if(pch)
      target_precompile_headers(${target} REUSE_FROM kembar_fuzz_pch)
    endif()
  endforeach()
endfunction()
kembar_trace_branches(kembar_base kembar_schema kembar_log kembar_replicator)

add_custom_target(fuzzers)

function(kembar_fuzzer source)
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  kembar_use_pch(${name})
  kembar_trace_branches(${name})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${name} PRIVATE kembar_replicator kembar_warnings)
  add_dependencies(fuzzers ${name})
  if(NOT KEMBAR_FUZZERS)
    return()
  endif()

  # What one run learns the next begins with; examples that are kept in the source come on top.
  set(corpus ${CMAKE_CURRENT_BINARY_DIR}/corpus/${name})
  file(MAKE_DIRECTORY ${corpus})
  set(folders ${corpus})
  if(IS_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/seeds/${name})
    list(APPEND folders ${CMAKE_CURRENT_SOURCE_DIR}/seeds/${name})
  endif()
  kembar_test(${name} ${name} -max_total_time=${KEMBAR_FUZZ_SECONDS} -timeout=10
           -rss_limit_mb=2048 -print_final_stats=1 -verbosity=0
           -artifact_prefix=${CMAKE_CURRENT_BINARY_DIR}/ ${folders})
  math(EXPR deadline "${KEMBAR_FUZZ_SECONDS} * 3 + 60")
  set_tests_properties(${name} PROPERTIES LABELS fuzz TIMEOUT ${deadline})
endfunction()

file(GLOB FUZZ_SOURCES CONFIGURE_DEPENDS *_fuzz.cc)
foreach(source ${FUZZ_SOURCES})
  kembar_fuzzer(${source})
endforeach()

# What a fuzzer tests besides the schema.
function(kembar_fuzz_library fuzzer library)
  kembar_trace_branches(${library})
  target_link_libraries(${fuzzer} PRIVATE ${library})
endfunction()
kembar_fuzz_library(import_fuzz kembar_import)
kembar_fuzz_library(pgoutput_fuzz kembar_postgres)
target_link_libraries(server_files_fuzz PRIVATE kembar_postgres)
kembar_fuzz_library(archive_fuzz kembar_archive)
kembar_fuzz_library(capture_fuzz kembar_mapping)
kembar_fuzz_library(s3_answers_fuzz kembar_objects)
# The library that has these files is compiled without the options of the fuzzer.
foreach(name arrivals newest_report outage recording recovery_points refused_writers sources space summary_table
  tender_list tender_summary tenders)
  target_sources(folds_fuzz PRIVATE ${PROJECT_SOURCE_DIR}/node/view/${name}.cc)
endforeach()
target_link_libraries(folds_fuzz PRIVATE kembar_service kembar_memory_store)
target_link_libraries(replica_fuzz PRIVATE kembar_memory_store)
target_link_libraries(hard_state_fuzz PRIVATE kembar_store)
target_link_libraries(pack_fuzz PRIVATE kembar_content)
target_link_libraries(pack_table_fuzz PRIVATE kembar_content)
target_link_libraries(text_fuzz PRIVATE kembar_ctl kembar_node)
target_link_libraries(wire_fuzz PRIVATE kembar_rpc kembar_client)
# gRPC adds -pthread, and clang refuses a precompiled header that was made without it.
set_target_properties(text_fuzz wire_fuzz PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
target_sources(packet_fuzz PRIVATE ${PROJECT_SOURCE_DIR}/node/rpc/link_codec.cc)
target_link_libraries(packet_fuzz PRIVATE kembar_service PkgConfig::ZSTD)

# Of these libraries, only the file that a fuzzer aims at is traced. Their precompiled headers lack the option.
if(KEMBAR_FUZZERS)
  set_source_files_properties(${PROJECT_SOURCE_DIR}/node/chunks/pack_format.cc
    ${PROJECT_SOURCE_DIR}/node/rpc/convert_link.cc TARGET_DIRECTORY kembar_chunks
    PROPERTIES SKIP_PRECOMPILE_HEADERS ON COMPILE_OPTIONS -fsanitize=fuzzer-no-link)
endif()
