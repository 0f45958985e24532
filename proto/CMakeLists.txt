# SPDX-License-Identifier: Apache-2.0
# Generated code: compiled once, optimised lightly, not held to our warnings, and not instrumented.
file(GLOB KEMBAR_PROTOS CONFIGURE_DEPENDS kembar/v1/*.proto)
add_library(kembar_proto STATIC ${KEMBAR_PROTOS})
target_link_libraries(kembar_proto PUBLIC protobuf::libprotobuf PkgConfig::GRPC)
target_include_directories(kembar_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
if(KEMBAR_SANITIZE)
  target_compile_options(kembar_proto PRIVATE -w -O0 -fno-sanitize=all)
else()
  target_compile_options(kembar_proto PRIVATE -w -O1)
endif()
set_target_properties(kembar_proto PROPERTIES UNITY_BUILD OFF)  # generated files share names
protobuf_generate(TARGET kembar_proto LANGUAGE cpp IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR})
protobuf_generate(TARGET kembar_proto LANGUAGE grpc IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}
  GENERATE_EXTENSIONS .grpc.pb.h .grpc.pb.cc
  PLUGIN "protoc-gen-grpc=/usr/bin/grpc_cpp_plugin")

# The standard health service, from Debian's package grpc-proto.
find_path(GRPC_PROTOS grpc/health/v1/health.proto PATHS /usr/share/grpc-proto REQUIRED)
set(health grpc/health/v1/health)
add_custom_command(OUTPUT ${health}.pb.cc ${health}.pb.h ${health}.grpc.pb.cc ${health}.grpc.pb.h
  COMMAND protobuf::protoc -I ${GRPC_PROTOS} --cpp_out=. --grpc_out=.
          --plugin=protoc-gen-grpc=/usr/bin/grpc_cpp_plugin ${health}.proto)
target_sources(kembar_proto PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${health}.pb.cc
  ${CMAKE_CURRENT_BINARY_DIR}/${health}.grpc.pb.cc)

# gRPC's headers cost some 80,000 lines a file: compile them once.
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/pch.cc "// Carries the precompiled gRPC headers.\n")
add_library(kembar_grpc_pch STATIC ${CMAKE_CURRENT_BINARY_DIR}/pch.cc)
target_link_libraries(kembar_grpc_pch PUBLIC kembar_proto kembar_warnings)
target_precompile_headers(kembar_grpc_pch PRIVATE <grpcpp/grpcpp.h>
  <kembar/v1/admin.grpc.pb.h> <kembar/v1/log.grpc.pb.h> <kembar/v1/replication.grpc.pb.h>
  <kembar/v1/tender.grpc.pb.h> <kembar/v1/blob.grpc.pb.h> <string> <vector> <map> <functional>)

# What both ends of a connection share: status codes, conversions, limits, settings, credentials.
file(GLOB WIRE_SOURCES CONFIGURE_DEPENDS wire/*.cc)
add_library(kembar_wire STATIC ${WIRE_SOURCES})
target_link_libraries(kembar_wire PUBLIC kembar_proto kembar_replicator kembar_warnings
  PRIVATE OpenSSL::Crypto)
target_precompile_headers(kembar_wire REUSE_FROM kembar_grpc_pch)
