#pragma once

#include "tools/ctl/api/iteration_address.hpp"

/// The steps and loops of a run that have failed.
namespace tutti::ctl {

/// Of an element of `…/progress`.
bool is_loop_step(const json_value& progress);

/// `store=318,sku=1042`, safe for a terminal.
std::string loop_params_text(const json_value& values);

/// A step that has failed, or a loop in which something has.
struct failed_step {
  step_place place;
  json_value progress; ///< its element of `…/progress`
  json_value failures; ///< `…/failures` of a loop with failed iterations; else null
};

/// Of the latest run of an instance; only that step if `in` names one.
result<std::vector<failed_step>> find_failed_steps(const server_link& link, const step_place& in);

} // namespace tutti::ctl
