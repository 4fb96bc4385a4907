#include "test/scenario/support/world.hpp"
#include "test/support/places.hpp"

#include <fmt/format.h>

#include <fstream>
#include <random>

/// Compares trigger rules with the answers of Airflow that record_airflow.py has stored. The states
/// are `s` (success), `f` (failed), `k` (skipped) and `u` (upstream failed).
namespace tutti::scenario {

namespace {

using recorded_json = boost::json::value;
using task_states = std::map<std::string, std::string>;

/// Empty if the field is absent.
std::string recorded(const recorded_json& object, std::string_view name) {
  const auto* found = object.as_object().if_contains(name);
  return found != nullptr ? std::string{found->as_string()} : std::string{};
}

std::vector<recorded_json> recorded_graphs() {
  std::ifstream file{test::in_sources("test/scenario/rules/airflow.jsonl")};
  std::vector<recorded_json> graphs;
  for (std::string line; std::getline(file, line);)
    graphs.push_back(boost::json::parse(line));
  return graphs;
}

class recorded_dag {
public:
  recorded_dag(const recorded_json& graph, unsigned seed)
    : server(seed % 2 == 0),
      tasks_(graph.at("tasks").as_array()),
      random_(seed) {
    std::string jobs;
    for (const auto& task : tasks_)
      jobs += job_of(task);
    server.push("result_from: leaves\njobs: [" + jobs + "]");
    server.start();
  }

  /// Finishes the jobs in a random order.
  void finish(bool with_failures) {
    for (auto open = open_jobs(); !open.empty(); open = open_jobs()) {
      const auto& [id, run, does] = open[random_() % open.size()];
      if (does == 'f' && with_failures)
        server.user_error(id, run);
      else
        server.done(id, run, does == 'k' ? R"({"tutti_outcome": {"status": "skipped"}})" : "");
    }
  }

  task_states states() const {
    task_states all{{"run", server.run() == "SUCCEEDED" ? "s" : server.run()}};
    for (const auto& step : progress({})) {
      const auto id = recorded(step, "step_id");
      if (!id.ends_with("_map"))
        all[id] = letter_of(step);
      else if (const auto runs = iterations(id); runs.empty())
        all[id.substr(0, id.size() - 4)] = letter_of(step) == "u" ? "u" : "k";
      else
        for (const auto& run : runs)
          for (const auto& inner : progress(run))
            all[recorded(inner, "step_id")] += letter_of(inner);
    }
    return all;
  }

  world server;

private:
  static std::string step_id_of(const recorded_json& task) {
    return recorded(task, "id") + (task.as_object().contains("mapped") ? "_map" : "");
  }

  static std::string letter_of(const recorded_json& step) {
    static const task_states letters{
      {"SUCCEEDED", "s"}, {"FATALLY_FAILED", "f"}, {"skipped", "k"}, {"upstream_failed", "u"}};
    for (const auto* field : {"status", "reason"})
      if (letters.contains(recorded(step, field)))
        return letters.at(recorded(step, field));
    return "?";
  }

  static std::string shell_job(const recorded_json& task, const std::string& keys) {
    return fmt::format("job: {{id: {}, type: shell, command: work, retry: {{errors: 0}}, {}}}, ",
                       recorded(task, "id"), keys);
  }

  std::string job_of(const recorded_json& task) const {
    std::vector<std::string> next;
    for (const auto& other : tasks_)
      if (std::ranges::count(other.at("after").as_array(), task.at("id")) > 0)
        next.push_back(step_id_of(other));
    auto keys = fmt::format("transition: [{}]", fmt::join(next, ", "));
    if (!task.at("after").as_array().empty())
      keys += ", trigger_rule: " + recorded(task, "rule");
    if (task.as_object().contains("lifecycle"))
      keys += ", lifecycle: " + recorded(task, "lifecycle");
    if (!task.as_object().contains("mapped"))
      return shell_job(task, keys);
    const auto* then = task.as_object().if_contains("then");
    const auto body = then == nullptr
                        ? shell_job(task, "")
                        : shell_job(task, "transition: [" + recorded(*then, "id") + "]")
                            + shell_job(*then, "trigger_rule: " + recorded(*then, "rule"));
    return fmt::format("foreach: {{id: {0}, {1}, max_failures: all, ranges: {{i_{0}: {{from: 0, "
                       "to: {2}}}}}, jobs: [{3}]}}, ",
                       step_id_of(task), keys, recorded(task, "does").size(), body);
  }

  boost::json::array progress(const run_at& run) const {
    return engine::views::progress(server.reader(), {run.workflow, run.instance, run.run}, 0)
      .value()
      .at("steps")
      .as_array();
  }

  /// The latest runs of the iterations of a loop that has started in this run, or that it keeps.
  std::vector<run_at> iterations(const std::string& loop) const {
    std::vector<run_at> runs;
    for (const auto number : {0, 1}) {
      const auto steps = progress({1, number});
      const auto& step = *std::ranges::find_if(steps, [&](const auto& x) {
        return recorded(x, "step_id") == loop;
      });
      const auto* counts = step.as_object().if_contains("foreach");
      for (auto i = 1; counts != nullptr && i <= counts->at("total").to_number<int>(); ++i)
        runs.emplace_back(i, 0, recorded(*counts, "inline_workflow_id"));
      if (counts != nullptr || letter_of(step) != "s")
        break;
    }
    return runs;
  }

  std::vector<std::tuple<std::string, run_at, char>> open_jobs() const {
    std::vector<std::tuple<std::string, run_at, char>> open;
    const auto add = [&](const recorded_json* task, const run_at& run) {
      if (task != nullptr && server.has_job(recorded(*task, "id"), run)
          && server.step_time(recorded(*task, "id"), "end_time", 0, run) == 0)
        open.emplace_back(recorded(*task, "id"), run,
                          recorded(*task, "does").at(static_cast<std::size_t>(run.instance - 1)));
    };
    for (const auto& task : tasks_)
      for (const auto& run : task.as_object().contains("mapped") ? iterations(step_id_of(task))
                                                                 : std::vector<run_at>(1)) {
        add(&task, run);
        add(task.as_object().if_contains("then"), run);
      }
    return open;
  }

  boost::json::array tasks_;
  std::mt19937 random_;
};

/// A loop that has not started has one state, where Airflow may have one for each item.
std::string states_text(const task_states& states) {
  std::string text;
  for (const auto& [id, letters] : states) {
    const auto has_not_run = letters.find_first_not_of('u') == std::string::npos
                             || letters.find_first_not_of('k') == std::string::npos;
    text += fmt::format("{}={} ", id, has_not_run ? letters.substr(0, 1) : letters);
  }
  return text;
}

task_states airflow_states(const recorded_json& graph) {
  task_states all{{"run", recorded(graph, "is") == "s" ? "s" : "FAILED"}};
  for (const auto& task : graph.at("tasks").as_array())
    for (const auto* member : {&task, task.as_object().if_contains("then")})
      if (member != nullptr)
        all[recorded(*member, "id")] = recorded(*member, "is");
  return all;
}

/// Whether Airflow has skipped a task before it saw an upstream failure. Tutti waits for both.
bool has_skip_before_failure(const recorded_json& graph) {
  const auto states = airflow_states(graph);
  for (const auto& task : graph.at("tasks").as_array())
    for (const auto& parent : task.at("after").as_array()) {
      const std::string id{parent.as_string()};
      if (recorded(task, "rule") == "all_success" && recorded(task, "is").starts_with('k')
          && states.at(states.contains(id + "b") ? id + "b" : id).find_first_of("fu")
               != std::string::npos)
        return true;
    }
  return false;
}

} // namespace

TEST_CASE("trigger rules give the states that Airflow gives") {
  unsigned compared = 0;
  for (const auto& graph : recorded_graphs()) {
    if (has_skip_before_failure(graph))
      continue;
    INFO(boost::json::serialize(graph));
    recorded_dag dag{graph, ++compared};
    dag.finish(true);
    CHECK(states_text(dag.states()) == states_text(airflow_states(graph)));
  }
  CHECK(compared >= 260);
}

TEST_CASE("the recorded graphs show each trigger rule that is replaced by another") {
  std::map<std::string, bool> is_detected;
  for (const auto& graph : recorded_graphs())
    for (std::size_t at = 0; at < graph.at("tasks").as_array().size(); ++at) {
      const auto& task = graph.at("tasks").at(at);
      const auto rule = recorded(task, "rule");
      if (task.at("after").as_array().empty() || is_detected[rule]
          || has_skip_before_failure(graph))
        continue;
      auto changed = graph;
      const auto always_runs = rule == "all_done" || rule == "always";
      changed.at("tasks").at(at).at("rule") = always_runs ? "none_failed" : "all_done";
      recorded_dag dag{changed, 0};
      dag.finish(true);
      is_detected[rule] = states_text(dag.states()) != states_text(airflow_states(graph));
    }
  CHECK(std::ranges::count_if(is_detected, [](const auto& x) { return x.second; }) == 13);
}

TEST_CASE("a restart after failures gives the states of a run without failures") {
  unsigned seed = 0;
  for (const auto& graph : recorded_graphs()) {
    if (++seed % 3 != 0)
      continue;
    INFO(boost::json::serialize(graph));
    recorded_dag restarted{graph, seed};
    restarted.finish(true);
    CHECK(restarted.server.restart() == "CREATED");
    restarted.finish(false);
    recorded_dag flawless{graph, seed};
    flawless.finish(false);
    CHECK(states_text(restarted.states()) == states_text(flawless.states()));
  }
  CHECK(seed > 0);
}

} // namespace tutti::scenario
