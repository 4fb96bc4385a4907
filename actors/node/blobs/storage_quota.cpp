#include "actors/node/blobs/storage_quota.hpp"

#include "actors/node/node_reads.hpp"
#include "actors/security/projects/project_store.hpp"
#include "runtime/engine/blob/project_bytes.hpp"

namespace tutti::actors {

status storage_quota::admit(const model::blob_scope& scope, std::int64_t size) {
  constexpr std::chrono::seconds estimate_lifetime{5};
  const auto name = project_of(scope);
  if (name && name->empty())
    return unit{};
  const auto project = name ? find_project(*node_.records(), *name) : name.error();
  if (!project)
    return project.error();
  const auto limit = *project ? (*project)->limits.max_stored_bytes : std::nullopt;
  if (!limit || admit_by_estimate(*name, size, *limit))
    return unit{};
  // The estimate includes uploads that have failed, so only the rows can reject one.
  const auto used = read_shards(node_, [&](const engine::shard_reader& from) {
    return engine::read_project_bytes(from.rows, from.shards, *name);
  });
  if (auto fits = used ? engine::check_project_bytes(**project, *used, size) : used.error(); !fits)
    return fits;
  const std::lock_guard guard{mutex_};
  estimates_[*name] = {*used + size, std::chrono::steady_clock::now() + estimate_lifetime};
  return unit{};
}

result<std::string> storage_quota::project_of(const model::blob_scope& scope) const {
  if (scope.holds_bundles())
    return std::string{};
  return read_shards(node_, [&](const engine::shard_reader& from) {
    return engine::project_of_blobs(scope, from.of(engine::instance_entity(scope.workflow_id,
                                                                           scope.instance_id, 1)));
  });
}

bool storage_quota::admit_by_estimate(const std::string& project, std::int64_t size,
                                      std::int64_t limit) {
  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard guard{mutex_};
  std::erase_if(estimates_, [now](const auto& entry) { return entry.second.expiry <= now; });
  const auto found = estimates_.find(project);
  if (found == estimates_.end() || found->second.bytes + size > limit)
    return false;
  found->second.bytes += size;
  return true;
}

} // namespace tutti::actors
