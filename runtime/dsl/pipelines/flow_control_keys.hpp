#pragma once

#include "runtime/dsl/short_forms.hpp"

/// The key `limits` of a job, and the keys `run_limit` and `quiet_period` of a workflow.
namespace tutti::dsl {

bool is_limits_setting(const node& value);
boost::json::value read_limits_setting(const node& value, const path& where,
                                       const form_context& ctx);

bool is_run_limit(const node& value);
boost::json::value read_run_limit(const node& value, const path& where, const form_context& ctx);

/// The param that `customer`, `$customer` or `${customer}` names.
std::string limit_key_param(const std::string& key);

bool is_quiet_period(const node& value);
boost::json::value read_quiet_period(const node& value, const path& where, const form_context& ctx);

/// A tag with a reference is an error in the strict format, and otherwise gets a hint.
void report_tag_references(const node& tags, const path& where, bool is_strict, report& out);

} // namespace tutti::dsl
