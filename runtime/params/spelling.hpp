#pragma once

#include "runtime/model/param.hpp"

#include <string>
#include <string_view>

/// A number that remembers how it was written. `3.10` is the number 3.1 in an expression, and stays
/// `3.10` in a string or an environment variable.
namespace tutti::params {

/// Stored in `param::meta`, and part of the API.
inline constexpr std::string_view spelling_field = "spelling";

/// Whether `text` is a way to write this number, or this list of numbers.
bool is_spelling_of(std::string_view text, const model::value& numbers);

/// Empty unless the param has a spelling that fits its present value.
std::string spelling_of(const model::param& param);

/// Does nothing if `text` is empty.
void set_spelling(model::param& param, std::string_view text);

/// The result of a param as a script gets it. @pre the param is evaluated
std::string spelled_text(const model::param& param);

} // namespace tutti::params
