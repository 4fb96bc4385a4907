#include "actors/api/templates/changes.hpp"

#include "actors/api/blobs/routes.hpp"
#include "actors/api/preconditions.hpp"
#include "actors/api/uses/consumer_warnings.hpp"
#include "actors/http/errors.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/rows/template_history.hpp"
#include "runtime/engine/rules/params/template_changes.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/engine/rules/params/unpassed_params.hpp"
#include "runtime/engine/state/deployment.hpp"
#include "runtime/model/template_calls.hpp"
#include "runtime/views/rows.hpp"
#include "runtime/views/uses/dependents.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

// This directory checks and stores job templates, which many workflows share.
//
// This file stores a job template outside a deployment, lists its revisions, and rolls it back. A
// template is shared, so a change can break workflows that nobody has touched. Before it is stored,
// its active users are checked against the old and the new template. If it would break one, a
// template with jobs is rejected unless the request has `allow_breaking`. A template in Maestro's
// form gets only warnings, so Maestro's clients keep working. A rollback stores an earlier revision
// again, with the same checks.
namespace tutti::http {

namespace {

template <class Lines>
void add_new_lines(std::vector<std::string>& lines, const Lines& added) {
  for (const auto& line : added)
    if (std::ranges::count(lines, line) == 0)
      lines.push_back(line);
}

/// One line for each active workflow that works with the stored template, but not with `next`.
/// That includes the workflows that need the signal events of the template's users.
result<std::vector<std::string>> users_broken_by(const api_deps& deps, const request& incoming,
                                                 const model::job_template& next,
                                                 std::set<std::string>& warnings) {
  constexpr std::size_t lines_max = 100;
  constexpr int pages_max = 100;
  const auto before = engine::views::templates_of(deps.rows);
  const engine::template_reader after = [&](std::string_view name, std::string_view version) {
    const auto is_next = name == next.definition->job_type && version == next.definition->version;
    return is_next ? std::optional{next} : before(name, version);
  };
  std::vector<std::string> lines;
  engine::views::dependents_query query{.kind = engine::use_kind::job_template,
                                        .name = next.definition->job_type};
  for (auto count = 0; count < pages_max && lines.size() < lines_max; ++count) {
    const auto page = TUTTI_TRY(engine::views::read_dependents(deps.rows, query));
    for (const auto& user : page.dependents) {
      const auto stored
        = TUTTI_TRY(engine::views::read_version(deps.rows, user.workflow_id, user.version_id));
      if (!user.is_active || !stored)
        continue;
      const auto problems = engine::broken_by(stored->workflow, before, after, deps.language.get(),
                                              deps.limits().steps_max);
      if (!problems.empty())
        lines.push_back(fmt::format("this breaks the workflow [{}] of [{}]: {}", user.workflow_id,
                                    user.owner, problems.front()));
      if (lines.size() >= lines_max)
        continue;
      const auto with_templates = [&](const engine::template_reader& find) {
        return engine::with_current_templates(stored->workflow,
                                              {.find = find, .language = deps.language.get()});
      };
      const auto present = TUTTI_TRY(with_templates(before));
      const auto planned = TUTTI_TRY(with_templates(after));
      if (const auto unpassed = engine::newly_unpassed_param(present, planned))
        lines.push_back(fmt::format("the workflow [{}] of [{}] does not pass a new param: {}",
                                    user.workflow_id, user.owner, *unpassed));
      const auto affected = TUTTI_TRY(find_affected_consumers(deps, incoming, planned, after));
      add_new_lines(lines, affected.broken);
      warnings.insert(affected.warnings.begin(), affected.warnings.end());
    }
    if (!page.more)
      return lines;
    query.cursor = page.cursor;
  }
  lines.emplace_back("further users were not checked; 'tutti template usages' lists all");
  return lines;
}

status require_template_bundles(const api_deps& deps, const model::job_template& next) {
  for (const auto& digest : model::bundles_of_template(*next.definition)) {
    const auto size = TUTTI_TRY(engine::project_blob_size(
      deps.rows.of(engine::deployments_entity(next.bundle_project)), next.bundle_project, digest));
    if (!size)
      return bad_request(fmt::format(
        "the bundle {} was not uploaded, or has expired; push the file with the tutti command",
        digest));
  }
  return unit{};
}

/// Returns the warnings.
result<std::vector<std::string>> check_template_change(const api_deps& deps,
                                                       const request& incoming,
                                                       const model::job_template& next) {
  param_reader params{incoming};
  const auto allows_breaking = params.flag("allow_breaking", false);
  if (params.refusal())
    return bad_request("allow_breaking must be true or false");
  TUTTI_TRY(require_template_bundles(deps, next));
  const auto& definition = *next.definition;
  const auto stored
    = TUTTI_TRY(engine::views::templates_of(deps.rows)(definition.job_type, definition.version));
  if (!stored || stored->definition == definition)
    return std::vector<std::string>{};
  std::set<std::string> warnings;
  auto lines = TUTTI_TRY(users_broken_by(deps, incoming, next, warnings));
  if (!lines.empty() && !allows_breaking && (definition.steps || stored->definition->steps))
    return error{ec::conflict,
                 "the change would break users of the template; push it as another version, or "
                 "pass --allow-breaking (allow_breaking=true)",
                 std::move(lines)};
  lines.insert(lines.end(), warnings.begin(), warnings.end());
  if (const auto project = model::project_of_template(*stored);
      !project.empty() && stored->definition->steps)
    lines.push_back(fmt::format("the workflows of project [{}] keep the deployed revision, and its "
                                "next deployment can replace this one",
                                project));
  return lines;
}

result<template_history_response> history_in_request(const api_deps& deps, param_reader& params) {
  const auto name = params.required_text("jobType");
  const auto* written = params.text("version");
  const auto version = written && !written->empty() ? *written : "default";
  auto history = TUTTI_TRY(
    engine::read_template_history(deps.rows.of(engine::template_entity(name)), name, version));
  if (history.empty())
    return with_reason(
      {ec::not_found, fmt::format("the job template [{}] has no version [{}]", name, version)},
      error_reason::template_not_found, {{"job_type", name}, {"version", version}});
  const auto current = TUTTI_TRY(engine::views::templates_of(deps.rows)(name, version));
  template_history_response response;
  for (auto& revision : history)
    // The history is newest first, so its first element is current unless the version was deleted.
    response.elements.push_back({std::move(revision), current && response.elements.empty()});
  return response;
}

/// The revision that the query names, or else the latest one that is not current.
result<model::job_template> revision_to_restore(const api_deps& deps, const request& incoming) {
  param_reader params{incoming};
  const auto number = params.int64("revision");
  if (params.refusal())
    return bad_request("revision must be a number");
  const auto history = TUTTI_TRY(history_in_request(deps, params));
  for (const auto& revision : history.elements)
    if (number ? revision.revision == *number : !revision.is_current)
      return static_cast<const model::job_template&>(revision);
  return error{
    ec::not_found,
    fmt::format("there is no such earlier revision; the history has the revisions {} to {}",
                history.elements.back().revision, history.elements.front().revision)};
}

} // namespace

void template_history_response::element::describe(response_fields<element>& out) {
  out.field("revision", [](const element& own) { return own.revision; });
  out.field("is_current", &element::is_current, "No revision of a deleted version is current.");
  out
    .field("metadata",
           [](const element& own) {
             return model::to_json(own.metadata.value_or(model::job_template_metadata{}));
           })
    .ref("JobTemplateMetadata");
  out.field("definition", [](const element& own) { return model::to_json(*own.definition); })
    .ref("JobTemplateDefinition");
}

void template_history_response::describe(response_fields<template_history_response>& out) {
  out.schema("JobTemplateHistory", "The last 50 revisions of a version, newest first.");
  out.field("elements", &template_history_response::elements);
}

void store_template(const api_deps& deps, const request& incoming, model::job_template next,
                    std::vector<std::string> warnings, const responder& respond) {
  next.revision = 0;
  next.metadata->version_author = model::user{incoming.user, {}, false};
  next.metadata->create_time = deps.now();
  const auto expected = read_expected_version(incoming);
  const auto more = expected ? check_template_change(deps, incoming, next) : expected.error();
  if (!more)
    return respond(to_response(more.error()));
  warnings.insert(warnings.end(), more->begin(), more->end());
  if (ends_as_dry_run(incoming, respond, model::to_json(next)))
    return;
  auto entity = engine::template_entity(next.definition->job_type);
  deps.ask(std::move(entity),
           engine::make_message(engine::put_job_template{std::move(next), *expected}),
           [respond, warnings = std::move(warnings)](result<engine::answer> got) {
             const auto* stored = got ? std::get_if<engine::template_stored>(&*got) : nullptr;
             if (stored == nullptr)
               return respond(got ? answer_of(*got) : to_response(got.error()));
             auto body = model::to_json(stored->what);
             if (!warnings.empty())
               body.as_object()["warnings"] = boost::json::value_from(warnings);
             respond(json_response(body));
           });
}

void add_template_history_routes(route_table& table, const deps_ptr& deps,
                                 const std::string& path) {
  add_read(table, needs::login, path + "/revisions",
           [deps](param_reader& params) -> engine::views::json_result {
             const auto history = TUTTI_TRY(history_in_request(*deps, params));
             return boost::json::value(response_json(history));
           });
  const handler roll_back = [deps](const request& incoming, const responder& respond) {
    auto revision = revision_to_restore(*deps, incoming);
    if (!revision)
      return respond(to_response(revision.error()));
    store_template(*deps, incoming, std::move(*revision), {}, respond);
  };
  const handler upload = [deps](request incoming, const responder& respond) {
    incoming.path_vars.emplace_back("project", model::shared_template_project);
    put_project_blob(*deps, std::move(incoming), respond);
  };
  table.add(needs::admin_cluster, {"POST", path + "/actions/rollback", roll_back});
  // The push that uses the upload is audited.
  table.add(needs::admin_cluster.unaudited(), {"PUT", path + "/blobs/{sha256}", upload});
}

} // namespace tutti::http
