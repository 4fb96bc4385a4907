#include "tools/sim/features/deploying_feature.hpp"

#include "runtime/base/md5.hpp"

namespace tutti::sim {

engine::deployment deploying_feature::upload(std::vector<engine::project_object> objects,
                                             std::int64_t number, engine::batch_settings settings) {
  const auto& project = settings.target.project;
  const auto enqueue_blob = [&](const std::string& bytes) {
    auto digest = md5_hex(bytes) + md5_hex(bytes);
    enqueue(engine::deployments_entity(project),
            engine::make_message(engine::put_blob_rows{engine::project_blob_scope(project), digest,
                                                       std::ssize(bytes), 0, bytes}));
    return digest;
  };
  engine::deployment entry{.number = number,
                           .uuid = server().make_uuid(),
                           .is_published = settings.number != 0};
  entry.manifest = enqueue_blob(entry.uuid);
  settings.shards = shards();
  settings.author = entry.uuid;
  settings.now = server().now();
  const auto batches = engine::deployment_batches(std::move(objects), settings).value();
  for (const auto& batch : batches)
    entry.batches.push_back(enqueue_blob(model::encode(batch)));
  return entry;
}

} // namespace tutti::sim
