#include "runtime/dsl/dsl.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/protocol/message_protocol.hpp"
#include "runtime/engine/run/entity.hpp"
#include "runtime/engine/workflow/entity.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "test/support/engine_world.hpp"

#include <set>

using namespace tutti;
using namespace tutti::engine;

namespace {

/// Nodes of two releases: what an entity of the newer one decides while all speak `protocol`.
class mixed_cluster {
public:
  test::engine_world world;
  std::uint64_t protocol = 1;

  template <class Memory>
  outcome decide_with(result<Memory> mem, const entity_id& id, const message& what) {
    REQUIRE(mem);
    surroundings around{world.now, [this] { return world.make_uuid(); }, &world.options(),
                        &rows_of(id)};
    around.client = 1;
    around.protocol = &speaks_;
    auto out = decide(*mem, what, around);
    REQUIRE_MESSAGE(out, (out ? std::string{} : out.error().message));
    return std::move(*out);
  }

  const row_reader& rows_of(const entity_id& id) const { return world.reader().of(id); }

private:
  std::function<std::uint64_t()> speaks_ = [this] { return protocol; };
};

std::uint64_t newest_sent(const outcome& x) {
  std::uint64_t out = 0;
  for (auto& letter : x.sends)
    out = std::max(out, protocol_of(*letter.what));
  return out;
}

const std::string two_iterations
  = R"({"id":"w","steps":[{"foreach":{"id":"f","params":{"loop_params":{
  "type":"MAP","value":{"i":{"value":[1,2],"type":"LONG_ARRAY"}}}},"steps":[
  {"step":{"id":"a","type":"Shell","params":{"command":{"value":"x","type":"STRING"}}}}]}}]})";

} // namespace

TEST_CASE("an iteration begins again in its running loop only if all nodes know how") {
  mixed_cluster c;
  c.world.push(two_iterations);
  c.world.start("w");
  auto id = instance_entity("w", 1, 1);
  restart_instance order;
  order.uuid = c.world.make_uuid();
  order.restart.emplace();
  order.restart->restart_path = {{"any", 1, "a"}, {"w", 1, "f"}};
  auto refused = c.decide_with(load_instance(id, c.rows_of(id)), id, typed_message{order});
  REQUIRE(refused.refusal);
  CHECK(refused.refusal->code == ec::unavailable);
  CHECK(refused.sends.empty());
  c.protocol = 2;
  auto taken = c.decide_with(load_instance(id, c.rows_of(id)), id, typed_message{order});
  CHECK_FALSE(taken.refusal);
  CHECK(taken.sends.size() == 1);
}

TEST_CASE("a deletion says nothing that an older node does not know") {
  mixed_cluster c;
  c.world.protocol = [] { return 1; };
  c.world.push(R"({"id":"w","steps":[{"step":{"id":"a","type":"NoOp"}}]})");
  auto id = workflow_entity("w");
  auto out = c.decide_with(load_workflow("w", c.rows_of(id)), id,
                           typed_message{delete_workflow{"ann"}});
  CHECK(out.answer);
  CHECK(newest_sent(out) <= 1);
}

TEST_CASE("a restart that skips a step is for newer nodes") {
  restart_instance order;
  CHECK(protocol_of(typed_message{order}) == 1);
  order.restart.emplace();
  CHECK(protocol_of(typed_message{order}) == 1);
  order.restart->skip_steps.emplace();
  CHECK(protocol_of(typed_message{order}) == 2);
}

TEST_CASE("a definition with pod fields waits for nodes that apply them") {
  const auto protocol_with = [](const std::string& key) {
    const model::param_map settings{{key, model::make_param(model::value{model::param_map{}})}};
    model::step job;
    job.type = model::step_type::kubernetes;
    job.params = model::param_map{{"kubernetes", model::make_param(model::value{settings})}};
    push_definition push;
    push.request.workflow.steps.emplace_back().steps = std::vector<model::step>{job};
    return protocol_of(typed_message{push});
  };
  CHECK(protocol_with("env") < protocol_4);
  CHECK(protocol_with("pod") == protocol_4);
}

TEST_CASE("a definition with a step condition or a data interval waits for nodes that know them") {
  model::step job;
  const auto protocol_with_job = [&] {
    push_definition push;
    push.request.workflow.steps.emplace_back().steps = std::vector<model::step>{job};
    return protocol_of(typed_message{push});
  };
  CHECK(protocol_with_job() == 1);
  job.run_if = "true";
  CHECK(protocol_with_job() == protocol_4);
  job.run_if.reset();
  job.params = model::param_map{
    {"day", model::make_param(model::value{std::string{"$DATA_INTERVAL_START_DATE_ISO"}})}};
  CHECK(protocol_with_job() == protocol_4);
}

TEST_CASE("settings and functions that are new since 0.3.0 wait for nodes that know them") {
  const auto protocol_with = [](const std::string& keys) {
    auto request = dsl::read_workflow("workflow: {id: w, jobs: [job: {id: a, " + keys + "}]}");
    REQUIRE_MESSAGE(request, keys);
    push_definition push;
    push.request = std::move(*request);
    return protocol_of(typed_message{push});
  };
  const std::string copy = "copy: {to: {connection: c, table: t}, from: {path: a.csv";
  CHECK(protocol_with(copy + "}, mode: replace}") == protocol_4);
  CHECK(protocol_with(copy + "}, mode: replace, where: 'day = :day'}") == protocol_5);
  CHECK(protocol_with(copy + ", exact: true}, mode: replace}") == protocol_5);
  CHECK(protocol_with("sql: {connection: c, query: q}") == protocol_4);
  CHECK(protocol_with("sql: {connection: c, query: q, expect: no_rows}") == protocol_5);
  CHECK(protocol_with("dbt: {project: p, profiles_dir: d, target: prod}") == protocol_4);
  CHECK(protocol_with("dbt: {project: p, connection: c, target: prod}") == protocol_5);
  CHECK(protocol_with(R"~(type: noop, '!x': "params.getFromStepOrDefault('b', 'x', '')")~")
        == protocol_5);
}

namespace {

template <class... Message>
std::vector<message_traits> all_traits(message_list<Message...> /*list*/) {
  return {Message::traits...};
}

} // namespace

TEST_CASE("no two messages have the same name") {
  std::set<std::string_view> names;
  for (const auto& traits : all_traits(all_messages{}))
    CHECK_MESSAGE(names.insert(traits.name).second, traits.name);
}

TEST_CASE("a new message or step type does not claim the protocol of an earlier release") {
  const auto check_release = [](auto protocol, std::string_view last_message,
                                model::step_type last_type) {
    auto is_new = false;
    for (const auto& traits : all_traits(all_messages{})) {
      CHECK_MESSAGE((traits.protocol > protocol) == is_new, traits.name);
      is_new = is_new || traits.name == last_message;
    }
    for (const auto& type : model::step_types::all())
      CHECK_MESSAGE((type.min_protocol > protocol) == (type.id > last_type), type.name);
  };
  check_release(protocol_4, deadlines_checked::traits.name, model::step_type{19});
  check_release(protocol_5, approvals_looked_up::traits.name, model::step_type{19});
}
