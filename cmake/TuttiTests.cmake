# Registers tests with CTest, and decides which of them run at the same time.
set(CTEST_RESOURCE_SPEC_FILE ${PROJECT_SOURCE_DIR}/test/slots.json CACHE FILEPATH "How many tests run at the same time")

# The target `tests` builds what all tests need, and no benchmarks. tests_LABEL does that for the tests of one label.
add_custom_target(tests)
function(tutti_label label)
  if(NOT TARGET tests_${label})
    add_custom_target(tests_${label})
    add_dependencies(tests tests_${label})
  endif()
  if(ARGN)
    add_dependencies(tests_${label} ${ARGN})
  endif()
endfunction()

# tutti_add_test(NAME LABEL COMMAND ... [QUICK] [SLOTS n | COMPUTES] [TIMEOUT seconds] [COST seconds] [DIRECTORY path])
#
#   QUICK     The test also has the label `quick`, which tools/check runs by default.
#   SLOTS     The test runs in real time, and takes this many of the 10 slots in test/slots.json: about a fifth of a core each.
#             The default is all of them, for a test that measures waits.
#   COMPUTES  The test has no real clock, so it runs beside all others at the lowest priority.
#   COST      Its approximate duration. The longest tests start first.
function(tutti_add_test name label)
  cmake_parse_arguments(arg "QUICK;COMPUTES" "SLOTS;TIMEOUT;COST;DIRECTORY" "COMMAND" ${ARGN})
  set(resources realtime:10)
  if(arg_COMPUTES)
    list(PREPEND arg_COMMAND nice -n 19)
    set(resources background:1)
    # It gets only idle time, so it can last as long as all other tests together.
    set(arg_TIMEOUT 7200)
  elseif(arg_SLOTS)
    set(resources realtime:${arg_SLOTS})
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 120)
  endif()
  if(TUTTI_SANITIZE)
    math(EXPR arg_TIMEOUT "${arg_TIMEOUT} * 5")
  endif()
  if(NOT arg_DIRECTORY)
    set(arg_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  endif()
  add_test(NAME ${name} COMMAND ${PROJECT_SOURCE_DIR}/tools/dev/timed ${name} ${arg_COMMAND} WORKING_DIRECTORY ${arg_DIRECTORY})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT ${arg_TIMEOUT} SKIP_RETURN_CODE 77
    RESOURCE_GROUPS ${resources} ENVIRONMENT TUTTI_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  if(arg_QUICK)
    set_property(TEST ${name} APPEND PROPERTY LABELS quick)
  endif()
  if(arg_COST)
    set_tests_properties(${name} PROPERTIES COST ${arg_COST})
  endif()
  tutti_label(${label})
endfunction()

# tutti_test_program(NAME DIRECTORIES ... USES ...)
#
# Builds a doctest program from all sources below DIRECTORIES. Each directory has its own units.
function(tutti_test_program name)
  cmake_parse_arguments(arg "" "" "DIRECTORIES;USES" ${ARGN})
  add_executable(${name})
  set_target_properties(${name} PROPERTIES UNITY_BUILD_MODE GROUP)
  foreach(directory ${arg_DIRECTORIES})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${directory}/*.cpp)
    string(MAKE_C_IDENTIFIER ${directory} unit)
    set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${unit})
    tutti_batch_tests(${unit} sources)
    target_sources(${name} PRIVATE ${sources})
  endforeach()
  target_link_libraries(${name} PRIVATE tutti_test_main tutti_test_support ${arg_USES})
  tutti_precompiled(${name} engine)
endfunction()

# tutti_doctest(NAME LABEL PROGRAM FILES [options of tutti_add_test] [FILTERS argument...])
#
# Registers the cases of PROGRAM whose source matches test/FILES.
function(tutti_doctest name label program files)
  cmake_parse_arguments(arg "" "" "FILTERS" ${ARGN})
  tutti_add_test(${name} ${label} ${arg_UNPARSED_ARGUMENTS} COMMAND $<TARGET_FILE:${program}> -sf=*test/${files} ${arg_FILTERS})
  set_tests_properties(${name} PROPERTIES FAIL_REGULAR_EXPRESSION "test cases: +0 ")
  tutti_label(${label} ${program})
  if(QUICK IN_LIST ARGN)
    tutti_label(quick ${program})
  endif()
endfunction()

# tutti_pytest(NAME ENVIRONMENT PATH [WORKERS n] [options of tutti_add_test] [JOURNEYS name...])
#
# Runs the pytest of build/ENVIRONMENT. The tests of one file share their fixtures, so a file stays with one worker.
# JOURNEYS moves the files PATH/test_name.py into a quick test of their own, NAME_journeys.
function(tutti_pytest name environment path)
  cmake_parse_arguments(arg "" "WORKERS" "JOURNEYS" ${ARGN})
  set(options TIMEOUT 3000 DIRECTORY ${PROJECT_SOURCE_DIR} ${arg_UNPARSED_ARGUMENTS})
  set(command build/${environment}/bin/pytest -q -rsf -p no:cacheprovider --durations=10)
  # The builds with sanitizers belong to tools/nightly, and run all cases.
  if(NOT TUTTI_SANITIZE)
    list(APPEND command -m "not nightly")
  endif()
  if(arg_WORKERS)
    list(APPEND command --numprocesses=${arg_WORKERS} --dist=loadfile)
  endif()
  if(arg_JOURNEYS)
    list(GET path 0 directory)
    list(TRANSFORM arg_JOURNEYS REPLACE ".+" "${directory}/test_\\0.py")
    tutti_add_test(${name}_journeys e2e QUICK ${options} COMMAND ${command} ${arg_JOURNEYS})
    list(TRANSFORM arg_JOURNEYS PREPEND --ignore=)
  endif()
  tutti_add_test(${name} e2e ${options} COMMAND ${command} ${path} ${arg_JOURNEYS})
endfunction()
