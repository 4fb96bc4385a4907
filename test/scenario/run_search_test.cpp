#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rows/tables.hpp"
#include "runtime/views/search/run_filter.hpp"
#include "runtime/views/search/workflow_groups.hpp"
#include "test/scenario/support/world.hpp"

namespace tutti::scenario {

using namespace engine;

namespace {

namespace survey = engine::views::survey;

constexpr std::int64_t search_day_s = 86'400;

class search_world : public world {
public:
  using world::world;

  std::size_t index_rows() const {
    std::size_t count = 0;
    for (const auto& shard : shards())
      for (const auto& row : shard.items)
        count += row.first.starts_with(rows::table_named("run_terms").bytes()) ? 1 : 0;
    return count;
  }

  std::int64_t start_for(const std::string& customer, const std::string& workflow = "wf") {
    auto request = start_order();
    request.request.run_params.emplace().set("customer", model::make_param({customer}));
    return start_with(std::move(request), workflow).value().instance_id;
  }

  boost::json::value search(const survey::run_filter& filter) const {
    survey::query request;
    request.now = now;
    return survey::search_runs(reader(), request, filter).value();
  }

  std::size_t found(const survey::run_filter& filter) const {
    return search(filter).at("elements").as_array().size();
  }

  std::size_t gaps() const {
    return search({.triggers = {run_trigger::manual}}).at("not_covered").as_array().size();
  }

  std::size_t summaries_read_by(const survey::run_filter& filter) {
    std::size_t count = 0;
    for (shard_no shard = 0; shard < options().shards; ++shard)
      rows_of_shard(shard).on_read = [&](auto, auto key) { count += key.starts_with('S') ? 1 : 0; };
    search(filter);
    for (shard_no shard = 0; shard < options().shards; ++shard)
      rows_of_shard(shard).on_read = nullptr;
    return count;
  }

  void retain_for_an_hour() {
    change_properties change;
    change.author.name = "tester";
    change.request.properties
      = model::parse_json<model::properties>(R"({"retention":{"max_age":"1h"}})").value();
    REQUIRE(ask(workflow_entity("wf"), std::move(change)));
  }
};

survey::run_filter by_customer(const std::string& name) {
  return {.terms = {param_alternatives("customer", name)}};
}

} // namespace

TEST_CASE("a search reads the runs of its rarest condition, in any order of the conditions") {
  search_world w{true};
  w.push("params: {region: eu}\n" + one_noop());
  for (auto number = 0; number < 200; ++number) {
    w.start_for(std::to_string(number));
    w.pass(1);
  }
  const auto common = param_alternatives("region", "eu");
  const auto rare = param_alternatives("customer", "7");
  CHECK(w.summaries_read_by({.terms = {common, rare}, .triggers = {run_trigger::manual}}) == 1);
  CHECK(w.summaries_read_by({.terms = {rare, common}}) == 1);
  CHECK(w.summaries_read_by({.terms = {common}, .triggers = {run_trigger::signal}}) == 0);
  CHECK(w.summaries_read_by({.terms = {common}}) == 50);
}

TEST_CASE("a run is found by its date, also if it finishes on the next day") {
  search_world w;
  w.push(one_job());
  const auto day = w.now / 1000 / search_day_s;
  w.done("a", w.start());
  CHECK(w.index_rows() == 1);
  w.start();
  CHECK(w.found({.day = day}) == 2);
  w.pass(search_day_s / 8);
  w.done("a", 2);
  CHECK(w.index_rows() == 3);
  CHECK(w.found({.day = day}) == 2);
  CHECK(w.found({.day = day + 1}) == 0);
}

TEST_CASE("a schedule firing has one row in the search index, however many iterations it has") {
  search_world w;
  w.push("jobs: [foreach: {id: l, loop_params: {i: [1, 2, 3]}, jobs: [job: {id: a, type: noop}]}]",
         {.time_triggers = R"([{"type":"CRON","cron":"0 0 * * *"}])"});
  w.pass(search_day_s);
  CHECK(w.found({.triggers = {run_trigger::schedule}}) == 1);
  CHECK(w.index_rows() == 1);
}

TEST_CASE("retention and deletion erase the rows of the search index") {
  search_world w;
  w.push(one_job());
  w.retain_for_an_hour();
  w.kill(w.start_for("first"));
  CHECK(w.found(by_customer("first")) == 1);
  w.pass(search_day_s);
  w.done("a", w.start_for("second"));
  w.pass(600);
  CHECK(w.found(by_customer("first")) == 0);
  CHECK(w.index_rows() == 2);
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{"ana"}));
  w.pass(1800);
  CHECK(w.index_rows() == 0);
}

TEST_CASE("a search reports the runs from before protocol 5 until they have expired") {
  search_world w;
  // One run for the customer `ana`, which is retained for an hour.
  w.load_snapshot("protocol-4-customer-run");
  CHECK(w.index_rows() == 0);
  CHECK(w.gaps() == 1);
  for (shard_no shard = 0; shard < w.options().shards; ++shard)
    w.post(census_entity(shard), make_message(resume_entity{}));
  w.settle();
  w.pass(3000);
  w.start_for("ana");
  CHECK(w.found(by_customer("ana")) == 1);
  CHECK(w.gaps() == 1);
  w.pass(1800);
  CHECK(w.found(by_customer("ana")) == 1);
  CHECK(w.gaps() == 0);
}

TEST_CASE("the pages of a search pass many hidden runs without naming them") {
  test::map_rows shard;
  run_summary summary;
  summary.status = model::run_status::succeeded;
  summary.trigger = run_trigger::manual;
  for (std::int64_t instance = 1; instance <= 6000; ++instance) {
    const std::string id = instance % 1000 == 0 ? "shown" : "hidden";
    summary.end_time = instance / 7;
    shard.items[rows::catalog(id)] = model::encode(catalog_entry{});
    shard.items[rows::summary(id, instance, 1)] = model::encode(summary);
    shard.items[rows::run_terms(id, instance, 1, summary).front()] = "";
  }
  shard_reader from{[&](shard_no) -> const row_reader& { return shard; }, 1};
  from.visible = [](auto, const std::string& id) { return id == "shown"; };
  const survey::run_filter filter{.triggers = {run_trigger::manual}};
  survey::query request;
  const auto first = survey::search_runs(from, request, filter).value();
  CHECK(model::to_text(first).find("hidden") == std::string::npos);
  request.cursor = first.at("page_info").at("end_cursor").as_string().c_str();
  const auto second = survey::search_runs(from, request, filter).value();
  CHECK(first.at("elements").as_array().size() + second.at("elements").as_array().size() == 6);
  CHECK_FALSE(second.at("page_info").at("has_next_page").as_bool());
}

TEST_CASE("the pages of the workflow groups count each workflow once") {
  test::map_rows shard;
  workflow_state state;
  state.latest_version = 1;
  for (auto number = 0; number < 6000; ++number) {
    state.workflow_id = "sales.w" + std::to_string(number);
    shard.items[rows::workflow(state.workflow_id)] = model::encode(state);
  }
  const shard_reader from{[&](shard_no) -> const row_reader& { return shard; }, 1};
  survey::query request;
  const auto first = survey::workflow_groups(from, request).value();
  request.cursor = first.at("page_info").at("end_cursor").as_string().c_str();
  const auto second = survey::workflow_groups(from, request).value();
  CHECK(first.at("elements").at(0).at("workflows").as_int64() == 5000);
  CHECK(second.at("elements").at(0).at("workflows").as_int64() == 1000);
  CHECK_FALSE(second.at("page_info").at("has_next_page").as_bool());
}

TEST_CASE("the words of an error ignore case, punctuation and color codes") {
  CHECK(error_terms("\x1b[1;31mKeyError\x1b[0m: \xE2\x80\x98user_id\xE2\x80\x99 user \x1b[")
        == error_terms("keyerror user id"));
  std::string many;
  for (auto number = 0; number < 200; ++number)
    many += std::to_string(number) + " ";
  CHECK(error_terms(many).size() == indexed_error_words_max + 1);
  CHECK(error_terms(many).back() == omitted_words_term());
}

} // namespace tutti::scenario
