#include "tools/ctl/project/push_project.hpp"

#include "actors/api/deployments/documents.hpp"
#include "actors/executors/blobs/sha256.hpp"
#include "actors/executors/scheduler/process_language.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"
#include "runtime/engine/messages/deployment_reasons.hpp"
#include "runtime/model/environments/names.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/api/blobs.hpp"
#include "tools/ctl/project/deployment_requests.hpp"
#include "tools/ctl/project/manifest.hpp"
#include "tools/ctl/untracked_files.hpp"

#include <algorithm>
#include <set>

// This directory deploys a project: directory_scan.cpp finds its files, loading.cpp compiles them,
// and this file sends them as one manifest, which the server applies as a whole or rejects. The
// first request has no bundles. If all else is valid, the server lists those that it lacks, and
// they are uploaded before the request is repeated. `check_project` makes the same checks without
// deploying, locally or as a dry run.
namespace tutti::ctl {

namespace {

status upload_project_blob(const server_link& link, const deployment_target& target,
                           const std::string& sha256, std::string_view bytes) {
  return upload_blob(link, target.project_path(), sha256, bytes,
                     target.environment.empty()
                       ? ""
                       : "&environment=" + client::percent_encode(target.environment));
}

status upload_missing_bundles(const invocation& call, const deployment_target& target,
                              const local_project& project, const error& rejection) {
  const auto fields = read_json(rejection.fields);
  if (!fields)
    return rejection;
  const auto digests = strings_of(*fields, "sha256s");
  std::set<std::string> missing(digests.begin(), digests.end());
  const auto link = call.link();
  for (const auto& file : project.files)
    for (const auto& bundle : file.bundles) {
      if (missing.erase(bundle.sha256) == 0)
        continue;
      if (!bundle.summary.empty())
        call.err() << one_line(file.name) << ": " << one_line(bundle.summary) << "\n";
      TUTTI_TRY(upload_project_blob(link, target, bundle.sha256, *bundle.bytes));
    }
  return unit{};
}

/// Sends the manifest with a long timeout, because a large plan takes minutes. An early retry would
/// repeat that work, and its response would lack the changes and their warnings. So the request is
/// repeated only after it has failed.
result<json_value> post_manifest(const server_link& link, const std::string& route,
                                 const std::string& body) {
  auto response = link.send("POST", route, body, "application/json", std::chrono::minutes{10});
  const auto code = response ? std::nullopt : std::optional{response.error().code};
  if (code == ec::unavailable || code == ec::overloaded || code == ec::timeout)
    return link.send_again("POST", route, body, "application/json");
  return response;
}

/// Prints the server's warning about the caller's token, if any. A token in CI has no other way to
/// reach its users than the job's log.
void print_token_warning(const invocation& call) {
  const auto caller = call.link().get("/api/v3/whoami");
  if (const auto warning = caller ? text_of(*caller, "warning") : ""; !warning.empty())
    call.err() << "tutti: warning: " << one_line(warning) << "\n";
}

exit_code report_project_errors(const invocation& call, const file_errors& errors) {
  auto summary = with_reason({ec::unprocessable, "nothing was deployed"},
                             error_reason::invalid_deployment);
  for (const auto& [name, all] : errors)
    if (call.json && call.form_named)
      for (const auto& found : all)
        summary.details.push_back(diagnostic_line(name, "error", found));
    else
      print_diagnostics(call, name, "error", all);
  return report(call, summary);
}

} // namespace

result<json_value> send_project(const invocation& call, const deployment_target& target,
                                const local_project& project, const std::string& options) {
  constexpr std::size_t inline_max_bytes = std::size_t{1} << 20U;
  const auto link = call.link();
  TUTTI_TRY(check_undecided_files(link, project.files));
  auto body = manifest_of(call, project);
  if (body.size() > inline_max_bytes) {
    const auto sha256 = blobs::sha256_hex(body);
    // A large manifest is uploaded as a blob. A viewer may plan but not upload, and sends it
    // inline.
    if (const auto stored = upload_project_blob(link, target, sha256, body))
      body = compact(boost::json::object{{"manifest_sha256", sha256}});
    else if (stored.error().code != ec::forbidden || options.find("dry_run") == std::string::npos)
      return stored.error();
  }
  auto response = post_manifest(link, target.route() + options, body);
  if (response || response.error().reason != error_reason::bundle_not_found)
    return response;
  TUTTI_TRY(upload_missing_bundles(call, target, project, response.error()));
  return post_manifest(link, target.route() + options, body);
}

exit_code push_project(const invocation& call, const std::string& directory) {
  if (call.given.has("plan") || call.given.has("expected-version"))
    return report_usage(
      call,
      "--plan and --expected-version apply to a file; for a project, use --expected-deployment");
  if (call.environment.empty() && (call.given.has("ttl") || call.given.has("triggers")))
    return report_usage(call, "--ttl and --triggers require --env");
  const auto project = load_project(call, directory);
  if (!project)
    return report_load_error(call, project.error());
  if (!project->errors.empty())
    return report_project_errors(call, project->errors);
  const auto target = deployment_target_of(project->name, call.environment);
  if (!target)
    return report_usage(call, target.error().message);
  if (model::is_production_alias(call.environment))
    call.err() << "tutti: warning: --env " << one_line(call.environment)
               << " deploys to an environment of that name; to deploy to production, omit --env\n";
  if (project->files.empty() && !call.given.has("prune"))
    return report_usage(call, "the project in '" + directory + "' has no definitions");
  auto response = send_project(call, *target, *project, deployment_options(call.given));
  if (!response && response.error().reason == error_reason::invalid_deployment)
    return report_project_errors(call, errors_by_file(*project, response.error()));
  if (!response)
    return report(call, response.error());
  print_token_warning(call);
  if (auto* fields = response->if_object())
    (*fields)["ignored"] = boost::json::array(project->ignored.begin(), project->ignored.end());
  return finish_deployment(call, *target, *std::move(response));
}

result<file_errors> check_project(const invocation& call, const local_project& project, bool remote,
                                  file_errors& warnings) {
  if (!project.errors.empty())
    return project.errors;
  if (project.files.empty())
    return bad_request("the project in '" + project.directory.string() + "' has no definitions");
  if (!remote) {
    const auto valid = http::check_manifest(manifest_of(call, project), *actors::process_language(),
                                            wall_clock_ms());
    return valid ? file_errors{} : errors_by_file(project, valid.error());
  }
  const auto target = deployment_target_of(project.name, call.environment);
  const auto plan = target ? send_project(call, *target, project, "&dry_run=true") : target.error();
  if (!plan && plan.error().reason != error_reason::invalid_deployment)
    return plan.error();
  if (!plan)
    return errors_by_file(project, plan.error());
  for (const auto& found : elements_of(*plan, "consequences")) {
    const auto kind = text_of(found, "kind");
    const auto is_strict = kind == "DANGLING_NAME" || kind == "BROKEN_DEPENDENT";
    if (!is_strict && kind != "UNUSABLE_CREDENTIAL")
      continue;
    const auto finding = text_of(found, "path") + ": error: " + text_of(found, "message");
    for (auto& [file, diagnostics] : errors_by_file(project, bad_request(finding))) {
      diagnostics.front().is_note = !is_strict;
      warnings[file].push_back(std::move(diagnostics.front()));
    }
  }
  return file_errors{};
}

} // namespace tutti::ctl
