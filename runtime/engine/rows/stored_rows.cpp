#include "runtime/engine/rows/stored_rows.hpp"

#define TUTTI_MADE_HERE(type)                                                                      \
  template std::string encode<type>(const type&);                                                  \
  template result<type> decode<type>(std::string_view);

#define TUTTI_FIELDS_MADE_HERE(type)                                                               \
  template void store_fields<type>(byte_writer&, const type&);                                     \
  template void load_fields<type>(byte_reader&, type&);

namespace tutti::model {

TUTTI_LARGE_STRUCTS(TUTTI_FIELDS_MADE_HERE)
TUTTI_LARGE_STRUCTS(TUTTI_MADE_HERE)
TUTTI_MADE_HERE(param_map)

} // namespace tutti::model
