#include "test/scenario/support/model_seeds.hpp"
#include "test/scenario/uses/use_world.hpp"

#include <array>

/// Compares the index of uses with what a generator has written into definitions and runs.
namespace tutti::scenario {

using namespace engine;

namespace {

struct use_slot {
  use_kind kind = use_kind::signal;
  const char* place = "";
  const char* yaml = ""; ///< `@` stands for the name
  bool can_compute = false;
};

constexpr std::array use_slots{
  use_slot{use_kind::signal, "a announces", "job: {id: a, type: noop, announce: {'@': {n: 1}}}",
           true},
  use_slot{use_kind::signal, "each/b awaited",
           "foreach: {id: each, loop_params: {i: [1, 2]}, jobs: [job: {id: b, type: noop, "
           "wait_for: {'@': {n: 1}}}]}",
           true},
  use_slot{use_kind::workflow, "c calls", "subworkflow: {id: c, workflow_id: '@'}", true},
  use_slot{use_kind::job_template, "d uses", "job: {id: d, type: shell, sub_type: @, script: x}"},
  use_slot{use_kind::secret, "e uses",
           "job: {id: e, type: shell, script: x, secrets: {KEY: {secret: @}}}"},
  use_slot{use_kind::connection, "f uses",
           "job: {id: f, type: Sql, sql: {connection: @, query: x}}"},
  use_slot{use_kind::secret, "g uses",
           "on_failure: [job: {id: g, type: shell, script: x, secrets: {KEY: {secret: @}}}]"},
  use_slot{use_kind::signal, " triggers", "start_on: {@: {never: 1}}"},
};
constexpr std::size_t job_slot_count = 6;
/// All kinds share them, and two differ only in letter case.
constexpr std::array used_names{"x", "X", "xy"};
constexpr std::string_view computed_name = "${name}";

class use_model {
public:
  explicit use_model(std::uint64_t seed) : world_(seed % 2 == 0), random_(seed) {
    for (const auto* name : used_names) {
      world_.push(one_noop(), {.workflow = name});
      world_.announce(name, R"({"n": 1})");
      model::job_template shared;
      auto& definition = shared.definition.emplace();
      definition.job_type = std::string{name};
      definition.version = std::string{"default"};
      definition.step_type = model::step_type::shell;
      definition.params.emplace().set("script", model::make_param({std::string{"x"}}));
      REQUIRE(world_.ask(template_entity(name), put_job_template{shared}));
    }
  }

  void run() {
    for (std::size_t round = 0; round < 50; ++round) {
      act("w" + std::to_string(random_() % 5));
      compare();
    }
    world_.finish_walks();
    CHECK(world_.is_index_complete());
    compare();
    while (!workflows_.empty())
      erase(std::string{workflows_.begin()->first});
    for (const auto* facet : {"eg", "eC", "eK", "eJ", "eA"})
      CHECK(world_.rows_with_prefix(facet) == 0);
  }

private:
  using version = std::array<std::string, use_slots.size()>; ///< empty: no such step

  struct modeled_workflow {
    std::vector<version> versions;
    std::size_t current = 0; ///< the number of the default version
    bool has_run = false;    ///< since that has changed
    std::array<std::set<std::string>, use_slots.size()> computed;

    void select(std::size_t number) {
      has_run = std::exchange(current, number) == number && has_run;
      for (std::size_t slot = 0; slot < use_slots.size(); ++slot)
        if (name(slot) != computed_name)
          computed.at(slot).clear();
    }

    const std::string& name(std::size_t slot) const { return versions.at(current - 1).at(slot); }
  };

  std::string any_name() { return used_names.at(random_() % used_names.size()); }

  void act(const std::string& id) {
    const auto choice = workflows_.contains(id) ? random_() % 10 : 0;
    if (choice < 3)
      push(id);
    else if (choice < 7)
      start(id);
    else if (choice < 9)
      activate(id);
    else
      erase(id);
    world_.pass(1);
  }

  void push(const std::string& id) {
    auto& workflow = workflows_[id];
    auto& names = workflow.versions.emplace_back();
    std::string yaml = "params: {name: x}\njobs:\n- job: {id: first, type: noop}\n";
    for (std::size_t index = 0; const auto& slot : use_slots) {
      auto& name = names.at(index++);
      if (random_() % 4 == 0)
        continue;
      name = slot.can_compute && random_() % 3 != 0 ? std::string{computed_name} : any_name();
      std::string line = slot.yaml;
      yaml.append(index <= job_slot_count ? "- " : "")
        .append(line.replace(line.find('@'), 1, name))
        .append("\n");
    }
    world_.push(yaml, {.workflow = id});
    workflow.select(workflow.versions.size());
  }

  void start(const std::string& id) {
    const auto name = any_name();
    auto request = world_.start_order();
    request.version = "default";
    request.request.run_params = model::param_map{{"name", model::make_param(model::value{name})}};
    const auto instance = world_.start_with(std::move(request), id).value().instance_id;
    REQUIRE(world_.run({instance, 0, id}) != "CREATED");
    world_.stop_all(id);
    auto& workflow = workflows_.at(id);
    if (!std::exchange(workflow.has_run, true))
      workflow.computed = {};
    for (std::size_t slot = 0; slot < use_slots.size(); ++slot)
      if (workflow.name(slot) == computed_name)
        workflow.computed.at(slot).insert(name);
  }

  /// Or deactivates the workflow, as a prune does.
  void activate(const std::string& id) {
    auto& workflow = workflows_.at(id);
    const auto number = random_() % (workflow.versions.size() + 1);
    REQUIRE(world_.ask(workflow_entity(id),
                       change_activation{number == 0 ? "" : std::to_string(number), "ana"}));
    workflow.select(number == 0 ? workflow.versions.size() : number);
  }

  void erase(const std::string& id) {
    REQUIRE(world_.ask(workflow_entity(id), delete_workflow{"ana"}));
    workflows_.erase(id);
    for (auto slices = 0; slices < 20; ++slices)
      world_.pass(60);
  }

  std::multiset<std::string> scan(use_kind kind, const std::string& name) const {
    std::multiset<std::string> found;
    for (const auto& [id, workflow] : workflows_)
      for (std::size_t slot = 0; slot < use_slots.size(); ++slot)
        if (use_slots.at(slot).kind == kind
            && (workflow.name(slot) == name || workflow.computed.at(slot).contains(name)))
          found.insert(id + " " + use_slots.at(slot).place);
    return found;
  }

  void compare() const {
    using enum use_kind;
    for (const auto kind : {job_template, workflow, signal, connection, secret})
      for (const auto* name : used_names)
        REQUIRE(fmt::to_string(world_.users({.kind = kind, .name = name}))
                == fmt::to_string(scan(kind, name)));
  }

  use_world world_;
  std::mt19937_64 random_;
  std::map<std::string, modeled_workflow> workflows_;
};

} // namespace

TEST_CASE("the index of uses equals a scan after pushes, runs and deletions") {
  run_model_seeds("1..6", [](std::uint64_t seed) { use_model{seed}.run(); });
}

} // namespace tutti::scenario
