#include "runtime/views/catalog/unwritten_tables.hpp"
#include "runtime/views/projects/usage.hpp"
#include "runtime/views/survey/failures.hpp"
#include "runtime/views/survey/lineage.hpp"
#include "test/scenario/lists/list_world.hpp"
#include "test/scenario/lists/metered_rows.hpp"
#include "test/support/view_json.hpp"

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

namespace survey = engine::views::survey;

/// The first is `team50`, in the middle of the others.
void add_projects(list_world& w, int count) {
  for (auto number = 0; number < count; ++number) {
    const auto project = fmt::format("team{}", (50 + 37 * number) % 100);
    for (auto index = 0; index < 8; ++index)
      w.add({.id = fmt::format("{}.w{}", project, index),
             .owner = "project:" + project,
             .minute = 7 * index});
  }
}

std::map<std::string, std::size_t> reads_of_lists(const list_world& w, const list_caller& caller,
                                                  const survey::workflow_filter& filter) {
  std::size_t reads = 0;
  std::deque<metered_rows> shards;
  auto rows = w.reader_of(caller);
  for (shard_no shard = 0; shard < rows.shards; ++shard)
    shards.emplace_back(rows.rows(shard), reads);
  rows.rows = [&](shard_no shard) -> const row_reader& { return shards.at(shard); };
  std::map<std::string, std::size_t> counts;
  const auto note = [&](const char* name, const views::json_result& page) {
    REQUIRE_MESSAGE(page, std::string{name});
    counts[name] = std::exchange(reads, 0);
  };
  survey::query request;
  request.filter = filter;
  request.first = 8;
  request.now = w.now;
  request.until = w.now + 3'600'000;
  note("workflows", find_workflows(rows, request, 5));
  note("runs", find_runs(rows, request));
  note("run search", search_runs(rows, request, {.triggers = {run_trigger::schedule}}));
  note("signals", survey::data_catalog(rows, {.first = 8, .now = w.now}));
  note("datasets", survey::data_catalog(rows, {.lists_datasets = true, .first = 8, .now = w.now}));
  note("entry", survey::data_catalog_entry(rows, "dataset:db/mart.team50_w1", w.now, ""));
  note("lineage", test::view_json(survey::lineage(rows, {.focus = "team50_w1", .affected = true})));
  note("project", views::project_usage(rows, {.name = "team50"}));
  note("table hint", boost::json::value(views::silent_signal_text(rows, "table:team50/db/x")));
  note("starts", starts(rows, request));
  note("groups", workflow_groups(rows, request));
  // These sum up their whole scope, up to the end of a page.
  if (caller.who.admin && filter == survey::workflow_filter{})
    return counts;
  note("attention", attention(rows, request));
  note("failures", failure_causes(rows, request));
  note("failure pages", failure_causes_page(rows, request));
  note("timeline", run_timeline(rows, request));
  return counts;
}

} // namespace

TEST_CASE("with twenty times as many projects, a list reads at most twice as much") {
  list_world small;
  list_world large;
  add_projects(small, 3);
  add_projects(large, 60);
  small.pass_minutes(60);
  large.pass_minutes(60);
  large.set_census_total(5001);
  const list_caller admin{{.user = "root", .admin = true}};
  std::vector<std::pair<list_caller, survey::workflow_filter>> cases(5, {admin, {}});
  cases[1].first = caller_with_grant(access::resource::project, "team50");
  cases[2].second.owner = "project:team50";
  cases[3].second.prefix = "team50.";
  cases[4].second.part = "am50";
  for (std::size_t at = 0; at < cases.size(); ++at) {
    const auto few = reads_of_lists(small, cases[at].first, cases[at].second);
    auto many = reads_of_lists(large, cases[at].first, cases[at].second);
    if (at == 0) {
      // A row for each group, and two for its failing workflow.
      CHECK(many.extract("groups").mapped() <= 4UL * 60 + few.at("groups"));
      // Beyond the 200 workflows whose triggers are followed, a start costs only its index row.
      CHECK(many.extract("starts").mapped() <= 3 * 200 + 480 + few.at("starts"));
    }
    for (const auto& list : many)
      CHECK_MESSAGE(list.second <= 2 * few.at(list.first), list.first, " in case ", at);
  }
}

TEST_CASE(
  "an upcoming start costs the timeline its index row, its schedule and its catalog entry") {
  const auto timeline_reads = [](int project_count) {
    list_world w;
    add_projects(w, project_count);
    std::size_t reads = 0;
    for (shard_no shard = 0; shard < w.options().shards; ++shard)
      w.rows_of_shard(shard).on_read = [&](auto kind, auto) { reads += kind == "get" ? 1U : 0U; };
    survey::query request;
    request.now = w.now;
    request.until = w.now + 3'600'000;
    const auto page = survey::run_timeline(w.reader(), request);
    for (shard_no shard = 0; shard < w.options().shards; ++shard)
      w.rows_of_shard(shard).on_read = nullptr;
    REQUIRE(page);
    CHECK(std::ssize(page->at("projects").as_array()) == project_count);
    return reads;
  };
  // Each project has eight workflows, and only the index is scanned.
  CHECK(timeline_reads(12) - timeline_reads(2) <= 2UL * 8 * 10);
}

TEST_CASE("the project of a scheduled run costs no further index row") {
  const auto index_rows = [](const std::string& id) {
    list_world w;
    w.add({.id = id, .owner = "ana"});
    w.pass_minutes(60);
    REQUIRE(w.rows_of('Y') == 1);
    return w.rows_with_prefix("#rt");
  };
  CHECK(index_rows("sales.load") == index_rows("load"));
}
