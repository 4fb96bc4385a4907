#include "runtime/views/attention/other_problems.hpp"

#include "runtime/base/shell_word.hpp"
#include "runtime/engine/entities/signal/declarations.hpp"
#include "runtime/engine/state/pause.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/views/partitions/declared_signals.hpp"
#include "runtime/views/sinks.hpp"
#include "runtime/views/sources/source_finder.hpp"
#include "runtime/views/sources/sources.hpp"

namespace tutti::engine::views::survey {

namespace {

bool is_watched_signal(const std::string& signal, const workflow_filter& filter) {
  return signal.find(filter.part) != std::string::npos
         && model::environment_of(signal) == filter.environment;
}

} // namespace

void add_cluster_pause(attention_list& list) {
  // Shard 0 is resumed last, so its row says whether any shard is still paused.
  const auto row = list.read.take(list.read.from.rows(0).get(pause_key));
  if (row && row->has_value())
    list.add_other({}, {{"kind", "cluster_paused"},
                        {"workflow_id", ""},
                        {"message", "the cluster is paused after a restore, so no work runs"},
                        {"command", "tutti cluster resume"}});
}

void add_platform_problems(attention_list& list, const json::array& problems) {
  if (list.request.filter != workflow_filter{})
    return;
  for (const auto& problem : problems)
    if (!list.read.from.visible || problem.at("kind") == "token")
      list.add_other({}, problem.as_object());
}

void add_sink_problems(attention_list& list) {
  if (list.read.from.visible || list.request.filter != workflow_filter{} || !list.covers({}))
    return;
  const auto sinks = all_sinks(list.read.from, list.request.now);
  if (!sinks)
    return list.mark_incomplete();
  for (const auto& sink : *sinks)
    if (const auto problem = problem_of(sink, list.request.now))
      list.add_other({}, {{"kind", "sink"},
                          {"workflow_id", ""},
                          {"sink", sink.definition.name},
                          {"since", problem->since},
                          {"message", problem->message},
                          {"command", "tutti sink list"}});
}

void add_source_problems(attention_list& list) {
  const auto& filter = list.request.filter;
  if (!filter.workflow.empty() || !filter.tag.empty())
    return;
  source_finder finder{list.read.from};
  const auto signals = filter.owner.empty() ? finder.problem_candidates(list.request.now)
                                            : finder.find(source_facet::owner, {filter.owner});
  if (!signals)
    return list.mark_incomplete();
  for (const auto& signal : *signals) {
    if (!list.covers(signal) || !is_watched_signal(signal, filter))
      continue;
    const auto source = find_source(list.read.from, signal);
    if (!source)
      list.mark_incomplete();
    else if (const auto problem = *source ? problem_of(**source, list.request.now) : std::nullopt)
      list.add_other(signal, {{"kind", "source"},
                              {"workflow_id", ""},
                              {"source", signal},
                              {"owner", (*source)->definition.owner},
                              {"since", problem->since},
                              {"message", problem->message},
                              {"command", "tutti source show " + shell_word(signal)}});
  }
}

void add_late_signals(attention_list& list) {
  constexpr std::size_t declarations_max = 1000;
  const auto& filter = list.request.filter;
  if (!filter.workflow.empty() || !filter.tag.empty() || !filter.owner.empty())
    return;
  auto& read = list.read;
  auto prefix = rows::signal_declaration({});
  prefix.pop_back();
  auto scan = list.open_scan();
  scan.add_names(prefix, read.from.reached_signals(), list.start());
  std::size_t checked = 0;
  list.each_row(scan, visits_max, [&](const merged_scan::item& row) {
    const auto signal = row.id();
    if (checked > declarations_max || !is_watched_signal(signal, filter)
        || !read.from.shows_signal(signal))
      return false;
    const auto declaration = read.take(model::decode<model::signal_declaration>(row.value));
    if (!declaration || declaration->freshness_ms == 0)
      return true;
    if (++checked > declarations_max)
      list.stop_at(signal);
    else if (const auto late = lateness_of(read, *declaration, list.request.now))
      list.add_other(signal, {{"kind", "late_signal"},
                              {"workflow_id", ""},
                              {"subject", signal},
                              {"since", late->since},
                              {"message", late->message},
                              {"command", "tutti signal partitions " + shell_operand(signal)}});
    return true;
  });
}

} // namespace tutti::engine::views::survey
