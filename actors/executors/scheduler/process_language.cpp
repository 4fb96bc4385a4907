#include "actors/executors/scheduler/process_language.hpp"

#include "actors/executors/scheduler/process_budget.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/sel/evaluator.hpp"

namespace tutti::actors {

std::shared_ptr<const params::expression_evaluator> process_language() {
  static const std::shared_ptr<const params::expression_evaluator> one = [] {
    auto budget = process_budget();
    // As in Maestro, an expression can make an item for each iteration of the longest loop.
    budget.bounds.array = budget.bounds.loop = workflow_limits{}.foreach_iterations_max + 1;
    return sel::make_evaluator({std::move(budget), {}});
  }();
  return one;
}

} // namespace tutti::actors
