#include "runtime/params/limits.hpp"

#include "runtime/model/validate.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/iterations.hpp"
#include "runtime/params/json_size.hpp"
#include "runtime/params/kinds.hpp"

#include <algorithm>
#include <string>

namespace tutti::params {

namespace {

/// RUN_TS counts milliseconds. A time of our era in another unit would run for 1970, or for a year
/// beyond 5000.
std::string_view mistaken_time_unit(const model::param& run_ts) {
  const auto* time = run_ts.literal ? run_ts.literal->as<std::int64_t>() : nullptr;
  if (time && *time >= 100'000'000 && *time < 10'000'000'000)
    return "seconds";
  return time && *time >= 100'000'000'000'000 ? "microseconds or nanoseconds" : "";
}

/// The characters of the value if it is a long list, or of the long lists in a map.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a value is limited
std::size_t long_list_chars(const model::value& x) {
  std::size_t size = array_length(x) >= long_list_items_min ? json_size(x) : 0;
  if (const auto* entries = x.as<model::value_map>())
    for (const auto& entry : *entries)
      size += long_list_chars(entry.second);
  return size;
}

} // namespace

bool is_reserved_name(std::string_view name) {
  return model::is_reserved_param(name);
}

status check_run_params(const model::param_map& x, std::size_t max) {
  std::vector<std::string> details;
  if (x.size() > max)
    details.push_back("run params: found " + std::to_string(x.size()) + ", expected at most "
                      + std::to_string(max));
  for (const auto& [name, item] : x) {
    if (is_reserved_name(name))
      details.push_back("run param [" + name + "]: the name is reserved");
    if (const auto wrong = name == "RUN_TS" ? mistaken_time_unit(item) : ""; !wrong.empty())
      details.push_back("run param [RUN_TS]: the value looks like " + std::string{wrong}
                        + "; expected milliseconds since 1970, such as 1767245400000");
    if (item.source)
      details.push_back("run param [" + name + "]: found the source ["
                        + std::string{model::to_string(*item.source)} + "], expected none");
  }
  if (details.empty())
    return unit{};
  auto message = details.front();
  return error{ec::bad_request, std::move(message), std::move(details)};
}

status check_size(const model::param_map& x, std::string_view owner, std::string_view id,
                  std::size_t max) {
  auto size = json_size(x);
  if (size <= max)
    return unit{};
  return kind::refuse(kind::illegal_argument,
                      "The params of " + std::string{owner} + " [" + std::string{id} + "] have "
                        + std::to_string(size) + " characters of JSON, expected at most "
                        + std::to_string(max) + " (option params-max-chars)");
}

status check_step_size(const model::param_map& x, std::string_view owner, std::string_view id,
                       std::size_t max) {
  // The params of a step must fit into one entry of the log.
  constexpr std::size_t lists_chars_max = 5 * size_max;
  if (json_size(x) <= max)
    return unit{};
  const auto is_loop = x.contains("loop_params");
  std::size_t lists = 0;
  for (const auto& [name, item] : x)
    if (const auto& content = item.evaluated_result ? item.evaluated_result : item.literal;
        content && (!is_loop || name == "loop_params"))
      lists += long_list_chars(*content);
  return check_size(x, owner, id, max + std::min({lists, 5 * max, lists_chars_max}));
}

} // namespace tutti::params
