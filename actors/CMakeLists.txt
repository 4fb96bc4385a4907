file(GLOB_RECURSE actors_sources CONFIGURE_DEPENDS *.cpp)

# What nodes share with the client library, which must not depend on the engine.
file(GLOB link_sources CONFIGURE_DEPENDS transport/peer/*.cpp)
list(REMOVE_ITEM actors_sources ${link_sources})
tutti_library(tutti_link SOURCES ${link_sources} USES tutti_base Boost::headers OpenSSL::SSL Threads::Threads)

# A library of its own, so that a new version recompiles nothing else.
file(CONFIGURE OUTPUT version.cpp @ONLY CONTENT [[
#include "actors/api/version.hpp"

const char* const tutti::actors::program_version = "@TUTTI_VERSION@";
]])
add_library(tutti_version STATIC ${CMAKE_CURRENT_BINARY_DIR}/version.cpp)
target_link_libraries(tutti_version PRIVATE tutti_flags)

set(bundle_exclusions ${CMAKE_CURRENT_BINARY_DIR}/bundle_exclusions)
configure_file(${PROJECT_SOURCE_DIR}/config/bundle_exclusions.json ${bundle_exclusions}/list.json COPYONLY)
tutti_embed(bundle_exclusion_files ${bundle_exclusions})
tutti_embed(openapi_files ${CMAKE_CURRENT_SOURCE_DIR}/api/openapi)
set(python_package ${PROJECT_SOURCE_DIR}/sdk/python/src/tutti)
# By extension, so that the bytecode that Python writes there does not cause a rebuild.
file(GLOB_RECURSE python_sources CONFIGURE_DEPENDS
  ${python_package}/*.py ${python_package}/*.toml ${python_package}/*.json)
tutti_embed(python_files ${python_package} DEPENDS ${python_sources})
tutti_library(tutti_actors
  SOURCES ${actors_sources}
  USES tutti_link tutti_engine tutti_storage tutti_config CAF::core Boost::url spdlog::spdlog
    PkgConfig::cjose SQLite::SQLite3 ${PROMETHEUS_CORE} ${ZIP_LIBRARY}
    OpenSSL::SSL OpenSSL::Crypto CURL::libcurl ZLIB::ZLIB tutti_web_files tutti_openapi_files
    tutti_python_files tutti_bundle_exclusion_files tutti_version
  UNITS "api|http|security|admin" executors
  PRECOMPILED engine)
