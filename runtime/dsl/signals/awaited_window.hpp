#pragma once

#include "runtime/dsl/short_forms.hpp"

#include <boost/json/array.hpp>

/// The offsets and ranges of `start_on` in `wait_for`, where each day becomes a plain dependency.
namespace tutti::dsl {

/// The conditions for each day, the earliest first. Nothing if the param is not a window.
std::optional<boost::json::array> read_awaited_window(const entry& param, const path& where,
                                                      const form_context& ctx);

} // namespace tutti::dsl
