# SPDX-License-Identifier: Apache-2.0
# kembar-sim: the deterministic simulation of the replication protocol (README.md).
set_directory_properties(PROPERTIES LABELS replicator)
file(GLOB SIM_SOURCES CONFIGURE_DEPENDS *.cc)
list(FILTER SIM_SOURCES EXCLUDE REGEX "main\\.cc$")
add_library(kembar_simulator OBJECT ${SIM_SOURCES} documents_main.cc)
target_link_libraries(kembar_simulator PUBLIC kembar_memory_store)
add_executable(kembar-sim main.cc)
target_link_libraries(kembar-sim PRIVATE kembar_simulator)
kembar_use_pch(kembar_simulator kembar-sim)

file(GLOB SIM_SCENARIOS CONFIGURE_DEPENDS scenarios/*.txt)

# kembar-mutants: the same with the defects of mutants.txt in it. The copies of the sources come first
# when it is linked, so they take the place of what is in the library.
if(NOT KEMBAR_SANITIZE)
  file(GLOB MUTATED RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS
    ${PROJECT_SOURCE_DIR}/replicator/core/*.cc ${PROJECT_SOURCE_DIR}/replicator/failover/*.cc
    ${PROJECT_SOURCE_DIR}/replicator/content/*.cc ${PROJECT_SOURCE_DIR}/replicator/erasure/*.cc)
  set(mutants ${CMAKE_CURRENT_BINARY_DIR}/mutants)
  string(REGEX REPLACE "([a-z]+)/([a-z]+)/" "${mutants}/\\1_\\2_" MUTATED_COPIES "${MUTATED}")
  list(TRANSFORM MUTATED PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE MUTATED_ORIGINALS)
  # The first tier does not build them, but it notices a defect whose place in the code is gone.
  file(MAKE_DIRECTORY ${mutants}-check)
  kembar_test(sim_mutants_have_places ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/mutate.py
    ${PROJECT_SOURCE_DIR} ${mutants}-check ${MUTATED})
  set_tests_properties(sim_mutants_have_places PROPERTIES LABELS sim)
endif()
if(KEMBAR_ALL_TESTS AND NOT KEMBAR_SANITIZE)
  add_custom_command(
    OUTPUT ${MUTATED_COPIES} ${mutants}/mutants.cc
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/mutate.py ${PROJECT_SOURCE_DIR} ${mutants}
            ${MUTATED}
    DEPENDS mutate.py mutants.txt ${MUTATED_ORIGINALS})
  add_executable(kembar-mutants mutants_main.cc ${MUTATED_COPIES} ${mutants}/mutants.cc)
  target_link_libraries(kembar-mutants PRIVATE kembar_simulator)
  target_compile_options(kembar-mutants PRIVATE -w)
  target_link_options(kembar-mutants PRIVATE -Wl,--allow-multiple-definition)
  kembar_test(sim_mutants kembar-mutants 3000 ${SIM_SCENARIOS})
  set_tests_properties(sim_mutants PROPERTIES LABELS sim)
  kembar_long(sim_mutants)
endif()

# The first tier runs without optimisation, so it has fewer seeds.
kembar_test(sim_seeds kembar-sim --seeds 100 --base 1)
kembar_test(sim_documents kembar-sim --documents 30)
kembar_test(sim_rot kembar-sim --rot 50)
kembar_test(sim_release kembar-sim --release 8)
kembar_test(sim_weeks kembar-sim --weeks 40)
kembar_test(sim_rot_regressions kembar-sim --rot-regressions)
# These seeds once failed.
foreach(seed 794 4836 9752 2467375779001881 2512572631000070)
  kembar_test(sim_weeks_seed_${seed} kembar-sim --weeks 1 ${seed})
  set_tests_properties(sim_weeks_seed_${seed} PROPERTIES LABELS sim)
endforeach()
foreach(seed 31 4139347911000130)
  kembar_test(sim_release_seed_${seed} kembar-sim --release 1 ${seed})
  set_tests_properties(sim_release_seed_${seed} PROPERTIES LABELS sim)
endforeach()
foreach(seed 260051205 260062640 260065833 260074315 260078414 2414596112 2467375779000679 4206544494002785
             3788996822002242 576336841 191722559 191724007)
  kembar_test(sim_seed_${seed} kembar-sim --seed ${seed})
  set_tests_properties(sim_seed_${seed} PROPERTIES LABELS sim)
endforeach()
kembar_test(sim_scenarios kembar-sim --scenarios ${SIM_SCENARIOS})
kembar_test(sim_determinism kembar-sim --determinism 8)
set(sim_properties PROPERTIES LABELS sim TIMEOUT 600 PROCESSORS 2)
set_tests_properties(sim_seeds sim_documents sim_rot sim_rot_regressions sim_scenarios sim_determinism sim_release
  sim_weeks ${sim_properties})

if(NOT KEMBAR_ALL_TESTS)
  return()
endif()
kembar_test(sim_seeds_full kembar-sim --seeds 600 --base 1)
kembar_test(sim_documents_full kembar-sim --documents 200)
kembar_test(sim_rot_full kembar-sim --rot 200)
kembar_test(sim_release_full kembar-sim --release 300)
kembar_test(sim_weeks_full kembar-sim --weeks 3000)
kembar_test(sim_determinism_full kembar-sim --determinism 40)
kembar_test(sim_documents_mutants kembar-sim --documents-mutants 200)
kembar_test(sim_fresh kembar-sim --fresh 3000)  # tests/run.sh shows its first seed
set(long_sims sim_seeds_full sim_documents_full sim_rot_full sim_determinism_full sim_documents_mutants sim_fresh
  sim_release_full sim_weeks_full)
set_tests_properties(${long_sims} ${sim_properties})
kembar_long(${long_sims})
