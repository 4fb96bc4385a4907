#pragma once

#include "runtime/engine/rules/params/param_rules.hpp"

#include <string>
#include <string_view>

/// Values that are inserted into the URL or the body of an HTTP request stay data.
namespace tutti::engine {

/// Encodes all but letters, digits, `-._~` and the characters in `kept`.
std::string percent_encoded(std::string_view text, std::string_view kept = {});

/// Builds the request of an HTTP step again, with escaped values. Other steps stay as they are.
/// Fails for a value that no escape can keep in its place, such as the path segment `..`.
result<model::param_map> escape_request(model::param_map evaluated, const step_scope& in);

} // namespace tutti::engine
