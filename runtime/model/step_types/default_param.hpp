#pragma once

#include "runtime/model/param.hpp"

#include <optional>
#include <string>
#include <utility>

namespace tutti::model::step_types {

/// An entry of `descriptor::merged_defaults`.
inline param default_param(param_type type, internal_param_mode internal, param_mode mode,
                           std::optional<value> literal,
                           std::optional<std::string> validator = {}) {
  param out;
  out.type = type;
  out.literal = std::move(literal);
  out.validator = std::move(validator);
  out.mode = mode;
  out.internal_mode = internal;
  return out;
}

} // namespace tutti::model::step_types
