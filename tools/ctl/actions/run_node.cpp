#include "tools/ctl/actions/run_node.hpp"

#include "runtime/model/environments/names.hpp"
#include "tools/ctl/dev/in_place.hpp"
#include "tools/ctl/project/personal_environment.hpp"
#include "tools/ctl/python_export.hpp"

namespace tutti::ctl {

namespace {

bool selects_environment(const invocation& call) {
  return !call.environment.empty() && !model::is_production_alias(call.environment);
}

std::string named_file(const invocation& call) {
  const auto& argument = call.given.words.front();
  return python_file_of(argument).value_or(argument);
}

} // namespace

bool needs_own_node(const invocation& call) {
  return call.has_own_node || call.given.has("data")
         || !(call.server_named || selects_environment(call)
              || (!call.given.has("in-place") && call.link().answers()));
}

status check_own_node(const invocation& call, const run_request& request) {
  if (selects_environment(call))
    return bad_request("an environment needs a server; remove --data, or --env and TUTTI_ENV");
  if (!request.data_folder.empty())
    return unit{};
  if (call.given.has("detach"))
    return error{ec::unavailable,
                 "no server responds at " + call.server + ", and --detach needs one"};
  if (call.given.has("at"))
    return error{ec::unavailable, "no server responds at " + call.server + ", and --at needs one"};
  if (!request.file())
    return error{
      ec::unavailable,
      "'" + request.workflow_id
        + "' is not a file, and no server that could have a workflow with that id responds at "
        + call.server};
  return unit{};
}

result<dev_python> prepare_own_python(const invocation& call) {
  std::error_code unknown;
  const auto file = std::filesystem::absolute(named_file(call), unknown).lexically_normal();
  auto root = std::filesystem::current_path(unknown);
  TUTTI_TRY(choose_in_place(call, file, root));
  if (const auto project = project_around(file); project && *project)
    root = (*project)->directory;
  else if (file.lexically_relative(root).native().starts_with("../"))
    root = file.parent_path();
  auto python = TUTTI_TRY(prepare_dev_python(call, root, file.parent_path()));
  use_dev_python(call.around, python);
  return python;
}

status start_own_node(const invocation& call, const run_request& request, const dev_python& python,
                      embedded_node& node) {
  call.around.interrupts.set([&node] {
    node.stop();
    node.remove_temporary_folder();
  });
  TUTTI_TRY(start_local_server(call,
                               {.python = python,
                                .data_directory = request.data_folder,
                                .keeps_steps = !request.data_folder.empty()},
                               node));
  call.err() << "tutti: started a node for this run: " << node.url() << ", data in "
             << node.data_folder() << "\n";
  if (node.temporary())
    store_local_settings(call, named_file(call), node.url());
  return unit{};
}

} // namespace tutti::ctl
