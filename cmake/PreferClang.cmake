# A toolchain file for the presets whose build time matters most. $CXX wins, and without Clang the default compiler is used.
if(NOT DEFINED ENV{CXX} AND NOT CMAKE_CXX_COMPILER)
  find_program(clang NAMES clang++-22 clang++-21 clang++-20 clang++-19 NO_CACHE)
  if(clang)
    set(CMAKE_CXX_COMPILER ${clang})
  endif()
endif()
