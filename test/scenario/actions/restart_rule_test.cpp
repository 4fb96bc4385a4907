#include "test/scenario/actions/generated_restarts.hpp"
#include "test/scenario/support/model_seeds.hpp"
#include "tools/sim/features/plan_comparison.hpp"
#include "tools/sim/features/restart_invariants.hpp"

#include <set>

using namespace tutti;
using namespace tutti::scenario;

namespace {

void apply_and_check(restart_world& w, const engine::prepared_action& action) {
  const auto rows = w.reader();
  sim::plan_comparison comparison{rows, *action.plan};
  REQUIRE(w.apply_restart(action.command));
  for (const auto& difference : comparison.differences())
    FAIL_CHECK(difference);
  const auto& id = action.plan->run->run;
  const auto run = engine::views::read_run(rows, {id.workflow_id, id.instance_id, id.run_id});
  REQUIRE(run);
  for (const auto& violation : sim::restart_violations(*run->run, run->state, rows.of(id)))
    FAIL_CHECK(violation);
}

/// Returns the reasons that the plans and rejections have.
std::set<std::string_view> check_generated_restarts(std::uint64_t seed) {
  std::set<std::string_view> reasons;
  restart_world w{seed};
  REQUIRE(w.begin());
  for (int round = 1; round <= 6; ++round) {
    CAPTURE(round);
    const auto action = w.plan_restart();
    if (!action) {
      CHECK(action.error().code == ec::bad_request);
      reasons.insert(action.error().reason);
      continue;
    }
    for (const auto& step : action->plan->run->steps)
      reasons.insert(step.reason);
    apply_and_check(w, *action);
  }
  return reasons;
}

} // namespace

TEST_CASE("generated restarts do what their plans say, and keep only valid results") {
  std::set<std::string_view> reasons;
  const auto has_usual_seeds = run_model_seeds("1..20", [&](std::uint64_t seed) {
    reasons.merge(check_generated_restarts(seed));
  });
  for (const std::string_view reason : {"complete", "incomplete", "upstream_runs",
                                        "definition_changed", "approval_required", "invalid_state"})
    CHECK_MESSAGE((!has_usual_seeds || reasons.contains(reason)), reason);
}

TEST_CASE("a plan follows the skip of an approval past a step that is restarted by name") {
  check_generated_restarts(1297);
}

TEST_CASE("a plan shows that an approval in an iteration fails if its rule skips it") {
  check_generated_restarts(1406);
}

TEST_CASE("a plan does not promise the steps after a setup loop whose iterations may be skipped") {
  check_generated_restarts(1438);
}

TEST_CASE("the planned skip of a step that may not be reached is conditional") {
  check_generated_restarts(2338);
}
