#include "runtime/base/ordered_map.hpp"
#include "runtime/model/json.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace tutti;

TEST_CASE("an ordered map finds its keys at any size, after each kind of change") {
  for (const auto count : {3, 64, 65, 66, 131, 1000}) {
    CAPTURE(count);
    ordered_map<int> map;
    auto finds_all = [](const ordered_map<int>& x) {
      return !x.contains("none") && std::all_of(x.begin(), x.end(), [&](const auto& entry) {
        return x.find(entry.first) == &entry.second;
      });
    };
    for (auto i = 0; i < count; ++i)
      map.append(std::to_string(i), i);
    CHECK(finds_all(map));
    CHECK(map.erase("0"));
    CHECK_FALSE(map.contains("0"));
    map.set("1", -1);
    map["new"] = 5;
    CHECK(map.begin()->second == -1);
    CHECK(finds_all(map));
    auto copy = map;
    copy.sort_by_key();
    CHECK(finds_all(copy));
    copy.erase_if([](const auto& entry) { return entry.second % 2 == 0; });
    CHECK_FALSE(copy.contains("2"));
    CHECK(finds_all(copy));
    map.clear();
    CHECK_FALSE(map.contains("1"));
  }
}

// Comparing each with each takes minutes at this size.
TEST_CASE("a definition with very many tags and unknown members is read") {
  constexpr std::size_t count = 300'000;
  std::string tags = R"("first")";
  std::string members;
  for (std::size_t i = 0; i < count; ++i) {
    const auto name = ",\"k" + std::to_string(i) + '"';
    tags += name;
    members += name + ":1";
  }
  const auto read = model::parse_json<model::workflow_create_request>(
    R"({"workflow":{"id":"w","steps":[],"tags":[)" + tags + "]}" + members + "}");
  REQUIRE(read.has_value());
  CHECK(read->workflow.tags->size() == count + 1);
}
