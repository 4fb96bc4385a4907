#include "actors/api/workflows/template_body.hpp"

#include "actors/api/api_parts.hpp"
#include "runtime/model/push_defaults.hpp"
#include "runtime/model/step_types/job_templates.hpp"

#include <fmt/format.h>

namespace tutti::http {

result<model::job_template> template_from_body(model::job_template_create_request body,
                                               const model::limits& limits) {
  if (body.definition && body.definition->version.empty())
    body.definition->version = "default";
  if (auto found = model::violations(body, limits); !found.empty())
    return argument_failure(std::move(found));
  for (const std::string_view name : {"version_author", "create_time"})
    if (body.extras.contains(name))
      return bad_request(fmt::format("[{}] is set by the server and cannot be specified", name));
  if (const auto checked = model::step_types::check_template_settings(*body.definition); !checked)
    return bad_request("definition.params: " + checked.error().message);
  model::job_template made;
  auto& about = made.metadata.emplace();
  about.owner = std::move(body.owner);
  about.status = std::move(body.status);
  about.support = std::move(body.support);
  about.test_workflows = std::move(body.test_workflows);
  about.git_info = std::move(body.git_info);
  about.extras = std::move(body.extras);
  made.definition = std::move(body.definition);
  model::add_push_defaults(*made.definition);
  return made;
}

} // namespace tutti::http
