#include "runtime/engine/machine/processor.hpp"

#include "runtime/engine/entities/deployment/receiver.hpp"
#include "runtime/engine/entities/template/entity.hpp"
#include "runtime/engine/messages/precondition.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/rows/template_history.hpp"
#include "runtime/engine/state/deployment.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/template_calls.hpp"

#include <algorithm>

// The entity of a job template. The shard that owns the name stores its versions, and sends each
// change to a copy on every other shard, so that a step can read its template locally. A version
// can be overwritten, so its recent revisions are kept for a rollback, and each revision holds its
// code bundles.
namespace tutti::engine {

namespace {

class template_processor : public processor {
public:
  using inbox = template_inbox;

  template_processor(template_memory& memory, const surroundings& ctx)
    : processor(ctx),
      mem_(memory) {}

  status on(const put_job_template& x) {
    if (!x.what.definition)
      return refuse({ec::bad_request, "a job template needs a definition"});
    auto version = x.what.definition->version;
    if (auto ok = check_expected(version, x.expected_version); !ok)
      return refuse(ok.error());
    auto next = x.what;
    const auto old = mem_.versions.find(version);
    const auto* present = old == mem_.versions.end() ? nullptr : &old->second;
    next.revision = present ? present->revision : 0;
    // The time of a version is what preconditions compare, so each change must move it on.
    if (present && *present != next && present->metadata && next.metadata)
      next.metadata->create_time = std::max(next.metadata->create_time,
                                            present->metadata->create_time + 1);
    if (!present || present->definition != next.definition
        || present->bundle_project != next.bundle_project)
      TUTTI_TRY(add_revision(next, present));
    write(version, next);
    tell_copies({version, next});
    out_.answer = template_stored{next};
    mem_.versions.insert_or_assign(std::move(version), std::move(next));
    return unit{};
  }

  status on(const remove_job_template& x) {
    if (auto ok = check_expected(x.version.value_or(""), x.expected_version); !ok)
      return refuse(ok.error());
    std::int64_t removed = 0;
    for (auto i = mem_.versions.begin(); i != mem_.versions.end();) {
      if (x.version && *x.version != i->first) {
        ++i;
        continue;
      }
      TUTTI_TRY(close_history(i->second));
      write(i->first, std::nullopt);
      tell_copies({i->first, std::nullopt});
      i = mem_.versions.erase(i);
      ++removed;
    }
    out_.answer = templates_removed{removed};
    return unit{};
  }

  void on(const copy_job_template& x) {
    write(x.version, x.what);
    out_.at_rest = true;
  }

private:
  status add_revision(model::job_template& next, const model::job_template* present) {
    const auto history = TUTTI_TRY(history_of(next));
    next.revision = history.empty() ? 1 : history.front().revision + 1;
    // A version from before revisions existed has no history row yet, so it gets one before it is
    // replaced.
    if (present && present->revision == 0 && !history.empty())
      change_history(history.front(), 1);
    change_history(next, 1);
    for (const auto& revision : history)
      if (revision.revision <= next.revision - template_revisions_kept)
        change_history(revision, -1);
    return unit{};
  }

  /// A deleted version can be restored, except in an environment, which must leave no rows.
  status close_history(const model::job_template& last) {
    const auto is_kept = model::environment_of(mem_.id.workflow_id).empty();
    const auto is_recorded = last.revision != 0;
    // Two cases are left: a version without history rows gets one, or an environment loses its
    // rows.
    if (is_kept == is_recorded)
      return unit{};
    const auto history = TUTTI_TRY(history_of(last));
    for (const auto& revision : history)
      change_history(revision, is_kept ? 1 : -1);
    return unit{};
  }

  result<std::vector<model::job_template>> history_of(const model::job_template& stored) const {
    return read_template_history(*ctx_.rows, mem_.id.workflow_id, stored.definition->version);
  }

  /// Adds (1) or erases (-1) a revision, which holds its bundles.
  void change_history(const model::job_template& stored, std::int64_t change) {
    auto key = template_revision_key(mem_.id.workflow_id, stored.definition->version,
                                     stored.revision);
    if (change > 0)
      write_row(std::move(key), stored);
    else
      erase_row(std::move(key));
    if (auto bundles = model::bundles_of_template(*stored.definition); !bundles.empty())
      send(deployments_entity(stored.bundle_project),
           count_bundle_uses{std::move(bundles), change});
  }

  status check_expected(const std::string& version, std::optional<std::int64_t> expected) const {
    versioned_record present;
    if (const auto at = mem_.versions.find(version);
        at != mem_.versions.end() && at->second.metadata) {
      const auto& about = *at->second.metadata;
      present = {about.create_time, about.version_author.value_or(model::user{}).name};
    }
    return check_record_version("job template", mem_.id.workflow_id + "][" + version, expected,
                                present);
  }

  void write(const std::string& version, const std::optional<model::job_template>& what) {
    auto key = rows::job_template(mem_.id.workflow_id, version);
    if (what)
      write_row(std::move(key), *what);
    else
      erase_row(std::move(key));
  }

  void tell_copies(const copy_job_template& what) {
    auto order = make_message(what);
    auto shards = ctx_.options->shards;
    for (shard_no shard = 0; shard < shards; ++shard)
      if (shard != shard_of(mem_.id, shards))
        send(template_copy_entity(mem_.id.workflow_id, shard), order);
  }

  template_memory& mem_;
};

} // namespace

result<outcome> decide(template_memory& memory, const message& what, const surroundings& ctx) {
  if (const auto* write = what.get_if<deploy_object>())
    return decide_deployed(memory, *write, ctx);
  return process(template_processor{memory, ctx}, what);
}

} // namespace tutti::engine
