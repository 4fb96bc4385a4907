#include "runtime/engine/definition/date_uses.hpp"

#include "runtime/model/json.hpp"
#include "runtime/params/interval_dates.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace tutti::engine {

namespace {

/// Without the hours, which do not select a day.
constexpr std::array<std::string_view, 6> dates_of_run_ts{"RUN_TS",           "RUN_DATE",
                                                          "RUN_DATE_MINUS_1", "RUN_DATE_MINUS_7",
                                                          "LOCAL_RUN_DATE",   "TARGET_RUN_DATE"};

bool follows_target_date(std::string_view name) {
  return (name.starts_with("TARGET_") && params::is_interval_date(name))
         || name.starts_with("DERIVED_RUN_");
}

} // namespace

date_uses::date_uses(const model::workflow& definition) {
  const auto text = model::json_text(definition);
  const auto is_in_name = [](char c) {
    return (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  };
  for (auto end = text.begin(); end != text.end();) {
    const auto begin = std::find_if(end, text.end(), is_in_name);
    end = std::find_if_not(begin, text.end(), is_in_name);
    std::string_view name{begin, end};
    if (constexpr std::string_view suffix = "_ISO"; name.ends_with(suffix))
      name.remove_suffix(suffix.size());
    if (std::ranges::count(dates_of_run_ts, name) > 0 || follows_target_date(name)
        || params::is_interval_date(name))
      names_.emplace(name);
  }
}

bool date_uses::has_interval() const {
  return std::ranges::any_of(names_,
                             [](const auto& name) { return name.starts_with("DATA_INTERVAL_"); });
}

bool date_uses::follow(const model::param_map& params) const {
  return std::ranges::all_of(names_, [&](const std::string& name) {
    return params.contains(name)
           || (follows_target_date(name) && params.contains("TARGET_RUN_DATE"));
  });
}

} // namespace tutti::engine
