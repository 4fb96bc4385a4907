#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/messages/blob_reasons.hpp"
#include "runtime/engine/rows/read_row.hpp"
#include "runtime/engine/state/blob.hpp"
#include "test/scenario/support/world.hpp"

using namespace tutti;
using namespace tutti::engine;
using namespace tutti::scenario;

namespace {

constexpr std::int64_t day_s = 86'400;

/// The engine does not verify digests, so any 64 digits will do.
std::string digest_of(int number) {
  const auto digits = std::to_string(number);
  return std::string(64 - digits.size(), '0') + digits;
}

result<answer> put_rows(world& w, const model::blob_scope& scope, int number, std::int64_t size,
                        std::string bytes) {
  return w.ask(blob_owner(scope, w.options().shards),
               put_blob_rows{scope, digest_of(number), size, 0, std::move(bytes)});
}

void upload_bundle(world& w, int number) {
  REQUIRE(put_rows(w, {"wf"}, number, 4, "code"));
}

std::string using_bundle(int number) {
  return "jobs: [job: {id: a, type: shell, script: x, bundle: 'blob:sha256:" + digest_of(number)
         + "'}]";
}

void push_bundle(world& w, int number, bool is_active = true) {
  upload_bundle(w, number);
  w.push(using_bundle(number), {.is_active = is_active});
}

bool has_bundle(const world& w, int number) {
  const auto reader = w.reader();
  const auto& shard = reader.of(workflow_entity("wf"));
  const auto manifest = shard.get(blob_manifest_key({"wf"}, digest_of(number))).value();
  CHECK(shard.get(blob_chunk_key({"wf"}, digest_of(number), 0)).value().has_value()
        == manifest.has_value());
  return manifest.has_value();
}

void pass_days(world& w, int days) {
  w.pass(days * day_s);
}

blob_totals totals_of(world& w, const model::blob_scope& scope) {
  return read_blob_totals(w.reader().of(blob_owner(scope, w.options().shards))).value();
}

void push_with_file_param(world& w) {
  const auto request = dsl::read_workflow(R"(tutti: 2
workflow: {id: wf, owner: ana, run_strategy: parallel, params: {data: ''},
  param_schema: {data: {format: file}}, jobs: [job: {id: a, type: shell, script: x}]})");
  REQUIRE(request);
  REQUIRE(w.ask(workflow_entity("wf"), push_definition{*request, model::user{"ana", {}, false}}));
}

result<started> start_with_file(world& w, int number) {
  auto request = w.start_order();
  request.request.run_params.emplace().set(
    "data", model::make_param({"upload:wf/" + digest_of(number) + "/a.csv"}));
  return w.start_with(request);
}

} // namespace

TEST_CASE("an unused bundle expires a day after its last upload") {
  world w;
  for (auto number = 1; number <= 40; ++number)
    upload_bundle(w, number);
  REQUIRE(put_rows(w, {"wf"}, 50, 2 * blob_chunk_bytes, std::string(blob_chunk_bytes, 'x')));
  CHECK(w.try_push(using_bundle(50)) == "400");
  w.pass(day_s / 2);
  upload_bundle(w, 40);
  w.pass(day_s / 2 - 1);
  CHECK(has_bundle(w, 1));
  w.pass(10);
  for (const auto number : {1, 17, 39, 50})
    CHECK_FALSE(has_bundle(w, number));
  CHECK(has_bundle(w, 40));
  pass_days(w, 1);
  CHECK_FALSE(has_bundle(w, 40));
  CHECK(w.try_push(using_bundle(40)) == "400");
}

TEST_CASE("the bundles of the active version and of the ten newest versions are kept") {
  world w;
  for (auto number = 1; number <= 13; ++number)
    push_bundle(w, number, number <= 2);
  pass_days(w, 3);
  for (auto number = 1; number <= 13; ++number)
    CHECK(has_bundle(w, number) == (number != 1 && number != 3));
  const change_activation activation{.version = "1", .caller = "ana"};
  const auto rejected = w.ask(workflow_entity("wf"), activation);
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().reason == error_reason::bundle_not_found);
  auto request = w.start_order();
  request.version = "3";
  CHECK(said(w.start_with(request)) == "400");
  upload_bundle(w, 1);
  CHECK(w.ask(workflow_entity("wf"), activation));
  pass_days(w, 3);
  CHECK(has_bundle(w, 1));
  CHECK_FALSE(has_bundle(w, 2));
}

TEST_CASE("a bundle is kept as long as a run of its version") {
  world w;
  w.options().retention.max_age_ms = 5 * day_s * 1000;
  w.exit_code_of = [](const entity_id&) { return 0; };
  for (auto number = 1; number <= 13; ++number) {
    push_bundle(w, number);
    if (number == 2)
      w.start();
  }
  pass_days(w, 4);
  CHECK_FALSE(has_bundle(w, 1));
  CHECK(has_bundle(w, 2));
  CHECK_FALSE(has_bundle(w, 3));
  pass_days(w, 3);
  CHECK_FALSE(has_bundle(w, 2));
}

TEST_CASE("the file of a param is kept as long as its run") {
  world w;
  w.options().retention.max_age_ms = day_s * 1000;
  push_with_file_param(w);
  for (const auto number : {1, 2, 3})
    upload_bundle(w, number);
  REQUIRE(start_with_file(w, 1));
  REQUIRE(start_with_file(w, 2));
  w.done("a", 2);
  pass_days(w, 4);
  CHECK(has_bundle(w, 1));
  CHECK_FALSE(has_bundle(w, 2));
  CHECK_FALSE(has_bundle(w, 3));
  const auto rejected = start_with_file(w, 3);
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().reason == error_reason::blob_not_found);
  w.done("a");
  pass_days(w, 4);
  CHECK_FALSE(has_bundle(w, 1));
}

TEST_CASE("unused bundles are limited until they are pushed") {
  world w;
  for (auto number = 1; number <= 3; ++number)
    REQUIRE(put_rows(w, {"wf"}, number, model::bundle_max_bytes, {}));
  upload_bundle(w, 20);
  const auto rejected = put_rows(w, {"wf"}, 4, model::bundle_max_bytes, {});
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().code == ec::overloaded);
  w.push(using_bundle(20));
  CHECK(put_rows(w, {"wf"}, 4, model::bundle_max_bytes, {}));
}

TEST_CASE("a shard takes a limited amount of values as rows, and retention frees it") {
  world w;
  w.options().retention.max_age_ms = day_s * 1000;
  w.push("jobs: [job: {id: a, type: noop}]");
  const model::blob_scope scope{"wf", w.start()};
  for (auto number = 0; number < shard_row_blobs_max_bytes / row_blob_max_bytes; ++number)
    REQUIRE(put_rows(w, scope, number, row_blob_max_bytes, {}));
  const auto rejected = put_rows(w, scope, 1000, 1, "x");
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().reason == error_reason::blob_store_required);
  pass_days(w, 2);
  CHECK(totals_of(w, scope) == blob_totals{});
  CHECK_FALSE(put_rows(w, scope, 100, 1, "x"));
}

TEST_CASE("a shard that is full of logs still takes values") {
  world w;
  w.push("jobs: [job: {id: a, type: noop}]");
  const model::blob_scope scope{"wf", w.start()};
  const auto put_log = [&](int number) {
    return w.ask(blob_owner(scope, w.options().shards), put_blob_rows{.scope = scope,
                                                                      .sha256 = digest_of(number),
                                                                      .size = row_blob_max_bytes,
                                                                      .is_log = true});
  };
  for (auto number = 0; number < shard_row_logs_max_bytes / row_blob_max_bytes; ++number)
    REQUIRE(put_log(number));
  CHECK_FALSE(put_log(1000));
  CHECK(put_rows(w, scope, 1000, row_blob_max_bytes, {}));
}

TEST_CASE("recording a value costs the same however many there are") {
  world w;
  w.options().retention.max_age_ms = day_s * 1000;
  w.push("jobs: [job: {id: a, type: noop}]");
  const model::blob_scope scope{"wf", w.start()};
  const auto ledger = blob_owner(scope, w.options().shards);
  w.decision_bytes_max = 0;
  for (auto number = 0; number < 4000; ++number)
    REQUIRE(w.ask(ledger, record_blob_object{scope, digest_of(number / 2), 10}));
  CHECK(w.decision_bytes_max < 400);
  CHECK(totals_of(w, scope) == blob_totals{.count = 2000, .object_bytes = 20'000});
  pass_days(w, 2);
  CHECK(totals_of(w, scope) == blob_totals{.pending_deletions = 1});
  CHECK(read_blob_deletions(w.reader().of(ledger), 10).value() == std::vector{scope});
  for (auto repetition = 0; repetition < 2; ++repetition)
    REQUIRE(w.ask(ledger, blob_objects_deleted{{scope}}));
  CHECK(totals_of(w, scope) == blob_totals{});
}

TEST_CASE("the logs of members expire by age, before their instance") {
  world w;
  w.push("jobs: [job: {id: a, type: noop}]");
  w.start();
  const model::blob_scope scope{"wf", 1};
  const auto ledger = blob_owner(scope, w.options().shards);
  const auto expired = [&] { return read_member_logs(w.reader().of(ledger), w.now, 10).value(); };
  REQUIRE(w.ask(ledger, record_blob_object{scope, digest_of(1), 1}));
  REQUIRE(w.ask(ledger, record_blob_object{scope, digest_of(2), 10, {}, true}));
  w.pass(1);
  REQUIRE(w.ask(ledger, record_blob_object{scope, digest_of(3), 100, {}, true}));
  const auto releases = expired();
  REQUIRE(releases.size() == 1);
  for (auto repeat = 0; repeat < 2; ++repeat)
    REQUIRE(w.ask(ledger, releases.front()));
  CHECK(expired().empty());
  CHECK(totals_of(w, scope) == blob_totals{2, 0, 101, 1});
  const auto usage = w.reader().of(ledger).get(blob_summary_key(scope)).value();
  CHECK(model::decode<blob_usage>(usage.value())->member_log_bytes == 100);
}

TEST_CASE("the manifest of an object has its checksum") {
  world w;
  w.push("jobs: [job: {id: a, type: noop}]");
  w.start();
  const model::blob_scope scope{"wf", 1};
  const auto ledger = blob_owner(scope, w.options().shards);
  REQUIRE(w.ask(ledger, record_blob_object{scope, digest_of(1), 10, "sum"}));
  const auto row = w.reader().of(ledger).get(blob_manifest_key(scope, digest_of(1))).value();
  CHECK(model::decode<blob_manifest>(row.value())->checksum == "sum");
}
