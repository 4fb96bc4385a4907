#pragma once

#include "tools/ctl/output/json_view.hpp"

#include <string>

/// The parts of the server's summary of a run or a step, as text. Each function takes the response
/// that has the part, and returns an empty string if it is absent.
namespace tutti::ctl {

/// `2026-01-31 14:00 UTC`
std::string logical_time_text(const json_value& owner);

/// `describe [2012-08]: ZeroDivisionError: ...`
std::string cause_text(const json_value& owner);

/// `worked 3.0s, waited 12.1s (process 12.0s, queue 100ms)`
std::string timing_text(const json_value& owner);

/// `reuse=True would pay: 62% of the steps' CPU time ...`
std::string overhead_text(const json_value& owner);

/// ` --version latest` or ` --version active`, for a suggested restart, if the workflow has a newer
/// version.
std::string newer_version_option(const json_value& owner);

/// `year=2012, region="eu"`
std::string inputs_text(const json_value& owner);

} // namespace tutti::ctl
