#pragma once

#include "runtime/dsl/short_forms.hpp"

/// The keys `if` and `wait_timeout` of a job.
namespace tutti::dsl {

bool is_condition(const node& value);

/// A single identifier such as `eth0`: not a boolean, and not an output such as `check__ok`.
bool is_bare_name(const node& value);

/// References such as `${rows@extract}` become the variables that they stand for.
boost::json::value read_condition(const node& value, const path& where, const form_context& ctx);

bool is_wait_timeout(const node& value);
boost::json::value read_wait_timeout(const node& value, const path& where, const form_context& ctx);

/// Whether the job has a key whose wait `wait_timeout` can limit.
bool waits_before_start(const node& job);

/// Whether a condition of one statement has `=` in place of `==`. Its result is the assigned value.
bool is_assignment(std::string_view condition);

inline constexpr std::string_view assignment_message
  = "= assigns a value, so this condition does not compare; write ==";

} // namespace tutti::dsl
