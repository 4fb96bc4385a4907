#include "test/scenario/keys/keyed_world.hpp"

/// The clock starts on 2023-11-14 at 22:13 UTC.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class import_world : public keyed_world {
public:
  import_world() {
    push(R"(schedule: {cron: 0 6 * * *, catchup: all}
run_strategy: parallel
dag: sequential
on_failure: {job: {type: shell, command: page}}
jobs:
  - job: {id: a, type: shell, command: x, announce: {loaded: {n: 1}}}
  - job: {id: b, type: shell, command: x, depends_on_past: true})");
    finish_jobs();
  }

  /// For a day of November.
  static import_run run_of(std::int64_t day, bool succeeds) {
    const auto time = ((19'661 + day) * 24 + 6) * 3'600'000;
    const auto end = time + (succeeds ? 9000 : 5000);
    return {.uuid = fmt::format("day-{}", day),
            .caller = "ana",
            .run_ts = time,
            .run_params = model::parse_json<model::param_map>(
                            fmt::format(R"({{"origin": {{"type": "LONG", "value": {}}}}})", day))
                            .value(),
            .recorded
            = {succeeds ? model::run_status::succeeded : model::run_status::failed,
               time,
               end,
               {{"a", model::step_status::succeeded, time, end},
                {"b", succeeds ? model::step_status::succeeded : model::step_status::fatally_failed,
                 time, end}}},
            .is_scheduled = true};
  }

  std::string add(import_run request) {
    const auto response = ask(workflow_entity("wf"), std::move(request));
    return said(response ? result<started>{std::get<started>(*response)} : response.error());
  }
};

} // namespace

TEST_CASE("an imported run executes nothing, and only a later result replaces it") {
  import_world w;
  CHECK(w.add(import_world::run_of(14, false)) == "CREATED");
  CHECK(w.add(import_world::run_of(14, false)) == "DUPLICATED");
  CHECK(w.run() == "FAILED");
  CHECK(w.add(import_world::run_of(14, true)) == "CREATED");
  CHECK(w.add(import_world::run_of(14, false)) == "DUPLICATED");
  w.pass(60);
  CHECK(w.instances() == 1);
  CHECK(w.time("end_time") == import_world::run_of(14, true).recorded.end_time);
  CHECK(w.ended_jobs.empty());
  CHECK(views::signal(w.reader(), "loaded", -1).value().is_null());
  w.pass(36'000);
  CHECK(w.run(2) == "SUCCEEDED");
}

TEST_CASE("depends_on_past sees an imported failure, which a restart repairs") {
  import_world w;
  w.add(import_world::run_of(14, false));
  w.pass(36'000);
  CHECK(w.attempts("b", 2) == "#1 WAITING_FOR_SIGNALS");
  w.ended_jobs.clear();
  CHECK(w.restart() == "CREATED");
  CHECK(w.runs(2) == "FAILED SUCCEEDED");
  CHECK(w.run() == "SUCCEEDED");
  CHECK(w.ended_jobs.size() == 2);
  CHECK(w.add(import_world::run_of(14, true)) == "DUPLICATED");
}

TEST_CASE("an invalid import records nothing") {
  import_world w;
  std::vector all(5, import_world::run_of(14, true));
  all[0].recorded.steps[0].step_id = "missing";
  all[1].recorded.steps[0].step_id = "b";
  all[2].recorded.steps[0].status = model::step_status::running;
  all[3].recorded.status = model::run_status::in_progress;
  all[4] = import_world::run_of(16, true);
  for (const auto& request : all)
    CHECK(w.add(request) == "400");
  CHECK(w.instances() == 0);
}
