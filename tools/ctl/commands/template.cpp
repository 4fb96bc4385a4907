#include "runtime/model/projects/project.hpp"
#include "tools/ctl/actions/bulk.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/actions/push_template.hpp"
#include "tools/ctl/actions/usages.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

// `tutti template`: stores, shows, rolls back and deletes job templates, and lists the steps that
// use them. A template has named versions, and each version has numbered revisions. The server also
// deletes a template that is in use, and accepts one that does not exist, so `delete` first makes
// sure that the version exists and, without `--force`, that nothing uses it.
namespace tutti::ctl {

namespace {

constexpr auto templates_route = "/api/v3/job-templates";

/// An empty `version` is left out.
std::string template_route(const std::string& name, const std::string& version) {
  return std::string{templates_route} + "/" + client::percent_encode(name)
         + (version.empty() ? "" : "?version=" + client::percent_encode(version));
}

/// The argument at `index`, or `fallback`.
std::string template_argument(const invocation& call, std::size_t index, const char* fallback) {
  return index < call.given.words.size() ? call.given.words[index] : fallback;
}

exit_code push_template(const invocation& call) {
  const auto file = read_definition(call, call.given.words[0]);
  return file ? push_template_file(call, *file) : report_load_error(call, file.error());
}

std::string route_below_template(const invocation& call, const std::string& part) {
  return std::string{templates_route} + "/" + client::percent_encode(call.given.words[0]) + part
         + "?version=" + client::percent_encode(template_argument(call, 1, "default"));
}

exit_code show_template_history(const invocation& call) {
  const auto response = call.link().get(route_below_template(call, "/revisions"));
  if (!response)
    return report(call, response.error(), "tutti template list");
  table shown{{"REVISION", "PUSHED", "AUTHOR", "COMMIT"}, {}};
  for (const auto& revision : elements_of(*response, "elements")) {
    const auto& metadata = member(revision, "metadata");
    shown.rows.push_back(
      {text_of(revision, "revision") + (member(revision, "is_current") == true ? " (current)" : ""),
       time_text(number_of(metadata, "create_time")), one_line(text_of(metadata, "version_author")),
       one_line(text_of(member(metadata, "git_info"), "sha"))});
  }
  print(call, *response, render(shown, call.how));
  return exit_code::ok;
}

/// Empty unless a project has deployed the latest revision.
std::string project_of_named_template(const invocation& call) {
  const auto history = call.link().get(route_below_template(call, "/revisions"));
  if (!history || elements_of(*history, "elements").empty())
    return {};
  const auto owner = text_of(member(elements_of(*history, "elements").front(), "metadata"),
                             "owner");
  return one_line(model::project_of_owner(owner).value_or(""));
}

exit_code roll_back_template(const invocation& call) {
  auto target = route_below_template(call, "/actions/rollback");
  if (call.given.has("to"))
    target += "&revision=" + client::percent_encode(call.given.text("to"));
  if (call.given.has("allow-breaking"))
    target += "&allow_breaking=true";
  const auto name = one_line(call.given.words[0]);
  const auto response = call.link().send("POST", target);
  if (!response && response.error().code == ec::forbidden)
    if (const auto project = project_of_named_template(call); !project.empty()) {
      auto refusal = response.error();
      refusal.message = "the template " + name + " belongs to the project " + project
                        + "; roll back the project's deployment instead";
      return report_with_suggestion(call, refusal, "tutti deployment rollback " + project);
    }
  if (!response)
    return report(call, response.error(), "tutti template history " + name);
  print_diagnostics(call, name, "warning", diagnostics_of(strings_of(*response, "warnings")));
  print(call, *response, "rolled back template " + name + "\n");
  return exit_code::ok;
}

exit_code list_templates(const invocation& call) {
  const auto version = template_argument(call, 0, "default");
  boost::json::array all;
  table shown{{"NAME", "STEP TYPE", "STATUS", "DESCRIPTION"}, {}};
  const auto listed = for_each_element(
    call.link(), std::string{templates_route} + "?version=" + client::percent_encode(version),
    [&](const json_value& element) -> status {
      const auto& definition = member(element, "definition");
      shown.rows.push_back({one_line(text_of(definition, "job_type")),
                            one_line(text_of(definition, "step_type")),
                            one_line(text_of(member(element, "metadata"), "status")),
                            one_line(text_of(definition, "description"))});
      all.push_back(element);
      return unit{};
    });
  if (!listed)
    return report(call, listed.error());
  print(call, boost::json::object{{"elements", all}},
        all.empty() ? "No job template has the version " + one_line(version)
                        + ". 'tutti template push FILE' stores one.\n"
                    : render(shown, call.how));
  return exit_code::ok;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the response
void add_template_params(table& shown, const std::string& prefix,
                         const boost::json::object& params) {
  for (const auto& entry : params) {
    const auto name = prefix + std::string{entry.key()};
    const auto& param = entry.value();
    if (text_of(param, "type") == "MAP" && !object_of(param, "value").empty()) {
      add_template_params(shown, name + ".", object_of(param, "value"));
      continue;
    }
    const auto has_value = !member(param, "value").is_null();
    const auto expression = text_of(param, "expression");
    const auto is_required = !has_value && expression.empty()
                             && text_of(param, "internal_mode") != "OPTIONAL";
    shown.rows.push_back({one_line(name), text_of(param, "type"), is_required ? "yes" : "no",
                          one_line(text_of(param, "validator")),
                          one_line(has_value ? text_of(param, "value") : expression)});
  }
}

/// For a template that has jobs: adds its params to `shown`, and returns lines that list its jobs
/// and outputs.
std::string describe_template_jobs(const json_value& definition, table& shown) {
  for (const auto& entry : object_of(definition, "params")) {
    const std::string name{entry.key()};
    const auto& param = entry.value();
    const auto is_required = std::ranges::count(strings_of(definition, "required"), name) > 0;
    shown.rows.push_back(
      {one_line(name), text_of(param, "type"), is_required ? "yes" : "no",
       one_line(text_of(member(definition, "param_schema"), name) + text_of(param, "validator")),
       is_required ? "" : one_line(text_of(param, "value") + text_of(param, "expression"))});
  }
  std::string lines = "Jobs:";
  for (const auto& step : elements_of(definition, "steps"))
    for (const auto* kind : {"step", "foreach", "while", "subworkflow"})
      if (const auto id = text_of(member(step, kind), "id"); !id.empty())
        lines += " " + one_line(id);
  lines += object_of(definition, "outputs").empty() ? "" : "\nOutputs:";
  for (const auto& output : object_of(definition, "outputs"))
    lines += " " + one_line(std::string{output.key()});
  return lines + "\n";
}

exit_code show_template(const invocation& call) {
  const auto response
    = call.link().get(template_route(call.given.words[0], template_argument(call, 1, "default")));
  if (!response)
    return report(call, response.error(), "tutti template list");
  const auto& definition = member(*response, "definition");
  const auto& metadata = member(*response, "metadata");
  auto page = one_line(text_of(definition, "job_type")) + ", version "
              + one_line(text_of(definition, "version")) + ", step type "
              + one_line(text_of(definition, "step_type")) + "\n";
  if (const auto description = text_of(definition, "description"); !description.empty())
    page += one_line(description) + "\n";
  if (!text_of(metadata, "status").empty() || !text_of(metadata, "support").empty())
    page += "Status: " + one_line(text_of(metadata, "status"))
            + ". Support: " + one_line(text_of(metadata, "support")) + "\n";
  for (const auto& parent : object_of(definition, "inherit_from"))
    page += "Inherits from " + one_line(std::string{parent.key()}) + ", version "
            + one_line(text_of(member(definition, "inherit_from"), parent.key())) + "\n";
  table shown{{"PARAMETER", "TYPE", "REQUIRED", "VALIDATOR", "DEFAULT"}, {}};
  if (member(definition, "steps").is_null())
    add_template_params(shown, "", object_of(definition, "params"));
  else
    page += describe_template_jobs(definition, shown);
  print(call, *response, shown.rows.empty() ? page : page + "\n" + render(shown, call.how));
  return exit_code::ok;
}

/// The usages of the template, flattened to one element for each step. A workflow that the user may
/// not view gets one element, marked `restricted`. `others` lists the templates that use it.
result<json_value> usages_of_named_template(const invocation& call) {
  auto usages
    = TUTTI_TRY(get_usages(call, "template", call.given.words[0], template_argument(call, 1, "")));
  boost::json::array steps;
  for (const auto& usage : elements_of(usages, "elements")) {
    boost::json::object step{{"workflow_id", text_of(usage, "workflow_id")},
                             {"workflow_version_id", number_of(usage, "workflow_version_id")},
                             {"step_id", ""},
                             {"job_type", call.given.words[0]},
                             {"version", nullptr},
                             {"owner", text_of(usage, "owner")}};
    if (member(usage, "restricted") == true)
      steps.emplace_back(step).as_object()["restricted"] = true;
    for (const auto& use : elements_of(usage, "uses")) {
      step["step_id"] = member(use, "step_id");
      step["job_type"] = member(use, "name");
      step["version"] = member(use, "version");
      steps.push_back(step);
    }
  }
  usages.as_object()["elements"] = std::move(steps);
  return usages;
}

exit_code list_template_usages(const invocation& call) {
  const auto usages = usages_of_named_template(call);
  if (!usages)
    return report(call, usages.error());
  table shown{{"WORKFLOW", "VERSION", "STEP", "TEMPLATE", "TEMPLATE VERSION", "OWNER"}, {}};
  for (const auto& usage : elements_of(*usages, "elements")) {
    const auto cell = [&](const char* name) { return one_line(text_of(usage, name)); };
    if (member(usage, "restricted") == true)
      shown.rows.push_back({cell("workflow_id"), "", "(restricted)", "", "", cell("owner")});
    else
      shown.rows.push_back(
        {cell("workflow_id"), cell("workflow_version_id"), cell("step_id"), cell("job_type"),
         member(usage, "version").is_null() ? "(set at run time)" : cell("version"),
         cell("owner")});
  }
  for (const auto& caller : elements_of(*usages, "others"))
    shown.rows.push_back({"template " + one_line(text_of(caller, "name")), "", "",
                          one_line(call.given.words[0]), "", ""});
  print(call, *usages, usages_page(call, shown, *usages, call.given.words[0]));
  return exit_code::ok;
}

/// Deleting a template that does not exist is no error for the server.
status check_template_deletion(const invocation& call, const std::string& version) {
  const auto& name = call.given.words[0];
  if (!version.empty())
    TUTTI_TRY(call.link().get(template_route(name, version)));
  if (call.given.has("force"))
    return unit{};
  const auto found = TUTTI_TRY(usages_of_named_template(call));
  const auto& usages = elements_of(found, "elements");
  if (const auto& callers = elements_of(found, "others"); usages.empty() && !callers.empty())
    return error{ec::conflict, "the job template " + name + " is used by the template "
                                 + text_of(callers.front(), "name")
                                 + "; use --force to delete it anyway"};
  if (usages.empty())
    return unit{};
  return error{ec::conflict,
               "the job template " + name + " is used by " + counted(std::ssize(usages), "step")
                 + ", such as " + text_of(usages.front(), "step_id") + " of the workflow "
                 + text_of(usages.front(), "workflow_id") + "; use --force to delete it anyway"};
}

exit_code delete_template(const invocation& call) {
  const auto& name = call.given.words[0];
  const auto version = template_argument(call, 1, "");
  if (call.given.words.size() > 1 && version.empty())
    return report_usage(call, "VERSION is empty; omit it to delete all versions");
  if (const auto allowed = check_template_deletion(call, version); !allowed)
    return report(call, allowed.error(), "tutti template usages " + one_line(name));
  const auto response = call.link().send("DELETE", template_route(name, version));
  if (!response)
    return report(call, response.error(), "tutti template list");
  const json_value outcome = boost::json::object{{"job_type", name}, {"message", *response}};
  print(call, outcome, one_line(text_of(outcome, "message")) + "\n");
  return exit_code::ok;
}

} // namespace

command template_command() {
  return {
    .name = "template",
    .summary = "manage job templates",
    .help = "  A job template holds jobs that many workflows share. A job uses it by naming it\n"
            "  as its type.\n",
    .examples = "  tutti template push examples/templates/delete_old_rows.yaml\n"
                "  tutti template show delete_old_rows\n"
                "  tutti template usages delete_old_rows\n",
    .subcommands
    = {{.name = "push",
        .summary = "store a version of a job template",
        .arguments = {"FILE", 1, 1},
        .flags = {{"allow-breaking", 0, "", "store it even if that breaks workflows that use it"}},
        .run = push_template},
       {.name = "history",
        .summary = "list the revisions of a job template",
        .arguments = {"NAME [VERSION]", 1, 2},
        .run = show_template_history},
       {.name = "rollback",
        .summary = "restore an earlier revision of a job template, also after its deletion",
        .arguments = {"NAME [VERSION]", 1, 2},
        .flags = {{"to", 0, "N", "restore this revision instead of the previous one"},
                  {"allow-breaking", 0, "", "store it even if that breaks workflows that use it"}},
        .run = roll_back_template},
       {.name = "list",
        .summary = "list the job templates that have a version, by default the version default",
        .arguments = {"[VERSION]", 0, 1},
        .run = list_templates},
       {.name = "show",
        .summary = "show a job template and its parameters",
        .arguments = {"NAME [VERSION]", 1, 2},
        .run = show_template},
       {.name = "usages",
        .summary = "list the steps that use a job template, directly or by inheritance",
        .arguments = {"NAME [VERSION]", 1, 2},
        .flags = with_filter_flags({}),
        .run = list_template_usages},
       {.name = "delete",
        .summary = "delete one version of a job template, or all versions",
        .arguments = {"NAME [VERSION]", 1, 2},
        .flags = {{"force", 0, "", "delete it even if workflows use it"}},
        .run = delete_template}},
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
