#include "tools/ctl/actions/push_directory.hpp"

#include "tools/ctl/actions/planned_push.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/actions/push_template.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/document_kinds.hpp"
#include "tools/ctl/output/plan_pages.hpp"
#include "tools/ctl/project/loading.hpp"
#include "tools/ctl/untracked_files.hpp"

#include <algorithm>
#include <map>
#include <set>

// `tutti push DIR` for a directory without a project file. The server has no transaction for it, so
// the files are pushed one by one, in the order of their dependencies. To avoid a half-pushed
// directory, every file is validated first, and a dry run checks the user's permissions. Workflows
// that have not changed get no new version. See project/push_project.cpp for a directory that is
// deployed as a whole.
namespace tutti::ctl {

namespace {

/// Reads the files in the order of the push: first what workflows use, such as templates and
/// connections, then the workflows, and last the sources, whose first events start them. `kind()`
/// is null for a workflow.
result<std::vector<definition_file>> read_directory(const invocation& call,
                                                    const std::string& directory) {
  if (auto dags = load_dag_directory(call, directory); !dags || !dags->empty())
    return dags;
  const auto names = TUTTI_TRY(definitions_in(directory));
  std::vector<definition_file> files;
  for (const auto& name : names) {
    auto file = TUTTI_TRY(read_definition(call, name));
    files.push_back(std::move(file));
  }
  std::stable_partition(files.begin(), files.end(),
                        [](const auto& file) { return file.kind() != nullptr; });
  std::stable_partition(files.begin(), files.end(), [](const auto& file) {
    const auto* kind = file.kind();
    return !kind || kind->key != "source";
  });
  return files;
}

/// The errors of a file; a workflow is checked by the server, which knows its job templates.
result<std::vector<diagnostic>> errors_before_push(const server_link& link,
                                                   const definition_file& file) {
  if (file.kind() || file.incomplete)
    return examine(file).mistakes;
  const auto route = std::string{"/api/v3/workflows/actions/validate"} + (file.json ? "" : "/yaml");
  const auto response = link.send("PUT", route, file.text, file.content_type());
  if (response)
    return std::vector<diagnostic>{};
  if (is_maestro_template(file.text))
    return diagnostics_of({"this is a template in Maestro's form, not a workflow; move it out of "
                           "the directory, and store it with 'tutti template push'"});
  if (response.error().code != ec::bad_request && response.error().code != ec::unprocessable)
    return error{response.error().code, file.name + ": " + response.error().message};
  return mistakes_of(file, response.error());
}

/// Prints the errors and warnings of all files. @returns whether there is no error
result<bool> check_directory(const invocation& call, const std::vector<definition_file>& files) {
  for (const auto& file : files)
    TUTTI_TRY(check_undecided_files(call.link(), {&file, 1}));
  auto valid = true;
  std::map<std::string, std::string> first_files;
  for (const auto& file : files) {
    auto errors = TUTTI_TRY(errors_before_push(call.link(), file));
    const auto id = file.kind() ? std::string{} : text_of(workflow_of(file), "id");
    if (const auto [first, is_new] = first_files.emplace(id, file.name); !is_new && !id.empty())
      errors.push_back(
        diagnostics_of({first->second + " also has the workflow id \"" + id + "\""}).front());
    print_diagnostics(call, file.name, "error", errors);
    if (!file.kind())
      print_definition_warnings(call, file);
    valid = valid && errors.empty();
  }
  return valid;
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a definition is limited
bool calls_one_of(const json_value& part, const std::set<std::string>& workflow_ids) {
  if (const auto* items = part.if_array())
    for (const auto& item : *items)
      if (calls_one_of(item, workflow_ids))
        return true;
  if (const auto* fields = part.if_object())
    for (const auto& field : *fields)
      if (field.key() == "subworkflow_id" ? workflow_ids.contains(text_of(field.value(), "value"))
                                          : calls_one_of(field.value(), workflow_ids))
        return true;
  return false;
}

/// Sends each file as a dry run, and fails if one is forbidden. Other errors are ignored, because
/// they can be caused by files that are not pushed yet.
status check_directory_permissions(const server_link& link,
                                   const std::vector<definition_file>& files) {
  if (files.size() < 2)
    return unit{};
  std::set<std::string> earlier_ids;
  for (const auto& file : files) {
    const auto* kind = file.kind();
    const auto workflow = kind ? json_value{} : workflow_of(file);
    // The push of a subworkflow can grant the permission that its caller needs.
    const auto is_undecided = calls_one_of(workflow, earlier_ids);
    if (!kind)
      earlier_ids.insert(text_of(workflow, "id"));
    if (is_undecided)
      continue;
    auto route = std::string{kind ? "/api/v3/job-templates" : "/api/v3/workflows"}
                 + (file.json ? "" : "/yaml");
    if (kind && !kind->route.empty())
      route = kind->route;
    const auto response = link.send("POST", route + "?dry_run=true", file.text,
                                    file.content_type());
    if (!response && response.error().code == ec::forbidden) {
      auto denial = response.error();
      denial.message = file.name + ": " + denial.message + "; nothing was pushed";
      return denial;
    }
  }
  return unit{};
}

result<boost::json::object> push_directory_file(const invocation& call,
                                                const definition_file& file) {
  if (const auto* kind = file.kind(); kind && kind->key == "template") {
    const auto response = TUTTI_TRY(send_template(call, file));
    return boost::json::object{{"file", file.name},
                               {kind->key, member(member(response, "definition"), "job_type")}};
  }
  if (const auto* kind = file.kind()) {
    const auto response = TUTTI_TRY(
      call.link().send("POST", std::string{kind->route}, file.text, file.content_type()));
    print_diagnostics(call, file.name, "warning", diagnostics_of(strings_of(response, "warnings")));
    return boost::json::object{{"file", file.name},
                               {kind->key, member(response, kind->name_field)}};
  }
  const auto pushed = push_definitions(call, call.link(), {.files = {file}}, true);
  if (pushed.failure)
    return *pushed.failure;
  const auto& response = pushed.responses.front();
  const auto& metadata = member(member(response, "workflow_definition"), "metadata");
  return boost::json::object{{"file", file.name},
                             {"workflow_id", member(metadata, "workflow_id")},
                             {"workflow_version_id", member(metadata, "workflow_version_id")},
                             {"unchanged", member(response, "unchanged") == true}};
}

std::string directory_push_line(const json_value& pushed) {
  for (const std::string kind : {"connection", "signal", "source", "sink", "template"})
    if (const auto name = text_of(pushed, kind); !name.empty())
      return "pushed " + kind + " " + one_line(name) + "\n";
  return (member(pushed, "unchanged") == true ? "unchanged " : "pushed ")
         + text_of(pushed, "workflow_id") + " version " + text_of(pushed, "workflow_version_id")
         + "\n";
}

exit_code plan_directory(const invocation& call, const std::vector<definition_file>& files) {
  std::string page;
  boost::json::array all;
  for (const auto& file : files) {
    boost::json::object entry{{"file", file.name}};
    page += one_line(file.name) + ":\n";
    if (const auto* kind = file.kind()) {
      entry["summary"] = "Stores a " + std::string{kind->key} + ", which has no plan.";
      page += text_of(entry, "summary") + "\n\n";
    } else {
      const auto [plans, failure] = plan_definitions(call, {.files = {file}}, true);
      if (failure)
        return report_definition_error(call, file, *failure);
      page += push_plan_page(plans.front(), call.how) + "\n";
      if (const auto* plan = plans.front().if_object())
        entry.insert(plan->begin(), plan->end());
    }
    all.emplace_back(std::move(entry));
  }
  print(call, all, page + how_to_apply({}));
  return exit_code::ok;
}

} // namespace

exit_code push_directory(const invocation& call, const std::string& directory) {
  if (call.given.has("plan") || call.given.has("expected-version"))
    return report_usage(call, "--plan and --expected-version apply to a file, not a directory");
  const auto files = read_directory(call, directory);
  if (!files)
    return report_load_error(call, files.error());
  const auto valid = check_directory(call, *files);
  if (!valid)
    return report(call, valid.error());
  if (!*valid) {
    call.err() << "tutti: nothing was pushed\n";
    return exit_code::refused;
  }
  if (const auto allowed = check_directory_permissions(call.link(), *files); !allowed)
    return report(call, allowed.error());
  if (call.given.has("dry-run"))
    return plan_directory(call, *files);
  std::string page;
  boost::json::array all;
  for (const auto& file : *files) {
    auto pushed = push_directory_file(call, file);
    if (!pushed) {
      call.err() << page;
      return report_definition_error(call, file, pushed.error());
    }
    all.emplace_back(*std::move(pushed));
    page += directory_push_line(all.back());
  }
  print(call, all, page);
  return exit_code::ok;
}

} // namespace tutti::ctl
