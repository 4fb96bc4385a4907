#pragma once

#include "runtime/model/artifact.hpp"
#include "runtime/model/job_template.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/signal.hpp"

#include <boost/json.hpp>

#include <type_traits>
#include <variant>

namespace tutti::shell {

/// Of a longer list or map, the first ones are shown and the others counted.
inline constexpr std::size_t state_items_max = 200;

template <class T, class... Ts>
inline constexpr bool is_one_of = (std::is_same_v<T, Ts> || ...);

template <class T>
inline constexpr bool has_api_form
  = is_one_of<T, model::param, model::param_map, model::value, model::timeline_event,
              model::artifact_map, model::properties_snapshot, model::job_template,
              model::time_trigger, model::signal_trigger, model::signal_dependencies,
              model::signal_outputs, model::restart_config, model::tag, model::user>;

/// Any stored value as JSON, by its `fields()`. For people: it is no stable format.
template <class T>
boost::json::value state_json(const T& x);

template <class Range>
boost::json::value items_json(const Range& items) {
  boost::json::array out;
  for (const auto& item : items) {
    if (out.size() == state_items_max) {
      out.emplace_back("and " + std::to_string(items.size() - out.size()) + " more");
      break;
    }
    out.push_back(state_json(item));
  }
  return out;
}

template <class T>
boost::json::value members_json(const T& x) {
  boost::json::object out;
  model::for_each_field<T>([&](const auto& field) {
    if (auto value = state_json(x.*field.member); !value.is_null())
      out[field.name] = std::move(value);
  });
  return out;
}

template <class T>
boost::json::value state_json(const T& x) {
  if constexpr (has_api_form<T>)
    return model::to_json(x);
  else if constexpr (std::is_arithmetic_v<T>)
    return x;
  else if constexpr (std::is_base_of_v<std::string, T>)
    return boost::json::string_view{x.data(), x.size()};
  else if constexpr (model::described<T>)
    return members_json(x);
  else if constexpr (std::is_enum_v<T> && requires { to_string(x); })
    return boost::json::string_view{to_string(x)};
  else if constexpr (std::is_enum_v<T>)
    return static_cast<std::int64_t>(x);
  else if constexpr (requires { *x; })
    return x ? state_json(*x) : boost::json::value{};
  else if constexpr (requires { x.second; })
    return boost::json::array{state_json(x.first), state_json(x.second)};
  else if constexpr (requires { x.intervals(); })
    return items_json(x.intervals());
  else if constexpr (requires { x.valueless_by_exception(); })
    return std::visit([](const auto& item) { return state_json(item); }, x);
  else if constexpr (std::is_same_v<T, model::int_seq>)
    return boost::json::object{{"count", x.size()}};
  else if constexpr (std::is_same_v<T, std::monostate>)
    return nullptr;
  else
    return items_json(x);
}

} // namespace tutti::shell
