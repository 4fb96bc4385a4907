#include "tools/ctl/actions/param_warnings.hpp"

#include "tools/ctl/run_param.hpp"

namespace tutti::ctl {

void print_param_warnings(const invocation& call, const boost::json::object& params,
                          const std::string& prefix) {
  for (const auto& hint : date_param_hints(params))
    call.err() << one_line(prefix + hint) << "\n";
}

} // namespace tutti::ctl
