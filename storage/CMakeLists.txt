add_subdirectory(raft)

file(GLOB storage_sources CONFIGURE_DEPENDS journal/*.cpp rocks/*.cpp memory/*.cpp raft/*.cpp)
tutti_library(tutti_storage
  SOURCES ${storage_sources}
  USES tutti_runtime ${tutti_rocksdb} tutti_raft_core
  PRECOMPILED libraries)
