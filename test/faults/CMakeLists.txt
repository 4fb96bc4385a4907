# Faults of disk and clock for real processes; see run.py. Not part of any program.
# C is enabled only in this directory, because its compiler would decide the format of precompiled headers.
enable_language(C)
add_library(tutti-faults MODULE preload.c)
target_link_libraries(tutti-faults PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(tutti-faults PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
