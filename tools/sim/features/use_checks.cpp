#include "tools/sim/features/use_checks.hpp"

#include "runtime/access/reach.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/engine/bookkeeping/index/name_grams.hpp"
#include "runtime/engine/bookkeeping/index/uses.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/rows/stored_rows.hpp"

#include <set>

namespace tutti::sim {

namespace {

struct expected_use_rows {
  std::set<std::string> keys{};
};

status add_expected_use_rows(const engine::row_reader& shard, const engine::workflow_state& state,
                             expected_use_rows& expected) {
  const auto& id = state.workflow_id;
  const auto stored
    = TUTTI_TRY(engine::read_row<engine::workflow_uses>(shard, engine::rows::uses(id)));
  if (!stored)
    return error{ec::corrupt, "the index of uses lacks " + id};
  const auto number = state.active_version != 0 ? state.active_version : state.latest_version;
  const auto version = TUTTI_TRY(
    engine::read_row<model::workflow_version>(shard, engine::rows::version(id, number)));
  if (!version || engine::indexed_uses(state, version->workflow, *stored) != *stored)
    return error{ec::corrupt, "the uses of " + id + " are not those of its default version"};
  expected.keys.merge(engine::use_keys(id, *stored));
  expected.keys.insert(engine::rows::uses(id));
  const auto facts = access::facts_from(state.internal_id, state.snapshot.properties);
  for (const auto& subject : access::viewers_of(id, facts))
    expected.keys.insert(engine::rows::facet_of(engine::facet::viewer, subject, id));
  if (state.active_version == 0)
    expected.keys.insert(engine::rows::facet_of(engine::facet::inactive, {}, id));
  return unit{};
}

status compare_use_index(const engine::row_reader& shard) {
  expected_use_rows expected;
  status outcome = unit{};
  const auto [from, to] = engine::rows::table('W');
  TUTTI_TRY(
    engine::scan_rows<engine::workflow_state>(shard, from, to, [&](auto, const auto& state) {
      if (state.latest_version != 0)
        outcome = add_expected_use_rows(shard, state, expected);
      return outcome.has_value();
    }));
  TUTTI_TRY(outcome);
  using engine::facet;
  constexpr std::array facets{facet::signal,         facet::subworkflow, facet::credential,
                              facet::job_template,   facet::producer,    facet::uses,
                              facet::truncated_uses, facet::viewer,      facet::inactive};
  const auto index = engine::rows::table('e');
  TUTTI_TRY(shard.scan(index.first, index.second, [&](std::string_view key, std::string_view) {
    std::string id{key.substr(key.find('\0') + 1)};
    id.pop_back();
    if (std::ranges::count(facets, static_cast<engine::facet>(key[1])) > 0
        && expected.keys.erase(std::string{key}) == 0)
      outcome = error{ec::corrupt, "the index of uses has an obsolete row of " + id};
    return true;
  }));
  auto grams = engine::name_gram_prefix(engine::name_kind::signal, {});
  grams.pop_back();
  TUTTI_TRY(
    shard.scan(grams, engine::rows::range_of_prefix(grams).second, [&](std::string_view key, auto) {
      const auto has_workflow = key[key.size() - 2] != '\0';
      if (has_workflow && expected.keys.erase(std::string{key}) == 0)
        outcome = engine::corrupt_row(key, {ec::corrupt, "the workflow does not use that signal"});
      return true;
    }));
  if (!expected.keys.empty())
    return engine::corrupt_row(*expected.keys.begin(), {ec::corrupt, "the index of uses lacks it"});
  return outcome;
}

} // namespace

void check_use_index(const engine::row_reader& shard, std::vector<std::string>& violations) {
  if (const auto compared = compare_use_index(shard); !compared)
    violations.push_back(compared.error().message);
}

} // namespace tutti::sim
