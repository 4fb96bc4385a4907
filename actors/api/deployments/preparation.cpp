#include "actors/api/deployments/preparation.hpp"

#include "actors/api/deployments/affected_runs.hpp"
#include "actors/api/deployments/checks.hpp"
#include "actors/api/deployments/commit_order.hpp"
#include "actors/api/deployments/dependents.hpp"
#include "actors/api/deployments/documents.hpp"
#include "actors/api/deployments/responses.hpp"
#include "actors/api/environments/deployment.hpp"
#include "actors/api/environments/store.hpp"
#include "actors/api/projects/calendars.hpp"
#include "actors/api/projects/routes.hpp"
#include "actors/executors/blobs/blob_service.hpp"
#include "actors/security/projects/project_store.hpp"
#include "runtime/base/reason.hpp"
#include "runtime/engine/definition/environment_settings.hpp"
#include "runtime/engine/messages/deployment_reasons.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/stored.hpp"
#include "runtime/plans/deployment_drift.hpp"
#include "runtime/plans/workflow_names.hpp"
#include "runtime/views/rows.hpp"

#include <fmt/format.h>

#include <algorithm>

// Does all of a deployment that comes before its commit point. `run` shows the stages: read the
// manifest (the client's, or a stored one for a rollback or promotion), compare its objects with
// the server, find the consequences for dependents and unfinished runs, check each object, and look
// for missing code bundles. A dry run stops there, and returns the plan.
//
// Otherwise, the manifest and all writes are stored as blobs, and routes.cpp commits one small
// entry that names them. A committed deployment is only rolled forward, so everything that can
// reject it must happen here, before any definition changes.
//
// The *target* is production or one environment of the project, and `base` is its latest
// deployment, on which the plan depends. The *manifest* has the text of all files. A *leftover* is
// an object of an earlier deployment whose file is gone.
namespace tutti::http {

namespace {

std::string commit_of_deployment(const engine::deployment& entry) {
  return entry.git ? entry.git->sha.value_or("") : "";
}

/// Warns if a file now defines another workflow ID than before, which is probably meant as a
/// rename. Once the new workflow exists, the two histories cannot be merged.
void warn_about_changed_ids(deployment_draft& draft) {
  std::map<std::string_view, std::size_t> created;
  for (std::size_t index = 0; index < draft.objects.size(); ++index) {
    const auto& document = draft.manifest.documents[index];
    if (document.kind != engine::object_kind::workflow)
      continue;
    const auto action = draft.objects[index].action;
    if (action == engine::object_action::create)
      created.emplace(document.path, index);
    // Leftovers come after the files in the list, so `created` is complete by now.
    else if (const auto next = created.find(document.path);
             next != created.end()
             && (action == engine::object_action::retire || action == engine::object_action::keep))
      draft.objects[next->second].warnings.push_back(fmt::format(
        "the file had the workflow [{0}], whose runs, state and pause the new ID does not get; "
        "for a rename, add 'renamed_from: {0}' before you deploy it",
        document.name));
  }
}

class deployment_preparation {
public:
  deployment_preparation(const api_deps& deps, const request& req,
                         const deployment_options& options, const engine::deployment& base)
    : deps_(deps),
      req_(req),
      options_(options),
      base_(base),
      project_(options.target.project),
      rows_(deps.rows.of(engine::deployments_entity(project_))),
      draft_{.target = options.target,
             .limits = deps.limits(),
             .stored_templates = engine::views::templates_of(deps.rows),
             .language = deps.language.get(),
             .rows = &deps.rows,
             .is_stored = options.action != engine::deployment_action::deploy,
             .is_rollback = options.action == engine::deployment_action::rollback,
             .is_editor = !options.is_dry_run
                          || may(req, {access::role::edit, access::resource::project,
                                       options.target.full_name()})},
      entry_{.environment = options.target.environment,
             .number = base.number + 1,
             .uuid = deps.make_uuid(),
             .action = options.action,
             .from_environment = options.from_environment,
             .author = req.user.empty() ? "unknown" : req.user} {}

  result<prepared_deployment> run() {
    TUTTI_TRY(read_draft());
    TUTTI_TRY(compare_deployment(deps_, req_, draft_));
    TUTTI_TRY(draft_.failure ? unit{} : find_consequences());
    auto changes = TUTTI_TRY(check_deployment(deps_, req_, draft_));
    auto missing = TUTTI_TRY(find_bundles());
    entry_.git = draft_.manifest.git;
    entry_.alerts = draft_.project_file.alerts;
    entry_.calendars = draft_.project_file.calendars;
    entry_.files_digest = files_digest(draft_.manifest);
    entry_.counts = count_actions(draft_.manifest);
    prepared_deployment prepared{target_json(options_.target), {}};
    auto& response = prepared.response;
    response["status"] = "PLANNED";
    if (!options_.is_dry_run) {
      if (needs_allow_breaking() && !options_.allows_breaking)
        return breaking_error();
      if (!missing.empty())
        return engine::missing_project_blobs(project_, std::move(missing));
      TUTTI_TRY(store(prepared));
    }
    response["base_number"] = base_.number;
    response["counts"] = action_counts_json(entry_.counts);
    response["changes"] = std::move(changes);
    response["missing_bundles"] = boost::json::value_from(missing);
    response["warnings"] = boost::json::value_from(draft_.warnings);
    if (!classes_.batch.writes.empty())
      response["changed_classes"] = boost::json::value_from(classes_.patterns);
    response["needs_allow_breaking"] = needs_allow_breaking();
    auto& consequences = response["consequences"].emplace_array();
    for (const auto& found : draft_.consequences)
      consequences.emplace_back(response_json(found));
    return prepared;
  }

private:
  status find_consequences() {
    const auto updates_queues = options_.queued != engine::queue_action::keep;
    TUTTI_TRY(add_calendar_warnings(deps_, draft_));
    classes_ = TUTTI_TRY(plan_class_update(deps_, options_.target, environments_));
    TUTTI_TRY(
      add_environment_warnings(deps_, req_, draft_.environment, environments_, draft_.warnings));
    TUTTI_TRY(
      engine::add_drift_warnings(deps_.rows, options_.target, draft_.objects, draft_.warnings));
    if (!draft_.is_rollback && options_.target.environment.empty())
      warn_about_changed_ids(draft_);
    TUTTI_TRY(report_dependents(deps_, req_, draft_, options_.is_dry_run));
    const auto runs = TUTTI_TRY(
      engine::find_unfinished_runs(deps_.rows,
                                   {.base = {options_.target.full_name(), base_.number},
                                    .restored_number = draft_.is_rollback ? entry_.from_number : 0,
                                    .updates_queues = updates_queues},
                                   draft_.objects));
    report_unfinished_runs(draft_, runs, options_.queued);
    // A finished run can be restarted, so the deployments in the history count as used too.
    oldest_in_use_ = std::max<std::int64_t>(1, entry_.number + 1 - options_.target.kept_count());
    if (runs.oldest_deployment != 0)
      oldest_in_use_ = std::min(oldest_in_use_, runs.oldest_deployment);
    return unit{};
  }

  /// Warns if the deployment seems to undo newer work: its commit is older or from another
  /// repository, or it comes from another branch that lacks the changes of `base`.
  status check_commit_order(const deployment_manifest& previous) {
    if (draft_.is_rollback || base_.number == 0)
      return unit{};
    const auto& git = draft_.manifest.git;
    auto found = git ? compare_commits(base_, *git) : std::nullopt;
    const auto is_other_branch = entry_.from_environment != base_.from_environment
                                 || (git && base_.git && git->branch != base_.git->branch);
    if (!found && is_other_branch && base_.number > 1
        && base_.action != engine::deployment_action::rollback) {
      const auto earlier
        = TUTTI_TRY(engine::read_deployment(rows_, options_.target, base_.number - 1));
      // If `base` itself deployed an older commit, undoing its changes is a repair.
      if (base_.from_environment.empty() && base_.git && compare_commits(earlier, *base_.git))
        return unit{};
      const auto before = TUTTI_TRY(read_stored_manifest(rows_, project_, earlier));
      if (const auto paths = undone_paths(before, previous, draft_.manifest); !paths.empty())
        found
          = {.kind = consequence_kind::undone_changes,
             .message = fmt::format(
               "the files lack the changes of deployment {} to {:.300}; update the branch first",
               base_.number, fmt::to_string(fmt::join(paths, ", ")))};
    }
    if (found) {
      draft_.warnings.push_back(found->message);
      draft_.consequences.push_back(std::move(*found));
    }
    return unit{};
  }

  bool needs_allow_breaking() const {
    return draft_.consequence_counts.contains(consequence_kind::broken_dependent);
  }

  error breaking_error() const {
    auto failure
      = with_reason(bad_request("the deployment would break its dependents, so nothing was "
                                "changed; update them first, give a changed template a new "
                                "version, or add --allow-breaking"),
                    error_reason::breaking_deployment);
    for (const auto& found : draft_.consequences)
      if (found.kind == consequence_kind::broken_dependent)
        failure.details.push_back(found.path + ": " + found.message);
    return failure;
  }

  status read_draft() {
    if (!may(req_, {access::role::admin, access::resource::cluster}))
      TUTTI_TRY(actors::require_project(*deps_.records, project_));
    auto manifest = TUTTI_TRY(
      options_.action == engine::deployment_action::deploy ? sent_manifest() : earlier_manifest());
    const auto previous = TUTTI_TRY(read_stored_manifest(rows_, project_, base_));
    draft_.manifest = std::move(manifest);
    environments_ = environments_in_file(draft_.manifest.project_file, draft_.is_stored);
    // Only read the environment for now. `store` creates it when nothing can fail any more.
    TUTTI_TRY(open_target(true));
    ignores_the_same_ = draft_.manifest.ignored == previous.ignored
                        && draft_.manifest.environment_specific == previous.environment_specific;
    TUTTI_TRY(check_commit_order(previous));
    read_documents(draft_, previous, options_.prunes);
    // Allow environment values for params that the project file does not list in two cases: the
    // files of a rollback can be older than a param, and an invalid project file lists none.
    const auto allows_others = options_.action == engine::deployment_action::rollback
                               || draft_.project_file.name.empty();
    if (const auto ok = engine::check_environment_values(
          draft_.environment, draft_.project_file.required_params, allows_others);
        !ok)
      draft_.reject(dsl::project_file_name, ok.error());
    if (draft_.objects.size() > 2 * manifest_documents_max)
      return error{
        ec::too_large,
        "too many objects have lost their files; deploy the earlier files with --prune first"};
    return unit{};
  }

  /// Creates the project and the environment where necessary, and renews the environment.
  status open_target(bool is_dry_run) {
    if (!is_dry_run)
      TUTTI_TRY(ensure_project(deps_, req_, project_));
    if (options_.target.environment.empty())
      return unit{};
    draft_.environment
      = TUTTI_TRY(open_environment(deps_, req_, options_.target.full_name(),
                                   options_.environment_settings, is_dry_run, &environments_));
    return unit{};
  }

  /// The manifest in the body. A client can also upload it as a blob, and send only its digest.
  result<deployment_manifest> sent_manifest() const {
    auto body = read_json_body(req_, "DeploymentManifest");
    const auto* fields = body ? body->if_object() : nullptr;
    if (const auto* digest = fields && fields->size() == 1 ? fields->if_contains("manifest_sha256")
                                                           : nullptr) {
      if (!digest->is_string() || !model::is_sha256(digest->get_string().subview()))
        return bad_request("manifest_sha256 must be 64 lower-case hexadecimal digits");
      const auto text = engine::read_project_blob(rows_, project_,
                                                  std::string{digest->get_string()});
      body = text ? model::parse_text(*text) : text.error();
    }
    return body ? read_manifest(*body) : body.error();
  }

  /// The stored manifest that a rollback or promotion applies again.
  result<deployment_manifest> earlier_manifest() {
    const auto origin = options_.action == engine::deployment_action::rollback ? rollback_origin()
                                                                               : promotion_origin();
    auto manifest = origin ? read_stored_manifest(rows_, project_, *origin) : origin.error();
    TUTTI_TRY(manifest);
    if (!draft_.is_rollback && !manifest->environment_specific.empty())
      return error{
        ec::conflict,
        fmt::format(
          "cannot promote [{}]: TUTTI_ENV has changed the workflows of {:.300}; use a param "
          "for what differs, or push the directory to the target",
          options_.from_environment,
          fmt::to_string(fmt::join(manifest->environment_specific, ", ")))};
    entry_.from_number = origin->number;
    if (origin->is_published)
      draft_.earlier = definitions_of(*origin, *manifest);
    reopen_manifest(*manifest, options_.action);
    if (options_.action == engine::deployment_action::promote && options_.from_number == 0)
      TUTTI_TRY(require_tested_versions(*manifest));
    return manifest;
  }

  earlier_definitions definitions_of(const engine::deployment& origin,
                                     const deployment_manifest& manifest) const {
    const auto target = engine::deployment_target{project_, origin.environment}.full_name();
    const auto settings = model::decode<model::project>(manifest.environment_settings);
    return {.rows = &deps_.rows,
            .deployment = {target, origin.number},
            .environment = origin.environment.empty() ? "" : target,
            .had_environment_values = !settings || !settings->params.empty(),
            .is_promotion = !draft_.is_rollback};
  }

  /// Rejects a promotion if a workflow of the environment runs another version than the deployed
  /// one. The environment's runs then say nothing about the files that would be promoted.
  status require_tested_versions(const deployment_manifest& manifest) const {
    const auto from = engine::deployment_target{project_, options_.from_environment}.full_name();
    for (const auto& document : manifest.documents) {
      if (document.kind != engine::object_kind::workflow)
        continue;
      const auto row = TUTTI_TRY(
        engine::find_named_workflow(deps_.rows, model::name_in_environment(from, document.name)));
      if (!row || !row->deployed)
        continue;
      const auto& state = *row;
      const auto used = state.active_version != 0 ? state.active_version : state.latest_version;
      if (used != state.deployed->version)
        return error{
          ec::conflict,
          fmt::format(
            "[{0}] runs version {1} of workflow [{2}], but its deployment has version {3}; deploy "
            "the tested files there, or activate version {3}, before the promotion",
            from, used, document.name, state.deployed->version)};
    }
    return unit{};
  }

  result<engine::deployment> rollback_origin() const {
    if (options_.from_number == 0 && base_.number < 2)
      return with_reason({ec::not_found,
                          fmt::format("[{}] has no earlier deployment to roll back to",
                                      options_.target.full_name())},
                         error_reason::deployment_not_found);
    if (options_.from_number == 0 && options_.queued != engine::queue_action::keep
        && base_.action == engine::deployment_action::rollback)
      return bad_request(fmt::format(
        "a second rollback would undo the first; name deployment {} to change only the queued "
        "runs, or {} to undo the rollback",
        base_.from_number, base_.number - 1));
    return engine::read_deployment(
      rows_, options_.target, options_.from_number != 0 ? options_.from_number : base_.number - 1);
  }

  result<engine::deployment> promotion_origin() const {
    const engine::deployment_target from{project_, options_.from_environment};
    auto origin = options_.from_number != 0
                    ? engine::read_deployment(rows_, from, options_.from_number)
                    : engine::read_latest_deployment(rows_, from);
    TUTTI_TRY(origin);
    if (origin->number == 0)
      return with_reason({ec::not_found,
                          fmt::format("[{}] has no deployment to promote", from.full_name())},
                         error_reason::deployment_not_found);
    const auto name = fmt::format("deployment {} of [{}]", origin->number, from.full_name());
    if (engine::is_being_applied(*origin) || !origin->failures.empty())
      return error{ec::conflict,
                   name + " has not been applied completely, so it cannot be promoted"};
    if (options_.commit.empty())
      return origin;
    if (!commit_of_deployment(*origin).starts_with(options_.commit))
      return error{ec::conflict, fmt::format("{} has the commit [{}], not [{}]", name,
                                             commit_of_deployment(*origin), options_.commit)};
    if (origin->git->uncommitted_changes.value_or(false))
      return error{ec::conflict, name + " has changes that are not in its commit"};
    return origin;
  }

  /// Gives each push its number and the sizes of its bundles. Returns the bundles to upload.
  result<std::vector<std::string>> find_bundles() {
    std::map<std::string, std::int64_t> sizes;
    for (const auto& document : draft_.manifest.documents)
      if (document.action != engine::object_action::retire && is_reported(document))
        for (const auto& digest : document.bundles)
          sizes.try_emplace(digest);
    std::vector<std::string> missing;
    for (auto& [digest, size] : sizes) {
      const auto stored = TUTTI_TRY(engine::project_blob_size(rows_, project_, digest));
      size = stored.value_or(0);
      (stored ? entry_.bundles : missing).push_back(digest);
    }
    for (std::size_t index = 0; index < draft_.objects.size(); ++index)
      if (auto* push = std::get_if<engine::packed_push>(&draft_.objects[index].definition)) {
        push->deployed.mark.number = entry_.number;
        for (const auto& digest : draft_.manifest.documents[index].bundles)
          push->deployed.bundle_sizes.set(digest, sizes[digest]);
      }
    return missing;
  }

  /// Whether the files are those of `base`, which was applied without failures. For an environment,
  /// the commit must be the same too: a new one is recorded even if it changes nothing, so that it
  /// can be promoted.
  bool repeats_base() const {
    return entry_.files_digest == base_.files_digest && base_.failures.empty()
           && (entry_.environment.empty() || (entry_.git == base_.git && ignores_the_same_));
  }

  /// Stores the manifest and the batches of writes as blobs, and sets `prepared.planned`. If there
  /// is nothing to do, the response is `base` with the status `UNCHANGED` instead.
  status store(prepared_deployment& prepared) {
    constexpr std::int64_t manifest_max_bytes = std::int64_t{16} << 20U;
    entry_.is_published = true;
    if (!engine::has_writes(draft_.objects, options_.queued) && classes_.batch.writes.empty()
        && repeats_base() && base_.is_published) {
      prepared.response = deployment_json(project_, base_);
      prepared.response["status"] = "UNCHANGED";
      return open_target(false);
    }
    const auto scope = engine::project_blob_scope(project_);
    const auto bytes = encode_manifest(std::move(draft_.manifest));
    if (std::ssize(bytes) > manifest_max_bytes)
      return error{
        ec::too_large,
        fmt::format(
          "the definitions have more than {} MiB; deploy with --prune, or split the project",
          manifest_max_bytes >> 20U)};
    const auto manifest = TUTTI_TRY(deps_.blobs->store_bytes(scope, bytes));
    entry_.manifest = manifest.sha256;
    auto batches = TUTTI_TRY(
      engine::deployment_batches(std::move(draft_.objects), {.target = options_.target,
                                                             .number = entry_.number,
                                                             .shards = deps_.rows.shards,
                                                             .author = entry_.author,
                                                             .now = deps_.now(),
                                                             .pins_runs = true,
                                                             .oldest_in_use = oldest_in_use_,
                                                             .queued = options_.queued}));
    if (!classes_.batch.writes.empty())
      batches.push_back(classes_.batch);
    for (auto& batch : batches) {
      const auto stored
        = TUTTI_TRY(deps_.blobs->store_bytes(scope, model::encode(std::exchange(batch, {}))));
      entry_.batches.push_back(stored.sha256);
    }
    entry_.create_time = deps_.now();
    prepared.planned = entry_;
    return open_target(false);
  }

  const api_deps& deps_;
  const request& req_;
  const deployment_options& options_;
  const engine::deployment& base_;
  const std::string& project_;
  const engine::row_reader& rows_;
  deployment_draft draft_;
  engine::deployment entry_;
  model::declared_environments environments_; ///< in the project file
  /// Changes to the environment classes (settings for patterns like `pr-*`) of the project file.
  class_update classes_;
  /// Whether the manifest lists the same ignored and environment-specific paths as that of `base`.
  bool ignores_the_same_ = true;
  /// The number of the oldest deployment that a run may still need.
  std::int64_t oldest_in_use_ = 0;
};

} // namespace

result<prepared_deployment> prepare_deployment(const api_deps& deps, const request& req,
                                               const deployment_options& options,
                                               const engine::deployment& base) {
  return deployment_preparation{deps, req, options, base}.run();
}

} // namespace tutti::http
