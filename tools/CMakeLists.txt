# SPDX-License-Identifier: Apache-2.0
# Programs at the edges. They know proto/, the pure core and node/service; never the rest of a node.
pkg_check_modules(WORKBOOK REQUIRED IMPORTED_TARGET libzip expat)
file(GLOB IMPORT_SOURCES CONFIGURE_DEPENDS import/*.cc)
add_library(kembar_import STATIC ${IMPORT_SOURCES})
target_link_libraries(kembar_import PUBLIC kembar_service nlohmann_json::nlohmann_json
  PRIVATE PkgConfig::WORKBOOK)

# The mapping, and what else a log says about its office. Pure.
file(GLOB MAPPING_SOURCES CONFIGURE_DEPENDS mapping/*.cc)
add_library(kembar_mapping STATIC ${MAPPING_SOURCES})
target_link_libraries(kembar_mapping PUBLIC kembar_service PRIVATE nlohmann_json::nlohmann_json OpenSSL::Crypto)

# PostgreSQL itself: connections, catalog, COPY, logical decoding.
file(GLOB POSTGRES_SOURCES CONFIGURE_DEPENDS postgres/*.cc)
add_library(kembar_postgres STATIC ${POSTGRES_SOURCES})
target_link_libraries(kembar_postgres PUBLIC kembar_mapping PostgreSQL::PostgreSQL)

# Proposes a mapping from samples of a database and its uploads. Pure.
file(GLOB PROPOSE_SOURCES CONFIGURE_DEPENDS propose/*.cc)
add_library(kembar_propose STATIC ${PROPOSE_SOURCES})
target_link_libraries(kembar_propose PUBLIC kembar_mapping PRIVATE nlohmann_json::nlohmann_json)

# The archive: an encrypted copy of a log in a store of objects.
file(GLOB ARCHIVE_SOURCES CONFIGURE_DEPENDS archive/*.cc)
add_library(kembar_archive STATIC ${ARCHIVE_SOURCES})
target_link_libraries(kembar_archive PUBLIC kembar_objects kembar_copy PRIVATE OpenSSL::Crypto)

# Messages to people, by mail and webhook.
add_library(kembar_notify STATIC notify/config.cc notify/letter.cc notify/memory.cc notify/post.cc notify/round.cc
  notify/sight.cc)
target_link_libraries(kembar_notify PUBLIC kembar_transfer PRIVATE nlohmann_json::nlohmann_json)
kembar_optimise_less(kembar_notify)
kembar_use_pch(kembar_import kembar_mapping kembar_postgres kembar_propose kembar_archive kembar_notify)
if(NOT KEMBAR_FUZZERS)  # these need options of their own
  kembar_join(kembar_edges_joined kembar_pch kembar_import kembar_mapping kembar_postgres kembar_propose kembar_archive)
endif()

# From here on with gRPC.
if(NOT KEMBAR_GRPC)
  return()
endif()

# kembar_FOLDER: the sources of this folder. It knows only the libraries before it.
function(kembar_tool_library folder)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.cc)
  add_library(kembar_${folder} STATIC ${sources})
  target_link_libraries(kembar_${folder} PUBLIC ${ARGN})
  target_precompile_headers(kembar_${folder} REUSE_FROM kembar_grpc_pch)
endfunction()

kembar_tool_library(client kembar_wire kembar_service nlohmann_json::nlohmann_json fmt::fmt)
kembar_tool_library(past kembar_client kembar_mapping)

# Files of a directory tree as documents: chunks, upload, and the agent's source.
kembar_tool_library(documents kembar_client kembar_mapping OpenSSL::Crypto)
kembar_tool_library(write_files kembar_documents)

# A captured database out of its log: restore, compare, audit, warm standby. The thresholds of
# compare are built in.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
  ${PROJECT_SOURCE_DIR}/deploy/config/thresholds.toml)
file(READ ${PROJECT_SOURCE_DIR}/deploy/config/thresholds.toml KEMBAR_THRESHOLDS)
configure_file(write_rows/thresholds_data.cc.in write_rows/thresholds_data.cc @ONLY)
kembar_tool_library(write_rows kembar_past kembar_postgres)
target_sources(kembar_write_rows PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/write_rows/thresholds_data.cc)

# Whether a source has lost much: for the agent, and for a restore that must not take the damage.
kembar_tool_library(incidents kembar_write_rows)

kembar_tool_library(settings kembar_write_files kembar_config kembar_postgres)
# kembar-notify needs this file, and not what the others need.
set_source_files_properties(settings/saved_sites.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# Whose a folder, a file or a database is: for all that write there.
kembar_tool_library(target kembar_settings kembar_past)
set_source_files_properties(target/file.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # for kembar-notify, too

# Whether a copy fits at the sites: for the agent, and for `protect`.
kembar_tool_library(room kembar_settings)

file(GLOB AGENT_SOURCES CONFIGURE_DEPENDS agent/*.cc agent/postgres/*.cc)
list(REMOVE_ITEM AGENT_SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/agent/main.cc)
add_library(kembar_agent_core STATIC ${AGENT_SOURCES})
target_link_libraries(kembar_agent_core PUBLIC kembar_room kembar_incidents kembar_target
  nlohmann_json::nlohmann_json)
target_precompile_headers(kembar_agent_core REUSE_FROM kembar_grpc_pch)
add_executable(kembar-agent agent/main.cc)
target_link_libraries(kembar-agent PRIVATE kembar_allocator kembar_agent_core kembar_daemon)
target_precompile_headers(kembar-agent REUSE_FROM kembar_grpc_pch)

# The work of kembarctl. These libraries print nothing.
kembar_tool_library(json kembar_client)
kembar_tool_library(status kembar_json)
kembar_tool_library(site kembar_target kembar_room kembar_status kembar_propose kembar_transfer OpenSSL::Crypto)
kembar_tool_library(switching kembar_status kembar_past)
kembar_tool_library(plan kembar_status kembar_target kembar_incidents)
kembar_tool_library(takeover kembar_plan kembar_switching kembar_site kembar_target)
kembar_tool_library(copies kembar_archive kembar_import kembar_documents kembar_switching kembar_target)
kembar_tool_library(changes kembar_write_rows kembar_switching kembar_target)
kembar_tool_library(terminal kembar_json)
kembar_optimise_less(kembar_room kembar_target)
kembar_optimise_less(kembar_json kembar_settings kembar_status kembar_site kembar_plan kembar_takeover kembar_copies
  kembar_switching kembar_terminal)

file(GLOB CTL_SOURCES CONFIGURE_DEPENDS kembarctl/*.cc)
list(REMOVE_ITEM CTL_SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/kembarctl/main.cc)
add_library(kembar_ctl STATIC ${CTL_SOURCES})
target_link_libraries(kembar_ctl PUBLIC kembar_takeover kembar_copies kembar_changes kembar_terminal CLI11::CLI11)
target_precompile_headers(kembar_ctl REUSE_FROM kembar_grpc_pch)
kembar_optimise_less(kembar_ctl)
kembar_join(kembar_tools_joined kembar_grpc_pch kembar_client kembar_past kembar_documents kembar_write_rows
  kembar_incidents kembar_settings kembar_room kembar_agent_core kembar_json kembar_status kembar_site kembar_plan
  kembar_switching kembar_write_files kembar_target kembar_takeover kembar_copies kembar_changes kembar_terminal
  kembar_ctl)
add_executable(kembarctl kembarctl/main.cc)
target_link_libraries(kembarctl PRIVATE kembar_allocator kembar_ctl)
target_precompile_headers(kembarctl REUSE_FROM kembar_grpc_pch)

add_executable(kembar-notify notify/main.cc notify/watch.cc)
target_link_libraries(kembar-notify PRIVATE kembar_notify kembar_settings kembar_status kembar_target)
target_precompile_headers(kembar-notify REUSE_FROM kembar_grpc_pch)
kembar_optimise_less(kembar-notify)
