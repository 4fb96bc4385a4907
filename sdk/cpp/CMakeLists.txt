# The library for services, and the CMake package `tutti`.
file(GLOB client_sources CONFIGURE_DEPENDS src/*.cpp)
tutti_library(tutti_client SOURCES ${client_sources} USES tutti_link CAF::core Boost::json)
target_include_directories(tutti_client PUBLIC include)
set_target_properties(tutti_client tutti_link tutti_base PROPERTIES POSITION_INDEPENDENT_CODE ON)

include(CMakePackageConfigHelpers)
configure_package_config_file(tuttiConfig.cmake.in tuttiConfig.cmake INSTALL_DESTINATION lib/cmake/tutti)
write_basic_package_version_file(tuttiConfigVersion.cmake VERSION ${TUTTI_VERSION} COMPATIBILITY AnyNewerVersion)
install(TARGETS tutti_client tutti_link tutti_base ARCHIVE DESTINATION lib/tutti COMPONENT library)
install(DIRECTORY include/ DESTINATION include COMPONENT library)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/tuttiConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/tuttiConfigVersion.cmake
  ${PROJECT_SOURCE_DIR}/cmake/FindCAF.cmake DESTINATION lib/cmake/tutti COMPONENT library)
