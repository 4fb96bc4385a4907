#pragma once

#include "runtime/base/error.hpp"
#include "runtime/params/evaluator.hpp"

#include <string_view>

/// The keywords `format` and `pattern`.
namespace tutti::params {

struct string_format {
  std::string_view name;
  std::string_view description;
  bool (*accepts)(std::string_view);
};

/// Null for an unknown format.
const string_format* find_string_format(std::string_view name);

/// Whether a part of `text` matches, within the time and memory of an expression.
result<bool> contains_pattern(std::string_view text, std::string_view pattern,
                              const expression_evaluator& language);

} // namespace tutti::params
