#include "runtime/base/text.hpp"
#include "test/scenario/lists/list_world.hpp"
#include "test/scenario/lists/metered_rows.hpp"

#include <random>

namespace tutti::scenario {

using namespace engine;

namespace {

enum class searched_list {
  signals,
  catalog,
  datasets
};

constexpr std::array searched_lists{searched_list::signals, searched_list::catalog,
                                    searched_list::datasets};

std::vector<std::string> names_on_all_pages(const shard_reader& rows, searched_list list,
                                            const std::string& part) {
  views::survey::query request;
  request.filter.part = part;
  request.first = 3;
  for (std::vector<std::string> names;;) {
    const views::survey::catalog_query query{.lists_datasets = list == searched_list::datasets,
                                             .part = part,
                                             .first = 3,
                                             .cursor = request.cursor};
    const auto page = (list == searched_list::signals ? signal_names(rows, request)
                                                      : data_catalog(rows, query))
                        .value();
    for (const auto& element : page.at("elements").as_array())
      names.emplace_back(element.at("name").as_string());
    if (page.at("page_info").at("has_next_page") == false)
      return names;
    request.cursor = page.at("page_info").at("end_cursor").as_string();
  }
}

struct name_search_world : list_world {
  std::mt19937 dice{1};

  std::string random_name() {
    std::string name;
    for (auto size = dice() % 10 == 0 ? 90 : 3 + dice() % 12; size > 0; --size)
      name += "abB"[dice() % 3];
    return name;
  }

  void add_names() {
    for (auto number = 0; number < 10; ++number) {
      const auto id = fmt::format("w{}", dice() % 20);
      push(one_noop("announce: {" + random_name() + ": {n: 1}}"), {.workflow = id});
      post(workflow_entity(id),
           make_message(datasets_used{.instance_id = 1,
                                      .step_id = "a",
                                      .outputs = {{.name_space = "db", .name = random_name()},
                                                  {.name_space = "file", .name = random_name()}}}));
      announce(random_name(), fmt::format(R"({{"n": {}}})", dice()));
      const auto declared = signal_entity(random_name());
      REQUIRE(ask(declared, declare_signal{.declaration = model::signal_declaration{}}));
      if (number % 3 == 0)
        REQUIRE(ask(declared, declare_signal{}));
    }
  }

  void compare_searches() {
    for (const auto list : searched_lists) {
      const auto all = names_on_all_pages(reader(), list, "");
      REQUIRE(all.size() > 10);
      for (const auto& name : all) {
        const auto start = dice() % 3;
        const auto part = name.substr(start, 4 + dice() % 6);
        auto expected = all;
        std::erase_if(expected, [&](const auto& other) {
          return lower(other).find(lower(part)) == std::string::npos;
        });
        REQUIRE_MESSAGE(names_on_all_pages(reader(), list, part) == expected, part);
      }
    }
  }
};

std::size_t reads_of_search(const list_world& w, searched_list list) {
  std::size_t reads = 0;
  std::deque<metered_rows> shards;
  auto rows = w.reader();
  for (shard_no shard = 0; shard < rows.shards; ++shard)
    shards.emplace_back(rows.rows(shard), reads);
  rows.rows = [&](shard_no shard) -> const row_reader& { return shards.at(shard); };
  CHECK(names_on_all_pages(rows, list, "M50_load_2").size() == 1);
  return reads;
}

} // namespace

TEST_CASE("a search of signals or datasets equals a filter of the list, also after an upgrade") {
  name_search_world w;
  w.load_old_rows("protocol-5-searched-names"); // After one `add_names`.
  CHECK(w.rows_with_prefix("#ng") == 0);
  w.compare_searches();
  w.upgrade();
  w.finish_walks();
  REQUIRE(w.is_index_complete());
  w.add_names();
  w.compare_searches();
}

TEST_CASE("with twenty times as many names, a search reads at most twice as much") {
  list_world w;
  std::map<searched_list, std::size_t> few;
  for (auto number = 0; number < 400; ++number) {
    w.add({.id = fmt::format("team{}_load_{}", (50 + 37 * (number / 5)) % 100, number % 5),
           .owner = "ana"});
    if (number == 19)
      for (const auto list : searched_lists)
        few[list] = reads_of_search(w, list);
  }
  for (const auto list : searched_lists)
    CHECK(reads_of_search(w, list) <= 2 * few[list]);
}

} // namespace tutti::scenario
