#include "tools/ctl/api/plans.hpp"

namespace tutti::ctl {

std::string with_plan_options(std::string target, const plan_options& options) {
  for (const auto& [name, value] : options)
    target.append(target.find('?') == std::string::npos ? "?" : "&")
      .append(name)
      .append("=")
      .append(client::percent_encode(value));
  return target;
}

bool is_plan(const json_value& response) {
  return member(response, "plan_id").is_string();
}

} // namespace tutti::ctl
