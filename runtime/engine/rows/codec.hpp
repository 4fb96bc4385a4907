#pragma once

#include "runtime/model/stored.hpp"

/// The stored form of a large struct takes the compiler seconds in each file that uses it. Put
/// `TUTTI_DECLARE_CODEC` after the struct and `TUTTI_DEFINE_CODEC` in one source file, both outside
/// any namespace, and only that file instantiates it.
// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are a keyword and a type
#define TUTTI_INSTANTIATE_CODEC(linkage, type)                                                     \
  namespace tutti::model {                                                                         \
  linkage template void store_fields<type>(byte_writer&, const type&);                             \
  linkage template void load_fields<type>(byte_reader&, type&);                                    \
  linkage template std::string encode<type>(const type&);                                          \
  linkage template result<type> decode<type>(std::string_view);                                    \
  }
// NOLINTEND(bugprone-macro-parentheses)

#define TUTTI_DECLARE_CODEC(type) TUTTI_INSTANTIATE_CODEC(extern, type)
#define TUTTI_DEFINE_CODEC(type) TUTTI_INSTANTIATE_CODEC(, type)
