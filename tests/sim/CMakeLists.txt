# SPDX-License-Identifier: Apache-2.0
# kembar-sim: the deterministic simulation of the replication protocol (README.md).
file(GLOB SIM_SOURCES CONFIGURE_DEPENDS *.cc)
list(FILTER SIM_SOURCES EXCLUDE REGEX "main\\.cc$")
add_library(kembar_simulator OBJECT ${SIM_SOURCES} documents_main.cc)
target_link_libraries(kembar_simulator PUBLIC kembar_memory_store)
add_executable(kembar-sim main.cc)
target_link_libraries(kembar-sim PRIVATE kembar_simulator)

file(GLOB SIM_SCENARIOS CONFIGURE_DEPENDS scenarios/*.txt)

# kembar-mutants: the same with the defects of mutants.txt in it. The copies of the sources come first
# when it is linked, so they take the place of what is in the library.
if(NOT KEMBAR_SANITIZE)
  file(GLOB MUTATED RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS
    ${PROJECT_SOURCE_DIR}/replicator/core/*.cc ${PROJECT_SOURCE_DIR}/replicator/failover/*.cc
    ${PROJECT_SOURCE_DIR}/replicator/content/*.cc)
  set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
  string(REGEX REPLACE "([a-z]+)/([a-z]+)/" "${mutants}/\\1_\\2_" MUTATED_COPIES "${MUTATED}")
  list(TRANSFORM MUTATED PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE MUTATED_ORIGINALS)
  add_custom_command(
    OUTPUT ${MUTATED_COPIES} ${mutants}/mutants.cc
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/mutate.py ${PROJECT_SOURCE_DIR} ${mutants}
            ${MUTATED}
    DEPENDS mutate.py mutants.txt ${MUTATED_ORIGINALS})
  add_executable(kembar-mutants mutants_main.cc ${MUTATED_COPIES} ${mutants}/mutants.cc)
  target_link_libraries(kembar-mutants PRIVATE kembar_simulator)
  target_compile_options(kembar-mutants PRIVATE -w)
  target_link_options(kembar-mutants PRIVATE -Wl,--allow-multiple-definition)
  add_test(NAME sim_mutants COMMAND kembar-mutants 3000 ${SIM_SCENARIOS})
  set_tests_properties(sim_mutants PROPERTIES LABELS sim)
  kembar_long(sim_mutants)
endif()

add_test(NAME sim_seeds COMMAND kembar-sim --seeds 600 --base 1)
add_test(NAME sim_scenarios COMMAND kembar-sim --scenarios ${SIM_SCENARIOS})
set(seeds_told_twice 40)
if(KEMBAR_SANITIZE)
  set(seeds_told_twice 8)  # each takes thirty times as long
endif()
add_test(NAME sim_determinism COMMAND kembar-sim --determinism ${seeds_told_twice})
add_test(NAME sim_documents COMMAND kembar-sim --documents 200)
add_test(NAME sim_rot COMMAND kembar-sim --rot 200)
add_test(NAME sim_documents_mutants COMMAND kembar-sim --documents-mutants 200)
set_tests_properties(sim_seeds sim_scenarios sim_determinism sim_documents sim_rot
                     sim_documents_mutants
                     PROPERTIES LABELS sim TIMEOUT 600)
kembar_long(sim_documents_mutants)
