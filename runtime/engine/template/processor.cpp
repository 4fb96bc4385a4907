#include "runtime/engine/machine/processor.hpp"

#include "runtime/engine/deployment/receiver.hpp"
#include "runtime/engine/messages/precondition.hpp"
#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/template/entity.hpp"

#include <algorithm>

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
    // The time of a version is what preconditions compare, so each change must move it on.
    if (const auto old = mem_.versions.find(version);
        old != mem_.versions.end() && old->second != next && old->second.metadata && next.metadata)
      next.metadata->create_time = std::max(next.metadata->create_time,
                                            old->second.metadata->create_time + 1);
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
