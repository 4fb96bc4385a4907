#pragma once

#include "runtime/views/uses/dependents.hpp"
#include "test/scenario/support/world.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

namespace tutti::scenario {

class use_world : public world {
public:
  using world::world;

  /// `WORKFLOW STEP ROLE`, from pages of two.
  std::multiset<std::string> users(engine::views::dependents_query query) const {
    std::multiset<std::string> found;
    query.first = 2;
    for (auto more = true; more;) {
      const auto page = engine::views::read_dependents(reader(), query).value();
      for (const auto& user : page.dependents)
        for (const auto& used : user.uses)
          found.insert(
            fmt::format("{} {} {}", user.workflow_id, used.step_path(), to_string(used.role)));
      query.cursor = page.cursor;
      more = page.more;
    }
    return found;
  }

  std::string users_of_signal(const std::string& name, std::int64_t event = 0) const {
    return fmt::to_string(fmt::join(users({.name = name, .event = event}), ", "));
  }

  bool is_index_complete() const {
    return !engine::views::read_dependents(reader(), {.name = "s", .index_only = true})->incomplete;
  }

  bool is_upgraded = true; ///< false while the rows are those of an older release

  void load_old_rows(const std::string& snapshot) {
    load_snapshot(snapshot);
    is_upgraded = false;
  }

  /// Wakes each census, as a new leader does.
  void upgrade() {
    is_upgraded = true;
    for (engine::shard_no shard = 0; shard < options().shards; ++shard)
      post(engine::census_entity(shard), engine::make_message(engine::resume_entity{}));
    settle();
  }

  void finish_walks() {
    for (auto slices = 0; slices < 10; ++slices)
      pass(1);
  }

  std::size_t rows_with_prefix(std::string_view prefix) const {
    std::size_t count = 0;
    for (const auto& shard : shards())
      for (const auto& row : shard.items)
        count += row.first.starts_with(prefix) ? 1 : 0;
    return count;
  }
};

} // namespace tutti::scenario
