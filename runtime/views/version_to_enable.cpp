#include "runtime/views/version_to_enable.hpp"

#include "runtime/views/views.hpp"

#include <charconv>

// Only the timeline records the deactivation. Maestro's API fixes the wording of its entries.
namespace tutti::engine::views {

result<std::optional<std::int64_t>> version_to_enable(const shard_reader& from,
                                                      const workflow_state& state) {
  constexpr std::string_view deactivation = "], whose last active version is [";
  const auto timeline = TUTTI_TRY(workflow_timeline(from, state.workflow_id));
  for (const auto& event : timeline.at("timeline_events").as_array()) {
    const std::string_view log = event.at("log").as_string();
    if (state.deployed && log.starts_with("Created a new workflow version ["))
      return std::optional{state.latest_version};
    const auto at = log.rfind(deactivation);
    if (!log.starts_with("Caller [") || at == std::string_view::npos)
      continue;
    const auto rest = log.substr(at + deactivation.size());
    std::int64_t version = 0;
    if (std::from_chars(rest.data(), rest.data() + rest.size(), version).ec == std::errc{})
      return std::optional{version};
  }
  return state.note_count > notes_kept ? std::nullopt : std::optional{state.latest_version};
}

} // namespace tutti::engine::views
