# What every test program has: doctest's main, and where sources and programs lie.
add_library(tutti_test_main OBJECT main.cpp support/places.cpp support/skip.cpp)
target_link_libraries(tutti_test_main PUBLIC tutti_flags doctest::doctest)
target_compile_definitions(tutti_test_main PRIVATE
  TUTTI_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
  TUTTI_STEP_BINARY="$<TARGET_FILE:tutti-step>"
  TUTTI_NODE_BINARY="$<TARGET_FILE:tuttid>"
  TUTTI_EARLIER_NODE_BINARY="$<TARGET_FILE:tuttid-earlier>"
  TUTTI_CTL_BINARY="$<TARGET_FILE:tutti>")

file(GLOB support_sources CONFIGURE_DEPENDS support/*.cpp)
list(FILTER support_sources EXCLUDE REGEX "/(places|skip)\\.cpp$")
tutti_library(tutti_test_support SOURCES ${support_sources} USES doctest::doctest tutti_actors PRECOMPILED engine)
target_compile_options(tutti_test_support PUBLIC -includetest/support/printing.hpp)

# A node that speaks the protocol before the newest one, as an earlier release does.
add_executable(tuttid-earlier ${PROJECT_SOURCE_DIR}/tools/node/main.cpp)
target_link_libraries(tuttid-earlier PRIVATE tutti_actors)
target_compile_definitions(tuttid-earlier PRIVATE TUTTI_PREVIOUS_PROTOCOL)
tutti_precompiled(tuttid-earlier engine)

set(pure_units config cron dsl engine jobs model params raft sel)
set(disk_units journal storage)
set(node_units cluster ctl http link node remote worker)
set(unit_directories ${pure_units} ${disk_units})
list(TRANSFORM unit_directories PREPEND unit/)
list(TRANSFORM node_units PREPEND unit/ OUTPUT_VARIABLE node_directories)

tutti_test_program(unit_test DIRECTORIES ${unit_directories} USES tutti_codec)
tutti_test_program(scenario_test DIRECTORIES scenario conformance USES tutti_codec)
tutti_test_program(sim_test DIRECTORIES sim USES tutti_sim_kit)
tutti_test_program(node_test DIRECTORIES ${node_directories} replay USES tutti_ctl)
tutti_test_program(cluster_test DIRECTORIES cluster)
# It is compiled as a service is, without the engine's headers.
add_executable(client_test unit/client/inspect_test.cpp)
target_link_libraries(client_test PRIVATE tutti_test_main tutti_client)
add_dependencies(node_test tuttid tutti tutti-step)
add_dependencies(cluster_test tuttid tuttid-earlier tutti tutti-step)

foreach(name ${pure_units})
  tutti_doctest(unit_${name} unit unit_test unit/${name}/* QUICK COMPUTES)
endforeach()
foreach(name ${disk_units})
  tutti_doctest(unit_${name} unit unit_test unit/${name}/* QUICK TIMEOUT 300)
endforeach()
foreach(name ${node_units})
  tutti_doctest(unit_${name} node node_test unit/${name}/* QUICK TIMEOUT 300)
endforeach()
tutti_doctest(unit_client unit client_test unit/client/* QUICK COMPUTES)
tutti_doctest(scenario scenario scenario_test scenario/* QUICK COMPUTES COST 300)
tutti_doctest(conformance conformance scenario_test conformance/* COMPUTES)
# Conversations wait for most of their time, so they go side by side: by the first digit of their numbers.
foreach(digit 0 1 2 3)
  tutti_doctest(replay_${digit} conformance node_test replay/* SLOTS 1 TIMEOUT 300 COST 60 FILTERS -tc=${digit}*)
endforeach()

tutti_add_test(sim_short sim QUICK COMPUTES COMMAND $<TARGET_FILE:tutti-sim> --seeds 1001..1005)
tutti_add_test(sim_short_cluster sim QUICK COMPUTES COMMAND $<TARGET_FILE:tutti-sim> --nodes 3 --seeds 1001..1002)
tutti_add_test(sim_all_features sim COMPUTES COMMAND $<TARGET_FILE:tutti-sim> --features all --seeds 1001..1001)
foreach(faults links clocks drains slow-disks)
  tutti_add_test(sim_${faults} sim COMPUTES
    COMMAND $<TARGET_FILE:tutti-sim> --nodes 3 --only ${faults} --features none --seeds 1001..1002)
endforeach()
# tools/nightly runs the excluded files, whose cases need many seeds.
tutti_doctest(sim sim sim_test sim/* COMPUTES FILTERS -sfe=*/coverage_test.cpp,*/world_test.cpp,*/worker_laws_test.cpp)

set(failover "SIGKILL of the busiest node under load*")
set(cluster_options SLOTS 3 TIMEOUT 1800 COST 300)
tutti_doctest(failover cluster cluster_test cluster/three_nodes_test.cpp QUICK ${cluster_options} FILTERS -tc=${failover})
tutti_doctest(three_nodes cluster cluster_test cluster/three_nodes_test.cpp ${cluster_options} FILTERS -tce=${failover})
tutti_doctest(cluster cluster cluster_test cluster/* ${cluster_options} FILTERS -sfe=*/three_nodes_test.cpp)

# A failing seed prints a command of this program.
tutti_label(sim tutti-sim)
tutti_label(quick tutti-sim tuttid tutti tutti-step)

add_subdirectory(fuzz)
add_subdirectory(faults)

# Exits with 77 if the machine has no network namespaces.
tutti_add_test(faults cluster TIMEOUT 600
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/faults/run.py --bin $<TARGET_FILE_DIR:tuttid> --seeds 1..1 --faults 6)
tutti_label(cluster tuttid tutti-step tutti-faults)

# Its nodes have the default election timeout, so under load they would lose their leaders.
set(service_faults test/e2e/test_service_faults.py)
tutti_pytest(service_faults lint ${service_faults})
tutti_pytest(e2e lint "test/e2e;--ignore=${service_faults}" WORKERS 3 SLOTS 6 COST 900
  JOURNEYS backfill docs openapi project_deployments released_data restore_workloads roles schedule signal_joins yaml)
tutti_pytest(data_steps data test/data WORKERS 2 SLOTS 4 COST 600 JOURNEYS copy_step tutorial)
tutti_pytest(warehouses warehouses test/data/warehouses SLOTS 2 COST 100)
tutti_pytest(python_sdk python sdk/python/tests WORKERS 2 SLOTS 4 COST 250 JOURNEYS dynamic_agreement runs)
tutti_pytest(java_sdk lint sdk/java/tests SLOTS 4 COST 150)
tutti_pytest(metaflow metaflow sdk/metaflow/tests SLOTS 3 COST 100)
tutti_pytest(airflow airflow sdk/airflow/tests SLOTS 3 COST 100)
tutti_pytest(jupyter jupyter sdk/jupyter/tests SLOTS 3 COST 100)
add_executable(tutti-test-service e2e/service/main.cpp)
target_link_libraries(tutti-test-service PRIVATE tutti_client)
tutti_label(e2e tutti-test-service tuttid tuttid-earlier tutti tutti-step)

if(TUTTI_WEB)
  tutti_add_test(web_check web QUICK COMPUTES COST 600 DIRECTORY ${PROJECT_SOURCE_DIR}/web COMMAND ${NPM} run check:fast)
  tutti_add_test(web_lint web COMPUTES COST 100 DIRECTORY ${PROJECT_SOURCE_DIR}/web COMMAND ${NPM} run check:rest)
  tutti_add_test(web_browser web SLOTS 6 TIMEOUT 3000 COST 500 DIRECTORY ${PROJECT_SOURCE_DIR}/web
    COMMAND ${NPM} run test:browser)
  tutti_label(web tuttid tutti tutti-step tutti_web_test_packages)
  tutti_label(quick tutti_web_test_packages)
endif()

tutti_add_test(layers style QUICK COMPUTES DIRECTORY ${PROJECT_SOURCE_DIR} COMMAND python3 tools/dev/check_layers.py)
set(lint COMPUTES DIRECTORY ${PROJECT_SOURCE_DIR} COMMAND python3 tools/dev/lint.py ${CMAKE_BINARY_DIR} --linter)
tutti_add_test(lint_format style QUICK ${lint} format)
tutti_add_test(lint_names style QUICK ${lint} names)
tutti_add_test(lint_python style QUICK COST 100 ${lint} python)
tutti_add_test(lint_shell style ${lint} shell)
tutti_add_test(lint_rust style ${lint} rust)
tutti_add_test(lint_tidy style COST 800 ${lint} tidy)
