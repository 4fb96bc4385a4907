#pragma once

#include "runtime/dsl/yaml_tree.hpp"

#include <boost/json/fwd.hpp>

#include <cstdint>
#include <optional>

namespace tutti::dsl {

/// Reads the map of a built-in source type, which is the key of `map`.
boost::json::object read_source_settings(const entry& map, const path& where, report& out);

/// Reads a duration with a unit, of at most a year.
std::optional<std::int64_t> read_source_duration(const entry& item, std::int64_t least_ms,
                                                 const path& where, report& out);

/// Reads a scalar that is not empty.
std::optional<std::string> read_source_string(const entry& item, const path& where, report& out);

} // namespace tutti::dsl
