# Debian ships headers and libraries of CAF 0.17 but no CMake package. CAF_ROOT names another place.
if(CAF_ROOT AND NOT EXISTS ${CAF_ROOT}/include/caf/all.hpp)
  message(FATAL_ERROR "There is no CAF in ${CAF_ROOT}. For the thread sanitizer run tools/dev/sanitized_caf.")
endif()
find_path(CAF_INCLUDE_DIR caf/all.hpp)
find_library(CAF_CORE_LIBRARY caf_core)

include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(CAF REQUIRED_VARS CAF_INCLUDE_DIR CAF_CORE_LIBRARY)

if(CAF_FOUND AND NOT TARGET CAF::core)
  find_package(Threads REQUIRED)
  add_library(CAF::core UNKNOWN IMPORTED)
  set_target_properties(CAF::core PROPERTIES
    IMPORTED_LOCATION ${CAF_CORE_LIBRARY}
    INTERFACE_INCLUDE_DIRECTORIES ${CAF_INCLUDE_DIR}
    INTERFACE_LINK_LIBRARIES Threads::Threads)
endif()
