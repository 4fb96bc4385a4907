file(GLOB ctl_sources CONFIGURE_DEPENDS *.cpp login/*.cpp verbs/*.cpp shell/*.cpp)
list(REMOVE_ITEM ctl_sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)

# A library of its own, so that tests can call what the program calls.
tutti_library(tutti_ctl
  SOURCES ${ctl_sources}
  USES tutti_actors tutti_config tutti_runtime cxxopts::cxxopts Boost::json Threads::Threads ${EDIT_LIBRARY})
target_compile_definitions(tutti_ctl PRIVATE TUTTI_VERSION="${PROJECT_VERSION}")

add_executable(tutti main.cpp)
target_link_libraries(tutti PRIVATE tutti_ctl)
