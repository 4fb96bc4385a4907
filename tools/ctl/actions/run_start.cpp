#include "tools/ctl/actions/run_start.hpp"

#include "runtime/dsl/project_calendars.hpp"
#include "tools/ctl/actions/delayed_starts.hpp"
#include "tools/ctl/actions/file_params.hpp"
#include "tools/ctl/actions/instance_action.hpp"
#include "tools/ctl/actions/param_warnings.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/actions/run_date.hpp"
#include "tools/ctl/actions/run_files.hpp"
#include "tools/ctl/actions/run_wait.hpp"
#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/actions/web_pages.hpp"
#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/api/trials.hpp"
#include "tools/ctl/dev/in_place.hpp"
#include "tools/ctl/dev/notices.hpp"
#include "tools/ctl/output/pages.hpp"
#include "tools/ctl/project/personal_environment.hpp"
#include "tools/ctl/python_export.hpp"
#include "tools/ctl/run_param.hpp"

namespace tutti::ctl {

namespace {

/// Running a file pushes it. That matters beyond the run if it replaces a version or has triggers.
void say_activation(const invocation& call, const definition_file& file, const json_value& answer) {
  const auto& definition = member(answer, "workflow_definition");
  const auto& workflow = member(definition, "workflow");
  const auto has_triggers = !elements_of(workflow, "time_triggers").empty()
                            || !elements_of(workflow, "signal_triggers").empty();
  const auto made = pushed_version(answer);
  if (text_of(answer, "unchanged") != "true" && text_of(definition, "is_active") == "true"
      && (made.version != "1" || (has_triggers && !call.json)))
    call.err() << printable("tutti: " + file.name + " is now the active version " + made.version
                            + " of " + made.workflow_id
                            + (has_triggers ? ", with its triggers" : ""))
               << "\n";
}

/// `pushed` has the responses to the pushes of the request's definitions.
version_name version_to_start(const invocation& call, const run_request& request,
                              const std::vector<json_value>& pushed) {
  if (pushed.empty())
    return {request.workflow_id, request.version.empty() ? "default" : request.version};
  auto made = pushed_version(pushed.back());
  if (request.is_trial) {
    call.err() << "tutti: this trial runs as the workflow " << one_line(made.workflow_id) << "\n";
    return made;
  }
  for (const auto& response : pushed)
    say_activation(call, *request.file(), response);
  if (!request.version.empty())
    made.version = request.version;
  return made;
}

result<json_value> start_only_step(const invocation& call, server_link link,
                                   const run_request& request, const version_name& trial) {
  // The instance is one of production.
  if (request.is_personal)
    link.set_environment({});
  const auto id = text_of(workflow_of(*request.file()), "id");
  const auto named = call.given.text("from");
  const auto from = read_address({named.starts_with(id + "/") ? named : id + "/" + named});
  const auto source = from ? latest_run(link, *from) : from.error();
  auto answer = source
                  ? start_single_step(link, trial, call.given.text("only"), *source, request.params)
                  : source.error();
  if (answer)
    for (const auto& warning : strings_of(*answer, "warnings"))
      call.err() << "tutti: warning: " << one_line(warning) << "\n";
  return answer;
}

/// A trial, and a node that has no deployment, use the calendars of the local project file.
void inline_project_calendars(const std::string& argument, run_request& request) {
  const auto project = project_around(python_file_of(argument).value_or(argument));
  if (project && *project && !(*project)->settings.calendars.empty())
    for (auto& file : request.definitions.files)
      file.text = dsl::with_inline_calendar(file.text, file.json, (*project)->settings.calendars);
}

status take_date(const invocation& call, const server_link& link, run_request& request,
                 const std::string& workflow_id) {
  if (!call.given.has("date"))
    return unit{};
  if (request.params.contains("RUN_TS"))
    return bad_request("--date sets RUN_TS; specify only one of them");
  const auto start = TUTTI_TRY(find_dated_start(link, workflow_id, call.given.text("date")));
  request.params["RUN_TS"] = boost::json::object{{"type", "LONG"}, {"value", start.run_ts}};
  if (!call.json)
    call.err() << "tutti: running for " << one_line(start.time) << "\n";
  return unit{};
}

push_outcome push_run_request(const invocation& call, const server_link& link,
                              const run_request& request) {
  if (request.is_deployed || !request.file())
    return {};
  notice_filter notices{call, run_notices_file(call, "push")};
  auto pushed = request.is_trial
                  ? push_trials(call, link, request.definitions)
                  : push_definitions(call, link, request.definitions, true, request.push_options);
  if (!pushed.failure)
    notices.print_new();
  return pushed;
}

exit_code wait_and_download(const invocation& call, const run_request& request,
                            const server_link& link, const run_name& run, embedded_node* node) {
  auto& err = call.err();
  const auto start_command = node ? local_server_command(call, node->data_folder()) : "";
  call.around.interrupts.set(
    [&err, start_command, name = with_plain_names(run_operands(run), call.how), node] {
      if (node) {
        node->stop();
        err << "\ntutti: interrupted; the run continues when a node starts again: " << start_command
            << "\n";
      } else {
        err << "\ntutti: interrupted; the run continues. Next: tutti run watch " << name
            << ", or tutti stop " << name << "\n";
      }
      err << std::flush;
    });
  const auto code = wait_for_run_end(call, link, run, request.file() && request.file()->traced,
                                     node);
  if (!call.given.has("download") || (code != exit_code::ok && code != exit_code::run_failed))
    return code;
  const auto downloaded = download_run_files(call, link, run, call.given.text("download"));
  return code == exit_code::ok ? downloaded : code;
}

} // namespace

exit_code start_and_wait(const invocation& call, run_request& request, const server_link& link,
                         embedded_node* node, bool& may_have_run) {
  if (node || request.is_trial)
    inline_project_calendars(call.given.words.front(), request);
  const auto pushed = push_run_request(call, link, request);
  if (pushed.failure) {
    call.around.interrupts.clear();
    return report_definition_error(call, request.definitions.files[pushed.responses.size()],
                                   *pushed.failure);
  }
  const auto what = version_to_start(call, request, pushed.responses);
  if (sets_params(call.given) && (!request.file() || !request.version.empty()))
    if (auto ok = take_run_params(call, request,
                                  stored_workflow(link, what.workflow_id, what.version));
        !ok)
      return report_usage(call, ok.error().message);
  if (auto ok = take_date(call, link, request, what.workflow_id); !ok)
    return report(call, ok.error());
  if (auto ok = upload_file_params(call.given, link, what.workflow_id, what.version,
                                   request.params);
      !ok)
    return report(call, ok.error());
  if (node)
    call.around.interrupts.set([node] { node->stop(); });
  const auto request_id = call.given.has("id") ? request_uuid(call.given.text("id")) : new_uuid();
  if (call.given.has("at"))
    return start_at_later_time(call, link, what, request.params, request_id);
  auto answer = call.given.has("only") ? start_only_step(call, link, request, what)
                                       : start_run(link, what, request.params, request_id,
                                                   call.given.has("bypass-cache"));
  may_have_run = answer.has_value() || answer.error().code == ec::timeout
                 || exit_code_of_error(answer.error().code) != exit_code::refused;
  if (!answer)
    return report(call, answer.error(),
                  answer.error().code == ec::not_found ? "tutti workflow list"
                                                       : "tutti workflow show " + what.workflow_id);
  const auto run = started_run(*answer);
  if (call.given.has("id") && text_of(*answer, "status") == "DUPLICATED")
    call.err() << "tutti: started nothing, because a run with this --id exists\n";
  if (call.given.has("detach")) {
    const auto id = with_plain_names(shown_workflow_id(as_named(*answer, what.workflow_id)),
                                     call.how);
    print(call, *answer,
          "started " + run_text(id, run.instance_id, run.run_id)
            + "\nWeb UI: " + web_url(call, {id, run.instance_id, {}}) + "\nNext: tutti run watch "
            + run_operands({id, run.instance_id}) + "\n");
    return exit_code_of_start(call, *answer);
  }
  return wait_and_download(call, request, link, run, node);
}

} // namespace tutti::ctl
