# SPDX-License-Identifier: Apache-2.0
# Kembar: a replicated, mirrored tender data log. deploy/layers.cmake has its layers. In short:
#   replicator (pure)  <-  proto/wire (gRPC)  <-  node (RocksDB, HTTP), tools       tests see all
function(kembar_require_new)
  execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/deploy/toolchain.sh check ${ARGN}
    ERROR_VARIABLE said RESULT_VARIABLE failed)
  if(failed)
    message(FATAL_ERROR "${said}")
  endif()
endfunction()
kembar_require_new(${CMAKE_COMMAND})  # the next line would not say where to get it
cmake_minimum_required(VERSION 4.4)
# The default build is the one that is deployed. It has no NDEBUG, and keeps line numbers for a stack trace.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1" CACHE STRING "Flags of the compiler in a Release build")
project(kembar VERSION 0.10.0 LANGUAGES CXX)

# clang compiles faster, and uses GCC's standard library. Left to itself, it would take Debian's older one.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(KEMBAR_GXX g++)
else()
  set(KEMBAR_GXX ${CMAKE_CXX_COMPILER})
endif()
kembar_require_new(${KEMBAR_GXX} ${CMAKE_CXX_COMPILER})
include(deploy/runtime.cmake)
add_link_options([[LINKER:-rpath,$ORIGIN/../lib/kembar]])
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  kembar_ask_gcc(libgcc -print-libgcc-file-name)
  cmake_path(GET libgcc PARENT_PATH gcc_installation)
  string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_installation}")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and a scanned file is left out of a unity build
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

set(KEMBAR_SANITIZE "" CACHE STRING "Value for -fsanitize=, e.g. address,undefined or thread")
option(KEMBAR_GRPC "Build what needs gRPC too: the programs, and whatever speaks to a node" ON)
option(KEMBAR_TESTS "Build the tests and the benchmarks too" ON)
option(KEMBAR_ALL_TESTS "Register all tests with ctest, and not only the short list" OFF)
option(KEMBAR_WERROR "Treat the compiler's warnings as errors" OFF)
option(KEMBAR_JOIN "Compile several libraries as one: half the time from nothing, but more for one change" OFF)
option(KEMBAR_COVERAGE "Count how often each function of the product is entered (clang)" OFF)
option(KEMBAR_FUZZERS "Build the fuzz targets with libFuzzer (clang)" OFF)

# Headers of gRPC, JSON and the like cost more than our code, so several files are compiled at once.
option(CMAKE_UNITY_BUILD "Compile several files as one" ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 20)

# ccache and a fast linker where they are installed; nothing depends on them.
find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # Precompiled headers are only cached when ccache may ignore their time stamps. Checkouts in different
  # folders share the cache, because paths below the source directory are compared as relative ones.
  # clang is faster when its memory comes in huge pages.
  set(CMAKE_CXX_COMPILER_LAUNCHER
      ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 GLIBC_TUNABLES=glibc.malloc.hugetlb=1 ${CCACHE})
endif()
find_program(MOLD mold)
if(MOLD)
  add_link_options(-fuse-ld=mold)
endif()

# A program is linked with the shared libraries that it uses, not with all that its parts could use.
add_link_options(-Wl,--as-needed)

add_compile_options(-D_GLIBCXX_ASSERTIONS -fstack-protector-strong)
if(KEMBAR_SANITIZE)
  add_compile_options(-fsanitize=${KEMBAR_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${KEMBAR_SANITIZE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    # Debian's gRPC lacks what these checks need to know about its classes.
    add_compile_options(-fno-sanitize=vptr,function)
    if(KEMBAR_SANITIZE MATCHES "address")
      add_compile_options(-fsanitize-address-outline-instrumentation)  # the same checks compile a quarter faster
      add_compile_options(-fsanitize-ignorelist=${PROJECT_SOURCE_DIR}/tests/ubsan.ignore)
    endif()
  endif()
endif()

# With %c, the counters are a mapped file, so a killed program loses none. With %m, all its runs share that file.
# A service under systemd may write to /dev/shm. tests/coverage.py knows this folder too.
if(KEMBAR_COVERAGE)
  file(CONFIGURE OUTPUT covered.txt CONTENT "fun:_ZN6kembar*\nfun:_ZNK6kembar*\n")
  add_compile_options(-fprofile-instr-generate=/dev/shm/kembar-coverage/%m%c.profraw -fcoverage-mapping
    -fprofile-list=${CMAKE_BINARY_DIR}/covered.txt "SHELL:-mllvm -runtime-counter-relocation")
  add_link_options(-fprofile-instr-generate)
endif()

# The warnings apply to our own targets, and not to generated code.
add_library(kembar_warnings INTERFACE)
target_compile_options(kembar_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wnon-virtual-dtor
  -Woverloaded-virtual
  $<$<BOOL:${KEMBAR_WERROR}>:-Werror>
  # Designated initialisers leave members to their defaults on purpose.
  -Wno-missing-field-initializers
  # Debian's Abseil includes <ciso646>, which has a #warning.
  -Wno-cpp
  # clang's -Wshadow also warns of the variable in RETURN_IF_ERROR.
  $<$<CXX_COMPILER_ID:GNU>:-Wshadow>
  # In a build of several files at once, g++ takes each of them for a header.
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>
  # While it optimises, g++ takes the unused half of a std::expected or std::optional for an uninitialised value, and
  # the elements of a braced list for a part of the function's result. Both change with every inlining.
  "$<$<CXX_COMPILER_ID:GNU>:-Wno-error=maybe-uninitialized;-Wno-error=free-nonheap-object>")
target_include_directories(kembar_warnings INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_definitions(kembar_warnings INTERFACE KEMBAR_VERSION="${PROJECT_VERSION}")

find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(PkgConfig REQUIRED)
# A node reads RocksDB's error texts and rewrites its damaged files, so the version matters.
set(KEMBAR_TESTED_ROCKSDB 7.8 9.10)
find_package(RocksDB REQUIRED)
if(NOT "${RocksDB_VERSION_MAJOR}.${RocksDB_VERSION_MINOR}" IN_LIST KEMBAR_TESTED_ROCKSDB)
  message(WARNING "Kembar is tested with RocksDB ${KEMBAR_TESTED_ROCKSDB}, and this is ${RocksDB_VERSION}. "
    "Run tests/run.sh before you trust it with data.")
endif()
find_package(PostgreSQL REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(spdlog REQUIRED)
find_package(tomlplusplus REQUIRED)
find_package(prometheus-cpp CONFIG REQUIRED)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.85)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
# The programs that move many records spend a tenth less time with this allocator. Sanitizers bring their own.
add_library(kembar_allocator INTERFACE)
if(NOT KEMBAR_SANITIZE)
  pkg_check_modules(TCMALLOC REQUIRED libtcmalloc_minimal)
  target_link_libraries(kembar_allocator INTERFACE ${TCMALLOC_LINK_LIBRARIES})
endif()

# Code that handles few records needs less optimisation.
function(kembar_optimise_less)
  set(options -O1)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    list(APPEND options -munroll-only-small-loops -mvzeroupper)  # as -O2 does, or its precompiled headers are refused
  endif()
  foreach(target ${ARGN})
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Release>:${options}>")
  endforeach()
endfunction()

# The headers that most files read are compiled once. Those who need gRPC take kembar_grpc_pch.
set(KEMBAR_COMMON_HEADERS <algorithm> <array> <atomic> <chrono> <condition_variable> <deque> <expected> <filesystem> <functional>
  <future> <map> <memory> <mutex> <optional> <ranges> <set> <span> <sstream> <string> <thread> <unordered_map> <variant> <vector>
  <nlohmann/json.hpp> ${PROJECT_SOURCE_DIR}/replicator/base/common_templates.h)
# A target that carries precompiled headers.
function(kembar_pch name)
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "// Carries precompiled headers.\n")
  add_library(${name} STATIC ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  target_link_libraries(${name} PUBLIC kembar_warnings)
  target_precompile_headers(${name} PRIVATE ${KEMBAR_COMMON_HEADERS} ${ARGN})
  # Otherwise clang refuses a header from ccache that another checkout has compiled.
  target_compile_options(${name} PRIVATE "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
endfunction()
kembar_pch(kembar_pch)
function(kembar_use_pch)
  foreach(target ${ARGN})
    target_precompile_headers(${target} REUSE_FROM kembar_pch)
  endforeach()
endfunction()

include(deploy/layers.cmake)
# Makes the libraries of these layers, of all their sources but those after EXCEPT and a program's main.cc.
function(kembar_libraries)
  cmake_parse_arguments(the "" PCH EXCEPT ${ARGN})
  list(TRANSFORM the_EXCEPT PREPEND ${PROJECT_SOURCE_DIR}/)
  foreach(folder ${the_UNPARSED_ARGUMENTS})
    set(name ${library_of_${folder}})
    if(NOT TARGET ${name})
      add_library(${name} STATIC)
      list(REMOVE_DUPLICATES below_${name})
      target_link_libraries(${name} PUBLIC ${below_${name}} kembar_warnings)
      if(the_PCH)
        target_precompile_headers(${name} REUSE_FROM ${the_PCH})
      endif()
    endif()
    file(GLOB sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${folder}/*.cc)
    list(REMOVE_ITEM sources ${PROJECT_SOURCE_DIR}/${folder}/main.cc ${the_EXCEPT})
    target_sources(${name} PRIVATE ${sources})
  endforeach()
endfunction()

# With KEMBAR_JOIN, the library `name` compiles the sources of the other libraries, which then only lead to it. Their
# files share most headers and templates. Call this where these libraries are made.
function(kembar_join name pch)
  if(NOT KEMBAR_JOIN)
    return()
  endif()
  add_library(${name} STATIC)
  set_target_properties(${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 90)
  target_precompile_headers(${name} REUSE_FROM ${pch})
  file(CONFIGURE OUTPUT joined.cc CONTENT "// Another library has the code of this one.\n")
  foreach(part ${ARGN})
    get_target_property(sources ${part} SOURCES)
    get_target_property(libraries ${part} LINK_LIBRARIES)
    list(REMOVE_ITEM libraries ${ARGN})
    target_sources(${name} PRIVATE ${sources})
    target_link_libraries(${name} PRIVATE ${libraries})
    target_compile_definitions(${name} PRIVATE $<TARGET_PROPERTY:${part},COMPILE_DEFINITIONS>)
    set_target_properties(${part} PROPERTIES SOURCES ${CMAKE_CURRENT_BINARY_DIR}/joined.cc DISABLE_PRECOMPILE_HEADERS ON)
    target_link_libraries(${part} INTERFACE ${name})
  endforeach()
endfunction()

enable_testing()
add_subdirectory(replicator)
if(KEMBAR_GRPC)
  find_package(Protobuf REQUIRED)
  find_package(CLI11 REQUIRED)
  find_package(gRPC CONFIG REQUIRED)  # pkg-config needs up to a minute to walk the dependencies of Abseil
  pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
  add_subdirectory(proto)
endif()
add_subdirectory(node)
if(KEMBAR_GRPC)
  add_subdirectory(tools)
else()
  add_subdirectory(tools EXCLUDE_FROM_ALL)
endif()
if(KEMBAR_TESTS)
  add_subdirectory(tests)
endif()

if(KEMBAR_GRPC)
  add_subdirectory(deploy)  # what `cmake --install build` installs
endif()
