#include "runtime/views/sources/source_finder.hpp"
#include "runtime/views/sources/sources.hpp"
#include "runtime/views/survey/lineage.hpp"
#include "test/scenario/lists/list_world.hpp"
#include "test/scenario/lists/metered_rows.hpp"
#include "test/support/view_json.hpp"

#include <random>

namespace tutti::scenario {

using namespace engine;

namespace {

using source_names = std::set<std::string>;

struct indexed_source_world : list_world {
  std::mt19937 dice{1};

  std::string pick(const std::vector<std::string>& all) { return all[dice() % all.size()]; }

  void put(const std::string& signal, const std::string& project, const std::string& type) {
    REQUIRE(ask(signal_entity(signal),
                put_source{model::source{.owner = "project:" + project,
                                         .type = type,
                                         .settings = R"({"secret":")" + project + R"("})",
                                         .connection = project,
                                         .every_ms = type == "webhook" ? 0 : 60'000,
                                         .timeout_ms = 60'000}}));
  }

  void commit(const std::string& signal, const std::string& dataset, commit_source found = {}) {
    const auto source = views::find_source(reader(), signal).value().value();
    found.fence = source.definition.every_ms == 0 ? 0 : source.status.fence;
    found.dataset_namespace = "s3://b";
    found.dataset_name = dataset;
    REQUIRE(ask(signal_entity(signal), std::move(found)));
  }

  void change_randomly() {
    const auto signal = pick({"a.", "ab."}) + std::to_string(dice() % 5);
    const auto action = dice() % 10;
    const std::vector<commit_source> checks{
      {},
      {},
      {.error = "down"},
      {.lag = 5},
      {.lag = 5},
      {.warning = "is slow"},
      {.unreadable = {{.id = "1", .error = "bad"}}},
      {.unreadable = {{.id = "2", .error = "bad", .original = original_message{.id = "2"}}}}};
    if (action == 0 || !views::find_source(reader(), signal).value())
      put(signal, pick({"a", "ab"}), pick({"webhook", "files", "tickets"}));
    else if (action == 1)
      REQUIRE(ask(signal_entity(signal), delete_source{.retires = dice() % 2 == 0}));
    else if (action == 2)
      REQUIRE(ask(signal_entity(signal), count_source_rejections{.count = 3, .cause = "token"}));
    else
      commit(signal, pick({"a", "A", "ab"}), checks[dice() % checks.size()]);
    pass(dice() % 50 == 0 ? 90'000 : 10);
  }

  source_names in_attention(const shard_reader& rows) const {
    views::survey::query request;
    request.now = now;
    const auto summary = views::survey::attention(rows, request).value();
    source_names found;
    for (const auto& element : summary.at("elements").as_array())
      found.emplace(element.at("source").as_string());
    return found;
  }

  /// Returns the number of problems.
  std::size_t compare_with_all_sources(const shard_reader& rows) const {
    using enum source_facet;
    std::map<source_facet, source_names> expected;
    const auto all = views::all_sources(rows, "", 1000).value();
    for (const auto& source : all) {
      const auto& signal = source.definition.signal;
      if (source.definition.connection == "a")
        expected[owner].insert(signal);
      if (source.status.dataset_name == "a")
        expected[dataset].insert(signal);
      if (views::problem_of(source, now))
        expected[problem].insert(signal);
    }
    views::source_finder finder{rows};
    REQUIRE(views::project_sources(rows, "a").value() == expected[owner]);
    REQUIRE(finder.find(connection, {"a"}).value() == expected[owner]);
    REQUIRE(finder.find(secret, {"a"}).value() == expected[owner]);
    REQUIRE(finder.find(dataset, {"a"}).value() == expected[dataset]);
    REQUIRE(in_attention(rows) == expected[problem]);
    return expected[problem].size();
  }

  void change_and_compare(int count) {
    std::size_t problems = 0;
    for (; count > 0; --count) {
      change_randomly();
      compare_with_all_sources(reader());
      problems
        += compare_with_all_sources(reader_of(caller_with_grant(access::resource::project, "a")));
    }
    CHECK(problems > 0);
  }

  void write_files(const std::string& id, const std::vector<std::string>& names) {
    push(one_job(), {.workflow = id});
    datasets_used used{.instance_id = 1, .step_id = "a"};
    for (const auto& name : names)
      used.outputs.push_back({.name_space = "s3://b", .name = name});
    post(workflow_entity(id), make_message(std::move(used)));
    settle();
  }
};

/// Each project has a source, and one of them fails.
std::map<std::string, std::size_t> reads_with_sources(int count) {
  indexed_source_world w;
  for (auto number = 0; number < count; ++number) {
    const auto project = fmt::format("p{}", number);
    w.put(project + ".in", project, "webhook");
    w.commit(project + ".in", project, {.error = number == 2 ? "down" : ""});
  }
  w.write_files("p1.load", {"p1/day/x.csv"});
  w.upgrade();
  w.finish_walks();
  REQUIRE(w.is_index_complete());
  std::size_t reads = 0;
  std::deque<metered_rows> shards;
  auto rows = w.reader();
  for (shard_no shard = 0; shard < rows.shards; ++shard)
    shards.emplace_back(rows.rows(shard), reads);
  rows.rows = [&](shard_no shard) -> const row_reader& { return shards.at(shard); };
  std::map<std::string, std::size_t> counts;
  const auto note = [&](const std::string& name, bool is_right) {
    CHECK_MESSAGE(is_right, name);
    counts[name] = std::exchange(reads, 0);
  };
  const auto has_source = [](const views::json_result& response) {
    return model::to_text(response.value()).find(":p1.in") != std::string::npos;
  };
  note("attention", w.in_attention(rows) == source_names{"p2.in"});
  note("project", views::project_sources(rows, "p1").value() == source_names{"p1.in"});
  note("lineage", has_source(test::view_json(
                    views::survey::lineage(rows, {.focus = "p1.load", .datasets = true}))));
  note("entry", has_source(views::survey::data_catalog_entry(rows, "dataset:s3://b/p1", w.now)));
  return counts;
}

} // namespace

TEST_CASE("the index of sources equals a filter over all sources, at each stage of an upgrade") {
  indexed_source_world w;
  w.load_old_rows("protocol-5-sources"); // After 40 random changes.
  CHECK(w.compare_with_all_sources(w.reader()) > 0);
  CHECK(w.rows_with_prefix("#srx") == 0);
  w.hold_back = [](const entity_id&, const message& what) {
    return what.get_if<record_uses>() != nullptr;
  };
  w.upgrade();
  w.change_and_compare(5);
  CHECK(!w.is_index_complete());
  w.hold_back = nullptr;
  w.upgrade();
  w.finish_walks();
  REQUIRE(w.is_index_complete());
  w.change_and_compare(400);
  const auto all = views::all_sources(w.reader(), "", 1000).value();
  for (const auto& source : all)
    REQUIRE(w.ask(signal_entity(source.definition.signal), delete_source{}));
  CHECK(w.rows_with_prefix("#srx") == 0);
}

TEST_CASE("with twenty times as many sources, a view reads at most twice as much") {
  const auto few = reads_with_sources(20);
  for (const auto& many : reads_with_sources(400))
    CHECK_MESSAGE(many.second <= 2 * few.at(many.first), many.first);
}

TEST_CASE("the pages of lineage have all files that a source watches") {
  indexed_source_world w;
  w.put("in", "a", "files");
  w.commit("in", "Land");
  source_names expected{"Land"};
  for (auto writer = 0; writer < 11; ++writer) {
    std::vector<std::string> names{"land/other", "Landing/other"};
    for (auto file = 0; file < 100; ++file)
      names.push_back(*expected.insert(fmt::format("Land/T{}:{}", file, writer)).first);
    w.write_files(fmt::format("w{}", writer), names);
  }
  source_names found;
  auto pages = 0;
  auto page = views::survey::lineage(w.reader(), {.focus = "source:in"}).value();
  const auto downstream = views::survey::lineage(w.reader(), {.cursor = "d::source:in"}).value();
  CHECK(downstream.next_cursors.empty());
  for (; !page.upstream_cursors.empty(); ++pages) {
    page = views::survey::lineage(w.reader(), {.cursor = *page.upstream_cursors.begin()}).value();
    CHECK(!page.is_incomplete);
    for (const auto& one : page.nodes)
      if (one.node.kind == views::survey::node_kind::dataset)
        found.insert(one.node.name);
  }
  CHECK(pages == 2);
  CHECK(found == expected);
  CHECK(!views::survey::lineage(w.reader(), {.cursor = "D:x:source:in"}));
}

} // namespace tutti::scenario
