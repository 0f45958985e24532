# SPDX-License-Identifier: Apache-2.0
# The programs beside kembard, and their libraries. deploy/layers.cmake says which uses which.
set(without_grpc tools/common/mapping tools/common/postgres tools/office/propose tools/copies/archive
  tools/copies/import)
kembar_libraries(${without_grpc} PCH kembar_pch)
pkg_check_modules(WORKBOOK REQUIRED IMPORTED_TARGET libzip expat)
target_link_libraries(kembar_import PUBLIC nlohmann_json::nlohmann_json PRIVATE PkgConfig::WORKBOOK)
target_link_libraries(kembar_mapping PRIVATE nlohmann_json::nlohmann_json OpenSSL::Crypto)
target_link_libraries(kembar_postgres PUBLIC PostgreSQL::PostgreSQL)
target_link_libraries(kembar_propose PRIVATE nlohmann_json::nlohmann_json)
target_link_libraries(kembar_archive PRIVATE OpenSSL::Crypto)
if(NOT KEMBAR_FUZZERS)  # these need options of their own
  kembar_join(kembar_edges_joined kembar_pch kembar_import kembar_mapping kembar_postgres kembar_propose kembar_archive)
endif()

# From here on with gRPC.
if(NOT KEMBAR_GRPC)
  return()
endif()
kembar_layers_in(layers tools ${without_grpc})
kembar_libraries(${layers} PCH kembar_grpc_pch)
target_link_libraries(kembar_client PUBLIC nlohmann_json::nlohmann_json fmt::fmt)
target_link_libraries(kembar_files PUBLIC OpenSSL::Crypto)
target_link_libraries(kembar_ctl PUBLIC CLI11::CLI11)
kembar_optimise_less(kembar_json kembar_settings kembar_disk_space kembar_status kembar_target kembar_plan kembar_switching
  kembar_site kembar_rebuild kembar_leftovers kembar_takeover kembar_move kembar_drills kembar_copies kembar_notify
  kembar_terminal kembar_ctl)

# The thresholds of `compare` are built in.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/deploy/config/thresholds.toml)
file(READ ${PROJECT_SOURCE_DIR}/deploy/config/thresholds.toml KEMBAR_THRESHOLDS)
configure_file(restore/rows/thresholds_data.cc.in thresholds_data.cc @ONLY)
target_sources(kembar_restore_rows PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/thresholds_data.cc)

# kembar-notify needs these files, and not what the others of their libraries need.
set_source_files_properties(common/settings/saved_sites.cc common/target/file.cc PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON)

set(libraries "")
foreach(folder ${layers})
  list(APPEND libraries ${library_of_${folder}})
endforeach()
kembar_join(kembar_tools_joined kembar_grpc_pch ${libraries})

function(kembar_program name folder)
  add_executable(${name} ${folder}/main.cc)
  target_link_libraries(${name} PRIVATE ${ARGN} ${library_of_tools/${folder}})
  target_precompile_headers(${name} REUSE_FROM kembar_grpc_pch)
endfunction()
kembar_program(kembar-agent agent kembar_allocator kembar_daemon)
kembar_program(kembarctl kembarctl kembar_allocator)
kembar_program(kembar-notify notify CLI11::CLI11)
kembar_optimise_less(kembar-notify)
