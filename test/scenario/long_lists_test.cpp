#include "test/scenario/support/world.hpp"

#include <boost/json.hpp>

#include <fmt/format.h>

#include <random>

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

using json_items = std::vector<std::string>;

std::string json_array_of(const json_items& items) {
  return fmt::format("[{}]", fmt::join(items, ", "));
}

/// Also does the part of the blob store.
class paged_loop_world : public world {
public:
  using world::world;

  std::map<std::string, std::string> blobs;
  bool is_store_down = false;
  std::size_t largest_request_bytes = 0;

  /// The JSON string that refers to the items.
  std::string store(const json_items& items, std::int64_t items_per_blob) {
    json_items pages;
    for (std::int64_t at = 0; at < std::ssize(items); at += items_per_blob) {
      const auto digest = fmt::format("{:064}", ++blob_count_);
      blobs[digest] = json_array_of(
        {items.begin() + at, items.begin() + std::min(at + items_per_blob, std::ssize(items))});
      pages.push_back(
        fmt::format(R"({{"workflow_id":"wf","instance_id":1,"sha256":"{}","size":{}}})", digest,
                    blobs[digest].size()));
    }
    return fmt::format("{:?}", fmt::format(R"(tutti-blob:{{"list_length":{},"pages":{}}})",
                                           items.size(), json_array_of(pages)));
  }

  std::size_t page_count() const {
    std::size_t count = 0;
    for (const auto& shard : shards())
      for (const auto& row : shard.items)
        count += row.first.starts_with("#li") ? 1 : 0;
    return count;
  }

  void output(const std::string& list) {
    done("list", {}, R"({"items": )" + list + "}");
    pass(1);
  }

  /// Pushes the steps `list`, the loop `f` around `s`, and `after`, and starts them.
  void start_loop(const std::string& lists = "loop_params: {item: '${items@list}'}",
                  const std::string& declared = "") {
    push(fmt::format(R"yaml(
    dag: sequential
    jobs:
      - job: {{id: list, type: shell, script: work, params: {{{}}}}}
      - foreach: {{id: f, concurrency: 70, max_failures: all, timeout: 600, {}, jobs: [
          job: {{id: s, type: shell, script: work, retry: {{errors: 0}}, params: {{seen: '${{item}}'}}}}]}}
      - job: {{id: after, type: noop, params: {{'!all': "Util.toJson(params.getFromForeach('f', 's', 'item'))"}}}})yaml",
                     declared, lists),
         {.step_concurrency = 70});
    start();
  }

protected:
  void on_decision(const envelope& cause, const outcome& /*out*/) override {
    if (cause.what->is<run_iterations>())
      largest_request_bytes = std::max(largest_request_bytes, encode_envelope(cause).size());
  }

  void on_effect(const entity_id& by, const effect& what) override {
    world::on_effect(by, what);
    const auto* read = std::get_if<read_list_bytes>(&what);
    if (read == nullptr)
      return;
    list_bytes_read response{.attempt = read->attempt,
                             .sha256 = read->blob.sha256,
                             .offset = read->offset,
                             .is_temporary = is_store_down};
    if (is_store_down || !blobs.contains(response.sha256))
      response.problem = "no such blob";
    else
      response.bytes = blobs[response.sha256].substr(read->offset, read->length);
    post_news(by, make_message(std::move(response)));
  }

private:
  int blob_count_ = 0;
};

std::string random_json_item(std::uint64_t kind, std::mt19937_64& random) {
  const auto n = static_cast<std::int64_t>(random() % 2000) - 1000;
  const json_items forms{fmt::format(R"("$a], \"{}\u00e9\\")", n), std::to_string(n),
                         fmt::format("{}{}", n, n % 2 == 0 ? "" : ".1e-3"),
                         n < 0 ? "true" : "false",
                         fmt::format("{}{}", n, n > 0 ? "00000000000000000001" : "")};
  return forms[kind % forms.size()];
}

/// What users see of a loop with failures, a restart of one iteration, and a restart with a list
/// that has changed.
json_items loop_history(std::uint64_t seed, bool is_stored) {
  std::mt19937_64 random{seed};
  paged_loop_world w{seed % 2 == 0};
  json_items items(seed == 0 ? 270 : 3 + random() % 20);
  for (auto& item : items)
    item = random_json_item(seed, random);
  const json_items forms{"loop_params: {item: '${items@list}'}",
                         "loop_params: {k: [1, 2], item: '${items@list}'}",
                         "loop_rows: {k: '${items@list}', item: '${items@list}'}",
                         "loop_params: {item: '${items@list}', k: [a, b]}"};
  w.start_loop(forms[seed % forms.size()], seed == 6 ? "'items<array<string>>': []" : "");
  json_items history;
  const auto output = [&](std::int64_t failure_period) {
    w.exit_code_of = [failure_period](const entity_id& step) {
      return step.instance_id % failure_period == 0 ? 1 : 0;
    };
    w.output(is_stored ? w.store(items, std::ssize(items) - 2) : json_array_of(items));
    history.push_back(w.details("f"));
  };
  output(3);
  REQUIRE(w.run() == "FAILED");
  w.blobs.clear();
  REQUIRE(w.restart_step("s", w.iteration("f", 3)) == "CREATED");
  history.push_back(w.details("f"));
  w.exit_code_of = nullptr;
  REQUIRE(w.restart_step("list") == "CREATED");
  items[random() % items.size()] = random_json_item(seed, random);
  items.resize(items.size() - 1 + random() % 3 + (items.size() == 3 ? 1 : 0), items.front());
  output(1000);
  REQUIRE(w.run() == "SUCCEEDED");
  history.push_back(w.step_param("after", "all"));
  for (const auto& step : w.ended_jobs)
    history.push_back(
      fmt::format("{} in run {}: {}", step.instance_id, step.run_id,
                  w.step_param("s", "seen", {step.instance_id, step.run_id, step.workflow_id})));
  return history;
}

} // namespace

TEST_CASE("a loop over a stored list does the same as one over an inline list") {
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    CAPTURE(seed);
    CHECK(json_array_of(loop_history(seed, true)) == json_array_of(loop_history(seed, false)));
  }
}

TEST_CASE("a part gets only its own items, also for a restart while the loop runs") {
  json_items items(3000);
  for (std::size_t i = 0; i < items.size(); ++i)
    items[i] = fmt::format(R"("{:0100}")", i);
  for (const auto is_stored : {false, true}) {
    paged_loop_world w{is_stored};
    w.start_loop();
    w.output(is_stored ? w.store(items, 3000) : json_array_of(items));
    auto iteration = w.iteration("f", 66);
    w.user_error("s", iteration);
    REQUIRE(w.restart_step_with("s", iteration));
    iteration.run = 2;
    CHECK(w.step_param("s", "seen", iteration) == items[65]);
    CHECK(w.largest_request_bytes < 12'000);
  }
}

TEST_CASE("large items are split over slices and requests") {
  paged_loop_world w;
  json_items items(5);
  for (std::size_t i = 0; i < items.size(); ++i)
    items[i] = fmt::format(R"("{:0140000}")", i);
  w.start_loop();
  w.output(w.store(items, 5));
  for (auto i = 0; i < 5; ++i)
    CHECK((w.step_param("s", "seen", w.iteration("f", i + 1)) == items[i]));
  CHECK(w.largest_request_bytes < 300'000);
}

TEST_CASE("a loop waits for the blob store, and can be stopped or time out meanwhile") {
  paged_loop_world w;
  w.is_store_down = true;
  w.start_loop();
  w.output(w.store({"1", "2"}, 1));
  CHECK(w.attempts("f") == "#1 STARTING");
  w.stop();
  CHECK(w.attempts("f") == "#1 STOPPED");
  w.restart();
  w.pass(601);
  CHECK(w.attempts("f") == "#1 TIMED_OUT");
  w.restart();
  w.is_store_down = false;
  w.pass(5);
  w.pass(1);
  CHECK(w.running("f") == 2);
}

TEST_CASE("a stored list that cannot be used fails the loop before its first iteration") {
  for (const auto& [items, cause] : std::vector<std::pair<json_items, std::string>>{
         {{"1", "true"}, "mixes strings"},
         {{"1", "{}"}, "item at index 1"},
         {{"1", "2 3"}, "item at index 2"},
         {{"1", "2", "3", "4"}, "foreach-iterations-max"},
         {{}, "does not refer to a stored list"},
         {{"1"}, "no such blob"}}) {
    paged_loop_world w{true};
    w.options().foreach_iterations_max = 3;
    w.start_loop();
    const auto list = w.store(items, 1);
    if (cause == "no such blob")
      w.blobs.clear();
    w.output(list);
    CHECK(w.attempts("f") == "#1 FATALLY_FAILED");
    CHECK(w.step_tells("f", cause));
    CHECK(w.jobs.empty());
  }
}

TEST_CASE("the pages of a list are deleted with their runs") {
  paged_loop_world w;
  w.start_loop();
  w.output(w.store({"1", "2"}, 1));
  w.stop();
  CHECK(w.page_count() == 2);
  REQUIRE(w.ask(workflow_entity("wf"), delete_workflow{"tester"}));
  w.pass(60);
  CHECK(w.page_count() == 0);
}
