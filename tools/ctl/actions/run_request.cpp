#include "tools/ctl/actions/run_request.hpp"

#include "runtime/base/shell_word.hpp"
#include "runtime/model/environments/names.hpp"
#include "tools/ctl/actions/delayed_starts.hpp"
#include "tools/ctl/actions/file_params.hpp"
#include "tools/ctl/actions/param_warnings.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/actions/run_protection.hpp"
#include "tools/ctl/dev/notices.hpp"
#include "tools/ctl/project/personal_environment.hpp"
#include "tools/ctl/python_export.hpp"
#include "tools/ctl/run_param.hpp"

#include <algorithm>

namespace tutti::ctl {

namespace {

exit_code use_personal_environment(invocation& call, run_request& request,
                                   const enclosing_project& project) {
  if (const auto code = deploy_personal_environment(call, project); code != exit_code::ok)
    return code;
  const auto is_deployed = call.given.has("only") ? false : is_file_deployed(call, project);
  if (!is_deployed)
    return report(call, is_deployed.error());
  request.is_personal = true;
  request.is_deployed = *is_deployed;
  request.is_trial = !request.is_deployed;
  request.workflow_id = text_of(workflow_of(*request.file()), "id");
  if (request.is_trial && request.file()->traced) { // It was loaded without TUTTI_ENV.
    auto definitions = load_main_definition(call, call.given.words.front());
    if (!definitions)
      return report_load_error(call, definitions.error());
    request.definitions = std::move(*definitions);
  }
  return exit_code::ok;
}

exit_code protect_loose_workflow(const invocation& call, run_request& request) {
  auto protection = protection_of(call, request.definitions);
  if (!protection)
    return report(call, protection.error());
  const auto& argument = call.given.words.front();
  const auto remedy = "deploy it, run: tutti push " + shell_operand(argument);
  if (protection->reason_for_trial.empty()) {
    request.push_options = std::move(protection->push_options);
    if (!std::ranges::all_of(request.push_options, &plan_options::empty))
      call.err() << "tutti: " << one_line("the triggers of " + argument + " stay off. To " + remedy)
                 << "\n";
    return exit_code::ok;
  }
  const auto rule = argument + " runs as a trial, because " + protection->reason_for_trial;
  if (call.given.has("version") || call.given.switched_off.contains("trial"))
    return report_usage(call, rule + "; to " + remedy);
  call.err() << "tutti: " << one_line(rule + ". To " + remedy) << "\n";
  request.is_trial = true;
  return exit_code::ok;
}

status check_run_flag_conflicts(const invocation& call, const run_request& request) {
  if (call.given.has("data") && call.given.has("server"))
    return bad_request("--data cannot be combined with --server: --data starts its own node");
  if (call.given.has("data") && request.data_folder.empty())
    return bad_request("--data: must be a directory");
  if (call.given.has("data") && call.given.has("detach"))
    return bad_request(
      "--detach cannot be combined with --data: that node stops when this command exits");
  if (call.given.has("download")
      && (call.given.has("detach") || call.given.text("download").empty()))
    return bad_request("--download needs a directory, and cannot be combined with --detach");
  if (call.given.has("date") && call.given.has("only"))
    return bad_request("--date cannot be combined with --only, which has the date of its run");
  if (call.given.has("id") && (call.given.has("only") || call.given.text("id").empty()))
    return bad_request("--id needs a value, and cannot be combined with --only");
  if (call.given.has("only") != call.given.has("from"))
    return bad_request("--only STEP and --from RUN must be specified together");
  if (request.is_trial && (!request.file() || call.given.has("version")))
    return bad_request("--trial and --only need a file, and cannot be combined with --version");
  if (call.given.has("watch") + call.given.has("wait") + call.given.has("detach") > 1)
    return bad_request("specify only one of --watch, --wait and --detach");
  return unit{};
}

} // namespace

result<run_request> read_run_request(const invocation& call) {
  run_request request;
  const auto& word = call.given.words.front();
  if (names_file(word)) {
    notice_filter notices{call, run_notices_file(call, "load")};
    auto definitions = load_main_definition(call, word);
    if (!definitions)
      return definitions.error();
    for (const auto& file : definitions->files)
      print_definition_warnings(call, file);
    notices.print_new();
    request.definitions = std::move(*definitions);
  } else {
    request.workflow_id = word;
  }
  request.version = call.given.text("version");
  request.data_folder = call.given.text("data");
  request.is_trial = call.given.has("trial") || call.given.has("only");
  if (auto ok = check_param_texts(param_texts(call.given)); !ok)
    return ok.error();
  if (auto ok = check_file_flags(call.given); !ok)
    return ok.error();
  TUTTI_TRY(check_delay_flags(call));
  TUTTI_TRY(check_run_flag_conflicts(call, request));
  return request;
}

status take_run_params(const invocation& call, run_request& request, const json_value& workflow) {
  auto params = read_param_flags(call.given, object_of(workflow, "params"));
  if (!params)
    return params.error();
  request.params = *std::move(params);
  print_param_warnings(call, request.params, call.given.words.front() + ": warning: ");
  return unit{};
}

exit_code protect_production(invocation& call, run_request& request) {
  if (!request.file() || call.is_dev_server
      || (!call.environment.empty() && !model::is_production_alias(call.environment)))
    return exit_code::ok;
  const auto argument = call.given.words.front();
  const auto project = project_around(python_file_of(argument).value_or(argument));
  if ((!project || !*project) && request.is_trial)
    return exit_code::ok;
  if (!project || !*project)
    return project ? protect_loose_workflow(call, request)
                   : report_usage(call, project.error().message);
  const auto& settings = (*project)->settings;
  const auto rule = argument + " is in the project " + settings.name + ", so it runs as a trial";
  if (!request.is_trial && (call.given.has("version") || call.given.switched_off.contains("trial")))
    return report_usage(call, rule + "; to run a deployed version, name the workflow's ID");
  return use_personal_environment(call, request, **project);
}

} // namespace tutti::ctl
