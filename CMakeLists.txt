cmake_minimum_required(VERSION 3.25)
project(tutti VERSION 0.2.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)

option(TUTTI_WERROR "Treat warnings as errors" ON)
set(TUTTI_SANITIZE "" CACHE STRING "Value for -fsanitize, for example address,undefined")

find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/cmake/cached ${PROJECT_SOURCE_DIR} ${CCACHE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    add_compile_options(-fpch-preprocess)
  endif()
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # The compiler cleans up its memory less often: a tenth faster, for 100 MB more per file.
  add_compile_options(--param=ggc-min-heapsize=1000000)
endif()

find_program(MOLD ld.mold)
if(MOLD)
  add_link_options(-fuse-ld=mold)
endif()

find_package(Threads REQUIRED)
find_package(Boost 1.81 REQUIRED COMPONENTS json url)
find_package(OpenSSL 3 REQUIRED)
find_package(CURL 7.87 REQUIRED)
find_package(ZLIB REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(cjose REQUIRED IMPORTED_TARGET cjose)
find_package(RocksDB REQUIRED)
set(tutti_rocksdb RocksDB::rocksdb)
if(TUTTI_SANITIZE MATCHES thread)
  # What comes uninstrumented from the distribution can be told apart only as a library of its own.
  set(tutti_rocksdb RocksDB::rocksdb-shared)
endif()
find_package(cxxopts REQUIRED)
find_package(doctest REQUIRED)
find_package(yaml-cpp REQUIRED)
find_package(tomlplusplus REQUIRED)
find_package(spdlog REQUIRED)
find_package(CAF REQUIRED)
# Its CMake package would ask for the HTTP server of the other components.
find_library(PROMETHEUS_CORE prometheus-cpp-core REQUIRED)

include(TuttiTargets)
include(TuttiEmbed)

# Lowest layer first: a folder may only use folders above its own line.
add_subdirectory(runtime)
add_subdirectory(storage)
add_subdirectory(config)
add_subdirectory(web)
add_subdirectory(actors)
add_subdirectory(tools)
add_subdirectory(packaging)

include(CTest)
if(BUILD_TESTING)
  add_subdirectory(test)
endif()
