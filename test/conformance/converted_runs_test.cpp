#include "runtime/dsl/conversion/to_strict.hpp"
#include "runtime/dsl/write.hpp"
#include "runtime/model/validate.hpp"
#include "runtime/params/references.hpp"
#include "test/support/engine_world.hpp"
#include "test/support/places.hpp"
#include "test/support/skip.hpp"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <regex>

/// Runs definitions before and after their conversion to the strict format.
namespace tutti::test {

namespace {

/// The code as a shell would see it, apart from quotes.
std::string with_variables(const std::string& code, const model::string_map& variables) {
  static const std::regex variable{R"(\$\{(\w+)\}|\$\((\w+)\)|\$(\w+))"};
  std::string out;
  auto rest = code;
  for (std::smatch found; std::regex_search(rest, found, variable); rest = found.suffix()) {
    const auto* value = variables.find(found.str(1) + found.str(2) + found.str(3));
    out += found.prefix().str() + (value == nullptr ? found.str() : *value);
  }
  out += rest;
  std::erase_if(out, [](char c) { return c == '"' || c == '\''; });
  return out;
}

struct started_work {
  std::string code;
  model::string_map variables;
};

/// Runs a definition once. All work succeeds, with each output that another step reads.
class recorded_run : public engine_world {
public:
  std::map<std::string, started_work> work;
  boost::json::object results;

  explicit recorded_run(model::workflow_create_request request) {
    keep_memory = true;
    options().kubernetes = true;
    options().foreach_iterations_max = 1000;
    auto& workflow = request.workflow;
    model::step all;
    all.steps = workflow.steps;
    references_ = params::body_references(all);
    workflow.time_triggers.reset();
    workflow.signal_triggers.reset();
    for (auto& step : workflow.steps)
      step.signal_dependencies.reset();
    request.properties.emplace().owner = model::user{"tester", {}, false};
    const auto entity = engine::workflow_entity(workflow.id);
    if (!ask(entity, engine::push_definition{request, {"tester", {}, false}})
        || !ask(entity, start_order()))
      return;
    pass(3'600'000);
    results["status"] = engine::views::instance(reader(), {workflow.id, 1, 1}, {})->at("status");
    for (const auto& step : workflow.steps)
      if (const auto view = engine::views::step(reader(), {workflow.id, 1, 1}, step.id, 0, false))
        record_step(step.id, view->as_object());
  }

private:
  void record_step(const std::string& id, const boost::json::object& view) {
    results[id] = view.at("runtime_state").at("status");
    if (const auto* params = view.if_contains("params"))
      for (const auto& [name, param] : params->as_object())
        if (name != "script" && name != "command" && name != "env" && name != "kubernetes"
            && name != "failure_log" && name != "failure_excerpt" && name != "run_url")
          results[id + "." + std::string{name}] = param.at("evaluated_result");
  }

  std::string outputs_of(const std::string& step_id) const {
    boost::json::object outputs;
    for (const auto& reference : references_)
      if (const auto name = params::referenced_param(reference, step_id);
          name && name != "exit_code")
        outputs[*name] = name == "dates" ? boost::json::value{20210101, 20210102} : 7;
    return model::to_text(outputs);
  }

  void on_effect(const engine::entity_id& by, const engine::effect& what) override {
    if (const auto* job = std::get_if<engine::launch_job>(&what))
      run_job(by, *job);
    if (const auto* pod = std::get_if<engine::run_pod>(&what))
      run_pod(by, *pod);
    if (const auto* call = std::get_if<engine::call_http>(&what)) {
      work[to_string(by)] = {call->method + call->url + call->body, call->headers};
      engine::http_answered response;
      response.step_uuid = call->step_uuid;
      response.call = call->call;
      response.status_code = 200;
      post(by, engine::make_message(std::move(response)));
    }
  }

  void run_job(const engine::entity_id& step, const engine::launch_job& job) {
    auto& started = work[to_string(step)] = {job.interpreter + job.script, job.env};
    for (const auto& argument : job.argv)
      started.code += " " + argument;
    engine::job_update update;
    update.step_uuid = job.step_uuid;
    update.phase = engine::job_update::phase_type::ended;
    update.time = now;
    update.outputs_json = outputs_of(step.step_id);
    post(step, engine::make_message(std::move(update)));
  }

  void run_pod(const engine::entity_id& step, const engine::run_pod& pod) {
    auto container = boost::json::parse(pod.manifest_json).at_pointer("/spec/containers/0");
    auto& started = work[to_string(step)];
    for (const auto& variable : container.at("env").as_array())
      started.variables.set(std::string{variable.at("name").as_string()},
                            std::string{variable.at("value").as_string()});
    container.as_object().erase("env");
    // The kubelet halves each pair.
    started.code = std::regex_replace(model::to_text(container), std::regex{R"(\$\$)"}, "$$");
    std::erase(started.code, '\\');
    // Only the strict format checks a notebook before it runs.
    const std::string check_end = "2>/dev/null; } && ";
    if (const auto check = started.code.find("{ ! python3 -I"); check != std::string::npos)
      started.code.erase(check, started.code.find(check_end, check) + check_end.size() - check);
    engine::pod_update update;
    update.step_uuid = pod.step_uuid;
    update.phase = engine::pod_update::phase_type::succeeded;
    update.time = now;
    update.outputs_json = outputs_of(step.step_id);
    post(step, engine::make_message(std::move(update)));
  }

  params::reference_set references_;
};

struct comparison_counts {
  std::size_t documents = 0;
  std::size_t converted = 0;
  std::size_t succeeded = 0;
  std::size_t jobs = 0;
};

void compare_runs(const std::string& yaml, comparison_counts& counts) {
  const dsl::template_lookup templates = [](std::string_view name, std::string_view version) {
    return model::parse_step_type(name) || version == "default"
             ? std::nullopt
             : std::optional{model::step_type::notebook};
  };
  const auto read = [&](const std::string& text) {
    const auto whole = dsl::with_placeholder_files(text);
    return whole ? dsl::read_workflow(*whole, templates) : whole.error();
  };
  const auto original = read(yaml);
  if (!original || model::flaw_of(original->workflow))
    return;
  ++counts.documents;
  const auto converted = dsl::convert_to_strict(yaml, templates);
  if (!converted)
    return;
  ++counts.converted;
  const recorded_run before{*original};
  const recorded_run after{read(*converted).value()};
  CHECK(model::to_text(after.results) == model::to_text(before.results));
  REQUIRE(after.work.size() == before.work.size());
  for (const auto& [step, old] : before.work) {
    INFO(step);
    const auto& strict = after.work.at(step);
    CHECK(with_variables(strict.code, strict.variables)
          == with_variables(old.code, strict.variables));
    for (const auto& [name, value] : old.variables)
      CHECK_MESSAGE((strict.variables.contains(name) && *strict.variables.find(name) == value),
                    name);
  }
  counts.jobs += before.work.size();
  const auto* status = before.results.if_contains("status");
  counts.succeeded += status != nullptr && *status == "SUCCEEDED" ? 1U : 0U;
}

/// With the properties that YAML has by default, so that none is written in the JSON form.
std::string as_yaml(const model::workflow& definition) {
  auto request = dsl::read_workflow("workflow: {id: w, jobs: []}").value();
  request.workflow = definition;
  return dsl::write_workflow(request).value();
}

comparison_counts compare_runs_in(const std::filesystem::path& directory) {
  comparison_counts counts;
  for (const auto& file : std::filesystem::recursive_directory_iterator{directory}) {
    const auto extension = file.path().extension();
    if (extension != ".yaml" && extension != ".json")
      continue;
    INFO(file.path().string());
    std::ifstream in{file.path(), std::ios::binary};
    const std::string text{std::istreambuf_iterator<char>{in}, {}};
    if (extension == ".yaml")
      compare_runs(text, counts);
    else if (const auto request = model::parse_json<model::workflow_create_request>(text);
             request && !request->workflow.steps.empty())
      compare_runs(as_yaml(request->workflow), counts);
  }
  MESSAGE(counts.converted << " of " << counts.documents << " converted, " << counts.succeeded
                           << " succeeded, " << counts.jobs << " jobs compared");
  return counts;
}

} // namespace

TEST_CASE("each example of release 0.3.0 gives the same results in the strict format") {
  const auto counts = compare_runs_in(in_sources("/test/fixtures/maestro_format"));
  CHECK(counts.converted == counts.documents);
  CHECK(counts.succeeded >= 15);
  CHECK(counts.jobs >= 50);
}

TEST_CASE("each convertible definition of Maestro gives the same results in the strict format") {
  const std::filesystem::path directory = in_sources("/../shared/fixtures/maestro");
  if (!std::filesystem::exists(directory))
    return skip_without_recording("/../shared/fixtures/maestro");
  CHECK(compare_runs_in(directory).converted >= 2);
}

} // namespace tutti::test
