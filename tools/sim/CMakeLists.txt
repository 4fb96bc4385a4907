# A library of its own, so that tests can run simulations too.
file(GLOB sim_sources CONFIGURE_DEPENDS *.cpp features/*.cpp)
list(REMOVE_ITEM sim_sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
tutti_library(tutti_sim_kit SOURCES ${sim_sources} USES tutti_actors PRECOMPILED engine)

add_executable(tutti-sim main.cpp)
target_link_libraries(tutti-sim PRIVATE tutti_sim_kit cxxopts::cxxopts)
tutti_precompiled(tutti-sim engine)
