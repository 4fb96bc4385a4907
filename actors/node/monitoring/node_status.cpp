#include "actors/node/monitoring/node_status.hpp"

#include "actors/node/blobs/blob_part.hpp"
#include "actors/api/version.hpp"

#include <boost/json.hpp>

#include <sys/resource.h>

namespace tutti::actors {

namespace {

std::int64_t processor_ms() {
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  auto ms = [](const timeval& t) { return t.tv_sec * 1000LL + t.tv_usec / 1000; };
  return ms(used.ru_utime) + ms(used.ru_stime);
}

boost::json::object disk_json(const disk_usage& used) {
  boost::json::array workflows;
  for (const auto& x : used.workflows)
    workflows.push_back(boost::json::object{{"workflow_id", x.workflow_id}, {"bytes", x.bytes}});
  return {{"store_bytes", used.store.bytes},
          {"step_logs_bytes", used.step_logs.bytes},
          {"step_logs_inodes", used.step_logs.inodes},
          {"blobs_bytes", used.blobs.bytes},
          {"largest_workflows", std::move(workflows)}};
}

} // namespace

node_gauges node::gauges() const {
  const auto space = disk_space_of(options_.data);
  return {.uptime_ms = (std::chrono::steady_clock::now() - started_) / std::chrono::milliseconds{1},
          .processor_ms = processor_ms(),
          .resident_bytes = resident_bytes(),
          .memory_limit_bytes = ::tutti::config::memory_of_machine(),
          .free_disk_bytes
          = static_cast<std::int64_t>(space.free_bytes.value_or(0)),
          .lacks_blob_store = blobs_ && blobs_->is_unusable(),
 .low_disk_space = low_disk_space(space, static_cast<std::uint64_t>(options_.reserve_disk_bytes))};
}

boost::json::object node_status(const node& of, const std::string& data, const std::string& address,
                                engine::time_ms started) {
  auto& k = *of.counters().keepers;
  auto& l = *of.counters().log;
  auto store = of.store().stats();
  boost::json::object counters{
    {"proposals", k.proposals.load()},
    {"rows", k.rows.load()},
    {"deliveries", k.deliveries.load()},
    {"letters", k.letters.load()},
    {"pending_rows", k.pending_rows.load()},
    {"actors_spawned", k.spawned.load()},
    {"timers_fired", k.timers_fired.load()},
    {"time_triggers_fired", k.time_triggers_fired.load()},
    {"failures", k.failures.load()},
    {"commits", l.commits.load()},
    {"row_bytes", l.bytes.load()},
    {"write_us", l.write_us.load()},
    {"written_bytes", store.written_bytes_total},
  };
  boost::json::object out{
    {"version", program_version},
    {"node", of.id()},
    {"http", address},
    {"in_cluster", of.cluster() != nullptr},
    {"data", data},
    {"shards", of.shards()},
    {"shards_serving", k.serving.load()},
    {"uptime_ms", wall_ms() - started},
    {"resident_bytes", resident_bytes()},
    {"processor_ms", processor_ms()},
    {"actors", k.active.load()},
    {"free_disk_bytes", store.free_disk_bytes},
    {"memory_limit_bytes", config::memory_of_machine()},
    {"messages_under_way", k.load.load()},
    {"counters", std::move(counters)},
    {"disk", disk_json(of.used_disk())},
  };
  if (const auto inodes = disk_space_of(data).free_inodes)
    out["free_inodes"] = *inodes;
  out["process_slots"] = of.job_slots();
  out["process_slots_taken"] = of.slots().taken();
  out["waiting_steps"] = of.slots().waiting();
  if (const auto count = of.runner().unremovable(); count > 0)
    out["unremovable_run_folders"] = count;
  if (auto why = of.trouble())
    out["trouble"] = why->message;
  return out;
}

} // namespace tutti::actors
