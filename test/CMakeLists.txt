# What every test program has: doctest's main, and where sources and programs lie.
add_library(tutti_test_main OBJECT main.cpp support/places.cpp support/skip.cpp)
target_link_libraries(tutti_test_main PUBLIC tutti_flags doctest::doctest)
target_compile_definitions(tutti_test_main PRIVATE
  TUTTI_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
  TUTTI_STEP_BINARY="$<TARGET_FILE:tutti-step>"
  TUTTI_NODE_BINARY="$<TARGET_FILE:tuttid>"
  TUTTI_EARLIER_NODE_BINARY="$<TARGET_FILE:tuttid-earlier>"
  TUTTI_CTL_BINARY="$<TARGET_FILE:tutti>")

# The cores without actors, for tests of several programs.
add_library(tutti_engine_world OBJECT support/engine_world.cpp)
target_link_libraries(tutti_engine_world PUBLIC tutti_flags doctest::doctest tutti_engine)
target_compile_options(tutti_engine_world PRIVATE -include test/support/printing.hpp)

# A node that speaks the protocol before the newest one, as an earlier release does.
add_executable(tuttid-earlier ${PROJECT_SOURCE_DIR}/tools/node/main.cpp)
target_link_libraries(tuttid-earlier PRIVATE tutti_actors)
target_compile_definitions(tuttid-earlier PRIVATE TUTTI_PROTOCOL_MAX=3)

# Test sources are found by folder; each folder is one program. WITH names more sources; see tutti_test for the rest.
function(tutti_test_folder name label folder)
  cmake_parse_arguments(arg "" "" "WITH" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cpp
    ${arg_WITH})
  list(FILTER sources EXCLUDE REGEX "/(places|skip|engine_world)\\.cpp$")
  tutti_batch_tests(${name} sources)
  tutti_test(${name} ${label} SOURCES ${sources} ${arg_UNPARSED_ARGUMENTS})
endfunction()

tutti_test_folder(model_test unit unit/model COMPUTES USES tutti_engine)
tutti_test_folder(dsl_test unit unit/dsl COMPUTES USES tutti_runtime)
tutti_test_folder(params_test unit unit/params COMPUTES USES tutti_codec tutti_runtime)
tutti_test_folder(sel_test unit unit/sel COMPUTES USES tutti_codec tutti_runtime)
tutti_test_folder(engine_test unit unit/engine COMPUTES USES tutti_engine_world tutti_engine tutti_storage)
tutti_test_folder(config_test unit unit/config COMPUTES USES tutti_config)
tutti_test_folder(storage_test unit unit/storage USES tutti_storage TIMEOUT 300)
tutti_test_folder(raft_test unit unit/raft COMPUTES USES tutti_storage)
tutti_test_folder(journal_test unit unit/journal USES tutti_engine_world tutti_actors TIMEOUT 300)
tutti_test_folder(node_test node unit/node USES tutti_actors)
tutti_test_folder(http_test node unit/http USES tutti_engine_world tutti_actors
  PRECOMPILE <test/unit/http/api_fixture.hpp>)
tutti_test_folder(link_test node unit/link USES tutti_actors)
tutti_test_folder(remote_test node unit/remote USES tutti_actors
  WITH ${CMAKE_CURRENT_SOURCE_DIR}/unit/http/raw_client.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/support/fake_kubernetes.cpp)
tutti_test_folder(worker_test node unit/worker USES tutti_actors TIMEOUT 300)
tutti_test_folder(ctl_test node unit/ctl USES tutti_ctl tutti_actors)
tutti_test_folder(scenario_test scenario scenario COMPUTES USES tutti_engine_world tutti_codec tutti_engine
  PRECOMPILE <test/scenario/support/world.hpp>)
tutti_test_folder(cron_test unit unit/cron COMPUTES USES tutti_codec tutti_runtime)
tutti_test_folder(conformance_test conformance conformance COMPUTES USES tutti_codec tutti_engine)
tutti_test_folder(jobs_test unit unit/jobs COMPUTES USES tutti_engine)
tutti_test_folder(peers_test node unit/cluster USES tutti_actors)
# Conversations wait for most of their time, so they go side by side: by the first digit of their numbers.
tutti_test_folder(replay_test conformance replay USES tutti_actors PARTS -tc=0* -tc=1* -tc=2* -tc=3* TIMEOUT 300)
tutti_test_folder(sim_test sim sim COMPUTES USES tutti_sim_kit tutti_actors)
tutti_test_folder(cluster_test cluster cluster USES tutti_actors TIMEOUT 1800
  PARTS -sf=*/three_nodes_test.cpp -sfe=*/three_nodes_test.cpp
  WITH ${CMAKE_CURRENT_SOURCE_DIR}/support/*.cpp)

# COST: the longest tests begin first. Two cores bear one of these clusters beside those of e2e, but not both.
set_tests_properties(cluster_test_0 cluster_test_1 PROPERTIES COST 850 RESOURCE_LOCK cluster)
set_tests_properties(sim_test PROPERTIES COST 700)

add_subdirectory(fuzz)

if(TARGET cluster_test)
  add_dependencies(cluster_test tuttid-earlier)
endif()
foreach(name worker_test cluster_test)
  if(TARGET ${name})
    add_dependencies(${name} tutti-step tuttid tutti)
  endif()
endforeach()

# Faults of disk and clock for real processes; see faults/run.py. Not part of any program.
enable_language(C)
add_library(tutti-faults MODULE faults/preload.c)
target_link_libraries(tutti-faults PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(tutti-faults PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND)
  # 77: the machine gives no network namespaces; the output says so.
  add_test(NAME faults
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/faults/run.py
                   --bin $<TARGET_FILE_DIR:tuttid> --seeds 1..2 --faults 6)
  set_tests_properties(faults PROPERTIES LABELS cluster TIMEOUT 600 SKIP_RETURN_CODE 77
    RUN_SERIAL ON)
  tutti_label(cluster tuttid tutti-step tutti-faults)
  add_test(NAME e2e
           COMMAND build/lint/bin/pytest -q -rsf -p no:cacheprovider test/e2e
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(e2e PROPERTIES LABELS e2e TIMEOUT 3000 COST 900
    ENVIRONMENT TUTTI_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME python_sdk
           COMMAND build/python/bin/pytest -q -rsf -p no:cacheprovider sdk/python/tests
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(python_sdk PROPERTIES LABELS e2e TIMEOUT 1800 COST 200
    ENVIRONMENT TUTTI_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME data_steps
           COMMAND build/data/bin/pytest -q -rsf -p no:cacheprovider test/data
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(data_steps PROPERTIES LABELS e2e TIMEOUT 1800 COST 400
    ENVIRONMENT TUTTI_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME java_sdk
           COMMAND build/lint/bin/pytest -q -rsf -p no:cacheprovider sdk/java/tests
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(java_sdk PROPERTIES LABELS e2e TIMEOUT 1800 COST 150
    ENVIRONMENT TUTTI_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  foreach(name metaflow jupyter)
    add_test(NAME ${name}
             COMMAND build/${name}/bin/pytest -q -rsf -p no:cacheprovider sdk/${name}/tests
             WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    set_tests_properties(${name} PROPERTIES LABELS e2e TIMEOUT 1800 COST 100 RESOURCE_LOCK cluster
      ENVIRONMENT TUTTI_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endforeach()
  # Two cores bear only one of these beside e2e.
  set_tests_properties(python_sdk data_steps java_sdk PROPERTIES RESOURCE_LOCK cluster)
  add_executable(tutti-test-service e2e/service/main.cpp)
  target_link_libraries(tutti-test-service PRIVATE tutti_client)
  tutti_label(e2e tutti-test-service tuttid tutti tutti-step)
  if(TUTTI_WEB)
    add_test(NAME web_check COMMAND nice -n 19 ${NPM} run check WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/web)
    add_test(NAME web_browser COMMAND ${NPM} run test:browser WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/web)
    set_tests_properties(web_check web_browser PROPERTIES LABELS web TIMEOUT 3000
      ENVIRONMENT TUTTI_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    set_tests_properties(web_check PROPERTIES COST 600)
    # The browser takes both cores, so it follows the tests that run in real time. Those that only compute yield to it.
    set_tests_properties(web_browser PROPERTIES COST 500 DEPENDS
      "e2e;python_sdk;data_steps;java_sdk;metaflow;jupyter;web_check;cluster_test_0;cluster_test_1;replay_test_0;replay_test_1;replay_test_2;replay_test_3")
    tutti_label(web tuttid tutti tutti-step)
  endif()
  add_test(NAME layers
           COMMAND ${Python3_EXECUTABLE} tools/dev/check_layers.py
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(layers PROPERTIES LABELS style)
  add_test(NAME lint
           COMMAND ${Python3_EXECUTABLE} tools/dev/lint.py ${CMAKE_BINARY_DIR}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(lint PROPERTIES LABELS style TIMEOUT 4000 COST 800 SKIP_RETURN_CODE 77)
  tutti_label(style)
endif()
