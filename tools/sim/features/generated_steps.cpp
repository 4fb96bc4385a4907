#include "runtime/engine/rows/stored_rows.hpp"
#include "tools/sim/features/feature.hpp"

#include <memory>
#include <utility>

namespace tutti::sim {

namespace {

constexpr auto generated_workflow = "generated-steps";

/// Restarts an instance with another `n` each time. A step gets `n` directly and through two
/// generated steps, and fails if `n` is even.
///
/// - A step that runs gets the generated value for the params of its own run.
///
/// `kept-expressions` makes earlier runs appear to have had the newest params.
class generated_steps_feature final : public feature {
public:
  explicit generated_steps_feature(feature_context context) : feature(std::move(context)) {
    enqueue_push(R"(tutti: 2
workflow: {id: generated-steps, owner: sim, params: {n: 0}, dag: sequential, jobs: [
  job: {id: name, type: noop, generated: true, params: {tutti_fingerprint: a, value: t$n}},
  job: {id: path, type: noop, generated: true, params: {tutti_fingerprint: b, value: $name__value}},
  job: {id: generated_load, type: noop, retry: {errors: 0},
        params: {table: $path__value, expected: t$n, '!odd<long>': 1 / (n % 2)}}]})");
    enqueue_start(generated_workflow);
  }

  void sabotage_read(std::string_view key, std::optional<std::string>& row) override {
    if (!row || !key.starts_with(engine::rows::runs_prefix('I', generated_workflow, 1)))
      return;
    auto spec = model::decode<engine::run_spec>(*row);
    if (auto* value = spec ? spec->params.find("n") : nullptr) {
      value->literal = value->evaluated_result = model::value{n_};
      row = model::encode(*spec);
    }
  }

  void check() override {
    for (const auto& run : runs(generated_workflow)) {
      const auto load = step_of(run.id, "generated_load");
      for (const auto& attempt : attempts(load)) {
        if (attempt.state.status != model::step_status::succeeded)
          continue;
        count("loads");
        if (param(load, attempt.attempt, "table") != param(load, attempt.attempt, "expected"))
          violation("a step has used a value that was generated for other params");
      }
    }
  }

private:
  static constexpr std::int64_t n_max = 10;

  bool is_complete() const override { return n_ >= n_max && is_idle(generated_workflow); }

  void act() override {
    if (n_ >= n_max || !is_idle(generated_workflow))
      return;
    model::restart_config config;
    config.restart_policy = n_ % 2 == 0 ? model::run_policy::restart_from_incomplete
                                        : model::run_policy::restart_from_beginning;
    config.restart_path.push_back({generated_workflow, 1, std::nullopt});
    n_ += 1 + dice(2);
    config.restart_params.emplace().set("n", model::make_param(model::value{n_}));
    restart(std::move(config));
  }

  std::int64_t n_ = 0;
};

} // namespace

std::unique_ptr<feature> make_generated_steps(feature_context context) {
  return std::make_unique<generated_steps_feature>(std::move(context));
}

} // namespace tutti::sim
