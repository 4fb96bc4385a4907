#pragma once

#include "runtime/dsl/short_forms.hpp"

/// The offsets and ranges of `start_on` in `wait_for`.
namespace tutti::dsl {

struct awaited_range {
  std::string key{};
  std::int64_t from = 0;
  std::int64_t to = 0;
};

/// Nothing if the param is not a window. An invalid window is reported.
std::optional<awaited_range> read_awaited_range(const entry& param, const path& where,
                                                const form_context& ctx);

} // namespace tutti::dsl
