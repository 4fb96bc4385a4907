#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

/// Paths below a directory, with `/` as the separator, and patterns for them.
namespace tutti {

inline constexpr std::size_t relative_path_max_bytes = 1024;

/// The path without `.` components and extra slashes. Nothing if it is empty, absolute, too long or
/// a URL, or has `..` or a control character.
std::optional<std::string> normalize_relative_path(std::string_view path);

/// Removes the first component and its slash from `path`, and returns the component.
std::string_view take_component(std::string_view& path);

std::string_view last_component(std::string_view path);

/// Whether `path` is `directory` or is below it.
bool is_at_or_below(std::string_view path, std::string_view directory);

/// `*`, `?` and `[a-z]` match within a component. `**` matches any number of components, and at the
/// end of a pattern at least one.
bool matches_path(std::string_view pattern, std::string_view path);

/// Whether the pattern could match a path below `directory`.
bool may_match_below(std::string_view pattern, std::string_view directory);

} // namespace tutti
