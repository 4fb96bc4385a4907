#include "runtime/engine/entities/step/loops/key_order.hpp"

#include "runtime/engine/entities/step/loops/foreach.hpp"
#include "runtime/engine/state/scheduled_dates.hpp"
#include "runtime/params/references.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>

namespace tutti::engine {

namespace {

constexpr auto key_part_prefix = "tutti_key_part_";
/// Bounds the work of one decision. The next one continues from there.
constexpr std::int64_t examined_iterations_max = 10'000;
/// Bounds the loop's row. Consecutive iterations with one key are one range.
constexpr std::size_t postponed_ranges_max = 1000;

model::param evaluated_literal(model::value value) {
  auto param = model::make_param(value);
  param.evaluated_result = std::move(value);
  param.evaluated_time = 1;
  return param;
}

/// Drops the iterations that have ended, and the keys that have none left.
void forget_ended_iterations(foreach_state& loop) {
  for (auto& key : loop.by_key)
    for (const auto launched = key.launched; const auto& [first, last] : launched.intervals())
      for (auto iteration = first; iteration <= last; ++iteration)
        if (has_ended(loop, iteration))
          key.launched.remove(iteration);
  std::erase_if(loop.by_key,
                [](const auto& key) { return key.launched.empty() && key.postponed.empty(); });
}

std::int64_t launch_first_postponed(key_iterations& key) {
  const auto iteration = key.postponed.next_inside(1);
  key.postponed.remove(iteration);
  key.launched.add(iteration);
  return iteration;
}

} // namespace

std::optional<key_order> key_order::open(step_memory& mem, const surroundings& ctx) {
  if (mem.state.loop->strict)
    return std::nullopt;
  for (const auto& step : *mem.definition().steps) {
    if (!step.limits)
      continue;
    for (const auto& limit : *step.limits)
      if (limit.key)
        return key_order{mem, ctx, step, limit};
  }
  return std::nullopt;
}

key_order::key_order(step_memory& mem, const surroundings& ctx, const model::step& limited,
                     const model::step_limit& limit)
  : mem_(mem),
    ctx_(ctx),
    loop_(*mem.state.loop),
    limited_(limited),
    // Under a rate, any iteration may have to wait, so the slots are shared evenly.
    running_max_(limit.per_minute ? 1 : limit.concurrency.value_or(1)),
    axes_(loop_axes(mem.params, mem.state.list_copies, mem.id, *ctx.rows)) {
  forget_ended_iterations(loop_);
  collect_inputs(limit.key.value_or(""));
}

key_order::key_part key_order::part_for(const std::string& name) const {
  const auto* hint = limited_.params ? limited_.params->find(name + "_item_field") : nullptr;
  const auto* path = hint && hint->literal ? hint->literal->as<std::string>() : nullptr;
  const auto dot = path ? path->find('.') : std::string::npos;
  if (dot == std::string::npos)
    return {.param = name};
  key_part part{.param = path->substr(0, dot), .json_pointer = path->substr(dot)};
  std::ranges::replace(part.json_pointer, '.', '/');
  return part;
}

/// Follows the references of the key, so that computing it evaluates nothing else.
void key_order::collect_inputs(const std::string& key) {
  std::vector<std::string> open;
  for (const auto& name : model::limit_key_params(key)) {
    const auto& param = parts_.emplace_back(part_for(name)).param;
    key_params_.set(key_part_prefix + param, model::make_param(model::value{"${" + param + "}"}));
    open.push_back(param);
  }
  params::reference_set needed{open.begin(), open.end()};
  while (!open.empty()) {
    const auto name = std::move(open.back());
    open.pop_back();
    const auto* own = limited_.params ? limited_.params->find(name) : nullptr;
    const auto* of_loop = mem_.params ? mem_.params->find(name) : nullptr;
    if (const auto* outer = of_loop ? of_loop : mem_.run->params().find(name))
      inputs_.set(name, *outer);
    if (!own)
      continue;
    key_params_.set(name, *own);
    for (const auto& reference : params::param_references(*own))
      if (needed.insert(reference).second)
        open.push_back(reference);
  }
  reads_index_ = needed.contains("loop_index");
  std::erase_if(axes_, [&](const loop_axis& axis) { return !needed.contains(axis.name); });
}

result<std::int64_t> key_order::take_next() {
  if (auto* key = best_postponed_key(); key && key->launched.count() < running_max_)
    return launch_first_postponed(*key);
  for (skip_kept_iterations(loop_); loop_.next < loop_.total && may_look_further();
       skip_kept_iterations(loop_)) {
    const auto iteration = ++loop_.next;
    const auto digest = TUTTI_TRY(key_digest_of(iteration));
    // A key that reads the outputs of an earlier step is not known yet.
    if (!digest)
      return iteration;
    auto& key = key_with_digest(*digest);
    key.postponed.add(iteration);
    if (key.launched.count() < running_max_)
      return launch_first_postponed(key);
    ++examined_count_;
  }
  auto* key = best_postponed_key();
  return key ? launch_first_postponed(*key) : std::int64_t{0};
}

/// Of the keys with capacity, the one with the first postponed iteration. If none has capacity, the
/// one with the fewest running iterations. Null if nothing is postponed.
key_iterations* key_order::best_postponed_key() {
  const auto rank = [this](const key_iterations& key) {
    return std::pair{std::max(key.launched.count(), running_max_ - 1),
                     key.postponed.next_inside(1)};
  };
  key_iterations* best = nullptr;
  for (auto& key : loop_.by_key)
    if (!key.postponed.empty() && (!best || rank(key) < rank(*best)))
      best = &key;
  return best;
}

bool key_order::may_look_further() const {
  std::size_t ranges = 0;
  for (const auto& key : loop_.by_key)
    ranges += key.postponed.intervals().size();
  return ranges == 0
         || (ranges < postponed_ranges_max && examined_count_ < examined_iterations_max);
}

key_iterations& key_order::key_with_digest(std::uint64_t digest) {
  const auto found = std::ranges::find(loop_.by_key, digest, &key_iterations::digest);
  return found != loop_.by_key.end() ? *found
                                     : loop_.by_key.emplace_back(key_iterations{.digest = digest});
}

/// Nothing if the key cannot be computed outside the iteration. If that is a fault, the step
/// reports it.
result<std::optional<std::uint64_t>> key_order::key_digest_of(std::int64_t iteration) {
  auto values = TUTTI_TRY(params_at(axes_, iteration));
  if (reads_index_)
    values.set("loop_index", model::value{iteration - 1});
  if (values == last_values_)
    return last_digest_;
  for (const auto& [name, value] : values)
    inputs_.set(name, evaluated_literal(value));
  last_values_ = std::move(values);
  last_digest_ = evaluate_key();
  return last_digest_;
}

std::optional<std::uint64_t> key_order::evaluate_key() const {
  params::step_inputs scope;
  scope.instance = facts_of(*mem_.run);
  scope.step.step_id = limited_.id;
  scope.definition = &key_params_;
  scope.workflow_params = &inputs_;
  scope.with_defaults = false;
  scope.evaluator = ctx_.language;
  const auto evaluated = params::evaluate_step_params(scope, ctx_.now);
  std::string key;
  for (const auto& part : parts_) {
    const auto* param = evaluated ? evaluated->find(key_part_prefix + part.param) : nullptr;
    if (!param || !param->evaluated_result)
      return std::nullopt;
    auto text = params::to_text(*param->evaluated_result);
    if (!part.json_pointer.empty()) {
      boost::system::error_code failure;
      const auto item = boost::json::parse(text, failure);
      const auto* field = item.find_pointer(part.json_pointer, failure);
      if (!field)
        return std::nullopt;
      text = boost::json::serialize(*field);
    }
    key += text + ',';
  }
  return stable_hash(key);
}

} // namespace tutti::engine
