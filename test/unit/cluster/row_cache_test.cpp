#include "actors/cluster/reads/row_cache.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <set>

namespace tutti::actors {

namespace {

std::vector<std::string> keys_in_range(const std::set<std::string>& keys, const key_range& range) {
  std::vector<std::string> out{keys.lower_bound(range.from), keys.lower_bound(range.to)};
  if (range.backwards)
    std::reverse(out.begin(), out.end());
  return out;
}

range_page page_of_range(const std::set<std::string>& keys, const key_range& range) {
  range_page page;
  for (const auto& key : keys_in_range(keys, range)) {
    page.more = page.rows.size() == range.rows_max;
    if (page.more)
      break;
    page.rows.push_back({key, "value"});
  }
  return page;
}

} // namespace

TEST_CASE("a row cache that is given the ranges it lacks scans like the store") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random{seed};
    const auto random_key = [&] {
      std::string key(1 + random() % 3, 'a');
      for (auto& c : key)
        c = std::string_view{"\0xyz", 4}[random() % 4];
      return key;
    };
    std::set<std::string> keys;
    for (auto count = random() % 40; count > 0; --count)
      keys.insert(random_key());
    row_cache cache;
    for (auto scan = 0; scan < 10; ++scan) {
      const auto one = random_key();
      const auto other = random_key();
      const key_range range{std::min(one, other), std::max(one, other), random() % 2 == 0};
      const std::size_t wanted = 1 + random() % 12;
      std::vector<std::string> seen;
      const auto visit = [&](std::string_view key, std::string_view) {
        seen.emplace_back(key);
        return seen.size() < wanted;
      };
      for (std::size_t round = 0; auto rest = cache.scan(range, visit); ++round) {
        REQUIRE(round <= wanted + keys.size());
        rest->rows_max = 1 + random() % 3;
        cache.add(*rest, page_of_range(keys, *rest));
        seen.clear();
      }
      auto expected = keys_in_range(keys, range);
      expected.resize(std::min(expected.size(), wanted));
      REQUIRE(seen == expected);
    }
  }
}

} // namespace tutti::actors
