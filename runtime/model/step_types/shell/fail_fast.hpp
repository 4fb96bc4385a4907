#pragma once

#include "runtime/model/param.hpp"

#include <string>
#include <string_view>

namespace tutti::model::step_types {

/// A field of the param with a step's shell code, which a push sets. The code then fails with its
/// first failed command, with unfinished background work, and if a param cannot be a variable.
/// Versions from before release 0.7.0 lack it. Stored in `param::meta`, and part of the API.
inline constexpr std::string_view fail_fast_field = "fail_fast";

inline bool fails_fast(const param* code) {
  const auto* field = code == nullptr ? nullptr : code->meta.find(fail_fast_field);
  return field != nullptr && *field == "true";
}

inline void mark_fail_fast(param& code) {
  code.meta.set(std::string{fail_fast_field}, "true");
}

} // namespace tutti::model::step_types
