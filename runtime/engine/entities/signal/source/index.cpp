#include "runtime/engine/entities/signal/source/index.hpp"

#include "runtime/engine/entities/signal/source/decode.hpp"
#include "runtime/engine/rows/tables.hpp"

#include <boost/json/object.hpp>

#include <algorithm>

// Maintains the empty rows by which sources are looked up. Each *facet* is one such lookup: by
// owner, connection, secret, dataset, or whether the source may have a problem. The rows follow
// from the source's own row, so an update compares the keys before and after.
namespace tutti::engine {

namespace {

std::string source_facet_key(source_facet kind, std::string_view value,
                             const source_state& source) {
  return rows::source_facet_prefix(kind).append(value.substr(0, value.find('\0'))) + '\0'
         + source.definition.signal + '\0';
}

std::string secret_of_source(const model::source& definition) {
  const auto settings = settings_of(definition);
  const auto* secret = settings.if_contains("secret");
  return secret && secret->is_string() ? std::string{secret->get_string()} : std::string{};
}

/// Whether the source belongs in the list of problems. Its last success stands in for the current
/// time, so that the result depends on its row alone.
bool may_have_problem(const source_state& source) {
  const auto& [definition, progress] = source;
  return failure_of(definition, progress).length > 0 || progress.behind_since != 0
         || progress.kept.count > 0
         || std::max(progress.last_warning, progress.last_unreadable)
              > std::max(definition.modify_time, progress.last_success - source_problem_shown_ms);
}

} // namespace

std::string rows::source_facet_prefix(source_facet kind) {
  return std::string{table_named("sources").bytes()} + 'x' + static_cast<char>(kind);
}

std::set<std::string> source_index_keys(const source_state& source) {
  const auto& definition = source.definition;
  std::set keys{source_facet_key(source_facet::owner, definition.owner, source)};
  for (const auto& [kind, value] : {std::pair{source_facet::connection, definition.connection},
                                    {source_facet::secret, secret_of_source(definition)},
                                    {source_facet::dataset, source.status.dataset_name}})
    if (!value.empty())
      keys.insert(source_facet_key(kind, value, source));
  if (may_have_problem(source))
    keys.insert(source_facet_key(source_facet::problem, {}, source));
  return keys;
}

status update_source_index(const std::string& signal, const source_state* next,
                           const surroundings& ctx, outcome& out) {
  const auto stored = TUTTI_TRY(read_source_state(*ctx.rows, signal));
  auto stale = stored ? source_index_keys(*stored) : std::set<std::string>{};
  const auto keys = next ? source_index_keys(*next) : std::set<std::string>{};
  if (keys == stale)
    return unit{};
  // A source of an older release has no index rows until the census or a change writes them.
  const auto index_row = TUTTI_TRY(stored ? ctx.rows->get(*stale.begin())
                                          : std::optional<std::string>{});
  for (const auto& key : keys)
    if (stale.erase(key) == 0 || !index_row)
      out.rows.push_back({key, std::string{}});
  for (const auto& key : stale)
    out.rows.push_back({key, std::nullopt});
  return unit{};
}

} // namespace tutti::engine
