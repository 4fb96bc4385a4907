#include "tools/ctl/project/personal_environment.hpp"

#include "tools/ctl/project/deployment_requests.hpp"
#include "tools/ctl/project/push_project.hpp"

#include <algorithm>
#include <sstream>

namespace tutti::ctl {

exit_code deploy_personal_environment(invocation& call, const enclosing_project& project) {
  const auto opened = call.link().send_again(
    "PUT", "/api/v3/environments/" + client::percent_encode(project.settings.name + "@~"), "{}",
    "application/json");
  if (!opened) {
    auto failure = opened.error();
    failure.message.insert(0, "cannot open your personal environment: ");
    return report(call, failure);
  }
  call.environment = text_of(*opened, "name");
  call.given.flags["env"] = {call.environment};
  call.err() << "tutti: deploying the project to your environment " << one_line(call.environment)
             << "\n";
  const auto given = std::exchange(
    call.given,
    {{}, {{"env", {call.environment}}, {"prune", {"true"}}, {"allow-breaking", {"true"}}}});
  std::stringbuf page;
  auto* const output = call.out().rdbuf(&page);
  const auto code = push_project(call, project.directory.string());
  call.out().rdbuf(output);
  call.given = given;
  if (code != exit_code::ok)
    call.err() << page.str();
  return code;
}

result<bool> is_file_deployed(const invocation& call, const enclosing_project& project) {
  const auto link = call.link();
  const auto target = TUTTI_TRY(deployment_target_of(project.settings.name, call.environment));
  const auto history = TUTTI_TRY(link.get(target.route()));
  const auto& all = elements_of(history, "elements");
  if (all.empty())
    return false;
  const auto latest = TUTTI_TRY(link.get(target.route("/" + text_of(all.front(), "number"))));
  return std::ranges::any_of(elements_of(latest, "objects"), [&](const auto& object) {
    const auto action = text_of(object, "action");
    return text_of(object, "path") == project.path && action != "RETIRE" && action != "SKIP";
  });
}

} // namespace tutti::ctl
