#pragma once

#include "runtime/model/param.hpp"

/// A string that is one whole reference, and stands for the value itself instead of its text.
namespace tutti::params {

/// Stored in `param::meta` of definitions, and part of the API.
inline constexpr std::string_view keep_type_field = "keep_type";

/// The name that `text` refers to, if it is one reference and nothing else.
std::optional<std::string> sole_reference(std::string_view text);

/// The name that `definition` refers to, if it is such a string and has `keep_type`.
std::optional<std::string> typed_reference(const model::param& definition);

} // namespace tutti::params
