# SPDX-License-Identifier: Apache-2.0
# The C++ runtime of GCC 16 is newer than that of any server. So the programs look for it in ../lib/kembar, in the build
# directory and where they are installed. Debian's gRPC and RocksDB then use that copy too.
# This puts it into the build directory, with its licence, and leaves the name of that folder in KEMBAR_RUNTIME.
function(kembar_ask_gcc variable option)
  execute_process(COMMAND ${KEMBAR_GXX} ${option} OUTPUT_VARIABLE said COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCH "[^\n]*" ${variable} "${said}")
  return(PROPAGATE ${variable})
endfunction()

set(KEMBAR_RUNTIME ${CMAKE_BINARY_DIR}/lib/kembar)
kembar_ask_gcc(gcc_name --version)
kembar_ask_gcc(gcc_version -dumpfullversion)
configure_file(${CMAKE_CURRENT_LIST_DIR}/runtime.txt.in ${KEMBAR_RUNTIME}/README)
foreach(library libgcc_s.so.1 libstdc++.so.6)
  kembar_ask_gcc(file -print-file-name=${library})
  configure_file(${file} ${KEMBAR_RUNTIME}/${library} COPYONLY)
endforeach()
cmake_path(GET file PARENT_PATH gcc_libraries)
find_file(GCC_LICENCE NAMES RUNTIME.LIBRARY.EXCEPTION COPYING.RUNTIME copyright NO_DEFAULT_PATH REQUIRED
  PATHS ${gcc_libraries}/../../../../share/licenses/libstdc++ /usr/share/licenses/libgcc /usr/share/doc/libstdc++6)
configure_file(${GCC_LICENCE} ${KEMBAR_RUNTIME}/copyright COPYONLY)
