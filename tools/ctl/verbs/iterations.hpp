#pragma once

#include "tools/ctl/iteration_address.hpp"
#include "tools/ctl/verb.hpp"

/// The command line for loops and backfills.
namespace tutti::ctl {

verb errors_entry();
verb backfill_entry();

/// Gives `get`, `logs` and `restart` the flags that choose iterations.
void add_iteration_flags(verb& x);

/// Whether the words lead into a loop, or flags choose iterations.
bool names_iterations(const verb& x, const arguments& given);

/// Runs the verb on the iteration, or in its form for many iterations. @pre `names_iterations`
exit_code act_on_iterations(const verb& x, invocation call);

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
