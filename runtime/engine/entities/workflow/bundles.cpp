#include "runtime/engine/entities/workflow/bundles.hpp"

#include "runtime/base/reason.hpp"
#include "runtime/engine/entities/blob/chunks.hpp"
#include "runtime/engine/entities/workflow/bundle_store.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"
#include "runtime/engine/rows/retention.hpp"
#include "runtime/engine/rules/params/param_schema.hpp"
#include "runtime/engine/state/deployment.hpp"

#include <algorithm>
#include <map>
#include <set>

// Stores a workflow's code bundles and the files that are uploaded as params, and removes those
// that nothing needs. Both are blobs in the workflow's rows, named by their digest. A push or start
// first *requires* its blobs, and is rejected if one is missing. It then *retains* them, which
// widens the range of versions and instances in the blob's manifest.
//
// A periodic sweep keeps a bundle while a recent or active version, a retained instance or a run of
// an earlier deployment may use it, so a restart still finds its code. An unused upload stays for a
// day, since its push comes later. A deployed workflow *borrows* a bundle from its project: it
// stores only a manifest, and the project counts the use.
//
// In a manifest, `last_version` is 0 until a version uses the blob as a bundle, and
// `first_instance` is 0 until a run has it as a param. The *summary* row has the totals for the
// limits, and the time and cursor of the sweep. Retention removes instances up to its *cursor*; one
// that it has to keep has a `kept` row, and a *pin* on its version.
namespace tutti::engine {

namespace {

/// An upload is kept this long even if no version uses it. Sweeps are at most this far apart.
constexpr time_ms bundle_grace_ms = 86'400'000;
/// The bundles of this many of the newest versions are kept.
constexpr std::int64_t bundle_versions_kept = 10;
constexpr std::int64_t unused_bundles_max_bytes = std::int64_t{256} << 20U;
constexpr std::int64_t param_files_max_bytes = std::int64_t{1} << 30U;
constexpr std::size_t bundles_per_sweep = 16;

/// What a blob counts toward the limit on unused uploads; 0 once it is used. A small upload counts
/// as one chunk, which also limits their number.
std::int64_t unused_weight(const blob_manifest& bundle) {
  const auto is_unused = bundle.last_version == 0 && bundle.first_instance == 0;
  return is_unused ? std::max(bundle.size, blob_chunk_bytes) : 0;
}

/// What a blob counts toward the limit on files in params.
std::int64_t param_file_weight(const blob_manifest& blob) {
  return blob.first_instance == 0 ? 0 : blob.size;
}

/// Whether a run that has the blob as a param is kept below retention's cursor, or may yet be
/// created by a backfill.
result<bool> is_param_file_needed(const blob_manifest& blob, const workflow_state& state,
                                  const row_reader& reader) {
  if (blob.first_instance == 0)
    return false;
  auto is_needed = !state.backfills.unfinished.empty();
  const auto ok = reader.scan(rows::kept(state.workflow_id, blob.first_instance),
                              rows::kept(state.workflow_id, blob.last_instance + 1),
                              [&](std::string_view, std::string_view) {
                                is_needed = true;
                                return false;
                              });
  return ok ? result<bool>{is_needed} : ok.error();
}

/// Whether a run of an earlier deployment may still call a version with this bundle.
result<bool> may_be_called_by_pin(const blob_manifest& bundle, const workflow_state& state,
                                  const row_reader& reader) {
  if (!state.deployed || bundle.last_version == 0)
    return false;
  const auto target = deployment_target_of(state);
  const auto oldest = TUTTI_TRY(read_publication(reader, target)).oldest_in_use;
  const auto names = TUTTI_TRY(versions_as_of(reader, state, deployment_pin{target, oldest}));
  return oldest != 0 && bundle.last_version >= names.by_default();
}

void collect_bundles(const std::optional<model::param_map>& params, std::set<std::string>& found) {
  const auto* param = params ? params->find(model::bundle_param) : nullptr;
  const auto* value = param && param->literal ? param->literal->as<std::string>() : nullptr;
  if (auto digest = value ? model::bundle_digest(*value) : std::nullopt)
    found.insert(std::move(*digest));
}

void collect_bundles(const std::vector<model::step>& steps, std::set<std::string>& found) {
  for (const auto& step : steps) {
    collect_bundles(step.params, found);
    if (step.steps && (!step.job_template || step.job_template->bundle_holder.empty()))
      collect_bundles(*step.steps, found);
  }
}

} // namespace

std::set<std::string> bundles_of(const model::workflow& definition) {
  std::set<std::string> found;
  collect_bundles(definition.params, found);
  collect_bundles(definition.steps, found);
  return found;
}

status bundle_store::on(const put_blob_rows& part) {
  if (state_.deletion)
    return refuse({ec::conflict, "cannot upload a bundle to " + model::to_string(part.scope)
                                   + " while its old data is being deleted; try again later"});
  const auto manifest
    = TUTTI_TRY(read_row<blob_manifest>(blob_manifest_key(part.scope, part.sha256)));
  if (auto violation = blob_part_violation(part, manifest))
    return refuse(std::move(*violation));
  auto bundle = manifest.value_or(blob_manifest{.size = part.size});
  bundle.upload_time = ctx_.now;
  if (!manifest) {
    auto summary = TUTTI_TRY(read_bundle_summary());
    summary.unused_bytes += unused_weight(bundle);
    if (summary.unused_bytes > unused_bundles_max_bytes)
      return refuse(
        {ec::overloaded, model::to_string(part.scope) + " has reached the limit of "
                           + std::to_string(unused_bundles_max_bytes >> 20U)
                           + " MiB for bundles that no version uses; they expire after a day"});
    if (summary.due == 0) {
      summary.due = ctx_.now + bundle_grace_ms;
      arm(timer_kind::bundle_expiry, summary.due);
    }
    write_row(blob_summary_key(part.scope), summary);
  }
  write_blob_part(part, bundle, out_);
  return unit{};
}

result<bundle_summary> bundle_store::read_bundle_summary() const {
  const auto row = TUTTI_TRY(read_row<bundle_summary>(blob_summary_key({state_.workflow_id})));
  return row.value_or(bundle_summary{});
}

status bundle_store::require(const model::workflow& definition) {
  const model::blob_scope scope{state_.workflow_id};
  for (const auto& digest : bundles_of(definition)) {
    const auto bundle = TUTTI_TRY(read_row<blob_manifest>(blob_manifest_key(scope, digest)));
    if (bundle && bundle->is_complete())
      continue;
    out_.refusal = with_reason(
      bad_request("the definition of " + model::to_string(scope) + " needs the code bundle "
                  + digest
                  + ", which was not uploaded or has expired; push the workflow again from its "
                    "source directory"),
      error_reason::bundle_not_found, {{"workflow_id", scope.workflow_id}, {"sha256", digest}});
    break;
  }
  return unit{};
}

status bundle_store::retain(const model::workflow& definition, std::int64_t version,
                            std::int64_t instance) {
  const model::blob_scope scope{state_.workflow_id};
  std::int64_t newly_used_bytes = 0;
  for (const auto& digest : bundles_of(definition)) {
    const auto key = blob_manifest_key(scope, digest);
    const auto row = TUTTI_TRY(read_row<blob_manifest>(key));
    if (!row)
      continue;
    auto bundle = *row;
    newly_used_bytes += unused_weight(bundle);
    bundle.first_version = bundle.first_version == 0 ? version
                                                     : std::min(bundle.first_version, version);
    bundle.last_version = std::max(bundle.last_version, version);
    bundle.last_instance = std::max(bundle.last_instance, instance);
    write_row(key, bundle);
  }
  if (newly_used_bytes == 0)
    return unit{};
  auto summary = TUTTI_TRY(read_bundle_summary());
  summary.unused_bytes -= newly_used_bytes;
  write_row(blob_summary_key(scope), summary);
  return unit{};
}

status bundle_store::require_uploads(const run_spec& spec, const model::workflow& definition) {
  const model::blob_scope scope{state_.workflow_id};
  std::int64_t added_bytes = 0;
  for (const auto& upload : uploads_of(definition, spec.params)) {
    if (const auto ok = check_upload_owner(upload, spec); !ok)
      return refuse(ok.error());
    if (upload.workflow_id != scope.workflow_id)
      continue;
    const auto blob = TUTTI_TRY(read_row<blob_manifest>(blob_manifest_key(scope, upload.sha256)));
    if (!blob || !blob->is_complete())
      return refuse(with_reason(bad_request("the file [" + upload.name
                                            + "] was not uploaded or has expired; upload it again"),
                                error_reason::blob_not_found,
                                {{"workflow_id", scope.workflow_id}, {"sha256", upload.sha256}}));
    added_bytes += blob->size - param_file_weight(*blob);
  }
  const auto summary = TUTTI_TRY(added_bytes == 0 ? bundle_summary{} : read_bundle_summary());
  if (summary.param_bytes + added_bytes <= param_files_max_bytes)
    return unit{};
  return refuse(
    {ec::too_large, "the runs of " + model::to_string(scope) + " have reached the limit of "
                      + std::to_string(param_files_max_bytes >> 20U)
                      + " MiB for uploaded files; set or shorten the workflow's retention"});
}

status bundle_store::retain_uploads(const run_spec& spec, const model::workflow& definition) {
  const model::blob_scope scope{state_.workflow_id};
  std::set<std::string> digests;
  for (const auto& upload : uploads_of(definition, spec.params))
    if (upload.workflow_id == scope.workflow_id)
      digests.insert(upload.sha256);
  if (digests.empty())
    return unit{};
  auto summary = TUTTI_TRY(read_bundle_summary());
  for (const auto& digest : digests) {
    const auto key = blob_manifest_key(scope, digest);
    const auto row = TUTTI_TRY(read_row<blob_manifest>(key));
    if (!row)
      continue;
    auto blob = *row;
    summary.unused_bytes -= unused_weight(blob);
    summary.param_bytes += blob.size - param_file_weight(blob);
    blob.first_instance = blob.first_instance == 0
                            ? spec.instance_id
                            : std::min(blob.first_instance, spec.instance_id);
    blob.last_instance = std::max(blob.last_instance, spec.instance_id);
    write_row(key, blob);
  }
  write_row(blob_summary_key(scope), summary);
  return unit{};
}

status bundle_store::borrow(const deployed_push& push, std::int64_t version) {
  const model::blob_scope scope{state_.workflow_id};
  count_bundle_uses uses{.change = 1};
  for (const auto& [digest, size] : push.bundle_sizes) {
    const auto own = TUTTI_TRY(read_row<blob_manifest>(blob_manifest_key(scope, digest)));
    if (own && own->is_complete())
      continue;
    write_row(blob_manifest_key(scope, digest), blob_manifest{.size = size,
                                                              .stored_bytes = size,
                                                              .upload_time = ctx_.now,
                                                              .first_version = version,
                                                              .last_version = version,
                                                              .project = push.mark.project});
    uses.bundles.push_back(digest);
  }
  if (uses.bundles.empty())
    return unit{};
  send(deployments_entity(push.mark.project), std::move(uses));
  auto summary = read_bundle_summary();
  if (!summary || summary->due != 0)
    return summary ? status{unit{}} : summary.error();
  summary->due = ctx_.now + bundle_grace_ms;
  arm(timer_kind::bundle_expiry, summary->due);
  write_row(blob_summary_key(scope), *summary);
  return unit{};
}

status bundle_store::close() {
  TUTTI_TRY(state_.deployed ? return_borrowed_bundles() : unit{});
  const auto bundles = TUTTI_TRY(read_bundle_summary());
  if (bundles.due != 0)
    disarm(timer_kind::bundle_expiry, bundles.due);
  return unit{};
}

status bundle_store::return_borrowed_bundles() {
  std::map<std::string, std::vector<std::string>> by_project;
  const auto [from, to] = blob_manifest_range({state_.workflow_id});
  auto ok = scan_rows<blob_manifest>(
    *ctx_.rows, from, to, [&](std::string_view key, const blob_manifest& bundle) {
      if (!bundle.project.empty())
        by_project[bundle.project].emplace_back(digest_of_manifest_key(key));
      return true;
    });
  for (auto& [project, digests] : by_project)
    send(deployments_entity(project), count_bundle_uses{std::move(digests), -1});
  return ok;
}

/// Whether the sweep must keep the blob. All instances above retention's cursor exist. Those below
/// it that still exist have version pins.
result<bool> bundle_store::is_bundle_needed(std::string_view digest, const blob_manifest& bundle) {
  if (bundle.last_version > std::max<std::int64_t>(0, state_.latest_version - bundle_versions_kept)
      || bundle.last_instance > state_.retention.cursor)
    return true;
  if (auto is_needed = is_param_file_needed(bundle, state_, *ctx_.rows); !is_needed || *is_needed)
    return is_needed;
  if (TUTTI_TRY(may_be_called_by_pin(bundle, state_, *ctx_.rows)))
    return true;
  auto is_pinned = false;
  const auto ok = ctx_.rows->scan(rows::version_pin(state_.workflow_id, bundle.first_version, 0),
                                  rows::version_pin(state_.workflow_id, bundle.last_version + 1, 0),
                                  [&](std::string_view, std::string_view) {
                                    is_pinned = true;
                                    return false;
                                  });
  TUTTI_TRY(ok);
  if (is_pinned || state_.active_version == 0)
    return is_pinned;
  const auto active = TUTTI_TRY(versions_.definition_of(state_.active_version));
  return bundles_of(active->workflow).contains(std::string{digest});
}

/// Sweeps one slice of the blobs. It then continues with the next slice, ends if no blob is left,
/// or plans the next sweep.
status bundle_store::on_timer(time_ms due) {
  const model::blob_scope scope{state_.workflow_id};
  auto summary = TUTTI_TRY(read_bundle_summary());
  if (summary.due != due || state_.deletion)
    return unit{};
  std::vector<std::pair<std::string, blob_manifest>> bundles;
  const auto [first_key, end_key] = blob_manifest_range(scope);
  auto ok = scan_rows<blob_manifest>(*ctx_.rows, std::max(first_key, summary.next_key), end_key,
                                     [&](std::string_view key, blob_manifest&& bundle) {
                                       bundles.emplace_back(key, bundle);
                                       return bundles.size() < bundles_per_sweep;
                                     });
  TUTTI_TRY(ok);
  for (const auto& [key, bundle] : bundles) {
    const auto is_needed = TUTTI_TRY(is_bundle_needed(digest_of_manifest_key(key), bundle));
    const auto expiry = (is_needed ? ctx_.now : bundle.upload_time) + bundle_grace_ms;
    if (expiry <= ctx_.now) {
      erase_blob_rows(scope, digest_of_manifest_key(key), bundle, out_);
      summary.unused_bytes -= unused_weight(bundle);
      summary.param_bytes -= param_file_weight(bundle);
      if (!bundle.project.empty())
        send(deployments_entity(bundle.project),
             count_bundle_uses{{std::string{digest_of_manifest_key(key)}}, -1});
    } else if (summary.next_expiry == 0 || expiry < summary.next_expiry) {
      summary.next_expiry = expiry;
    }
  }
  if (bundles.size() == bundles_per_sweep) {
    summary.next_key = bundles.back().first + '\0';
    summary.due = ctx_.now + ctx_.options->deletion_pause_ms;
  } else if (summary.next_expiry == 0 && summary.next_key.empty()) {
    erase_row(blob_summary_key(scope));
    return unit{};
  } else {
    // A sweep of several slices may have passed the key of a newer upload.
    summary.due = summary.next_expiry != 0 ? summary.next_expiry : ctx_.now + bundle_grace_ms;
    summary.next_key.clear();
    summary.next_expiry = 0;
  }
  summary.due = std::max(summary.due, due + 1);
  arm(timer_kind::bundle_expiry, summary.due);
  write_row(blob_summary_key(scope), summary);
  return unit{};
}

} // namespace tutti::engine
