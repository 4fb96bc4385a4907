#include "runtime/engine/machine/processor.hpp"

#include "runtime/engine/entities/deployment/entity.hpp"
#include "runtime/engine/entities/deployment/project_blobs.hpp"
#include "runtime/engine/entities/deployment/receiver.hpp"
#include "runtime/engine/entities/deployment/workflow_rules.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/state/deployment_history.hpp"

#include <algorithm>
#include <map>

// Applies the deployments of one project (decision 74). A deployment changes many workflows and
// other objects, and there is no transaction across shards. The node therefore checks and plans
// everything first, and stores the writes in batches. This entity accepts the plan in one commit,
// provided that no other deployment has come in between, and from then on only rolls forward.
//
// It sends one batch, waits for a report on each write, and sends the next. Progress is a row, so a
// crash cannot leave half a project deployed. Failures are listed in the deployment and undo
// nothing. The entity also stores the project's bundles, and counts their uses so that unused ones
// expire.
namespace tutti::engine {

namespace {

constexpr std::size_t deployment_failures_max = 20;

/// Sends the batches of an accepted deployment one after another. Messages between entities are
/// processed exactly once, so nothing is repeated after a crash. The *target* is the project's
/// production or one of its environments.
class deployment_processor : public processor {
public:
  using inbox = deployment_inbox;

  deployment_processor(const deployments_memory& memory, const surroundings& ctx)
    : processor(ctx),
      target_{memory.project} {}

  status on(const accept_deployment& request) {
    auto entry = request.planned;
    target_.environment = entry.environment;
    const auto history = TUTTI_TRY(read_deployments(*ctx_.rows, target_));
    if (std::ranges::count(history, entry.uuid, &deployment::uuid) > 0)
      return respond(entry.number);
    const auto latest = history.empty() ? deployment{} : history.front();
    if (is_being_applied(latest))
      return refuse(deployment_in_progress(target_, latest));
    if (entry.number != latest.number + 1)
      return refuse(deployment_overtaken(target_, latest));
    count_uses(entry, 1);
    if (auto ok = require_used_blobs(); !ok || out_.refusal)
      return ok;
    for (const auto& old : history)
      if (old.number <= entry.number - target_.kept_count())
        erase_entry(old);
    entry.create_time = ctx_.now;
    write_row(deployment_key(target_, entry.number), entry);
    const auto ok = advance(entry);
    return ok ? respond(entry.number) : ok;
  }

  // Counts the report of one write, and continues when the batch is complete. The receiver of a
  // write can forward it to further entities, whose reports are awaited too.
  status on(const object_deployed& report) {
    target_.environment = report.environment;
    auto stored = read_row<deployment_progress>(deployment_progress_key(target_));
    if (!stored || !*stored)
      return stored ? status{unit{}} : stored.error();
    progress_ = std::move(**stored);
    if (!report.failure.empty())
      add_failure(report.failure);
    if (!report.workflow_id.empty()) {
      write_row(pinned_version_key(target_, report.workflow_id), report);
      reported_ = report;
    }
    --(report.is_forwarded ? progress_.open_forwards : progress_.open_writes);
    progress_.open_forwards += report.forwarded_count;
    if (progress_.open_writes > 0 || progress_.open_forwards > 0) {
      write_row(deployment_progress_key(target_), progress_);
      return unit{};
    }
    auto entry = read_latest_deployment(*ctx_.rows, target_);
    return entry ? advance(*entry) : entry.error();
  }

  status on(const forget_deployments& request) {
    target_.environment = request.environment;
    const auto history = TUTTI_TRY(read_deployments(*ctx_.rows, target_));
    if (!history.empty() && is_being_applied(history.front()))
      return refuse(deployment_in_progress(target_, history.front()));
    for (const auto& entry : history)
      erase_entry(entry);
    if (std::ranges::any_of(history, &deployment::is_published))
      for (shard_no shard = 0; shard < ctx_.options->shards; ++shard)
        send(deployments_copy_entity(target_.project, shard),
             publish_deployment{{target_.full_name(), 0}});
    drops_uploads_ = request.environment.empty();
    return respond(0);
  }

  // Stores a shard's copy of the latest deployment, which runs read locally. Number 0 removes it.
  status on(const publish_deployment& request) {
    out_.at_rest = true;
    if (request.latest.number == 0)
      return erase_prefix(publication_key(request.latest.target));
    write_row(publication_key(request.latest.target), request);
    return unit{};
  }

  void on(const count_bundle_uses& report) { count_uses(report.bundles, report.change); }

  status on(const put_blob_rows& part) { return store_project_blob(part, ctx_, out_); }

  status on(const timer_fired& timer) {
    return sweep_project_blobs(project_blob_scope(target_.project), timer.due, ctx_, out_);
  }

  status finish() {
    if (out_.refusal || (uses_.empty() && !drops_uploads_))
      return unit{};
    return change_blob_uses(project_blob_scope(target_.project), uses_, drops_uploads_, ctx_, out_);
  }

private:
  status respond(std::int64_t number) {
    out_.answer = workflow_acted{target_.project, number, {}};
    return unit{};
  }

  void count_uses(const std::vector<std::string>& digests, std::int64_t change) {
    for (const auto& digest : digests)
      uses_[digest] += change;
  }

  void count_uses(const deployment& entry, std::int64_t change) {
    uses_[entry.manifest] += change;
    count_uses(entry.bundles, change);
    count_uses(entry.batches, change);
  }

  status require_used_blobs() {
    std::vector<std::string> missing;
    for (const auto& use : uses_) {
      const auto size = TUTTI_TRY(project_blob_size(*ctx_.rows, target_.project, use.first));
      if (!size)
        missing.push_back(use.first);
    }
    return missing.empty() ? unit{}
                           : refuse(missing_project_blobs(target_.project, std::move(missing)));
  }

  void erase_entry(const deployment& entry) {
    count_uses(entry, -1);
    erase_row(deployment_key(target_, entry.number));
  }

  void add_failure(std::string message) {
    if (progress_.failures.size() < deployment_failures_max)
      progress_.failures.push_back(std::move(message));
  }

  // Sends the next batch that has any writes, or completes the deployment.
  status advance(deployment& entry) {
    while (progress_.open_writes == 0 && progress_.sent_batches < std::ssize(entry.batches)) {
      const auto& digest = entry.batches[static_cast<std::size_t>(progress_.sent_batches++)];
      const auto bytes = TUTTI_TRY(read_project_blob(*ctx_.rows, target_.project, digest));
      auto batch = TUTTI_TRY(model::decode<deployment_batch>(bytes));
      for (auto& write : batch.writes)
        TUTTI_TRY(write.pins.empty() ? dispatch(write) : dispatch_with_pins(write));
    }
    if (progress_.open_writes == 0)
      return complete(entry);
    write_row(deployment_progress_key(target_), progress_);
    return unit{};
  }

  status dispatch(deployment_write& write) {
    ++progress_.open_writes;
    send(write.to, deploy_object{target_.project, target_.environment, std::move(write.request),
                                 write.is_pinned, write.number});
    return unit{};
  }

  // Sends the push of a workflow whose steps must call exactly the new versions of their
  // subworkflows (*pins*). The plan cannot know those numbers, because a push may come in between,
  // so they are taken from the reports of earlier batches. Only the stored batches of earlier
  // releases have pins.
  status dispatch_with_pins(deployment_write& write) {
    const auto request = TUTTI_TRY(decode_envelope(write.request));
    auto push = request.what->get<push_definition>();
    for (const auto& [step_id, child_id] : write.pins) {
      const auto child
        = TUTTI_TRY(reported_ && reported_->workflow_id == child_id
                      ? reported_
                      : read_row<object_deployed>(pinned_version_key(target_, child_id)));
      if (!child) {
        add_failure(
          to_string(write.to).append(" was skipped, because its subworkflow was not deployed"));
        return unit{};
      }
      pin_subworkflow(push.request.workflow.steps, step_id, child->version);
    }
    write.request = encode_envelope({write.to, make_message(std::move(push))});
    return dispatch(write);
  }

  status complete(deployment& entry) {
    count_uses(entry.batches, -1);
    entry.batches.clear();
    entry.end_time = std::max<time_ms>(ctx_.now, 1);
    entry.failures = std::move(progress_.failures);
    write_row(deployment_key(target_, entry.number), entry);
    erase_row(deployment_progress_key(target_));
    if (reported_)
      erase_row(pinned_version_key(target_, reported_->workflow_id));
    return erase_prefix(pinned_version_key(target_, {}));
  }

  status erase_prefix(const std::string& prefix) {
    const auto [from, to] = rows::range_of_prefix(prefix);
    return ctx_.rows->scan(from, to, [&](std::string_view key, std::string_view) {
      erase_row(std::string{key});
      return true;
    });
  }

  deployment_target target_;
  deployment_progress progress_;
  std::optional<object_deployed> reported_; ///< written by this decision, so reads miss it
  // By digest: how this decision changes the use count of each blob. `finish` applies it.
  std::map<std::string, std::int64_t> uses_;
  bool drops_uploads_ = false;
};

} // namespace

result<outcome> decide(deployments_memory& memory, const message& what, const surroundings& ctx) {
  if (const auto* write = what.get_if<deploy_object>())
    return decide_deployed(memory, *write, ctx);
  return process(deployment_processor{memory, ctx}, what);
}

} // namespace tutti::engine
