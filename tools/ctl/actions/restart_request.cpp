#include "tools/ctl/actions/restart_request.hpp"

#include "actors/http/utf8.hpp"
#include "tools/ctl/actions/file_params.hpp"
#include "tools/ctl/actions/param_warnings.hpp"
#include "tools/ctl/actions/planned.hpp"
#include "tools/ctl/dev/changed_files.hpp"
#include "tools/ctl/dev/in_place.hpp"
#include "tools/ctl/output/progress.hpp"
#include "tools/ctl/output/text.hpp"
#include "tools/ctl/run_param.hpp"

#include <algorithm>
#include <ostream>

// Builds and sends the request of `tutti restart`. Params on the command line are text, so they are
// converted to the types that the target declares. A restart keeps the version of the original run,
// which surprises a user who has just pushed a fix. So unless `--version` was given, the command
// says when a newer version or deployment exists. For a run in place, it also tells the server
// which files have changed since the run.
namespace tutti::ctl {

namespace {

/// The declared params of a step, for converting `-p` values. A param with `keep_type` has the type
/// of what it refers to, so that is taken from the step's latest attempt.
boost::json::object typed_step_params(const server_link& link, const address& target,
                                      const std::string& version) {
  const auto declared = declared_params(link, target.workflow_id, version, target.step_id);
  const auto keeps_type = [](const auto& entry) {
    return member(entry.value(), "keep_type") == true;
  };
  auto typed = declared;
  if (std::ranges::none_of(declared, keeps_type))
    return typed;
  const auto attempt = link.get(instance_path(target.workflow_id, target.instance_id)
                                + "/runs/latest/steps/" + client::percent_encode(target.step_id)
                                + "/attempts/latest");
  for (const auto& entry : declared) {
    if (!keeps_type(entry))
      continue;
    if (const auto* evaluated = attempt ? object_of(*attempt, "params").if_contains(entry.key())
                                        : nullptr)
      typed[entry.key()] = *evaluated;
    else
      typed.erase(entry.key());
  }
  return typed;
}

/// An iteration has no stored definition, so the types of its params come from its `run`.
result<boost::json::object> read_restart_params(const invocation& call, const address& target,
                                                const json_value& run, const std::string& version) {
  if (!target.step_id.empty())
    return read_param_flags(call.given, typed_step_params(call.link(), target, version));
  const auto workflow = stored_workflow(call.link(), target.workflow_id, version);
  auto params = read_param_flags(call.given,
                                 object_of(workflow.is_null() ? run : workflow, "params"));
  if (params)
    print_param_warnings(call, *params, "Warning: ");
  return params;
}

void report_newer_deployment(const invocation& call, const json_value& restarted) {
  const auto id = text_of(restarted, "workflow_id");
  const auto instance = number_of(restarted, "workflow_instance_id");
  // A new run may not have reached its shard yet, and has the deployment of the one before.
  const auto number = number_of(restarted, "workflow_run_id");
  auto run = call.link().get(instance_path(id, instance) + "/runs/" + std::to_string(number));
  if (run && number > 1 && number_of(*run, "deployment_number") == 0)
    run = call.link().get(instance_path(id, instance) + "/runs/" + std::to_string(number - 1));
  if (const auto newer = run ? number_of(*run, "newer_deployment_number") : 0; newer != 0)
    call.err() << "The restart keeps the subworkflows and job templates of deployment "
               << number_of(*run, "deployment_number") << ". To use deployment " << newer
               << ", restart with --version active\n";
}

/// Empty unless the run was in place and has finished. The server does not know those files.
std::vector<std::string> files_changed_since_run(const invocation& call, const address& target) {
  constexpr std::size_t listed_max = 100;
  const auto directory = in_place_directory(call);
  if (!call.is_dev_server || directory.empty() || call.given.has("from-beginning"))
    return {};
  const auto run = latest_run(call.link(), target);
  const auto response = run ? call.link().get(run->path() + "/progress") : run.error();
  // The restart reports an error.
  const auto end_ms = response ? read_progress(*response).end_ms : 0;
  auto files = end_ms == 0 ? std::vector<std::string>{} : changed_input_files(directory, end_ms);
  std::erase_if(files, [](const std::string& name) { return !http::is_utf8(name); });
  // Python steps ignore Python files, so those must not displace the others.
  std::ranges::stable_partition(files, [](const auto& name) { return !name.ends_with(".py"); });
  files.resize(std::min(files.size(), listed_max));
  return files;
}

} // namespace

void add_restart_review(const invocation& call, const address& target, boost::json::object& body) {
  if (const auto kept = call.given.all("keep"); !kept.empty())
    body["keep"] = boost::json::array(kept.begin(), kept.end());
  if (const auto files = files_changed_since_run(call, target); !files.empty())
    body["changed_files"] = boost::json::array(files.begin(), files.end());
}

void print_restart_notes(const invocation& call, const json_value& restarted) {
  for (const auto& note : strings_of(restarted, "warnings"))
    call.err() << "Note: " << one_line(note) << "\n";
}

void tell_newer_version(const invocation& call, const json_value& restarted) {
  const auto id = text_of(restarted, "workflow_id");
  const auto latest = call.link().get(workflow_path(id) + "/versions/latest");
  const auto runs = number_of(restarted, "workflow_version_id");
  const auto newest = latest ? number_of(member(*latest, "metadata"), "workflow_version_id") : 0;
  if (runs == newest && latest && !member(*latest, "deployment").is_null())
    return report_newer_deployment(call, restarted);
  if (runs == 0 || newest <= runs)
    return;
  // The default version is the active one, which is not the latest after a rollback.
  const auto current = call.link().get(workflow_path(id) + "/versions/default");
  const auto offered = current ? number_of(member(*current, "metadata"), "workflow_version_id") : 0;
  if (offered <= runs)
    return;
  call.err() << "The restart runs version " << runs << "; version " << offered << " is newer"
             << (member(*current, "is_active") == json_value(true) ? " and active" : "")
             << ". To use it, name a step or wait until this run finishes: tutti restart"
             << (call.given.has("env") ? " --env " + call.environment : "") << " "
             << one_line(shown_workflow_id(member(*latest, "workflow"), "id")) << " "
             << number_of(restarted, "workflow_instance_id") << " --version "
             << (offered == newest ? "latest" : "active") << "\n";
}

result<json_value> send_restart(const invocation& call, const address& target) {
  const auto instance = instance_path(target.workflow_id, target.instance_id);
  const auto of_step = !target.step_id.empty();
  boost::json::object body{{"restart_policy", call.given.has("from-beginning")
                                                ? "RESTART_FROM_BEGINNING"
                                                : "RESTART_FROM_INCOMPLETE"}};
  if (call.given.has("version"))
    body["version"] = call.given.text("version");
  if (sets_params(call.given) || call.given.has("file")) {
    const auto run = TUTTI_TRY(call.link().get(instance + "?enriched=false"));
    const auto version = call.given.has("version") ? call.given.text("version")
                                                   : text_of(run, "workflow_version_id");
    auto params = TUTTI_TRY(read_restart_params(call, target, run, version));
    TUTTI_TRY(upload_file_params(call.given, call.link(), target.workflow_id, version, params));
    body[of_step ? "step_run_params" : "run_params"] = std::move(params);
  }
  std::string query = of_step ? "?any_state=true" : "";
  if (sets_params(call.given))
    query += of_step ? "&validate=true" : "?validate=true";
  add_restart_review(call, target, body);
  auto answer = send_action(call, "POST",
                            (of_step ? step_path(target) : instance) + "/actions/restart" + query,
                            boost::json::serialize(body));
  if (!answer || is_plan(*answer))
    return answer;
  print_restart_notes(call, *answer);
  if (!call.given.has("version"))
    tell_newer_version(call, *answer);
  return answer;
}

} // namespace tutti::ctl
