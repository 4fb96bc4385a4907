# Runs cargo and puts the archive where the build expects it. Called by storage/raft/CMakeLists.txt
# with CARGO, SOURCE_DIR, TARGET_DIR, ARCHIVE, BUILD_TYPE. With CLIPPY, as from tools/dev/lint.py, it only lints.

# raft-proto takes the protoc of the PATH if it likes its version. The one that its build crate
# brings is the same everywhere.
function(find_bundled_protoc out)
  execute_process(
    COMMAND ${CARGO} metadata --locked --format-version 1
    WORKING_DIRECTORY ${SOURCE_DIR}
    OUTPUT_VARIABLE metadata ERROR_VARIABLE why RESULT_VARIABLE failed)
  if(failed)
    message(FATAL_ERROR "cargo metadata failed:\n${why}")
  endif()
  if(metadata MATCHES "\"manifest_path\":\"([^\"]*/protobuf-build-[0-9.]+)/Cargo.toml\"")
    set(crate ${CMAKE_MATCH_1})
    cmake_host_system_information(RESULT platform QUERY OS_PLATFORM)
    string(REPLACE "aarch64" "aarch_64" platform "${platform}")
    if(EXISTS ${crate}/bin/protoc-linux-${platform})
      set(${out} ${crate}/bin/protoc-linux-${platform} PARENT_SCOPE)
    endif()
  endif()
endfunction()

# The cargo of a versioned package would run the rustc in the PATH, which is older or missing.
file(REAL_PATH ${CARGO} cargo_file)
if(NOT DEFINED ENV{RUSTC} AND cargo_file MATCHES "^(.*/rust-[0-9.]+/bin)/cargo$")
  set(ENV{RUSTC} ${CMAKE_MATCH_1}/rustc)
endif()
if(NOT DEFINED ENV{PROTOC})
  find_bundled_protoc(protoc)
  if(protoc)
    set(ENV{PROTOC} ${protoc})
  endif()
endif()
set(ENV{CARGO_TARGET_DIR} ${TARGET_DIR})
if(NOT BUILD_TYPE STREQUAL Release)
  set(ENV{CARGO_PROFILE_RELEASE_OPT_LEVEL} 0)
  set(ENV{CARGO_PROFILE_RELEASE_LTO} off)
endif()
if(CLIPPY)
  execute_process(COMMAND ${CARGO} clippy --release --locked --quiet --message-format=short -- --cap-lints=warn
                  WORKING_DIRECTORY ${SOURCE_DIR} COMMAND_ERROR_IS_FATAL ANY)
  return()
endif()
execute_process(COMMAND ${CARGO} build --release --locked --quiet
                WORKING_DIRECTORY ${SOURCE_DIR} RESULT_VARIABLE failed)
if(failed)
  message(FATAL_ERROR "cargo build failed (${failed})")
endif()
# The copy is newer than the sources even if cargo found nothing to do.
file(REMOVE ${ARCHIVE})
file(COPY_FILE ${TARGET_DIR}/release/libtutti_raft_core.a ${ARCHIVE})
file(TOUCH ${ARCHIVE})
