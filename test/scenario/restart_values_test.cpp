#include "runtime/engine/rules/graph/run_graph.hpp"
#include "runtime/views/rows.hpp"
#include "test/scenario/support/model_seeds.hpp"
#include "test/scenario/support/recording_world.hpp"
#include "tools/sim/features/plan_comparison.hpp"

#include <map>
#include <random>
#include <set>

// Whatever restarts have changed on the way, a run that succeeds leaves what a new run with its
// final params and version leaves. The jobs pass their results through tables, and read a param
// that their definitions do not name, as a script file does.
namespace tutti::scenario {

namespace {

constexpr int table_step_count = 5;

/// Five steps, each a job, a foreach, a while or a subworkflow. The last three have two jobs.
class restarted_world : public recording_world {
public:
  explicit restarted_world(std::uint64_t seed) : recording_world("word", true), random_(seed) {
    for (int at = 0; at < table_step_count; ++at) {
      kinds_.push_back(random_() % 6);
      for (int parent = 0; parent < at; ++parent)
        if (one_in(2))
          edges_.emplace(parent, at);
    }
    fails = [this](const std::string&) { return is_failing_; };
    push_version();
  }

  std::map<std::string, std::string> tables;
  bool has_failures = true;
  bool has_edits = true;
  int job_count = 0;

  bool one_in(unsigned count) { return random_() % count == 0; }

  /// Edits some jobs and defaults.
  void push_version() {
    pass(1);
    std::string jobs;
    for (int at = 0; at < table_step_count; ++at) {
      jobs += step(at) + "transition: [";
      for (const auto& [parent, child] : edges_)
        jobs += parent == at ? fmt::format("s{}, ", child) : "";
      jobs += "]}, ";
    }
    push(fmt::format("params: {{p: old, q: q{}}}\njobs: [{}]", edition("q"), jobs));
    pass(1);
  }

  restart_arguments random_restart() {
    restart_arguments out;
    if (one_in(2)) {
      push_version();
      out.version = "latest";
    }
    const auto named = fmt::format("s{}", random_() % table_step_count);
    if (one_in(4) && has_started(named))
      out.step = named;
    else if (one_in(3))
      out.params = fmt::format(R"({{"p": {{"type": "STRING", "value": "p{}"}}}})", random_() % 3);
    return out;
  }

protected:
  void on_effect(const engine::entity_id& by, const engine::effect& what) override {
    if (const auto* job = std::get_if<engine::launch_job>(&what))
      run_job(job->env);
    recording_world::on_effect(by, what);
  }

private:
  int edition(const std::string& name) { return editions_[name] += has_edits && one_in(8) ? 1 : 0; }

  bool has_started(const std::string& id) const {
    const auto run = engine::views::read_run(reader(), {"wf", 1, 0}).value();
    const auto results = engine::aggregated_view(*run.run, run.state.steps, run.in_dag);
    return std::ranges::any_of(results, [&](const engine::carried_step& known) {
      return known.step_id == id && known.run_id != 0;
    });
  }

  /// Writes the table `word`.
  std::string table_job(const std::string& id, const std::string& suffix) {
    return fmt::format("job: {{id: {0}, type: shell, command: work, retry: {{errors: 0}}, "
                       "params: {{word: '{0}{1}', code: {2}}}, ",
                       id, suffix, edition(id));
  }

  std::string two_jobs(const std::string& id, const std::string& suffix) {
    const auto first = table_job(id + "a", suffix);
    return "jobs: [" + first + "}, " + table_job(id + "b", suffix) + "}";
  }

  std::string step(int at) {
    const auto id = fmt::format("s{}", at);
    switch (kinds_.at(at)) {
      case 0:
        return fmt::format("foreach: {{id: {}, max_failures: {}, concurrency: 1, dag: sequential, "
                           "loop_params: {{x: [1, 2, 3]}}, {}], ",
                           id, at % 2 == 0 ? "all" : "1", two_jobs(id, "$x"));
      case 1:
        return fmt::format("while: {{id: {0}, condition: n < 2, loop_params: {{n: 0}}, dag: "
                           "sequential, {1}, job: {{id: {0}n, type: noop, params: {{'!n<long>': "
                           "n + 1}}}}], ",
                           id, two_jobs(id, "$n"));
      case 2:
        push("dag: sequential\n" + two_jobs(id, "") + "]", {.workflow = "child_" + id});
        return fmt::format("subworkflow: {{id: {0}, workflow_id: child_{0}, ", id);
      default:
        return table_job(id, "");
    }
  }

  void run_job(const ordered_map<std::string>& env) {
    ++job_count;
    is_failing_ = has_failures && one_in(6);
    const auto name = *env.find("word");
    const auto at = name.at(1) - '0';
    auto inputs = *env.find("code") + *env.find(at % 2 == 0 ? "p" : "q");
    for (const auto& [table, content] : tables)
      if (edges_.contains({table.at(1) - '0', at})
          || (name.size() > 2 && name[2] == 'b'
              && table == name.substr(0, 2) + "a" + name.substr(3)))
        inputs += content;
    tables[name] = is_failing_ ? "damaged" : std::to_string(engine::stable_hash(inputs));
  }

  std::mt19937_64 random_;
  std::vector<std::uint64_t> kinds_;
  std::set<std::pair<int, int>> edges_;
  std::map<std::string, int> editions_;
  bool is_failing_ = false;
};

void restart_as_planned(restarted_world& w, const restart_arguments& args) {
  const auto action = w.plan_restart(args);
  REQUIRE_MESSAGE(action, (action ? std::string{} : action.error().message));
  const auto rows = w.reader();
  sim::plan_comparison comparison{rows, *action->plan};
  REQUIRE(w.ask(action->command.to, action->command.what));
  for (const auto& difference : comparison.differences())
    FAIL_CHECK(difference);
}

} // namespace

TEST_CASE("restarts do what their plans say, and leave what a new run with their values leaves") {
  run_model_seeds("1..25", [](std::uint64_t seed) {
    restarted_world w{seed};
    w.start();
    std::string params = "{}";
    for (int round = 1; round <= 4; ++round) {
      CAPTURE(round);
      const auto args = w.random_restart();
      params = args.params == "{}" ? params : args.params;
      restart_as_planned(w, args);
    }
    w.has_failures = false;
    restart_as_planned(w, {});
    REQUIRE(w.run() == "SUCCEEDED");
    w.job_count = 0;
    w.has_edits = false;
    w.push_version();
    restart_as_planned(w, {.params = params, .version = "latest"});
    CHECK(w.job_count == 0);
    const auto restarted = std::exchange(w.tables, {});
    auto start = w.start_order();
    start.request.run_params = model::parse_json<model::param_map>(params).value();
    REQUIRE(w.start_with(start));
    REQUIRE(w.run(2) == "SUCCEEDED");
    CHECK(w.tables == restarted);
  });
}

} // namespace tutti::scenario
