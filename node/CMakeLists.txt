# SPDX-License-Identifier: Apache-2.0
# The node: all I/O around the core.
kembar_layers_in(layers node node/connection node/rpc)
kembar_libraries(${layers} PCH kembar_pch EXCEPT node/service/daemon.cc)  # that file needs gRPC: see below

target_link_libraries(kembar_service PUBLIC Threads::Threads prometheus-cpp::core fmt::fmt)
pkg_check_modules(MHD REQUIRED IMPORTED_TARGET libmicrohttpd)
target_link_libraries(kembar_service PRIVATE tomlplusplus::tomlplusplus spdlog::spdlog
  OpenSSL::Crypto PkgConfig::ZSTD PkgConfig::MHD)
# Whoever only reads a configuration is not linked with an HTTP server.
if(CMAKE_BUILD_TYPE STREQUAL "Release")
  set_target_properties(kembar_service PROPERTIES UNITY_BUILD OFF)
endif()
target_link_libraries(kembar_transfer PUBLIC PkgConfig::CURL)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
target_link_libraries(kembar_objects PRIVATE PkgConfig::EXPAT OpenSSL::Crypto)
target_link_libraries(kembar_store PRIVATE RocksDB::rocksdb-shared)
target_compile_definitions(kembar_engine PRIVATE $<$<CONFIG:Debug>:KEMBAR_CHECK_INVARIANTS>)
target_link_libraries(kembar_chunks PRIVATE RocksDB::rocksdb-shared)
target_link_libraries(kembar_migrate PUBLIC RocksDB::rocksdb-shared)
target_link_libraries(kembar_migrate PRIVATE nlohmann_json::nlohmann_json tomlplusplus::tomlplusplus)
pkg_check_modules(PAGES REQUIRED IMPORTED_TARGET md4c-html)
target_link_libraries(kembar_http PRIVATE PkgConfig::PAGES OpenSSL::Crypto)
# `/guide` and `/runbook` show these pages wherever the node runs (http/manual.h).
file(GLOB numbered CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/docs/guide/[0-9]*.md)
set(manual "")
foreach(page docs/guide/README.md ${numbered} docs/more/move.md)
  string(REPLACE "guide/" "guide/id/" translated ${page})
  string(REGEX REPLACE "^(docs/more/.*)md$" "\\1id.md" translated ${translated})
  cmake_path(GET page STEM stem)
  string(REGEX MATCH "[1-9][0-9]*|^[a-z]+" name ${stem})
  string(APPEND manual "{\"${name}\",\n")
  foreach(path ${page} ${translated})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${path})
    file(READ ${PROJECT_SOURCE_DIR}/${path} text)
    string(APPEND manual "{\"${path}\", R\"md(${text})md\"},\n")
  endforeach()
  string(APPEND manual "},\n")
endforeach()
file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/manual_text.cc CONTENT
"#include \"node/http/manual.h\"
std::span<const kembar::ManualPage> kembar::ManualPages() {
  static const ManualPage kAllManualPages[] = {${manual}};
  return kAllManualPages;
}
")
target_sources(kembar_http PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/manual_text.cc)

# From here on with gRPC.
if(NOT KEMBAR_GRPC)
  return()
endif()

# The frame of a program. It hands gRPC's log lines on to the program's own log.
add_library(kembar_daemon STATIC service/daemon.cc)
target_link_libraries(kembar_daemon PUBLIC kembar_service
  PRIVATE kembar_proto PkgConfig::SYSTEMD CLI11::CLI11 spdlog::spdlog nlohmann_json::nlohmann_json)
target_precompile_headers(kembar_daemon REUSE_FROM kembar_grpc_pch)

kembar_libraries(node/connection node/rpc node PCH kembar_grpc_pch)
target_link_libraries(kembar_connection PRIVATE OpenSSL::SSL OpenSSL::Crypto)
target_link_libraries(kembar_rpc PRIVATE PkgConfig::ZSTD)
target_link_libraries(kembar_node PRIVATE gRPC::grpc++_reflection)

kembar_optimise_less(kembar_config kembar_watch kembar_migrate kembar_http kembar_daemon kembar_node)

kembar_join(kembar_node_joined kembar_grpc_pch kembar_store kembar_engine kembar_signing kembar_chunks kembar_content
  kembar_repair kembar_erasure kembar_migrate kembar_view kembar_watch kembar_http kembar_rpc kembar_node)

add_executable(kembard main.cc)
target_link_libraries(kembard PRIVATE kembar_allocator kembar_node kembar_daemon)
target_precompile_headers(kembard REUSE_FROM kembar_grpc_pch)
