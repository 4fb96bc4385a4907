#include "tools/ctl/actions/approval.hpp"

#include "tools/ctl/actions/step_action.hpp"
#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/output/text.hpp"

namespace tutti::ctl {

exit_code answer_approval_step(const invocation& call, std::string_view action) {
  const auto named = read_step(call);
  if (!named)
    return report_usage(call, named.error().message);
  boost::json::object values;
  for (const auto& pair : call.given.all("param")) {
    const auto equals = pair.find('=');
    if (equals == 0 || equals == std::string::npos)
      return report_usage(call, "-p " + one_line(pair) + ": expected NAME=VALUE");
    if (!values.emplace(pair.substr(0, equals), pair.substr(equals + 1)).second)
      return report_usage(call, "-p " + one_line(pair.substr(0, equals)) + " is given twice");
  }
  const auto step = with_instance(call.link(), *named);
  if (!step)
    return report(call, step.error(), "tutti approvals");
  const boost::json::object body{{"values", std::move(values)},
                                 {"comment", call.given.text("comment")}};
  const auto response = call.link().send("POST",
                                         step_path(*step) + "/actions/" + std::string{action},
                                         compact(body), "application/json");
  if (!response)
    return report(call, response.error(), "tutti approvals");
  return print_step_action(call, *step, response);
}

} // namespace tutti::ctl
