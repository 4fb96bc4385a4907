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
target_compile_definitions(tuttid-earlier PRIVATE TUTTI_PROTOCOL_MAX=4)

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
tutti_test_folder(conformance_test conformance conformance COMPUTES USES tutti_engine_world tutti_codec tutti_engine)
tutti_test_folder(jobs_test unit unit/jobs COMPUTES USES tutti_engine)
tutti_test_folder(peers_test node unit/cluster USES tutti_actors)
# Conversations wait for most of their time, so they go side by side: by the first digit of their numbers.
tutti_test_folder(replay_test conformance replay USES tutti_actors PARTS -tc=0* -tc=1* -tc=2* -tc=3*
  SLOTS 1 TIMEOUT 300 COST 60)
tutti_test_folder(sim_test sim sim COMPUTES COST 700 USES tutti_sim_kit tutti_actors)
tutti_test_folder(cluster_test cluster cluster USES tutti_actors SLOTS 3 TIMEOUT 1800 COST 300
  PARTS -sf=*/three_nodes_test.cpp -sfe=*/three_nodes_test.cpp
  WITH ${CMAKE_CURRENT_SOURCE_DIR}/support/*.cpp)

# A failing seed prints a command of this program.
tutti_label(sim tutti-sim)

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

# Exits with 77 if the machine has no network namespaces.
tutti_add_test(faults cluster TIMEOUT 600
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/faults/run.py --bin $<TARGET_FILE_DIR:tuttid> --seeds 1..2 --faults 6)
tutti_label(cluster tuttid tutti-step tutti-faults)

# Its nodes have the default election timeout, so under load they would lose their leaders.
set(service_faults test/e2e/test_service_faults.py)
tutti_pytest(service_faults lint ${service_faults})
tutti_pytest(e2e lint "test/e2e;--ignore=${service_faults}" WORKERS 3 SLOTS 6 COST 900)
tutti_pytest(data_steps data test/data WORKERS 2 SLOTS 4 COST 600)
tutti_pytest(python_sdk python sdk/python/tests WORKERS 2 SLOTS 4 COST 250)
tutti_pytest(java_sdk lint sdk/java/tests SLOTS 4 COST 150)
tutti_pytest(metaflow metaflow sdk/metaflow/tests SLOTS 3 COST 100)
tutti_pytest(airflow airflow sdk/airflow/tests SLOTS 3 COST 100)
tutti_pytest(jupyter jupyter sdk/jupyter/tests SLOTS 3 COST 100)
add_executable(tutti-test-service e2e/service/main.cpp)
target_link_libraries(tutti-test-service PRIVATE tutti_client)
tutti_label(e2e tutti-test-service tuttid tuttid-earlier tutti tutti-step)

if(TUTTI_WEB)
  tutti_add_test(web_check web COMPUTES COST 600 DIRECTORY ${PROJECT_SOURCE_DIR}/web COMMAND ${NPM} run check)
  tutti_add_test(web_browser web SLOTS 6 TIMEOUT 3000 COST 500 DIRECTORY ${PROJECT_SOURCE_DIR}/web
    COMMAND ${NPM} run test:browser)
  tutti_label(web tuttid tutti tutti-step)
endif()

tutti_add_test(layers style COMPUTES DIRECTORY ${PROJECT_SOURCE_DIR} COMMAND python3 tools/dev/check_layers.py)
tutti_add_test(lint style COMPUTES COST 800 DIRECTORY ${PROJECT_SOURCE_DIR}
  COMMAND python3 tools/dev/lint.py ${CMAKE_BINARY_DIR})
