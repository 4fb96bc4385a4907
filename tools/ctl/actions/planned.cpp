#include "tools/ctl/actions/planned.hpp"

#include "tools/ctl/output/plan_pages.hpp"

#include <utility>

namespace tutti::ctl {

std::vector<flag> with_plan_flags(std::vector<flag> flags) {
  flags.insert(flags.end(),
               {{"dry-run", 0, "", "show the plan and change nothing"},
                {"plan", 0, "ID", "fail unless the plan of that dry run still holds"},
                {"expected-run", 0, "N", "fail unless N is the latest attempt of the run"},
                {"expected-attempt", 0, "N", "fail unless N is the latest attempt of STEP"},
                {"expected-version", 0, "N", "fail unless the action uses version N"}});
  return flags;
}

plan_options plan_options_of(const arguments& given) {
  constexpr std::pair<std::string_view, std::string_view> parameters[]
    = {{"plan", "plan_id"},
       {"expected-run", "expected_run_id"},
       {"expected-attempt", "expected_attempt_id"},
       {"expected-version", "expected_version"}};
  plan_options options;
  if (given.has("dry-run"))
    options.emplace_back("dry_run", "true");
  for (const auto& [flag_name, parameter] : parameters)
    for (auto& value : given.all(flag_name))
      options.emplace_back(parameter, std::move(value));
  return options;
}

result<json_value> send_action(const invocation& call, std::string_view method,
                               const std::string& target, const std::string& body) {
  return call.link().send(method, with_plan_options(target, plan_options_of(call.given)), body,
                          body.empty() ? "" : "application/json");
}

exit_code print_action_plan(const invocation& call, const json_value& plan) {
  print(call, plan, action_plan_page(plan, call.how) + how_to_apply({plan}));
  return exit_code::ok;
}

} // namespace tutti::ctl
