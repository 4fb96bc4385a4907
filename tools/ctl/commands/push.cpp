#include "tools/ctl/actions/push.hpp"

#include "runtime/base/list_text.hpp"
#include "runtime/base/shell_word.hpp"
#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/actions/planned_push.hpp"
#include "tools/ctl/actions/push_directory.hpp"
#include "tools/ctl/actions/push_template.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/dev/dev_python.hpp"
#include "tools/ctl/document_kinds.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/plan_pages.hpp"
#include "tools/ctl/project/directory_scan.hpp"
#include "tools/ctl/project/enclosing_project.hpp"
#include "tools/ctl/project/push_project.hpp"
#include "tools/ctl/python_export.hpp"

#include <algorithm>

// `tutti push` decides what its argument is, and passes it on: a directory with a project file is
// deployed as a whole (project/push_project.cpp), another directory is pushed file by file
// (actions/push_directory.cpp), and a file holds workflows (actions/push.cpp) or one other object,
// such as a connection. A subdirectory of a project is rejected, because pushing it would bypass
// the rules of the project file.
namespace tutti::ctl {

namespace {

std::string pushed_id(const json_value& response) {
  const auto id = text_of(member(member(response, "workflow_definition"), "workflow"),
                          "renamed_to");
  return id.empty() ? pushed_version(response).workflow_id : id;
}

std::string pushed_line(const json_value& response) {
  const auto made = pushed_version(response);
  const bool active = member(member(response, "workflow_definition"), "is_active") == true;
  return "pushed " + pushed_id(response) + " version " + made.version
         + (active ? ", active\n" : "\n");
}

exit_code push_document(const invocation& call, const definition_file& file) {
  const auto& kind = *file.kind();
  const std::string key{kind.key};
  if (call.given.has("dry-run") || call.given.has("plan"))
    return report_usage(call, "a " + key + " has no plan; check its file with 'tutti validate'");
  if (key == "template")
    return push_template_file(call, file);
  const auto link = call.link();
  const auto target = with_plan_options(std::string{kind.route}, plan_options_of(call.given));
  const auto response = link.send("POST", target, file.text, file.content_type());
  if (!response && response.error().code == ec::conflict)
    return report(call, response.error(), "tutti " + key + " list");
  if (!response)
    return report_definition_error(call, file, response.error());
  for (const auto& warning : strings_of(*response, "warnings"))
    call.err() << one_line(file.name + ": warning: " + warning) << "\n";
  const auto name = one_line(text_of(*response, kind.name_field));
  print(call, *response,
        key == "signal" ? "pushed signal " + name + "\nNext: tutti signal partitions "
                            + shell_operand(name) + "\n"
                        : "pushed " + key + " " + name + " version " + text_of(*response, "version")
                            + "\nNext: tutti " + key + " test " + shell_word(name) + "\n");
  return exit_code::ok;
}

exit_code print_push_plans(const invocation& call, const definition_set& definitions) {
  const auto [plans, failure] = plan_definitions(call, definitions, false);
  if (failure)
    return report_definition_error(call, definitions.files[plans.size()], *failure);
  std::string page;
  for (const auto& plan : plans)
    page += (page.empty() ? "" : "\n") + push_plan_page(plan, call.how);
  auto last = plans.back();
  if (definitions.files.back().traced && last.is_object())
    last.as_object()["plans"] = boost::json::array(plans.begin(), plans.end());
  print(call, last, page + how_to_apply(plans));
  return exit_code::ok;
}

/// A push of a part of a project does not apply the rules of its project file.
status check_part_of_project(const invocation& call, const std::string& name) {
  const auto project = project_around(name);
  if (!project || !*project)
    return project ? status{unit{}} : project.error();
  const auto& [directory, settings, path] = **project;
  if (is_folder(name))
    return bad_request("'" + name + "' is a part of the project " + settings.name
                       + "; push a single file, or deploy the project with: tutti push"
                       + (call.given.has("env") ? " --env " + call.environment : "") + " "
                       + shell_operand(directory.string()));
  if (call.environment.empty() && !settings.environment_connections.empty()
      && path.starts_with(settings.environment_connections))
    return bad_request("'" + name
                       + "' is for environments, and would replace the connection of "
                         "production; add --env NAME");
  return unit{};
}

bool has_executors(const invocation& call) {
  const auto executors = call.link().get("/api/v3/executors");
  return executors && !elements_of(*executors, "elements").empty();
}

/// The Python SDK lists what stays behind, so it must know whether the server keeps the files of
/// the project, or could do so. Without the permission to view the cluster, that stays unknown.
void export_kept_project(const invocation& call, const std::string& name) {
  const auto project = project_around(is_folder(name) ? name + "/tutti.yaml" : name);
  if (!project || !*project)
    return;
  const auto target = deployment_target_of((*project)->settings.name, call.environment);
  const auto node = call.link().get("/api/v3/node");
  if (!target || !node)
    return;
  const auto entry = target->environment.empty() ? target->project
                                                 : target->project + "@" + target->environment;
  if (std::ranges::count(split_list(text_of(*node, "keep_project_files")), entry) > 0)
    export_variable("TUTTI_EXPORT_KEPT_PROJECT", target->project);
  else if (member(*node, "in_cluster") == false && !has_executors(call))
    export_variable("TUTTI_EXPORT_KEEPABLE_PROJECT", entry);
}

exit_code handle_push(const invocation& call) {
  if (const auto& name = call.given.words.front(); is_folder(name) || python_file_of(name))
    export_kept_project(call, name);
  if (is_project_directory(call.given.words.front()))
    return push_project(call, call.given.words.front());
  if (const auto ok = check_part_of_project(call, call.given.words.front()); !ok)
    return report_usage(call, ok.error().message);
  for (const std::string name : {"prune", "ttl", "triggers", "expected-deployment", "queued"})
    if (call.given.has(name))
      return report_usage(call,
                          "--" + name + " requires a directory with the project file tutti.yaml");
  if (is_folder(call.given.words.front()))
    return push_directory(call, call.given.words.front());
  const auto definitions = load_definitions(call, call.given.words.front());
  if (!definitions)
    return report_load_error(call, definitions.error());
  if (definitions->files.size() == 1 && definitions->files.front().kind())
    return push_document(call, definitions->files.front());
  if (definitions->files.size() == 1 && is_maestro_template(definitions->files.front().text)) {
    const auto& name = definitions->files.front().name;
    return report(call, bad_request(name + " is a template in Maestro's form, not a workflow"),
                  "tutti template push " + shell_operand(name));
  }
  if (const auto ok = check_push_flags(call.given, definitions->files.size()); !ok)
    return report_usage(call, ok.error().message);
  for (const auto& file : definitions->files)
    print_definition_warnings(call, file);
  if (call.given.has("dry-run"))
    return print_push_plans(call, *definitions);
  const auto [responses, failure] = push_as_planned(call, *definitions);
  std::string page;
  boost::json::array versions;
  for (const auto& response : responses) {
    page += pushed_line(response);
    versions.push_back(member(member(response, "workflow_definition"), "metadata"));
  }
  if (failure) {
    call.err() << page;
    return report_definition_error(call, definitions->files[responses.size()], *failure);
  }
  auto last = responses.back();
  if (definitions->files.back().traced && last.is_object())
    last.as_object()["pushed"] = std::move(versions);
  print(call, last, page + "Next: tutti run " + pushed_id(last) + "\n");
  return exit_code::ok;
}

} // namespace

command push_command() {
  return {
    .name = "push",
    .summary = "deploy a project, or store one workflow or connection",
    .arguments = {"FILE|DIR", 1, 1},
    .flags = {{"dry-run", 0, "", "show the plan and change nothing"},
              {"plan", 0, "ID", "fail unless the plan of that dry run still holds"},
              {"expected-version", 0, "N", "fail unless N is the latest version; 0: none exists"},
              {"prune", 0, "", "project: retire objects whose files were removed"},
              {"ttl", 0, "DURATION", "project: delete the environment after this time, or none"},
              {"triggers", 0, "", "project: turn on the triggers of the environment"},
              {"queued", 0, "ACTION", "project: keep (default), move or stop outdated queued runs"},
              {"allow-breaking", 0, "", "push although a dependent breaks"},
              {"expected-deployment", 0, "N", "project: fail unless N is the latest deployment"}},
    .help
    = "  FILE is YAML, JSON or Python; - is standard input. FILE.py pushes all its workflows, and\n"
      "  FILE.py:NAME one with its subworkflows. A definition with an error is rejected. Script\n"
      "  files and bundle directories are read relative to FILE, and bundles are uploaded.\n"
      "  Triggers that the new version removes are reported on standard error. A file with the\n"
      "  root key connection, signal, source or sink stores such an object.\n"
      "  A DIR with the project file tutti.yaml is deployed as a whole: workflows, Airflow DAGs,\n"
      "  job templates, connections, signals and sources. --env deploys it to an environment.\n"
      "  Any other DIR stands for all .yaml, .yml and .json files in it and its subdirectories,\n"
      "  or for its Airflow DAGs if none of those is a definition. All are validated before the\n"
      "  first is pushed, and unchanged ones create no new version.\n",
    .examples = "  tutti push backfill.yaml\n"
                "  tutti push flow.py:sweep\n"
                "  tutti push workflows/ --dry-run\n"
                "  tutti push . --prune --env pr-42 --ttl 7d\n"
                "  generate | tutti push -\n",
    .run = handle_push,
  };
}

} // namespace tutti::ctl
