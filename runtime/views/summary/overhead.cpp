#include "runtime/views/summary/overhead.hpp"

#include "runtime/access/step_rights.hpp"
#include "runtime/engine/rules/job/value_summaries.hpp"
#include "runtime/model/step_types/python/driver.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace tutti::engine::views::summaries {

namespace {

/// Below these, `reuse` would not save enough to give up a process for each step.
constexpr double overhead_steps_min = 20;
constexpr std::int64_t overhead_min_ms = 1000;
/// `reuse` saves more than this share, because a function also runs slower in a new fork, which
/// copies each page that it touches. A scikit-learn search with a share of 30% saves over half.
constexpr double overhead_share_min = 0.25;
/// Steps that wait for other systems use little CPU time of their own, but would not get faster.
constexpr std::int64_t worked_per_overhead_max = 10;

class cpu_time_sampler {
public:
  struct totals {
    double cpu_ms = 0;
    double overhead_ms = 0;
    double steps = 0; ///< that have reported their overhead
  };

  explicit cpu_time_sampler(const shard_reader& from) : from_(from) {}

  /// Adds the nodes below `parent`, which stands for `weight` nodes of its kind.
  // NOLINTNEXTLINE(misc-no-recursion): limited by `nodes_left_`
  status add_children(const tree::node& parent, double weight) {
    constexpr std::int64_t sampled_steps_max = 100;
    constexpr std::int64_t sampled_repetitions_max = 12;
    const auto level = TUTTI_TRY(tree::open_level(from_, parent));
    const auto size = level->size();
    const auto repeats = parent.attempt.loop || parent.attempt.repeat || parent.attempt.driver;
    const auto count = std::min(size, repeats && !tree::is_template_call(parent)
                                        ? sampled_repetitions_max
                                        : sampled_steps_max);
    for (std::int64_t index = 0; index < count && --nodes_left_ >= 0; ++index) {
      // The middle of each of `count` equal parts.
      const auto child = TUTTI_TRY(level->at((2 * index + 1) * size / (2 * count) + 1));
      if (!child)
        continue;
      const auto child_weight = weight * static_cast<double>(size) / static_cast<double>(count);
      add_attempt(child->attempt, child_weight);
      // A subworkflow has interpreters and a summary of its own.
      if (tree::has_children(*child) && !child->attempt.child && !child->has_hooks)
        TUTTI_TRY(add_children(*child, child_weight));
    }
    return unit{};
  }

  /// Empty if the run was too large to sample.
  std::optional<totals> estimate() const {
    return nodes_left_ >= 0 ? std::optional{totals_} : std::nullopt;
  }

private:
  void add_attempt(const step_state& attempt, double weight) {
    if (!attempt.process)
      return;
    const auto cpu_ms = attempt.process->cpu_ms;
    totals_.cpu_ms += weight * static_cast<double>(cpu_ms);
    if (const auto function_ms = reported_function_cpu_ms(attempt.value_summaries)) {
      const auto overhead_ms = cpu_ms - std::min(cpu_ms, *function_ms);
      totals_.overhead_ms += weight * static_cast<double>(overhead_ms);
      totals_.steps += weight;
    }
  }

  const shard_reader& from_;
  totals totals_;
  int nodes_left_ = 500;
};

bool has_python_step(const run_view& run) {
  return std::ranges::any_of(access::all_steps(run.steps()), [](const auto* step) {
    return model::step_types::python::is_python_step(*step);
  });
}

} // namespace

result<std::optional<step_overhead>> read_overhead(const shard_reader& from, const tree::node& run,
                                                   std::int64_t worked_ms) {
  if (!has_python_step(*run.view))
    return std::optional<step_overhead>{};
  cpu_time_sampler sampler{from};
  TUTTI_TRY(sampler.add_children(run, 1));
  const auto all = sampler.estimate();
  if (!all || all->steps < overhead_steps_min
      || all->overhead_ms <= overhead_share_min * all->cpu_ms)
    return std::optional<step_overhead>{};
  const step_overhead found{.percent = std::llround(100 * all->overhead_ms / all->cpu_ms),
                            .cpu_ms = std::llround(all->overhead_ms)};
  const auto is_notable = found.cpu_ms
                          >= std::max(overhead_min_ms, worked_ms / worked_per_overhead_max);
  return is_notable ? std::optional{found} : std::nullopt;
}

std::string step_overhead::text() const {
  // A narrow terminal cuts the end.
  return fmt::format("reuse=True would pay: {}% of the steps' CPU time went to starting and ending "
                     "processes. With it, steps share global variables and random generators",
                     percent);
}

void step_overhead::describe(response_fields<step_overhead>& out) {
  using self = step_overhead;
  out.schema("StepOverhead", "The CPU time for starting and ending the processes of Python steps. "
                             "For a large loop, it is estimated from some iterations.");
  out.field(
    "text", [](const self& of) { return of.text(); }, "For display, with the remedy.");
  out.field("percent", &self::percent, "Of the CPU time of all steps.");
  out.field("cpu_ms", &self::cpu_ms);
}

} // namespace tutti::engine::views::summaries
