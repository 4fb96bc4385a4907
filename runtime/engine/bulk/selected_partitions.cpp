#include "runtime/engine/bulk/selected_partitions.hpp"

#include "runtime/engine/bulk/scheduled_partitions.hpp"
#include "runtime/engine/views/partitions/key_states.hpp"
#include "runtime/engine/views/partitions/partitions.hpp"
#include "runtime/engine/views/partitions/signal_links.hpp"
#include "runtime/engine/views/survey/record_dates.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine {

namespace {

constexpr std::size_t selected_cells_visited_max = 200'000;

std::string partition_label(const ordered_map<std::string>& params) {
  std::string label;
  for (const auto& [name, value] : params)
    label += fmt::format("{}{}={}", label.empty() ? "" : ", ", name, value);
  return label;
}

/// A range has both occurrences of an hour that repeats, but a bound with an offset names one.
bool is_other_hour(const partition_selection& selection, const std::string& value) {
  constexpr std::size_t hour_length = 13;
  const auto is_before = [](const std::string& left, const std::string& right) {
    if (left.size() != hour_length + 6 || right.size() != left.size()
        || left.compare(0, hour_length + 1, right, 0, hour_length + 1) != 0)
      return false;
    return left[hour_length] == '+' ? left > right : left < right;
  };
  return views::survey::days_of_value(value)
         && (is_before(value, selection.from) || is_before(selection.to, value));
}

class partition_selector {
public:
  partition_selector(const planning_context& context, const bulk_request& request,
                     const bulk_permissions& permissions)
    : context_(context),
      states_(request.scope),
      permissions_(permissions),
      read_(*context.rows),
      signal_(request.spec.focus.substr(request.spec.focus.find(':') + 1)),
      scheme_(views::survey::event_finder{read_}.scheme(signal_)),
      producers_(views::survey::link_walker{read_}.workflows(signal_, true)) {}

  status add(const partition_selection& selection) {
    if (auto ok = check_params(selection); !ok)
      return ok;
    views::survey::partition_query query{.signal = signal_,
                                         .range = {.from = selection.from, .to = selection.to},
                                         .first = 1000,
                                         .now = context_.around.now};
    do {
      if (auto ok = permissions_.on_more_time ? permissions_.on_more_time() : unit{}; !ok)
        return ok;
      auto next = visit_partitions(read_.from, query,
                                   [&](const auto& cell) { visit(selection, cell); });
      if (!next)
        return next.error();
      if (visited_count_ > selected_cells_visited_max)
        return bad_request(
          fmt::format("the ranges in [partitions] span more than {} partitions; select fewer",
                      selected_cells_visited_max));
      query.cursor = std::move(*next);
    } while (!query.cursor.empty() && !read_.failed());
    return read_.finish(unit{});
  }

  selected_partitions take() { return std::move(selected_); }

private:
  status check_params(const partition_selection& selection) const {
    for (const auto& [name, values] : selection.params) {
      const auto list = std::ranges::find(scheme_.dimensions, name,
                                          &model::partition_dimension::param);
      for (const auto& value : values)
        if (list == scheme_.dimensions.end() || std::ranges::count(list->values, value) == 0)
          return bad_request(
            fmt::format("signal [{}] declares no partition {:.200}={:.200}", signal_, name, value));
    }
    return unit{};
  }

  bool is_selected(const partition_selection& selection,
                   const views::survey::partition_cell& cell) const {
    using enum views::survey::cell_state;
    const auto has_value = [&](const auto& param) {
      const auto* value = cell.params.find(param.first);
      return value && std::ranges::binary_search(param.second, *value);
    };
    return ((cell.state == missing && states_.missing) || (cell.state == failed && states_.failed)
            || (cell.state == stale && states_.stale))
           && std::ranges::all_of(selection.params, has_value)
           && !is_other_hour(selection, cell.params.begin()->second);
  }

  void visit(const partition_selection& selection, const views::survey::partition_cell& cell) {
    using views::survey::days_of_value;
    // Dates sort before other strings, so a mistyped date would select all of them.
    if (days_of_value(cell.params.begin()->second)
        && !(days_of_value(selection.from) && days_of_value(selection.to)))
      read_.take(status{
        bad_request(fmt::format("the partitions of signal [{}] are dates, but [{}] to [{}] are not",
                                signal_, selection.from, selection.to))});
    ++visited_count_;
    if (read_.failed() || !is_selected(selection, cell))
      return;
    auto& keys = selected_[partition_label(cell.params)];
    if (cell.producer)
      return keys.push_back(key_of(cell.producer->workflow_id, cell.producer->record));
    for (const auto& id : producers_) {
      auto& schedule
        = schedules_.try_emplace(id, read_, context_.around, id, signal_, scheme_).first->second;
      for (const auto& key : read_.take(schedule.keys_of(cell.params, permissions_.on_more_time))
                               .value_or(std::vector<work_key>{}))
        keys.push_back(key_of(id, {.key = key}));
    }
  }

  producing_key key_of(const std::string& workflow_id, const key_record& record) {
    const auto [zone, is_new] = zones_.try_emplace(workflow_id);
    if (is_new)
      zone->second = calendar_zone_of(read_, workflow_id);
    return {.workflow_id = workflow_id,
            .id = record.key.id(),
            .bound = views::survey::rerun_partition_of(record, zone->second)};
  }

  const planning_context& context_;
  const rerun_scope& states_;
  const bulk_permissions& permissions_;
  views::survey::reader read_;
  std::string signal_;
  model::partition_scheme scheme_;
  std::vector<std::string> producers_;
  std::map<std::string, scheduled_partitions> schedules_;
  std::map<std::string, cron::zone> zones_;
  std::size_t visited_count_ = 0;
  selected_partitions selected_;
};

} // namespace

result<selected_partitions> select_partitions(const planning_context& context,
                                              const bulk_request& request,
                                              const bulk_permissions& permissions) {
  partition_selector selector{context, request, permissions};
  for (const auto& selection : request.partitions)
    if (auto ok = selector.add(selection); !ok)
      return ok.error();
  return selector.take();
}

} // namespace tutti::engine
