#pragma once

#include "runtime/dsl/short_forms.hpp"

/// The key `cache` of a job: a duration, or a map with `ttl`.
namespace tutti::dsl {

bool is_cache_setting(const node& value);
boost::json::value read_cache_setting(const node& value, const path& where,
                                      const form_context& ctx);

} // namespace tutti::dsl
