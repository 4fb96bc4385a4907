file(GLOB_RECURSE ctl_sources CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM ctl_sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)

# commands/NAME.cpp defines NAME_command(); all_commands() lists them.
file(GLOB command_names CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/commands commands/*.cpp)
list(TRANSFORM command_names REPLACE "\\.cpp$" "_command()")
list(JOIN command_names ", " command_calls)
file(CONFIGURE OUTPUT all_commands.cpp @ONLY CONTENT [[
#include "tools/ctl/command.hpp"

namespace tutti::ctl {

command @command_calls@;

const std::vector<command>& all_commands() {
  static const std::vector<command> commands{@command_calls@};
  return commands;
}

} // namespace tutti::ctl
]])
list(APPEND ctl_sources ${CMAKE_CURRENT_BINARY_DIR}/all_commands.cpp)

# The files are small and their headers are not, so each directory is one unit.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 64)

# For the search of `tutti mcp`.
tutti_embed(manual_files ${PROJECT_SOURCE_DIR}/docs MATCH "(concepts|limitations|guide/|integrations/|migrate/|operate/|reference/).*[.]md")

# For `tutti init`.
tutti_embed(starter_files ${CMAKE_CURRENT_SOURCE_DIR}/project/starter)

# A library of its own, so that tests can call what the program calls.
tutti_library(tutti_ctl
  SOURCES ${ctl_sources}
  USES tutti_actors tutti_manual_files tutti_starter_files tutti_config tutti_runtime cxxopts::cxxopts Boost::json Threads::Threads ${EDIT_LIBRARY}
  PRECOMPILED engine)

add_executable(tutti main.cpp)
target_link_libraries(tutti PRIVATE tutti_ctl)
tutti_precompiled(tutti libraries)
