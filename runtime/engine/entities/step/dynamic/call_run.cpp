#include "runtime/engine/entities/step/dynamic/call_run.hpp"

#include "runtime/engine/entities/step/loops/seed.hpp"
#include "runtime/engine/entities/step/priority.hpp"
#include "runtime/engine/rules/graph/carried_leaves.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/engine/rules/params/supplied_params.hpp"
#include "runtime/model/access/param_origin.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/params/interpolate.hpp"

#include <fmt/format.h>

#include <algorithm>

// Builds the workflow in which one *call* of a dynamic workflow runs. A call is a step that the
// *driver*, a running process, has submitted (driver.cpp). It runs as the only iteration of a
// generated (*inline*) workflow, so that the code for loops can run it.
namespace tutti::engine {

namespace {

/// Finds an ID whose run is in the driver's shard. A hash of the ID selects the shard, so this
/// tries as many IDs as there are shards, on average.
std::string inline_id_of_call(const step_memory& driver, std::int64_t number, shard_no shards) {
  const auto& history = *driver.state.driver;
  const auto own_shard = shard_of(driver.id, shards);
  auto place = place_of_loop(driver);
  for (std::int64_t salt = 0;; ++salt) {
    place.step_id = fmt::format("{}#{}#{}#{}#{}", driver.id.step_id, history.first_run_id,
                                history.first_attempt, number, salt);
    auto id = model::foreach_workflow_id(place);
    if (shard_of(instance_entity(id, 1, 1), shards) == own_shard)
      return id;
  }
}

/// Keeps track of untrusted values in a call's params. A string that repeats a value from a caller
/// with only the `run` role must keep that *origin*, as an output does. A literal cannot have one,
/// so the string moves into a param of the inline workflow, and the step refers to that.
class call_origin_marker {
public:
  /// A listed value may be used anywhere in its own workflow, so scripts and queries with one stay
  /// literals, unless the call `passes_values_on` to another workflow.
  call_origin_marker(const step_memory& driver, loop_spec& spec, bool passes_values_on)
    : driver_(driver),
      spec_(spec),
      passes_values_on_(passes_values_on) {}

  // NOLINTNEXTLINE(misc-no-recursion): as deep as the definition
  void mark(model::param& param) {
    auto* literal = param.literal ? &param.literal->v : nullptr;
    if (auto* entries = std::get_if<model::param_map>(literal)) {
      for (auto& entry : *entries)
        mark(entry.second);
    } else if (auto* pairs = std::get_if<model::string_map>(literal)) {
      for (auto& pair : *pairs)
        mark_element(pair.second);
    } else if (auto* items = std::get_if<std::vector<std::string>>(literal)) {
      for (auto& item : *items)
        mark_element(item);
    } else if (auto* text = std::get_if<std::string>(literal)) {
      if (auto name = move_to_input(*text); !name.empty()) {
        param.literal.reset();
        param.expression = std::move(name);
      }
    }
  }

private:
  struct no_references final : params::scope {
    result<model::value> resolve(std::string_view) override { return bad_request("a reference"); }

    result<model::value> call(std::string_view name, const std::vector<std::string>&) override {
      return resolve(name);
    }
  };

  void mark_element(std::string& text) {
    if (const auto name = move_to_input(text); !name.empty())
      text = "${" + name + "}";
  }

  // Returns the name of the param that replaces the string, or an empty name if the string stays.
  std::string move_to_input(std::string& text) {
    const auto origin = origin_of_reported(model::value{text}, *driver_.run, driver_.params.get());
    if (origin == 0
        || !(model::origin::is_restricted(origin) || passes_values_on_
             || model::origin::is_plain_word(text)))
      return {};
    no_references names;
    if (auto unescaped = params::interpolate(text, names))
      return add_input(std::move(*unescaped), origin);
    // Only the step can resolve its references. A further, empty one gives the result the origin.
    text += "${" + add_input({}, origin) + "}";
    return {};
  }

  std::string add_input(std::string text, model::param_origin origin) {
    auto input = model::make_param(model::value{std::move(text)});
    input.origin = origin;
    input.evaluated_result = input.literal;
    input.evaluated_time = spec_.create_time;
    auto name = "tutti_call_input_" + std::to_string(spec_.params.size());
    spec_.params.set(name, std::move(input));
    return name;
  }

  const step_memory& driver_;
  loop_spec& spec_;
  bool passes_values_on_;
};

} // namespace

result<loop_ptr> make_call_workflow(const step_memory& driver, std::int64_t number,
                                    std::vector<model::step> steps, std::string replaced_call_id,
                                    const surroundings& ctx) {
  auto spec = make_loop_spec(driver, inline_id_of_call(driver, number, ctx.options->shards), 1, 0,
                             ctx.now);
  spec.call_number = number;
  spec.replaced_call_id = std::move(replaced_call_id);
  spec.body.name = fmt::format("{}#{}", std::string_view{steps.front().id}, number);
  spec.body.description = "A call of step " + to_string(driver.id);
  spec.body.tags.reset();
  if (spec.body.environment)
    spec.body.environment->is_in_call = true;
  // The driver's own params describe its process.
  spec.params = passed_down(driver.run->params(), {}, model::step{});
  spec.outer_params = {};
  spec.properties.parent_priority = priority_of(driver);
  spec.policy = model::run_policy::start_fresh_new_run;
  spec.restart.reset();
  spec.versions = version_history::one_version;
  call_origin_marker origins{driver, spec,
                             std::ranges::any_of(steps, has_runs_below, &model::step::type)};
  for (auto& step : steps) {
    if (!step.params)
      continue;
    // The arguments of a function are data, and its name may contain any short word.
    for (auto& [name, param] : *step.params)
      if (name != "python")
        origins.mark(param);
  }
  spec.body.steps = std::move(steps);
  auto body = TUTTI_TRY(compile(spec.body));
  return std::make_shared<const compiled_loop>(compiled_loop{std::move(spec), std::move(body)});
}

} // namespace tutti::engine
