#include "runtime/base/log.hpp"
#include "runtime/engine/messages/message.hpp"
#include "tools/sim/world.hpp"

#include <doctest/doctest.h>

#include <map>
#include <set>
#include <type_traits>
#include <vector>

using namespace tutti;

namespace {

/// The messages that no seed sends, each with the reason.
const std::map<std::string, std::string> unsent_messages{
  {"describe_run", "needs runs that 0.3.0 has stored; scenarios load them from snapshots"},
  {"run_described", "is the response to describe_run"},
  {"expire_bulk_action", "needs a bulk action that finished days ago"},
  {"hold_start", "needs a full queue, which would reject the starts of the other clients"},
  {"resume_held", "needs more than 200 attempts at one breakpoint"},
  {"search_signal", "needs a signal with more events than one page of a search reads"},
  {"publish_deployment", "is sent inside deploy_object"},
  {"update_queued_runs", "is sent inside deploy_object"},
  {"count_bundle_uses", "a workflow with a bundle has a daily timer, so the world would not rest"},
  {"put_output_data", "leaves a timer for days if its pod is gone, so the world would not rest"},
};

/// Each of these must occur on a single node and in a cluster.
constexpr const char* required_cases[] = {
  "approvals: approved",
  "approvals: rejected",
  "approvals: expired",
  "approvals: refused answers",
  "approvals: restarts",
  "approvals: faults",
  "backfills: dates",
  "backfills: starts at the limit",
  "backfills: resumes",
  "backfills: restarts",
  "backfills: faults",
  "bound-approvals: jobs",
  "bound-approvals: restarts that ask again",
  "bound-approvals: restarts that keep the answers",
  "nested-rules: blocked steps",
  "nested-rules: failed sources",
  "nested-rules: repeated setups",
  "bulk: kill done",
  "bulk: restart done",
  "bulk: pause done",
  "bulk: cancellations",
  "bulk: lost drivers",
  "bulk: refused turns",
  "bulk: faults",
  "checkpoints: resumed jobs",
  "checkpoints: changed inputs",
  "checkpoints: fenced saves",
  "deadlines: alerts in runs",
  "deadlines: alerts for queued runs",
  "deadlines: alerts for missing runs",
  "deadlines: alerts for failed runs",
  "deadlines: runs without an alert",
  "deadlines: faults",
  "deployments: applied",
  "deployments: abandoned",
  "deployments: overtaken",
  "deployments: faults after the commit",
  "pinned-runs: overtaken",
  "pinned-runs: moved",
  "job-hooks: on_success",
  "job-hooks: on_failure",
  "job-hooks: on_stop",
  "job-hooks: on_exit",
  "job-hooks: restarts",
  "job-hooks: faults",
  "joins: measured corrections",
  "keys: deactivations",
  "keys: reruns",
  "keys: faults",
  "rollups: deactivations",
  "keys-off: keys with all events listed",
  "past: current dates",
  "past: outdated dates",
  "operations: completed",
  "plans: applied",
  "plans: rejected",
  "pods: successes",
  "cache: hits",
  "cache: misses",
  "dynamic: calls",
  "dynamic: fenced submissions",
  "dynamic: waits",
  "reschedules: calls",
  "reschedules: successes",
  "pods: evictions",
  "pods: vanished pods",
  "pods: restarted containers",
  "pods: failed pulls",
  "pods: deletions",
  "push-plans: applied",
  "push-plans: rejected",
  "projects: all slots in use",
  "shares: steps after the chain",
  "sinks: events",
  "sinks: repeated events",
  "sinks: faults",
  "sources: events",
  "sources: kept messages",
  "sources: decodes",
  "sources: seeks",
  "sources: stale checks",
  "environments: removals",
  "environments: secrets",
  "environments: trials",
  "environments: triggered runs",
  "trials: children",
  "trials: restarts",
  "trials: expiries",
  "limits: steps from before a limit",
  "limits: full rates",
  "step-limits: changes with queued runs",
  "step-limits: full limits",
  "overtaking: light steps behind a step",
  "overtaking: light steps behind a loop",
  "calendars: added holidays",
  "calendars: removed holidays",
  "holds: skipped times",
  "holds: merged events",
  "holds: dropped events",
  "environment-values: jobs with the value",
  "generated-steps: loads",
  "long-lists: items",
  "imports: runs",
  "run-ends: successes",
  "run-ends: failures",
  "delayed-starts: runs",
  "delayed-starts: canceled starts",
  "run-limits: runs that wait for their keys",
  "renames: forwarded calls",
  "templates: newer revisions",
  "typed-params: retained files",
  "windows: absent days",
  "corrections: hits",
  "corrections: stale days",
  "uses: computed names",
  "warnings: restarted runs",
  "live-restarts: new versions",
  "live-restarts: stopped attempts",
  "waits: lent slots",
  "while-skips: stalled loops",
  "while-skips: continued loops",
};

/// Collects the names of the messages that reach an entity while it exists.
class delivered_messages {
public:
  delivered_messages() { log::set_sink(record, log::level::debug); }

  delivered_messages(const delivered_messages&) = delete;
  delivered_messages& operator=(const delivered_messages&) = delete;

  ~delivered_messages() { log::set_sink(nullptr, log::level::error); }

  static std::set<std::string>& names() {
    static std::set<std::string> all;
    return all;
  }

private:
  static void record(log::level, std::string_view event, log::fields fields) {
    for (const auto& [name, value] : fields)
      if (event == "deliver" && name == "what")
        names().insert(value);
  }
};

template <class... Messages>
std::set<std::string> names_of(engine::message_list<Messages...> /*list*/) {
  return {std::string{Messages::traits.name}...};
}

/// Runs `count` seeds with the default features, and up to `count_per_case` for each case that they
/// miss. Stops after two seeds with violations, since each of those takes long.
void run_seeds(std::uint64_t count, std::uint64_t count_per_case, int nodes) {
  sim::world_options options;
  options.nodes = nodes;
  std::map<std::string, int> cases;
  auto failed_seeds = 0;
  const auto run_seed = [&](const std::string& flags) {
    const auto found = sim::simulate(options);
    for (const auto& violation : found.violations)
      FAIL_CHECK("tutti-sim --nodes " << nodes << " --seeds " << options.seed << ".."
                                      << options.seed << flags << ": " << violation);
    failed_seeds += found.violations.empty() ? 0 : 1;
    REQUIRE(failed_seeds < 2);
    for (const auto& [name, times] : found.cases)
      cases[name] += times;
  };
  for (options.seed = 1; options.seed <= count; ++options.seed)
    run_seed("");
  // Any change to the engine changes what a seed does, so a rare case gets seeds of its own.
  std::vector<std::string> required{std::begin(required_cases), std::end(required_cases)};
  for (const auto& feature : sim::all_features())
    required.push_back(std::string{feature.name} + ": seeds");
  for (const auto& name : required) {
    const auto feature = name.substr(0, name.find(':'));
    options.features.emplace().insert(feature);
    for (options.seed = 1; cases[name] == 0 && options.seed <= count_per_case; ++options.seed)
      run_seed(" --features " + feature);
    CHECK_MESSAGE(cases[name] > 0, "no seed with " << nodes << " nodes has the case " << name);
  }
}

} // namespace

TEST_CASE("random work under faults keeps all invariants, and covers each feature and message") {
  const delivered_messages delivered;
  run_seeds(20, 75, 1);
  run_seeds(6, 30, 3);
  const auto all = names_of(engine::all_messages{});
  for (const auto& name : all)
    CHECK_MESSAGE((delivered_messages::names().contains(name) || unsent_messages.contains(name)),
                  "no seed sends " << name << "; send it from a feature in tools/sim/features");
  for (const auto& entry : unsent_messages)
    CHECK_MESSAGE((all.contains(entry.first) && !delivered_messages::names().contains(entry.first)),
                  entry.first << " is sent or does not exist; remove it from unsent_messages");
}
