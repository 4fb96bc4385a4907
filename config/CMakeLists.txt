file(GLOB config_sources CONFIGURE_DEPENDS options/*.cpp settings/*.cpp load/*.cpp)
tutti_library(tutti_config
  SOURCES ${config_sources}
  USES tutti_runtime cxxopts::cxxopts tomlplusplus::tomlplusplus
  PRECOMPILED libraries)
