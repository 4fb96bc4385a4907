#include "tools/ctl/dev/dev_project.hpp"

#include "runtime/engine/messages/deployment_reasons.hpp"
#include "runtime/model/environments/names.hpp"
#include "tools/ctl/project/enclosing_project.hpp"
#include "tools/ctl/project/manifest.hpp"
#include "tools/ctl/project/push_project.hpp"

// One push of `tutti dev` in a project. A deployment is all or nothing, so the files that have
// errors are left out of it. Such a deployment does not prune, and their objects stay as they are.
namespace tutti::ctl {

namespace {

/// The server reports errors in stages, so leaving out a file can reveal an error in another one.
constexpr int deployment_attempts_max = 5;

/// Without the project file or a test connection, the other files would run with wrong settings.
bool is_needed_by_all_files(const std::filesystem::path& file) {
  const auto project = project_around("./file");
  if (file == "." || file == dsl::project_file_name || !project || !*project)
    return true;
  return is_test_connection_file((*project)->settings, file);
}

void leave_out_files(const invocation& call, const file_errors& errors, local_project& project,
                     push_state& state) {
  for (const auto& [file, found] : errors) {
    state.fail(call, file, found);
    if (is_needed_by_all_files(dev_file_name(file)))
      state.blocking_file = dev_file_name(file);
  }
  std::erase_if(project.files,
                [&](const auto& file) { return state.errors.contains(dev_file_name(file.name)); });
}

void finish_dev_deployment(const invocation& call, const deployment_target& target,
                           json_value response, push_state& state) {
  // What is kept belongs to a file with an error, so the advice to prune it would be wrong.
  if (member(response, "counts").is_object())
    response.at("counts").as_object().erase("kept");
  // That nothing has changed is a notice, which need not follow each save.
  auto* const output = call.out().rdbuf(
    text_of(response, "status") == "UNCHANGED" ? call.err().rdbuf() : call.out().rdbuf());
  const auto code = finish_deployment(call, target, std::move(response));
  call.out().rdbuf(output);
  if (code != exit_code::ok)
    state.fail_all(call, "the deployment has failed; see: tutti deployment list " + target.project);
}

status deploy_valid_files(const invocation& call, local_project& project, push_state& state) {
  const auto target = TUTTI_TRY(deployment_target_of(project.name, call.environment));
  for (auto attempt = 1; state.errors.empty() || !project.files.empty(); ++attempt) {
    const auto* prunes = state.errors.empty() ? "&prune=true" : "";
    auto response = send_project(call, target, project, deployment_options(call.given) + prunes);
    if (response) {
      finish_dev_deployment(call, target, *std::move(response), state);
      break;
    }
    if (response.error().reason != error_reason::invalid_deployment)
      return response.error();
    const auto file_count = project.files.size();
    leave_out_files(call, errors_by_file(project, response.error()), project, state);
    if (!state.blocking_file.empty())
      break;
    if (project.files.size() == file_count || attempt == deployment_attempts_max)
      return bad_request("nothing was deployed");
  }
  return unit{};
}

} // namespace

bool has_test_settings(const dsl::project_file& settings) {
  return !settings.environment_connections.empty() || !settings.environments.empty();
}

bool is_test_connection_file(const dsl::project_file& settings, const std::filesystem::path& file) {
  const auto& directory = settings.environment_connections;
  return !directory.empty()
         && !file.lexically_relative(dev_file_name(directory)).native().starts_with("..");
}

result<std::string> open_dev_environment(const invocation& call,
                                         const std::filesystem::path& root) {
  const auto project = project_around(root / "file");
  if (!project || !*project)
    return std::string{};
  const auto& settings = (*project)->settings;
  if (call.environment.empty() ? !has_test_settings(settings)
                               : model::is_production_alias(call.environment))
    return std::string{};
  auto name = call.environment.empty() ? "~" : call.environment;
  if (name.find('@') == std::string::npos)
    name.insert(0, settings.name + "@");
  auto link = call.link();
  link.set_environment({});
  const auto path = "/api/v3/environments/" + client::percent_encode(name);
  const auto opened = TUTTI_TRY(link.send_again("PUT", path, "{}", "application/json"));
  name = text_of(opened, "name");
  // This server has no deployment to production, from which it would get the classes.
  const model::declared_environments declared{.classes = settings.environments};
  if (const auto triggers = declared.class_of(name).triggers;
      triggers && member(opened, "triggers") != *triggers)
    TUTTI_TRY(link.send_again("PUT", path, compact(boost::json::object{{"triggers", *triggers}}),
                              "application/json"));
  return name;
}

push_state deploy_dev_project(const invocation& call, const dev_directory& directory) {
  push_state state{.environment = call.environment};
  auto project = load_project(call, ".");
  if (!project) {
    state.fail_all(call, project.error().message);
    return state;
  }
  for (const auto& file : project->files)
    if (const auto id = file.kind() ? "" : text_of(workflow_of(file), "id"); !id.empty())
      state.workflows.emplace(id, dev_file_name(file.name));
  for (const auto& file : strings_of(read_dev_file(directory.failures_file()), "files"))
    project->errors[file];
  leave_out_files(call, project->errors, *project, state);
  if (const auto ok = state.blocking_file.empty() ? deploy_valid_files(call, *project, state)
                                                  : unit{};
      !ok)
    state.fail_all(call, ok.error().message);
  return state;
}

} // namespace tutti::ctl
