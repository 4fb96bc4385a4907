#include "runtime/engine/rules/job/worker.hpp"
#include "runtime/engine/state/saved_log.hpp"
#include "test/scenario/support/world.hpp"

/// The output that a step keeps in case the node of its process is lost.
using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

class saved_log_world : public world {
public:
  const entity_id step = step_entity("wf", 1, 1, "a");
  std::string uuid;

  void start_job() {
    push(one_job());
    start();
    begins("a");
    uuid = jobs.at(to_string(step)).step_uuid;
  }

  void print_at(std::int64_t offset) {
    job_update update;
    update.step_uuid = uuid;
    update.stdout_bytes = offset;
    update.logs = model::log_archive{.bytes = "output"};
    post_news(step, make_message(std::move(update)));
    settle();
  }

  std::int64_t part_count() {
    auto& items = rows_of_shard(shard_of(step, options().shards)).items;
    return std::distance(items.lower_bound(worker_log_key(step, 1, 0)),
                         items.upper_bound(worker_log_key(step, 1, lost_log_position)));
  }
};

} // namespace

TEST_CASE("a saved log keeps its head and tail, and is erased when the job reports its end") {
  saved_log_world w;
  w.start_job();
  // Of 40 parts, two start in the head, and nine in the tail.
  for (std::int64_t part = 0; part < 40; ++part)
    w.print_at(part * saved_log_head_bytes / 2);
  w.print_at(-1);
  CHECK(w.part_count() == 11);
  w.done("a");
  CHECK(w.part_count() == 0);
}

TEST_CASE("the saved log of a lost job stays, and takes no late output") {
  saved_log_world w;
  w.start_job();
  w.print_at(0);
  w.job(w.step, job_update::phase_type::lost);
  CHECK(w.part_count() == 2);
  w.print_at(5000);
  CHECK(w.part_count() == 2);
}
