#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

/// The `detail` of an audit entry: `name=value` pairs, separated by blanks outside of quotes.
namespace tutti::http {

std::vector<std::string_view> audit_pairs(std::string_view detail);

/// At most `size_max` bytes. The longest values are shortened first, so that padding in one field
/// does not push out another.
std::string bounded_audit_detail(const std::string& detail, std::size_t size_max);

} // namespace tutti::http
