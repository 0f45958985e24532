# SPDX-License-Identifier: Apache-2.0
# Programs at the edges. They know proto/, the pure core and node/service; never the rest of a node.
pkg_check_modules(WORKBOOK REQUIRED IMPORTED_TARGET libzip expat)
file(GLOB IMPORT_SOURCES CONFIGURE_DEPENDS import/*.cc)
add_library(kembar_import STATIC ${IMPORT_SOURCES})
target_link_libraries(kembar_import PUBLIC kembar_service nlohmann_json::nlohmann_json
  PRIVATE PkgConfig::WORKBOOK)

# What the log holds of a captured database: names, payloads, mapping. Pure.
file(GLOB CAPTURE_SOURCES CONFIGURE_DEPENDS capture/*.cc)
add_library(kembar_capture STATIC ${CAPTURE_SOURCES})
target_link_libraries(kembar_capture PUBLIC kembar_service PRIVATE nlohmann_json::nlohmann_json)

# PostgreSQL itself: connections, catalog, COPY, logical decoding.
file(GLOB POSTGRES_SOURCES CONFIGURE_DEPENDS postgres/*.cc)
add_library(kembar_postgres STATIC ${POSTGRES_SOURCES})
target_link_libraries(kembar_postgres PUBLIC kembar_capture PostgreSQL::PostgreSQL)

# Proposes a mapping from samples of a database and its uploads. Pure.
file(GLOB PROPOSE_SOURCES CONFIGURE_DEPENDS propose/*.cc)
add_library(kembar_propose STATIC ${PROPOSE_SOURCES})
target_link_libraries(kembar_propose PUBLIC kembar_capture PRIVATE nlohmann_json::nlohmann_json)

# The archive: an encrypted copy of a log in a store of objects.
file(GLOB ARCHIVE_SOURCES CONFIGURE_DEPENDS archive/*.cc)
add_library(kembar_archive STATIC ${ARCHIVE_SOURCES})
target_link_libraries(kembar_archive PUBLIC kembar_objects kembar_copy PRIVATE OpenSSL::Crypto)

# Messages to people, by mail and webhook.
add_library(kembar_notify STATIC notify/config.cc notify/letter.cc notify/memory.cc notify/post.cc notify/round.cc)
target_link_libraries(kembar_notify PUBLIC kembar_service PRIVATE nlohmann_json::nlohmann_json PkgConfig::CURL)
kembar_optimise_less(kembar_notify)

# From here on with gRPC.
if(NOT KEMBAR_GRPC)
  return()
endif()

file(GLOB CLIENT_SOURCES CONFIGURE_DEPENDS client/*.cc)
add_library(kembar_client STATIC ${CLIENT_SOURCES})
target_link_libraries(kembar_client PUBLIC kembar_wire)
target_precompile_headers(kembar_client REUSE_FROM kembar_grpc_pch)

# Files of a directory tree as documents: chunks, upload, the agent's source, fetching them back.
file(GLOB DOCUMENTS_SOURCES CONFIGURE_DEPENDS documents/*.cc)
add_library(kembar_documents STATIC ${DOCUMENTS_SOURCES})
target_link_libraries(kembar_documents PUBLIC kembar_client kembar_capture
  PRIVATE nlohmann_json::nlohmann_json OpenSSL::Crypto)
target_precompile_headers(kembar_documents REUSE_FROM kembar_grpc_pch)

# A captured database out of its log: restore, compare, audit, warm standby. The thresholds of
# compare are built in.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
  ${PROJECT_SOURCE_DIR}/deploy/config/thresholds.toml)
file(READ ${PROJECT_SOURCE_DIR}/deploy/config/thresholds.toml KEMBAR_THRESHOLDS)
configure_file(restore/thresholds_data.cc.in restore/thresholds_data.cc @ONLY)
file(GLOB RESTORE_SOURCES CONFIGURE_DEPENDS restore/*.cc)
add_library(kembar_restore STATIC ${RESTORE_SOURCES}
  ${CMAKE_CURRENT_BINARY_DIR}/restore/thresholds_data.cc)
target_link_libraries(kembar_restore PUBLIC kembar_client kembar_postgres)
target_precompile_headers(kembar_restore REUSE_FROM kembar_grpc_pch)

# Whether a source has lost much: for the agent, and for a restore that must not take the damage.
file(GLOB INCIDENTS_SOURCES CONFIGURE_DEPENDS incidents/*.cc)
add_library(kembar_incidents STATIC ${INCIDENTS_SOURCES})
target_link_libraries(kembar_incidents PUBLIC kembar_restore)
target_precompile_headers(kembar_incidents REUSE_FROM kembar_grpc_pch)

file(GLOB AGENT_SOURCES CONFIGURE_DEPENDS agent/*.cc agent/postgres/*.cc)
list(REMOVE_ITEM AGENT_SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/agent/main.cc)
add_library(kembar_agent_core STATIC ${AGENT_SOURCES})
target_link_libraries(kembar_agent_core PUBLIC kembar_documents kembar_incidents
  nlohmann_json::nlohmann_json spdlog::spdlog)
target_precompile_headers(kembar_agent_core REUSE_FROM kembar_grpc_pch)
add_executable(kembar-agent agent/main.cc)
target_link_libraries(kembar-agent PRIVATE kembar_allocator kembar_agent_core kembar_daemon)
target_precompile_headers(kembar-agent REUSE_FROM kembar_grpc_pch)

file(GLOB CTL_SOURCES CONFIGURE_DEPENDS kembarctl/*.cc kembarctl/takeover/*.cc)
list(REMOVE_ITEM CTL_SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/kembarctl/main.cc)
add_library(kembar_ctl STATIC ${CTL_SOURCES})
target_link_libraries(kembar_ctl PUBLIC kembar_archive kembar_copy kembar_client kembar_import kembar_documents kembar_incidents kembar_propose CLI11::CLI11 nlohmann_json::nlohmann_json
  PRIVATE OpenSSL::Crypto fmt::fmt)
target_precompile_headers(kembar_ctl REUSE_FROM kembar_grpc_pch)
kembar_optimise_less(kembar_ctl)
add_executable(kembarctl kembarctl/main.cc)
target_link_libraries(kembarctl PRIVATE kembar_allocator kembar_ctl)
target_precompile_headers(kembarctl REUSE_FROM kembar_grpc_pch)

# It judges a log with the code of `kembarctl status`.
add_executable(kembar-notify notify/main.cc notify/watch.cc)
target_link_libraries(kembar-notify PRIVATE kembar_notify kembar_ctl)
target_precompile_headers(kembar-notify REUSE_FROM kembar_grpc_pch)
kembar_optimise_less(kembar-notify)
