#include "runtime/engine/rows/tables.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>

#include <map>
#include <set>

/// The work that the rules cause for the most common things. A feature must add nothing here for
/// workflows that do not use it. If you remove work, lower the expected counts.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

struct amount {
  std::int64_t count = 0;
  std::int64_t bytes = 0; ///< of keys and values, or of a stored message

  bool operator==(const amount&) const = default;
};

using work_counts = std::map<std::string, amount>;

std::string_view table_name_of(std::string_view key) {
  const auto* table = std::ranges::find(rows::all_tables, rows::table_id{key},
                                        &rows::table_info::id);
  return table == rows::all_tables.end() ? "unknown" : table->name;
}

/// Counts what decisions read and request. A node also writes rows for timers, for messages between
/// shards and for its logs.
///
/// A sync is a commit on an idle node: a shard decides until it has no message of its own left, so
/// each request, timer or message from another shard causes one.
class counting_world : public test::engine_world {
public:
  counting_world() : engine_world(64) {
    keep_memory = true;
    for (shard_no shard = 0; shard < options().shards; ++shard)
      rows_of_shard(shard).on_read = [this](auto kind, auto key) { add(kind, table_name_of(key)); };
  }

  void define(const std::string& keys, const beyond_yaml& more = {}) {
    REQUIRE(
      ask(workflow_entity("wf"), push_definition{definition(keys, more), {"tester", {}, false}}));
  }

  /// Plays a worker that finishes each job before the broker reports it as taken.
  void finish_jobs() {
    while (const auto offer = std::exchange(offer_, std::nullopt))
      REQUIRE(ask(offer->job.step, worker_report{.type = offer->type,
                                                 .fence = offer->job.fence,
                                                 .status = report_status::succeeded,
                                                 .worker = "w",
                                                 .lease_ms = 8000}));
  }

  /// @pre exactly one run has succeeded since the last call
  work_counts take_counts() {
    REQUIRE(std::exchange(succeeded_, 0) == 1);
    return std::exchange(counts_, {});
  }

private:
  void add(std::string_view kind, std::string_view name, std::size_t bytes = 0) {
    auto& total = counts_[fmt::format("{} {}", kind, name)];
    ++total.count;
    total.bytes += static_cast<std::int64_t>(bytes);
  }

  void on_decision(const envelope& cause, const outcome& out) override {
    add("message", name_of(*cause.what), encode_envelope(cause).size());
    if (local_.erase(cause.what) == 0)
      add("sync after", name_of(*cause.what));
    for (const auto& sent : out.sends)
      if (shard_of(sent.to, options().shards) == shard_of(cause.to, options().shards))
        local_.insert(sent.what);
    for (const auto& row : out.rows)
      add(row.value ? "put" : "erase", table_name_of(row.key),
          row.key.size() + (row.value ? row.value->size() : 0));
    for (const auto& timer : out.timers)
      add(timer.arm ? "arm timer on" : "disarm timer on", name_of(*cause.what));
    for (const auto& request : out.effects) {
      add("effect of", name_of(*cause.what));
      if (const auto* order = std::get_if<worker_order>(&request);
          order && order->kind == worker_order::kind_type::offer)
        offer_ = *order;
    }
    succeeded_ += std::ranges::count(out.statuses.runs_ended, model::run_status::succeeded);
  }

  work_counts counts_;
  std::set<message_ptr> local_;
  std::optional<worker_order> offer_;
  std::int64_t succeeded_ = 0;
};

/// The second run of a chain. Its shard does not have the definition yet.
work_counts work_of_chain(int step_count, std::string_view type) {
  std::string jobs;
  for (auto i = 0; i < step_count; ++i)
    jobs += fmt::format("- job: {{id: s{}, {}}}\n", i, type);
  counting_world w;
  w.define("dag: sequential\njobs:\n" + jobs);
  work_counts last;
  for (auto run = 0; run < 2; ++run) {
    w.start("wf");
    w.finish_jobs();
    last = w.take_counts();
  }
  return last;
}

/// What one more step adds to a chain. A count of 0 means that a row or message only grows.
work_counts work_of_step(std::string_view type) {
  auto added = work_of_chain(3, type);
  for (const auto& [name, shorter] : work_of_chain(2, type)) {
    added[name].count -= shorter.count;
    added[name].bytes -= shorter.bytes;
  }
  return added;
}

void check_work(work_counts found, work_counts expected) {
  for (const auto& entry : expected)
    found.try_emplace(entry.first);
  std::string changes;
  for (const auto& [name, now] : found)
    if (const auto before = expected[name]; now != before)
      changes += fmt::format("\n{{\"{}\", {{{}, {}}}}}, // {:+} times, {:+} bytes", name, now.count,
                             now.bytes, now.count - before.count, now.bytes - before.bytes);
  CHECK_MESSAGE(changes.empty(), changes);
}

} // namespace

TEST_CASE("a no-op step causes only its known work") {
  const work_counts expected{
    {"message create_run", {0, 21}},    {"message start_step", {1, 21}},
    {"message step_ended", {1, 60}},    {"put attempts", {1, 162}},
    {"put definition_copies", {0, 21}}, {"put run_states", {0, 19}},
  };
  check_work(work_of_step("type: NoOp"), expected);
}

TEST_CASE("a worker step causes only its known work") {
  const work_counts expected{
    {"effect of start_step", {1, 0}},     {"effect of worker_report", {1, 0}},
    {"erase external_work", {1, 24}},     {"message create_run", {0, 30}},
    {"message start_step", {1, 21}},      {"message step_ended", {1, 60}},
    {"message worker_report", {1, 38}},   {"put attempts", {2, 366}},
    {"put definition_copies", {0, 30}},   {"put external_work", {1, 39}},
    {"put run_states", {0, 19}},          {"sync after worker_report", {1, 0}},
    {"get limited_tags", {1, 0}},         {"put uncounted_holders", {1, 88}},
    {"erase uncounted_holders", {1, 47}}, {"get pause", {2, 0}},
  };
  check_work(work_of_step("type: Worker, sub_type: bench"), expected);
}

TEST_CASE("a manual run of one no-op step causes only its known work") {
  const work_counts expected{
    {"arm timer on create_run", {1, 0}}, {"disarm timer on step_ended", {1, 0}},
    {"erase active_runs", {1, 20}},      {"get requests", {1, 0}},
    {"get run_states", {1, 0}},          {"message create_run", {1, 158}},
    {"message run_ended", {1, 45}},      {"message start_run", {1, 71}},
    {"message start_step", {1, 21}},     {"message step_ended", {1, 53}},
    {"put active_runs", {1, 20}},        {"put attempts", {1, 155}},
    {"put definition_copies", {1, 41}},  {"put finished_runs", {1, 38}},
    {"put requests", {1, 46}},           {"put run_days", {2, 48}},
    {"put run_specs", {1, 134}},         {"put run_states", {2, 204}},
    {"put run_summaries", {2, 190}},     {"put workflows", {2, 294}},
    {"sync after create_run", {1, 0}},   {"sync after run_ended", {1, 0}},
    {"sync after start_run", {1, 0}},    {"put run_terms", {1, 38}},
  };
  check_work(work_of_chain(1, "type: NoOp"), expected);
}

TEST_CASE("a schedule firing with its run of one no-op step causes only its known work") {
  constexpr std::int64_t day_ms = 86'400'000;
  counting_world w;
  w.define(one_noop(), {.time_triggers = R"([{"type":"CRON","cron":"0 0 * * *"}])"});
  w.pass(day_ms);
  w.take_counts();
  w.pass(day_ms);
  const work_counts expected{
    {"arm timer on create_run", {1, 0}},
    {"arm timer on scheduled_started", {1, 0}},
    {"disarm timer on step_ended", {1, 0}},
    {"erase active_runs", {1, 20}},
    {"erase upcoming_starts", {1, 12}},
    {"get key_records", {2, 0}},
    {"get requests", {1, 0}},
    {"get run_days", {1, 0}},
    {"get run_states", {1, 0}},
    {"get schedules", {1, 0}},
    {"get versions", {1, 0}},
    {"get workflows", {1, 0}},
    {"message create_run", {1, 258}},
    {"message run_ended", {1, 45}},
    {"message scheduled_started", {1, 114}},
    {"message start_scheduled", {1, 112}},
    {"message start_step", {1, 20}},
    {"message step_ended", {1, 52}},
    {"message timer_fired", {1, 22}},
    {"put active_runs", {1, 20}},
    {"put attempts", {1, 154}},
    {"put definition_copies", {1, 55}},
    {"put finished_runs", {1, 38}},
    {"put key_records", {2, 226}},
    {"put requests", {1, 46}},
    {"put run_days", {2, 52}},
    {"put run_specs", {1, 219}},
    {"put run_states", {2, 204}},
    {"put run_summaries", {2, 250}},
    {"put run_terms", {1, 38}},
    {"put schedules", {1, 90}},
    {"put upcoming_starts", {1, 12}},
    {"put workflows", {2, 356}},
    {"sync after create_run", {1, 0}},
    {"sync after run_ended", {1, 0}},
    {"sync after timer_fired", {1, 0}},
  };
  check_work(w.take_counts(), expected);
}
