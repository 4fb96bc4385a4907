# A library of its own, so that tests can call what the program calls.
file(GLOB codec_sources CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM codec_sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
tutti_library(tutti_codec SOURCES ${codec_sources} USES tutti_runtime PRECOMPILED engine)

add_executable(tutti-codec main.cpp)
target_link_libraries(tutti-codec PRIVATE tutti_codec cxxopts::cxxopts)

# It sees the JSON templates without the model's own overloads, so in a batch it would instantiate them wrongly for other types.
set_source_files_properties(job_events.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
