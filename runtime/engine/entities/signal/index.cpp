#include "runtime/engine/entities/signal/index.hpp"

#include "runtime/engine/bookkeeping/index/name_grams.hpp"
#include "runtime/engine/entities/signal/declarations.hpp"
#include "runtime/engine/entities/signal/rows.hpp"
#include "runtime/engine/entities/signal/source/index.hpp"

#include <algorithm>

// Maintains the index by which signals are found by a part of their name. A *gram* is a short
// substring of the name, with an empty row. A signal has one set of grams for its row with events,
// and one for its declaration. Each set is written and erased together with that row.
//
// Grams are written only once all members speak protocol 6. For older signals, the census finds
// what is missing with `missing_signal_index`, and has the signal write it. That also covers the
// index of *sources*, the external systems that signals watch (source/index.hpp).
namespace tutti::engine {

namespace {

std::array<std::pair<name_kind, std::string>, 2> searched_signal_rows(const std::string& name) {
  return {{{name_kind::signal, rows::signal(name)},
           {name_kind::declaration, rows::signal_declaration(name)}}};
}

/// Writes or erases index rows that exist all together or not at all, so the first tells whether
/// anything has to change.
status set_index_rows(const std::set<std::string>& keys, bool exist, const row_reader& reader,
                      std::vector<row_change>& out) {
  if (keys.empty())
    return unit{};
  const auto first = TUTTI_TRY(reader.get(*keys.begin()));
  if (first.has_value() != exist)
    for (const auto& key : keys)
      out.push_back({key, exist ? std::optional{std::string{}} : std::nullopt});
  return unit{};
}

} // namespace

/// The census scans these prefixes to visit every signal that should be indexed. The search by name
/// uses them too.
std::array<std::string, 3> indexed_signal_prefixes() {
  std::array prefixes{rows::signal_declaration({}), rows::source({}), rows::signal({})};
  // Removes the zero byte that ends the empty name.
  for (auto& prefix : prefixes)
    prefix.pop_back();
  return prefixes;
}

status update_signal_grams(const std::string& name, bool had_events, const surroundings& ctx,
                           outcome& out) {
  for (const auto& [kind, key] : searched_signal_rows(name)) {
    const auto last = std::ranges::find(out.rows.rbegin(), out.rows.rend(), key, &row_change::key);
    if (last == out.rows.rend())
      continue;
    const auto exists = last->value.has_value();
    // A signal that had events before this decision already has its grams, or gets them through the
    // census, so a further event costs no read. Erasing is never skipped.
    if (exists && had_events && kind == name_kind::signal)
      continue;
    // The name is `lasting`, unlike those that each run of a workflow may replace. The empty owner
    // stands for the signal itself.
    TUTTI_TRY(
      set_index_rows(name_gram_keys(kind, {.lasting = {name}}, {}), exists, *ctx.rows, out.rows));
  }
  return unit{};
}

result<std::vector<row_change>> missing_signal_index(const std::string& name,
                                                     const row_reader& reader) {
  std::vector<row_change> missing;
  for (const auto& [kind, key] : searched_signal_rows(name)) {
    const auto row = TUTTI_TRY(reader.get(key));
    if (row)
      TUTTI_TRY(
        set_index_rows(name_gram_keys(kind, {.lasting = {name}}, {}), true, reader, missing));
  }
  const auto source = TUTTI_TRY(read_source_state(reader, name));
  if (source)
    TUTTI_TRY(set_index_rows(source_index_keys(*source), true, reader, missing));
  return missing;
}

} // namespace tutti::engine
