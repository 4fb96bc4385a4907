#pragma once

#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/invocation.hpp"

#include <string>
#include <vector>

namespace tutti::ctl {

struct run_log_query {
  std::vector<std::string> steps{}; ///< empty for all
  std::string filters{};            ///< further parameters of the API's route, each after a `&`
  std::int64_t line_max = 10'000;
};

/// The last lines of a run and its iterations, merged by time, in the form of the API's response.
result<json_value> read_run_log(const server_link& link, const run_name& run,
                                const run_log_query& query);

/// Prints the logs of all steps of a run and its iterations, merged by time, as the flags of
/// `tutti logs` say.
status print_run_log(const invocation& call, const server_link& link, const run_name& run);

} // namespace tutti::ctl
