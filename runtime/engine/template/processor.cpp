#include "runtime/engine/machine/processor.hpp"

#include "runtime/engine/rows/rows.hpp"
#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/template/entity.hpp"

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
    write(version, x.what);
    tell_copies({version, x.what});
    out_.answer = template_stored{x.what};
    mem_.versions.insert_or_assign(std::move(version), x.what);
    return unit{};
  }

  void on(const remove_job_template& x) {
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
  }

  void on(const copy_job_template& x) {
    write(x.version, x.what);
    out_.at_rest = true;
  }

private:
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
  return process(template_processor{memory, ctx}, what);
}

} // namespace tutti::engine
