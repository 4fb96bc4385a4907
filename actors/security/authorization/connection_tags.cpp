#include "actors/security/authorization/connection_tags.hpp"

#include "runtime/model/connections/connection.hpp"
#include "runtime/model/projects/project.hpp"

namespace tutti::http {

result<bool> is_unclaimed_connection_tag(actors::record_store& records, std::string_view tag) {
  const auto name = tag.substr(tag.find(':') + 1);
  if (!tag.starts_with(model::connection_prefix) || model::project_of_name(name))
    return false;
  const auto stored = TUTTI_TRY(records.get(model::connections_table, name));
  return !stored.has_value();
}

} // namespace tutti::http
