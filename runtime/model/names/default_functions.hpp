#pragma once

#include <array>
#include <string_view>

/// The functions that read an output of another step, and take a default as their last argument.
namespace tutti::model {

inline constexpr std::string_view step_or_default = "getFromStepOrDefault";
inline constexpr std::string_view foreach_or_default = "getFromForeachOrDefault";
inline constexpr std::string_view subworkflow_or_default = "getFromSubworkflowOrDefault";
inline constexpr std::array default_functions{step_or_default, foreach_or_default,
                                              subworkflow_or_default};

/// The function that reads the same output without a default. Other names stay as they are.
constexpr std::string_view without_default(std::string_view function) {
  for (const auto name : default_functions)
    if (name == function)
      return name.substr(0, name.rfind("OrDefault"));
  return function;
}

} // namespace tutti::model
