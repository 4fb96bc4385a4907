#include "runtime/engine/permit/state.hpp"

#include "runtime/engine/permit/rows.hpp"
#include "runtime/engine/rows/read_row.hpp"

namespace tutti::engine {

result<permits_memory> load_permits(const entity_id& id, const row_reader& reader) {
  auto row = read_row<permits_state>(reader, rows::permits());
  if (!row)
    return row.error();
  return permits_memory{.id = id, .state = std::move(*row).value_or(permits_state{})};
}

} // namespace tutti::engine
