#include "runtime/model/stored.hpp"
#include "test/support/engine_world.hpp"
#include "test/support/places.hpp"

#include <fstream>
#include <iterator>

namespace tutti::test {

namespace {

/// A file in test/fixtures/snapshots. Stored: append only.
struct engine_snapshot {
  engine::time_ms now = 0;
  std::uint64_t uuid_count = 0;
  std::vector<ordered_map<std::string>> shards{};
  std::vector<std::string> timers{};    ///< encoded envelopes
  ordered_map<std::string> job_uuids{}; ///< by step

  template <class Self = engine_snapshot>
  static constexpr auto fields() {
    using model::field;
    return field_list(field(1, "now", &Self::now), field(2, "uuid_count", &Self::uuid_count),
                      field(3, "shards", &Self::shards), field(4, "timers", &Self::timers),
                      field(5, "job_uuids", &Self::job_uuids));
  }
};

std::string engine_snapshot_path(const std::string& name) {
  return in_sources("test/fixtures/snapshots/" + name + ".bin");
}

} // namespace

void engine_world::save_snapshot(const std::string& name) const {
  REQUIRE(mail_.empty());
  engine_snapshot snapshot{.now = now, .uuid_count = uuids_};
  for (const auto& shard : shards_) {
    auto& rows = snapshot.shards.emplace_back();
    for (const auto& [key, value] : shard.items)
      rows.append(key, value);
  }
  for (const auto& timer : timers_)
    snapshot.timers.push_back(
      engine::encode_envelope({timer.entity, engine::make_message(timer.what)}));
  for (const auto& [step, job] : jobs)
    snapshot.job_uuids.append(step, job.step_uuid);
  std::ofstream file{engine_snapshot_path(name), std::ios::binary};
  file << model::encode(snapshot) << std::flush;
  REQUIRE(file.good());
}

void engine_world::load_snapshot(const std::string& name) {
  std::ifstream file{engine_snapshot_path(name), std::ios::binary};
  REQUIRE_MESSAGE(file.good(), name);
  const std::string bytes{std::istreambuf_iterator<char>{file}, {}};
  const auto snapshot = model::decode<engine_snapshot>(bytes).value();
  REQUIRE(snapshot.shards.size() == shards_.size());
  REQUIRE(mail_.empty());
  memories_.clear();
  timers_.clear();
  jobs.clear();
  now = snapshot.now;
  uuids_ = snapshot.uuid_count;
  for (std::size_t shard = 0; shard < shards_.size(); ++shard)
    shards_[shard].items = {snapshot.shards[shard].begin(), snapshot.shards[shard].end()};
  for (const auto& encoded : snapshot.timers) {
    const auto timer = engine::decode_envelope(encoded).value();
    timers_.push_back({timer.to, timer.what->get<engine::timer_fired>()});
  }
  for (const auto& [step, uuid] : snapshot.job_uuids)
    jobs[step].step_uuid = uuid;
}

} // namespace tutti::test
