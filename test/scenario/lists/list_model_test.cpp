#include "runtime/base/text.hpp"
#include "runtime/engine/bookkeeping/index/groups.hpp"
#include "runtime/engine/state/blob.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/views/projects/usage.hpp"
#include "runtime/views/survey/failures.hpp"
#include "runtime/views/survey/lineage.hpp"
#include "test/scenario/lists/list_world.hpp"
#include "test/support/view_json.hpp"

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

namespace survey = engine::views::survey;
using access::resource;
using lines = std::multiset<std::string>;

void add_random_workflows(list_world& w, std::mt19937& random, int count) {
  const auto pick = [&](const std::vector<std::string>& all) { return all[random() % all.size()]; };
  for (; count > 0; --count) {
    const auto id
      = pick({"sales.w", "sales.eu.w", "salesx.w", "fin.w", "env--sales--pr.sales.w", "w"})
        + std::to_string(random() % 8);
    const auto own = model::project_owner(model::project_of_name(id).value_or("ops"));
    w.add(
      {.id = id,
       .owner = pick({own, own, own, own, "Ana", "project:sales"}),
       .name = pick({"load", "Monthly revenue of all regions", "Monthly revenue of all stores"}),
       .tag = pick({"daily", "Gold"}),
       .viewers = {pick({"group:BI", "user:tom", "user:tom", "user:tom"})},
       .minute = static_cast<int>(stable_hash(id) % 60), // A change would leave a gap.
       .is_active = !id.ends_with('7')});
    if (!id.ends_with('7') && random() % 2 == 0)
      w.start(id);
  }
}

/// The fields of each element of all pages.
template <class List>
lines all_pages(survey::query request, const std::vector<std::string>& fields, List list) {
  lines found;
  for (;;) {
    const auto page = list(request).value();
    for (const auto& element : page.at("elements").as_array()) {
      std::string line;
      for (const auto& field : fields)
        line += element.at(field).is_string() ? survey::text_in(element.as_object(), field)
                                              : "/" + model::to_text(element.at(field));
      found.insert(line);
    }
    const auto* info = page.as_object().if_contains("page_info");
    if (!info || info->at("has_next_page") == false)
      return found;
    request.cursor = survey::text_in(info->as_object(), "end_cursor");
  }
}

bool passes(const listed_workflow& one, const survey::workflow_filter& filter) {
  return one.id.starts_with(filter.prefix)
         && lower(one.id + "\n" + one.name).find(lower(filter.part)) != std::string::npos
         && (filter.owner.empty() || lower(one.owner) == filter.owner)
         && (filter.tag.empty() || lower(one.tag) == filter.tag);
}

/// By list, from each workflow in turn.
// NOLINTNEXTLINE(readability-function-cognitive-complexity): one condition for each list
std::map<std::string, lines> filter_all(const list_world& w, const list_caller& caller,
                                        const survey::workflow_filter& filter) {
  std::map<std::string, lines> lists;
  const auto rows = w.reader();
  survey::reader read{rows};
  for (const auto& [id, one] : w.workflows) {
    if (w.shows(caller, resource::signal, id + "/out"))
      lists["signals"].insert(id + "/out");
    const auto has_event = one.is_active && !id.ends_with('3');
    if (lists["signals"].contains(id + "/out")
        && (has_event || w.shows(caller, resource::workflow, id)))
      lists["catalog"].insert(id + "/out");
    if (!w.shows(caller, resource::workflow, id) || !passes(one, filter))
      continue;
    const auto is_production = model::environment_of(id).empty();
    lists["workflows"].insert(id);
    lists[one.is_active ? "starts" : "inactive"].insert(id);
    // The index of triggers that are off starts with the upgrade.
    if (is_production && !one.is_active && w.is_upgraded)
      lists["attention"].insert("disabled" + id);
    if (is_production)
      lists["datasets"].insert(list_world::table_of(id));
    if (is_production && id.ends_with('3'))
      lists["attention"].insert("failed" + id);
    if (is_production && id.ends_with('3'))
      lists["last failures"].insert(id);
    for (const auto& [name, run] : read.last_runs(id, 100)) {
      const auto line = fmt::format("{}/{}", id, name.instance_id);
      lists["runs"].insert(line);
      if (is_production && id.ends_with('3'))
        lists["failures"].insert(line);
      if (run.trigger == run_trigger::schedule)
        lists["scheduled"].insert(line);
      if (run.day == w.now / 86'400'000)
        lists["today"].insert(line);
      if (is_production)
        lists["timeline"].insert(fmt::format(R"({}[{},1,"{}",{},0])", id, name.instance_id,
                                             to_string(run.status), run.start_time));
    }
  }
  return lists;
}

/// The page with its runs as `elements`.
views::json_result timeline_runs(const shard_reader& rows, const survey::query& request) {
  auto page = survey::run_timeline(rows, request).value();
  auto& found = page.as_object()["elements"].emplace_array();
  for (const auto& project : page.at("projects").as_array())
    for (const auto& lane : project.at("workflows").as_array())
      for (const auto& run : lane.at("runs").as_array())
        found.push_back(
          boost::json::object{{"id", lane.at("workflow_id")}, {"run", model::to_text(run)}});
  return page;
}

views::json_result failed_runs(const shard_reader& rows, const survey::query& request) {
  auto page = survey::failure_causes_page(rows, request).value();
  auto& found = page.as_object()["elements"].emplace_array();
  for (const auto& cause : page.at("causes").as_array())
    for (const auto& run : cause.at("runs").as_array())
      found.push_back(run);
  return page;
}

std::multimap<std::string, lines> read_lists(const shard_reader& rows, survey::query request) {
  std::multimap<std::string, lines> lists;
  const auto add = [&](const char* name, const std::vector<std::string>& fields, auto list) {
    lists.emplace(name, all_pages(request, fields, list));
  };
  const auto add_runs = [&](const char* name, const survey::run_filter& filter) {
    add(name, {"workflow_id", "workflow_instance_id"},
        [&](const auto& page) { return search_runs(rows, page, filter); });
  };
  const auto workflows = [&](const auto& page) { return find_workflows(rows, page, 0); };
  request.first = 7;
  add("workflows", {"workflow_id"}, workflows);
  add_runs("runs", {});
  add_runs("scheduled", {.triggers = {run_trigger::schedule}});
  add_runs("today", {.day = request.now / 86'400'000});
  if (request.filter == survey::workflow_filter{}) {
    add("signals", {"name"}, [&](const auto& page) { return signal_names(rows, page); });
    for (const auto datasets : {false, true})
      add(datasets ? "datasets" : "catalog", {"name"}, [&](const auto& page) {
        return survey::data_catalog(
          rows, {.lists_datasets = datasets, .first = 7, .cursor = page.cursor, .now = page.now});
      });
  }
  request.first = 1;
  add("attention", {"kind", "workflow_id"},
      [&](const auto& page) { return attention_page(rows, page); });
  const auto failures = [&](const auto& page) { return failed_runs(rows, page); };
  add("failures", {"workflow_id", "workflow_instance_id"}, failures);
  request.since = request.now + 1;
  add("last failures", {"workflow_id"}, failures);
  request.since = 0;
  request.first = 1000;
  request.next_only = true;
  add("starts", {"workflow_id"}, [&](const auto& page) { return starts(rows, page); });
  request.first = 7;
  add("timeline", {"id", "run"}, [&](const auto& page) { return timeline_runs(rows, page); });
  request.inactive = true;
  add("inactive", {"workflow_id"}, workflows);
  return lists;
}

void compare_lists(const list_world& w) {
  const std::vector<list_caller> callers{{{.user = "root", .admin = true}},
                                         {{.user = "Ana"}},
                                         {{.user = "joe", .groups = {"BI"}}},
                                         {{.user = "project:fin"}},
                                         caller_with_grant(resource::project, "sales"),
                                         caller_with_grant(resource::project, "sales@p*"),
                                         caller_with_grant(resource::name_space, "sales"),
                                         caller_with_grant(resource::signal, "fin.*"),
                                         caller_with_grant(resource::workflow,
                                                           w.workflows.rbegin()->first)};
  std::vector<survey::workflow_filter> filters(7);
  filters[1].owner = "ana";
  filters[2].tag = "gold";
  filters[3].prefix = "sales.eu.";
  filters[4].part = ".W3";
  filters[5].part = "monthly revenue of all stores";
  filters[6].part = "x";
  std::map<std::string, std::size_t> sizes;
  for (std::size_t at = 0; at < callers.size() * filters.size(); ++at) {
    const auto& caller = callers[at / filters.size()];
    survey::query request;
    request.filter = filters[at % filters.size()];
    request.now = w.now;
    auto expected = filter_all(w, caller, request.filter);
    for (const auto& list : read_lists(w.reader_of(caller), request)) {
      INFO(list.first, " in case ", at);
      REQUIRE(fmt::format("{}", list.second) == fmt::format("{}", expected[list.first]));
      sizes[list.first] += list.second.size();
    }
  }
  for (const auto& size : sizes)
    CHECK_MESSAGE(size.second > 0, size.first);
}

} // namespace

TEST_CASE("each list equals a filter over all workflows, before and after an upgrade") {
  list_world w;
  std::mt19937 random{1}; // NOLINT(bugprone-random-generator-seed): the case is repeatable
  add_random_workflows(w, random, 30);
  w.load_old_rows("protocol-5-listed-workflows"); // These workflows, after 61 minutes.
  for (const auto kind : {facet::viewer, facet::name_suffix, facet::inactive, facet::bare_table})
    CHECK(w.rows_with_prefix(rows::facet_start(kind)) == 0);
  compare_lists(w);
  w.upgrade();
  w.finish_walks();
  REQUIRE(w.is_index_complete());
  CHECK(w.rows_with_prefix(rows::facet_start(facet::bare_table)) == w.workflows.size());
  add_random_workflows(w, random, 20);
  auto& shared = w.workflows.begin()->second;
  change_properties change;
  change.request.properties.emplace().access_control.emplace().view = shared.viewers = {"everyone"};
  REQUIRE(w.ask(workflow_entity(shared.id), std::move(change)));
  w.pass_minutes(61);
  compare_lists(w);
  for (const auto& one : w.workflows)
    REQUIRE(w.ask(workflow_entity(one.first), delete_workflow{"ana"}));
  w.pass_minutes(60);
  CHECK(w.rows_of('e') + w.rows_of('Y') + w.rows_with_prefix("#rt")
          + w.rows_with_prefix(group_rows_prefix())
        == 0);
}

TEST_CASE("each part of an ID or a name finds its workflows, with a row for every second byte") {
  list_world w;
  w.add({.id = "sales.Load_orders_of_all_regions", .owner = "ana", .name = "regions"});
  CHECK(w.rows_with_prefix(rows::facet_start(facet::name_suffix)) == 16);
  w.add({.id = "fin.reload1", .owner = "ana", .name = "Größe of orders"});
  const auto workflows = [&](const auto& page) { return find_workflows(w.reader(), page, 0); };
  const auto compare = [&](const std::string& part) {
    survey::query request;
    request.filter.part = part;
    lines expected;
    for (const auto& [id, one] : w.workflows)
      if (passes(one, request.filter))
        expected.insert(id);
    REQUIRE_MESSAGE(all_pages(request, {"workflow_id"}, workflows) == expected, part);
  };
  for (const auto& one : w.workflows)
    for (const auto& whole : {one.first, one.second.name})
      for (std::size_t at = 0; at < whole.size(); ++at)
        for (std::size_t size = 1; at + size <= whole.size(); ++size)
          compare(whole.substr(at, size));
}

TEST_CASE("the stored sizes of groups equal a count of all workflows, also after an upgrade") {
  list_world w;
  std::mt19937 random{2}; // NOLINT(bugprone-random-generator-seed): the case is repeatable
  const auto compare = [&](bool is_stored) {
    w.set_census_total(5001);
    auto counting = w.reader();
    counting.visible = [](auto, const auto&) { return true; };
    const auto expected = survey::workflow_groups(counting, {}).value();
    CHECK(survey::workflow_groups(w.reader(), {}).value() == expected);
    CHECK(w.rows_with_prefix(group_rows_prefix())
          == (is_stored ? expected.at("elements").as_array().size() : 0));
  };
  add_random_workflows(w, random, 20);
  w.load_old_rows("protocol-5-workflow-groups"); // These workflows, and `old.w0` to `old.w200`.
  compare(false);
  w.upgrade();
  w.finish_walks();
  w.finish_walks();
  REQUIRE(w.is_index_complete());
  add_random_workflows(w, random, 20);
  w.exit_code_of = nullptr;
  w.start("old.w1");
  w.start("old.w1");
  compare(true);
  for (const auto& one : w.workflows)
    if (random() % 2 == 0)
      REQUIRE(w.ask(workflow_entity(one.first), delete_workflow{"ana"}));
  w.pass_minutes(1);
  compare(true);
}

TEST_CASE("up to 5,000 workflows, a group includes a push that its stored size lacks") {
  list_world w;
  for (auto number = 0; number < 20; ++number)
    w.push(one_job(), {.workflow = fmt::format("sales.w{}", number)});
  w.finish_walks();
  REQUIRE(w.is_index_complete());
  workflow_state pushed;
  pushed.workflow_id = "sales.new";
  pushed.latest_version = 1;
  w.rows_of_shard(shard_of(workflow_entity(pushed.workflow_id), w.reader().shards))
    .items[rows::workflow(pushed.workflow_id)]
    = model::encode(pushed);
  const auto size_among = [&](std::int64_t total) {
    w.set_census_total(total);
    const auto page = survey::workflow_groups(w.reader(), {}).value();
    return page.at("elements").at(0).at("workflows").as_int64();
  };
  CHECK(size_among(5000) == 21);
  CHECK(size_among(5001) == 20);
}

TEST_CASE("usage, the bundle quota and the users of a table count each of many workflows once") {
  test::map_rows shard;
  workflow_state state;
  state.latest_version = state.active_count = 1;
  for (auto number = 0; number < 15'300; ++number) {
    state.workflow_id = fmt::format("w{}", number);
    const std::array owners{"project:sales", "project:sales@pr", "project:sales2"};
    shard.items[rows::workflow(state.workflow_id)] = model::encode(state);
    shard.items[rows::facet_of(facet::owner, owners.at(number % 3), state.workflow_id)] = "";
    shard.items[rows::facet_of(facet::bare_table, "orders", state.workflow_id)] = "";
    shard.items[blob_manifest_key({state.workflow_id}, std::string(64, 'a'))]
      = model::encode(blob_manifest{.size = 1});
  }
  const shard_reader from{[&](shard_no) -> const row_reader& { return shard; }, 1};
  CHECK(views::project_bundle_bytes(from, "sales").value() == 10'200);
  CHECK(survey::reader{from}.table_users("shop.orders").size() == 15'300);
  const auto first = views::project_usage(from, {.name = "sales"}).value();
  const auto cursor = survey::text_in(first.at("page_info").as_object(), "end_cursor");
  const auto second = views::project_usage(from, {.name = "sales"}, cursor).value();
  CHECK(first.at("truncated") == true);
  CHECK(first.at("active_runs") == 10'000);
  CHECK(second.at("active_runs") == 200);
  CHECK(second.at("page_info").at("has_next_page") == false);
  CHECK(views::project_usage(from, {.name = "sales"}, "x").error().code == ec::bad_request);
}

TEST_CASE("the pages of attention have the workflows that the summary cannot inspect") {
  world w{true};
  for (auto number = 0; number < 120; ++number) {
    const auto id = fmt::format("p.w{}", number);
    w.push("dag: parallel\njobs: [job: {id: a, type: shell, command: x}, job: {id: b, type: shell, "
           "command: x}]\n",
           {.workflow = id, .retry = {{"a", R"({"error_retry_limit":0})"}}});
    w.user_error("a", {w.start(id), 0, id});
  }
  survey::query request;
  request.now = w.now;
  request.first = 200;
  CHECK(survey::attention(w.reader(), request)->at("incomplete") == true);
  const auto page_of = [&](const auto& page) { return attention_page(w.reader(), page); };
  CHECK(all_pages(request, {"kind"}, page_of).count("failing") == 120);
}

TEST_CASE("thousands of other failures neither shrink a page of attention nor hide a failure") {
  list_world w;
  for (const auto* id : {"a3", "b3"}) {
    w.add({.id = id, .owner = "ana"});
    w.start(id);
  }
  w.pass(1);
  const auto real_rows = w.rows_of_shard(0).items;
  run_summary other;
  other.status = model::run_status::failed;
  other.end_time = w.now;
  for (auto instance = 1; instance <= 5600; ++instance)
    w.rows_of_shard(0).items[rows::ended_run("other", instance, 1, other)] = "";
  survey::query request;
  request.now = w.now;
  const auto first = attention_page(w.reader(), request).value();
  CHECK(first.at("incomplete") == false);
  CHECK(first.at("elements").as_array().size() == 2);
  const auto failures = [&](const auto& page) { return failed_runs(w.reader(), page); };
  CHECK(all_pages(request, {"workflow_id"}, failures) == lines{"a3", "b3"});
  for (const auto* bad : {"x", ".", "WQ.WQ", "__________8.WQ"}) {
    request.cursor = bad;
    CHECK(failure_causes_page(w.reader(), request).error().code == ec::bad_request);
  }
  w.rows_of_shard(0).items = real_rows;
}

TEST_CASE("the pages of the timeline have all runs in progress") {
  list_world w;
  w.push(one_job());
  auto& shard = w.rows_of_shard(shard_of(workflow_entity("wf"), w.options().shards));
  for (auto instance = 1; instance <= 2010; ++instance)
    shard.items["A" + rows::summary("wf", instance, 1).substr(1)] = "";
  const auto runs = [&](const auto& page) { return timeline_runs(w.reader(), page); };
  CHECK(all_pages({}, {"run"}, runs).size() == 2010);
  std::erase_if(shard.items, [](const auto& row) { return row.first.starts_with('A'); });
}

TEST_CASE("the pages of lineage and of a catalog entry have all users of a table") {
  use_world w{true};
  lines readers;
  auto request = definition(one_job(), {});
  const auto add = [&](const std::string& id, bool writes) {
    request.workflow.id = id;
    REQUIRE(w.ask(workflow_entity(id), push_definition{request, {"tester", {}, false}}));
    datasets_used used{.instance_id = 1, .step_id = "a"};
    (writes ? used.outputs : used.inputs).push_back({.name_space = "db", .name = "orders"});
    w.post(workflow_entity(id), make_message(std::move(used)));
  };
  for (auto number = 0; number < 1005; ++number)
    add(*readers.insert(fmt::format("r{}", number)), false);
  add("writer", true);
  w.settle();
  const std::string focus = "dataset:db/orders";
  const auto in_entry = [&](const char* side) {
    return all_pages({}, {"workflow_id"}, [&](const survey::query& page) {
      auto entry = survey::data_catalog_entry(w.reader(), focus, w.now, page.cursor);
      entry->as_object()["elements"] = boost::json::value(entry->at(side));
      return entry;
    });
  };
  const auto in_lineage = [&](const char* cursors) {
    lines found;
    auto page = test::view_json(survey::lineage(w.reader(), {.focus = focus})).value();
    while (const auto* next = page.as_object().if_contains(cursors)) {
      const std::string cursor{next->at(0).as_string()};
      page = test::view_json(survey::lineage(w.reader(), {.cursor = cursor})).value();
      CHECK(page.at("incomplete") == false);
      for (const auto& node : page.at("nodes").as_array())
        if (node.at("kind") == "workflow")
          found.insert(survey::text_in(node.as_object(), "name"));
    }
    return found;
  };
  CHECK(in_entry("consumers") == readers);
  CHECK(in_entry("producers") == lines{"writer"});
  CHECK(in_lineage("next_cursors") == readers);
  CHECK(in_lineage("upstream_cursors") == lines{"writer"});
}

TEST_CASE("a grant on a project or a connection reaches its tables") {
  const auto reaches = [](resource on, const std::string& name, const char* table) {
    const auto caller = caller_with_grant(on, name);
    return access::reach_of(caller.who, caller.grants).signals.contains(table);
  };
  CHECK(reaches(resource::project, "sales", "table:sales/db/orders"));
  CHECK(reaches(resource::connection, "lake", "table:lake/orders"));
  CHECK(reaches(resource::connection, "*", "env--sales--pr.table:lake/orders"));
  CHECK(reaches(resource::connection, "env--sales--pr.lake", "env--sales--pr.table:lake/orders"));
  CHECK_FALSE(reaches(resource::project, "sales", "table:salesx/db/orders"));
}
