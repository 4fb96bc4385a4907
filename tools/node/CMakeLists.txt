add_executable(tuttid main.cpp)
target_link_libraries(tuttid PRIVATE tutti_actors)
tutti_precompiled(tuttid engine)

# Actors free on one thread what they allocated on another, which the C library does slowly.
# Sanitizers bring their own allocator.
if(NOT TUTTI_SANITIZE)
  find_library(JEMALLOC libjemalloc_pic.a REQUIRED)
  target_sources(tuttid PRIVATE allocator.cpp)
  target_link_libraries(tuttid PRIVATE ${JEMALLOC})
endif()
