#include "runtime/engine/rows/stored_rows.hpp"
#include "runtime/engine/state/earlier_runs.hpp"
#include "tools/sim/features/feature.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto long_lists_workflow = "long-lists";
constexpr auto list_loop = "over_stored_list";
constexpr std::int64_t list_blob_count = 3;
constexpr std::int64_t items_per_list_blob = 2;

/// The digest of blob `n` is 64 times that digit.
std::string list_blob(std::int64_t n) {
  return fmt::format(R"(["item {}", "item {}"])", n * items_per_list_blob + 1,
                     n * items_per_list_blob + 2);
}

/// A loop reads its list from blobs, whose bytes are lost, late, repeated or unavailable. It is
/// restarted twice.
///
/// - A loop that has started has as many iterations as its list has items.
/// - Each run of an iteration has the item at its position, and no other.
///
/// `swapped-pages` responds with the bytes of another blob.
class long_lists_feature final : public feature {
public:
  explicit long_lists_feature(feature_context context) : feature(std::move(context)) {
    std::vector<std::string> pages(list_blob_count);
    for (std::int64_t n = 0; n < list_blob_count; ++n)
      pages[n]
        = fmt::format(R"({{"workflow_id":"long-lists","instance_id":1,"sha256":"{}","size":{}}})",
                      std::string(64, static_cast<char>('0' + n)), list_blob(n).size());
    enqueue_push(fmt::format(R"(tutti: 2
workflow: {{id: long-lists, owner: sim, dag: sequential, jobs: [
  job: {{id: list, type: noop, params: {{items: 'tutti-blob:{{"list_length":6,"pages":[{}]}}'}}}},
  foreach: {{id: over_stored_list, concurrency: 4, loop_params: {{item: '${{items@list}}'}}, jobs: [
    job: {{id: use_item, type: sleep, sleep_seconds: 1}}]}}]}})",
                             fmt::join(pages, ",")));
    enqueue_start(long_lists_workflow);
  }

  void on_effect(const engine::entity_id& sender, const engine::effect& effect,
                 time_ms /*node_time*/) override {
    const auto* read = std::get_if<engine::read_list_bytes>(&effect);
    if (read != nullptr && sender.step_id == list_loop && dice(8) != 0)
      reads_.emplace_back(sender, *read);
  }

  void check() override {
    for (const auto& run : runs(long_lists_workflow))
      for (const auto& attempt : attempts(step_of(run.id, list_loop)))
        if (attempt.loop)
          check_items(*attempt.loop);
  }

private:
  bool is_complete() const override { return restarts_left_ == 0 && is_idle(long_lists_workflow); }

  void act() override {
    for (const auto& [step, read] : std::exchange(reads_, {})) {
      respond(step, read);
      if (dice(3) == 0)
        reads_.emplace_back(step, read);
    }
    const auto all = runs(long_lists_workflow);
    if (restarts_left_ == 0 || all.empty() || !is_idle(long_lists_workflow))
      return;
    if (--restarts_left_ == 0)
      restart(all.back().id, list_loop);
    else
      restart(all.back().id);
  }

  void respond(const engine::entity_id& step, const engine::read_list_bytes& read) {
    engine::list_bytes_read slice{.attempt = read.attempt,
                                  .sha256 = read.blob.sha256,
                                  .offset = read.offset};
    slice.is_temporary = dice(8) == 0;
    if (slice.is_temporary)
      slice.problem = "the store is down";
    else
      slice.bytes
        = list_blob(is_broken() ? 0 : read.blob.sha256[0] - '0').substr(read.offset, read.length);
    server().tell(step, engine::make_message(std::move(slice)));
    risk_fault();
  }

  void check_items(const engine::foreach_state& loop) const {
    if (loop.total != list_blob_count * items_per_list_blob)
      violation("a loop has lost or repeated items of its list");
    for (std::int64_t iteration = 1; iteration <= loop.total; ++iteration)
      for (auto run = loop.inline_run; run <= std::max(loop.inline_run, loop.last_run); ++run) {
        const auto id = engine::instance_entity(loop.inline_id, iteration, run);
        const auto spec = engine::load_run_spec(id, reader().of(id));
        if (!spec || !*spec)
          continue;
        count("items");
        if ((*spec)->loop_items
            != model::value_map{{"item", model::value{fmt::format("item {}", iteration)}}})
          violation("an iteration has not exactly its own item");
      }
  }

  std::vector<std::pair<engine::entity_id, engine::read_list_bytes>> reads_;
  int restarts_left_ = 2;
};

} // namespace

std::unique_ptr<feature> make_long_lists(feature_context context) {
  return std::make_unique<long_lists_feature>(std::move(context));
}

} // namespace tutti::sim
