# A target is a program that tries inputs on one reader. With Clang and TUTTI_FUZZ libFuzzer looks
# for inputs; else a plain driver replays the seeds and changes of them, so that each test run
# tries some.
file(GLOB fuzz_targets CONFIGURE_DEPENDS *.cpp)
list(FILTER fuzz_targets EXCLUDE REGEX "/(kit|driver|seeds)\\.cpp$")

set(fuzz_seeds ${CMAKE_CURRENT_BINARY_DIR}/seeds)
set(fuzz_work ${CMAKE_CURRENT_BINARY_DIR}/work)

add_library(tutti_fuzz_kit STATIC kit.cpp
  # Without the rest of the storage, which needs more than a fuzzer should look at.
  ${PROJECT_SOURCE_DIR}/storage/journal/row_batch.cpp
  ${PROJECT_SOURCE_DIR}/storage/journal/checksum.cpp)
target_link_libraries(tutti_fuzz_kit PUBLIC tutti_flags tutti_codec tutti_runtime)
tutti_precompiled(tutti_fuzz_kit engine)

add_executable(tutti-fuzz-seeds seeds.cpp)
target_link_libraries(tutti-fuzz-seeds PRIVATE tutti_fuzz_kit tutti_engine)
tutti_precompiled(tutti-fuzz-seeds engine)
target_compile_definitions(tutti-fuzz-seeds PRIVATE TUTTI_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
tutti_add_test(fuzz_seeds fuzz SLOTS 1 COMMAND $<TARGET_FILE:tutti-fuzz-seeds> ${fuzz_seeds})
set_tests_properties(fuzz_seeds PROPERTIES FIXTURES_SETUP fuzz_seeds)

if(NOT TUTTI_FUZZ)
  add_library(tutti_fuzz_driver OBJECT driver.cpp)
  target_link_libraries(tutti_fuzz_driver PRIVATE tutti_fuzz_kit)
endif()

add_custom_target(fuzz DEPENDS tutti-fuzz-seeds)
tutti_label(fuzz fuzz)
foreach(source ${fuzz_targets})
  get_filename_component(name ${source} NAME_WE)
  set(name fuzz_${name})
  add_executable(${name} ${source})
  if(TUTTI_FUZZ)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  else()
    target_link_libraries(${name} PRIVATE tutti_fuzz_driver)
  endif()
  target_link_libraries(${name} PRIVATE tutti_fuzz_kit)
  tutti_precompiled(${name} engine)
  add_dependencies(fuzz ${name})
  file(MAKE_DIRECTORY ${fuzz_work}/${name})
  # The time limit is real, so at the lowest priority the test would try almost nothing.
  tutti_add_test(${name} fuzz SLOTS 3 DIRECTORY ${fuzz_work}
    COMMAND $<TARGET_FILE:${name}> -seed=1 -runs=20000 -max_total_time=3 -max_len=4096 ${fuzz_work}/${name} ${fuzz_seeds}/${name})
  set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED fuzz_seeds)
endforeach()

# The only ones that know rows and messages of the engine, which takes long to compile.
foreach(name fuzz_stored fuzz_definition_json)
  target_link_libraries(${name} PRIVATE tutti_engine)
endforeach()
