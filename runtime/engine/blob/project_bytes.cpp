#include "runtime/engine/blob/project_bytes.hpp"

#include "runtime/base/reason.hpp"
#include "runtime/engine/blob/reasons.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "runtime/engine/run/earlier_runs.hpp"
#include "runtime/engine/share/project_limits.hpp"

#include <fmt/core.h>

namespace tutti::engine {

std::string project_bytes_key(std::string_view project) {
  rows::key_builder builder{rows::table_named("blob_ledger")};
  builder.key += 'p';
  return builder.text(project).key;
}

result<std::string> project_of_blobs(const model::blob_scope& scope, const row_reader& reader) {
  const auto spec = load_run_spec(instance_entity(scope.workflow_id, scope.instance_id, 1), reader);
  if (!spec)
    return spec.error();
  if (!*spec)
    return std::string{};
  const auto& properties = (*spec)->properties;
  return charged_project_name(scope.workflow_id, properties.owner, properties.trial);
}

result<std::int64_t> read_project_bytes(const row_source& source, shard_no shards,
                                        std::string_view project) {
  const auto key = project_bytes_key(project);
  std::int64_t sum = 0;
  for (shard_no shard = 0; shard < shards; ++shard) {
    const auto row = read_row<project_bytes>(source(shard), key);
    if (!row)
      return row.error();
    sum += row->value_or(project_bytes{}).bytes;
  }
  return sum;
}

status check_project_bytes(const model::project& project, std::int64_t used, std::int64_t size) {
  const auto& limit = project.limits.max_stored_bytes;
  if (!limit || size <= *limit - used)
    return unit{};
  return with_reason({ec::too_large,
                      fmt::format("cannot store {} bytes: project [{}] already stores {} of at "
                                  "most {} bytes (max_stored_bytes); shorten the retention of its "
                                  "workflows, or ask a cluster admin to raise the limit",
                                  size, project.name, used, *limit)},
                     error_reason::project_storage_full,
                     {{"project", project.name}, {"size", size}, {"limit", *limit}});
}

} // namespace tutti::engine
