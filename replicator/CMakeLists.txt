# SPDX-License-Identifier: Apache-2.0
# The pure core: no gRPC, no RocksDB, no threads, no clock.
kembar_layers_in(layers replicator)
kembar_libraries(${layers})
find_library(UNISTRING unistring REQUIRED)
target_link_libraries(kembar_base PRIVATE OpenSSL::Crypto nlohmann_json::nlohmann_json ${UNISTRING})
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  find_library(IPSEC_MB IPSec_MB REQUIRED)
  target_link_libraries(kembar_base PRIVATE ${IPSEC_MB})
endif()
# By itself in the archive, so that only the programs that hash many records need that library.
set_source_files_properties(base/many_digests.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# By itself in the archive, for the simulator has a CheckFailed of its own.
set_source_files_properties(base/check.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# By itself, because the other files of this library are much quicker to compile.
set_source_files_properties(base/json.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

target_link_libraries(kembar_schema PRIVATE nlohmann_json::nlohmann_json)

# What people read, in their language.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_custom_command(OUTPUT catalog_rows.cc DEPENDS text/id.po text/make_catalog.py
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/text/make_catalog.py
          ${CMAKE_CURRENT_SOURCE_DIR}/text/id.po catalog_rows.cc)
target_sources(kembar_text PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/catalog_rows.cc)

kembar_use_pch(kembar_schema kembar_text kembar_replicator)
if(KEMBAR_JOIN)
  set_target_properties(kembar_replicator PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
endif()

# Every record of every test goes through these two.
if(KEMBAR_SANITIZE MATCHES "address" OR CMAKE_BUILD_TYPE STREQUAL "Quick")
  target_compile_options(kembar_base PRIVATE -O1)
  target_compile_options(kembar_log PRIVATE -O1)
endif()
