#include "runtime/engine/signal/members.hpp"

#include "runtime/engine/signal/match.hpp"
#include "runtime/model/signals/signal_keys.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tutti::engine {

namespace {

result<cron::period_calendar> calendar_of_param(const model::partition_scheme& scheme,
                                                const std::string& param) {
  const auto* dimension = scheme.time_dimension();
  if (!dimension || dimension->param != param)
    return bad_request(fmt::format("the signal does not declare its param [{0}] as a period; push "
                                   "a signal document with partitions: {{{0}: hourly}} or daily",
                                   param));
  const auto zone = TUTTI_TRY(cron::find_zone(scheme.timezone));
  return cron::period_calendar{*dimension->period, zone, scheme.calendar};
}

} // namespace

std::optional<cron::period_calendar> calendar_of_scheme(const model::partition_scheme& scheme) {
  const auto* dimension = scheme.time_dimension();
  const auto calendar = dimension ? calendar_of_param(scheme, dimension->param) : error{};
  return calendar ? std::optional{*calendar} : std::nullopt;
}

void normalize_hour(const model::partition_scheme& scheme, model::signal_values& params) {
  const auto* dimension = scheme.time_dimension();
  auto* value = dimension && dimension->period == model::period_unit::hour
                  ? params.find(dimension->param)
                  : nullptr;
  if (const auto hours = value ? calendar_of_scheme(scheme) : std::nullopt)
    if (const auto start = hours->parse(model::key_text(*value)))
      value->v = hours->key(*start);
}

std::string rollup_progress::text() const {
  if (is_complete())
    return fmt::format("{} of {}", count, total);
  const auto more = total - count - lacking.size();
  return fmt::format("{} of {}, lacks {}{}", count, total, fmt::join(lacking, ", "),
                     more > 0 ? fmt::format(" and {} more", more) : "");
}

rollup::rollup(const model::partition_scheme& scheme, const std::vector<std::string>& bound,
               std::string window_param, signal_conditions conditions)
  : scheme_(scheme),
    window_param_(std::move(window_param)),
    conditions_(std::move(conditions)) {
  for (const auto& dimension : scheme.dimensions)
    if (!dimension.period && std::ranges::count(bound, dimension.param) == 0)
      lists_.push_back(&dimension);
}

result<rollup_member> rollup::member_of(const model::signal_values& params) const {
  rollup_member member;
  if (!window_param_.empty()) {
    const auto calendar = calendar_of_param(scheme_, window_param_);
    const auto* value = params.find(window_param_);
    if (!calendar || !value)
      return calendar ? bad_request(fmt::format("it lacks the param [{}]", window_param_))
                      : calendar.error();
    const auto start = calendar->parse(model::key_text(*value));
    if (!start)
      return bad_request(fmt::format("its param [{}] {}", window_param_, start.error().message));
    member.push_back(calendar->key(*start));
  }
  for (const auto* dimension : lists_) {
    const auto* value = params.find(dimension->param);
    if (!value)
      return bad_request(fmt::format("it lacks the param [{}]", dimension->param));
    if (std::ranges::count(dimension->values, member.emplace_back(model::key_text(*value))) == 0)
      return bad_request(fmt::format(
        "its param [{}] is none of the values that the signal declares", dimension->param));
  }
  return member;
}

ordered_map<std::string> rollup::params_of(const rollup_member& member) const {
  ordered_map<std::string> params;
  if (!window_param_.empty())
    params.append(window_param_, member.front());
  for (const auto* dimension : lists_)
    params.append(dimension->param, member.at(params.size()));
  return params;
}

/// Without those that a condition excludes.
std::vector<std::string> rollup::values_of(const model::partition_dimension& list) const {
  auto values = list.values;
  if (const auto* condition = conditions_.find(list.param))
    std::erase_if(values, [&](const std::string& value) {
      return std::ranges::none_of(model::spellings_of_key({value}), [&](const auto& spelling) {
        return holds(*condition, spelling, date_match::any_spelling);
      });
    });
  return values;
}

result<std::size_t> rollup::count(const model::day_window& window) const {
  std::size_t total = 1;
  if (!window_param_.empty()) {
    const auto calendar = TUTTI_TRY(calendar_of_param(scheme_, window_param_));
    total = calendar.count_in(window);
  }
  for (const auto* list : lists_)
    total *= conditions_.contains(list->param) ? values_of(*list).size() : list->values.size();
  if (total > model::rollup_members_max)
    return bad_request(fmt::format("its key consists of more than {} partitions; roll up in two "
                                   "workflows, or make a dimension a key",
                                   model::rollup_members_max));
  return total;
}

bool rollup::is_first(const model::day_window& window, const rollup_member& member) const {
  rollup_member first;
  if (const auto calendar = window_param_.empty() ? std::nullopt : calendar_of_scheme(scheme_))
    first.push_back(calendar->key(calendar->start_of_day(window.first)));
  for (const auto* list : lists_)
    if (const auto values = values_of(*list); !values.empty())
      first.push_back(values.front());
  return member == first;
}

result<std::vector<rollup_member>> rollup::members(const model::day_window& window) const {
  const auto total = TUTTI_TRY(count(window));
  std::vector<rollup_member> all(std::min<std::size_t>(total, 1));
  const auto extend = [&](const std::vector<std::string>& values) {
    std::vector<rollup_member> longer;
    for (const auto& member : all)
      for (const auto& value : values)
        longer.emplace_back(member).push_back(value);
    all = std::move(longer);
  };
  if (const auto calendar = window_param_.empty() ? std::nullopt : calendar_of_scheme(scheme_))
    extend(calendar->keys_in(window));
  for (const auto* list : lists_)
    extend(values_of(*list));
  return all;
}

result<rollup_progress>
rollup::progress(const model::day_window& window,
                 const std::function<bool(const rollup_member&)>& has) const {
  constexpr std::size_t lacking_max = 5;
  constexpr std::size_t date_length = 11; // `2026-01-05T`
  auto all = TUTTI_TRY(members(window));
  rollup_progress found{.total = all.size()};
  for (auto& member : all) {
    if (has(member)) {
      ++found.count;
    } else if (found.lacking.size() < lacking_max) {
      if (!window_param_.empty() && window.first == window.last && member[0].size() > date_length)
        member[0].erase(0, date_length);
      found.lacking.push_back(fmt::format("{}", fmt::join(member, "/")));
    }
  }
  return found;
}

} // namespace tutti::engine
