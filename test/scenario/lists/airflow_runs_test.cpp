#include "runtime/views/airflow/runs.hpp"
#include "test/scenario/keys/keyed_world.hpp"

/// The lists of runs in Airflow's REST API.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;
using views::airflow::list_query;

namespace {

/// 300 hourly runs, with a backfill among them. An old run is restarted, and a new one is queued.
class dag_world : public keyed_world {
public:
  dag_world() {
    push("schedule: 0 * * * *\nparams: {airflow_dag: '{}'}\n" + one_job());
    for (auto hour = 0; hour < 276; ++hour) {
      pass(3600);
      done("a", instances());
      if (hour != 200)
        continue;
      backfill(1, 1);
      for (auto instance = 202; instance <= 225; ++instance)
        done("a", instance);
    }
    REQUIRE(restart(run_policy::restart_from_beginning, 7) == "CREATED");
    pass(3600);
  }

  /// The total, and the instances of the page.
  std::string list(const list_query& query, std::int64_t rows_max = 200'000) const {
    views::airflow::dag_reader read{reader(), ""};
    REQUIRE(read.spend(200'000 - rows_max));
    const auto selection = views::airflow::select_runs(read, "wf", query);
    if (!selection)
      return "too many rows";
    auto out = fmt::format("{}:", selection->total);
    for (const auto& name : selection->page)
      out += fmt::format(" {}", name.instance_id);
    return out;
  }
};

} // namespace

TEST_CASE("Airflow's lists of the first, last and unfinished runs do not read the history") {
  const dag_world w;
  CHECK(w.list({.order = {"id"}, .limit = 2}, 100) == "301: 1 2");
  for (const auto* order : {"-id", "-run_after", "-logical_date"})
    CHECK(w.list({.order = {order}, .limit = 2}, 100) == "301: 301 300");
  CHECK(w.list({.choices = {{"state", {"running", "queued"}}}}, 100) == "2: 7 301");
  CHECK(w.list({.choices = {{"state", {"running"}}}}, 100) == "1: 7");
  CHECK(w.list({.choices = {{"state", {"failed"}}}}, 100) == "too many rows");

  // A pattern that matches everything makes the list read all runs.
  for (const auto* order : {"id", "-id", "-run_after", "-logical_date"})
    for (const auto offset : {0, 60, 75, 95, 290, 291, 400}) {
      list_query query{.order = {order, "id"}, .offset = offset, .limit = 10};
      const auto page = w.list(query);
      query.patterns["dag_run_id"] = "%";
      CHECK_MESSAGE(page == w.list(query), std::string{order} << " from " << offset);
    }
}
