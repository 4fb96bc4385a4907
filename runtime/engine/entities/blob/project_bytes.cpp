#include "runtime/engine/entities/blob/project_bytes.hpp"

#include "runtime/base/reason.hpp"
#include "runtime/engine/bookkeeping/share/project_limits.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/row_key.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "runtime/engine/state/workflow.hpp"
#include "runtime/model/trial_ids.hpp"

#include <fmt/core.h>

// The quota `max_stored_bytes`. Each shard's blob ledger counts the bytes per project, and a check
// sums those rows before a blob is stored. Nothing is reserved, so concurrent uploads can exceed
// the limit slightly. Environments together get only a share of what production has left, so that
// tests cannot fill the quota.
namespace tutti::engine {

namespace {

result<std::string> project_of_bundles(const std::string& holder, const row_reader& reader) {
  if (const auto project = model::project_of_owner(holder))
    return std::string{*project};
  const auto state = TUTTI_TRY(read_row<workflow_state>(reader, rows::workflow(holder)));
  if (state && state->snapshot.properties.owner)
    return charged_project_name(holder, state->snapshot.properties.owner->name, false);
  // The first bundle arrives before its workflow.
  const auto project = model::trial_base_id(holder) ? std::nullopt : model::project_of_name(holder);
  return std::string{model::base_project_of(project.value_or(""))};
}

/// The bytes of a *pool*, a set of environments with a common limit. Each environment has a row
/// like that of a project. A name that ends with `@` stands for all environments of a project, and
/// one that ends with `*` for those with that prefix.
result<std::int64_t> read_pool_bytes(const row_source& source, shard_no shards,
                                     std::string_view pool) {
  if (!pool.ends_with('*') && !pool.ends_with('@'))
    return read_project_bytes(source, shards, pool);
  auto prefix = project_bytes_key(pool.substr(0, pool.find('*')));
  prefix.pop_back();
  const auto [from, to] = rows::range_of_prefix(prefix);
  std::int64_t sum = 0;
  const auto add = [&](std::string_view, const project_bytes& row) {
    sum += row.bytes;
    return true;
  };
  for (shard_no shard = 0; shard < shards; ++shard)
    TUTTI_TRY(scan_rows<project_bytes>(source(shard), from, to, add));
  return sum;
}

} // namespace

std::string project_bytes_key(std::string_view project) {
  rows::key_builder builder{rows::table_named("blob_ledger")};
  builder.key += 'p';
  return builder.text(project).key;
}

result<std::string> project_of_blobs(const model::blob_scope& scope, const row_reader& reader) {
  if (scope.holds_bundles())
    return project_of_bundles(scope.workflow_id, reader);
  const auto spec
    = TUTTI_TRY(load_run_spec(instance_entity(scope.workflow_id, scope.instance_id, 1), reader));
  if (!spec)
    return std::string{};
  const auto& properties = spec->properties;
  return charged_project_name(scope.workflow_id, properties.owner, properties.trial);
}

result<std::int64_t> read_project_bytes(const row_source& source, shard_no shards,
                                        std::string_view project) {
  const auto key = project_bytes_key(project);
  std::int64_t sum = 0;
  for (shard_no shard = 0; shard < shards; ++shard) {
    const auto row = TUTTI_TRY(read_row<project_bytes>(source(shard), key));
    sum += row.value_or(project_bytes{}).bytes;
  }
  return sum;
}

status check_project_bytes(const model::project& project, const model::blob_scope& scope,
                           std::int64_t used, std::int64_t size) {
  const auto& limit = project.limits.max_stored_bytes;
  if (!limit || size <= *limit - used)
    return unit{};
  const auto* remedy = scope.holds_bundles()
                         ? "make the code bundle smaller, delete unused environments"
                         : "set or shorten the retention of its workflows";
  return with_reason(
    {ec::too_large,
     fmt::format("cannot store {} bytes: project [{}] already stores {} of at "
                 "most {} bytes (max_stored_bytes); {}, or ask a cluster admin to raise the limit",
                 size, project.name, used, *limit, remedy)},
    error_reason::project_storage_full,
    {{"project", project.name}, {"size", size}, {"limit", *limit}});
}

status check_environment_bytes(const row_source& source, shard_no shards,
                               const model::project& project, const model::project& environment,
                               std::int64_t bundle_bytes, std::int64_t size) {
  for (const auto& pool : pools_of(project, environment)) {
    const auto has_all = pool.name.ends_with('@');
    auto limit = (has_all ? project : pool).limits.max_stored_bytes;
    if (!limit)
      continue;
    const auto used = TUTTI_TRY(read_pool_bytes(source, shards, pool.name));
    // The limit of all environments is a share of what the bundles and production leave of the
    // project's limit.
    if (has_all) {
      const auto total = TUTTI_TRY(read_project_bytes(source, shards, project.name));
      limit = share_of_environments(*limit - bundle_bytes - (total - used));
    }
    if (size > *limit - used)
      return with_reason(
        {ec::too_large, fmt::format("cannot store {} bytes: {} already has {} of at most {} bytes "
                                    "(max_stored_bytes); delete unused environments",
                                    size, pool_text(pool.name), used, *limit)},
        error_reason::project_storage_full,
        {{"project", project.name}, {"size", size}, {"limit", *limit}});
  }
  return unit{};
}

} // namespace tutti::engine
