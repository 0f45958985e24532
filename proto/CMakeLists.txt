# SPDX-License-Identifier: Apache-2.0
# Generated code: compiled once, optimised lightly, not held to our warnings, and not instrumented.
add_library(kembar_proto STATIC)
target_link_libraries(kembar_proto PUBLIC protobuf::libprotobuf gRPC::grpc++)
target_include_directories(kembar_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_include_directories(kembar_proto PUBLIC ${PROJECT_SOURCE_DIR})
if(KEMBAR_SANITIZE)
  target_compile_options(kembar_proto PRIVATE -w -O0 -fno-sanitize=all)
else()
  target_compile_options(kembar_proto PRIVATE -w $<$<CONFIG:Release>:-O1>)
endif()

set_target_properties(kembar_proto PROPERTIES UNITY_BUILD_BATCH_SIZE 0)

find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)

# Generates the messages and services of these files, whose names are relative to `root`.
function(kembar_generate root)
  list(TRANSFORM ARGN PREPEND ${root}/ OUTPUT_VARIABLE inputs)
  foreach(proto ${ARGN})
    string(REPLACE .proto "" stem ${proto})
    set(stem ${CMAKE_CURRENT_BINARY_DIR}/${stem})
    list(APPEND outputs ${stem}.pb.cc ${stem}.pb.h ${stem}.grpc.pb.cc ${stem}.grpc.pb.h)
    # Every file of messages defines the same two static names. It is compiled through a file that renames them,
    # so that all can be joined.
    string(MAKE_C_IDENTIFIER ${proto} id)
    file(CONFIGURE OUTPUT ${id}.cc CONTENT "#define schemas schemas_${id}
#define file_default_instances file_default_instances_${id}
#include \"${stem}.pb.cc\"
#undef schemas
#undef file_default_instances
")
    set_source_files_properties(${stem}.pb.cc PROPERTIES HEADER_FILE_ONLY ON)
    target_sources(kembar_proto PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${id}.cc)
  endforeach()
  add_custom_command(OUTPUT ${outputs} DEPENDS ${inputs}
    COMMAND protobuf::protoc -I ${root} --cpp_out=. --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN}
            --grpc_out=additional_header_includes=proto/wire/bounded_parse.h:. ${inputs})
  target_sources(kembar_proto PRIVATE ${outputs})
endfunction()
file(GLOB KEMBAR_PROTOS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS kembar/v1/*.proto)
kembar_generate(${CMAKE_CURRENT_SOURCE_DIR} ${KEMBAR_PROTOS})
kembar_generate(${CMAKE_CURRENT_SOURCE_DIR} grpc/health/v1/health.proto)

# The headers of gRPC cost some 100,000 lines a file, so they are compiled once.
kembar_pch(kembar_grpc_pch <grpcpp/grpcpp.h>
  <kembar/v1/admin.grpc.pb.h> <kembar/v1/log.grpc.pb.h> <kembar/v1/replication.grpc.pb.h>
  <kembar/v1/tender.grpc.pb.h> <kembar/v1/blob.grpc.pb.h> <kembar/v1/checkpoint.grpc.pb.h>)
target_link_libraries(kembar_grpc_pch PUBLIC kembar_proto)

# What both ends of a connection share: status codes, conversions, limits and identities.
kembar_libraries(proto/wire PCH kembar_grpc_pch)
target_link_libraries(kembar_wire PRIVATE OpenSSL::Crypto)
