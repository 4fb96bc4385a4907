#include "runtime/dsl/dsl.hpp"
#include "runtime/dsl/json_forms/expansion.hpp"
#include "runtime/dsl/project_file.hpp"
#include "runtime/dsl/write.hpp"
#include "runtime/engine/rules/params/template_link.hpp"
#include "runtime/model/job_template.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/push_defaults.hpp"

#include <boost/json/value.hpp>
#include <doctest/doctest.h>

#include <fmt/format.h>

using namespace tutti;

namespace {

constexpr auto to_table = "to: {connection: dwh, table: a}";

model::workflow_create_request read_job(const std::string& marker, const std::string& job,
                                        const std::string& keys = "") {
  const auto request = dsl::read_workflow(marker + "\nworkflow: {id: w, " + keys
                                          + "jobs: [job: {id: a, " + job + "}]}");
  REQUIRE_MESSAGE(request, request.error().message);
  return *request;
}

model::workflow json_with_defaults(const std::string& workflow) {
  const auto request
    = dsl::read_json_workflow(*model::parse_text(R"({"workflow": {"id": "w", )" + workflow + "}}"));
  REQUIRE_MESSAGE(request, request.error().message);
  return request->workflow;
}

/// `true`, `false` or `absent`.
std::string setting_in(const model::param_map& params, const char* map, const char* name) {
  const auto* entries = params.find(map)->literal->as<model::param_map>();
  const auto* found = entries != nullptr ? entries->find(name) : nullptr;
  if (found == nullptr)
    return "absent";
  return *found->literal->as<bool>() ? "true" : "false";
}

std::string setting_in(const model::workflow& definition, const char* map, const char* name) {
  return setting_in(*definition.steps.front().params, map, name);
}

/// As it was written, without the defaults of a push.
model::param_map copy_params(const std::string& settings) {
  return *read_job("", "type: Copy, sub_type: load, copy: {" + settings + "}")
            .workflow.steps.front()
            .params;
}

model::job_template copy_template(const std::string& settings) {
  model::job_template made;
  auto& definition = made.definition.emplace();
  definition.job_type = std::string{"load"};
  definition.version = std::string{"default"};
  definition.step_type = model::parse_step_type("Copy");
  definition.params = copy_params(settings);
  return made;
}

} // namespace

TEST_CASE("both numbers of the strict format mean the same") {
  const std::string job = "type: shell, sub_type: t, params: {n: $n}, script: x";
  const auto first = read_job("tutti: 1", job, "params: {n: 1}, ");
  CHECK((first.workflow == read_job("tutti: 2", job, "params: {n: 1}, ").workflow));
  CHECK(model::json_text(first).find("keep_type") != std::string::npos);
}

TEST_CASE("a Python step with a bundle starts in a copy of it, in every format") {
  const auto python = "bundle: 'blob:sha256:" + std::string(64, 'a') + "', python: {function: ";
  for (const auto* marker : {"", "tutti: 2"}) {
    const auto setting = [&](const std::string& rest) {
      return setting_in(read_job(marker, python + rest + "}").workflow, "python", "copy_bundle");
    };
    CHECK(setting("'m:f'") == "true");
    CHECK(setting("'m:f', copy_bundle: false") == "false");
    CHECK(setting("'tutti._dags.step:run'") == "absent");
    CHECK(setting("'m:f', runner: x") == "absent");
  }
}

TEST_CASE("a Copy step evolves a table unless it says otherwise, in every format") {
  const std::string table = to_table;
  for (const auto* marker : {"", "tutti: 2"}) {
    const auto setting = [&](const std::string& target) {
      const auto job = "copy: {from: {path: /a.csv}, mode: append, " + target + "}";
      return setting_in(read_job(marker, job).workflow, "copy", "evolve");
    };
    CHECK(setting(table) == "true");
    CHECK(setting(table + ", evolve: false") == "false");
    CHECK(setting("to: {path: /b.csv}") == "absent");
  }
  CHECK(setting_in(json_with_defaults(
                     R"("steps": [{"step": {"id": "a", "type": "Copy", "params": {"copy":
    {"type": "MAP", "value": {"to": {"type": "STRING_MAP", "value": {"table": "a"}}}}}}}])"),
                   "copy", "evolve")
        == "true");
}

TEST_CASE("a Copy template evolves its table unless it says otherwise") {
  const auto setting = [](const std::string& settings) {
    auto definition = *copy_template(settings).definition;
    model::add_push_defaults(definition);
    return setting_in(*definition.params, "copy", "evolve");
  };
  CHECK(setting(to_table) == "true");
  CHECK(setting(to_table + std::string{", evolve: false"}) == "false");
  CHECK(setting("to: {path: /b.csv}") == "absent");
}

TEST_CASE("a Copy step with a template evolves a table unless either says otherwise") {
  const auto setting = [](const std::string& of_template, const std::string& own) {
    auto user = read_job("tutti: 2", "type: Copy, sub_type: load, copy: {" + own + "}").workflow;
    const auto find = [&](std::string_view, std::string_view) {
      return result<std::optional<model::job_template>>{std::optional{copy_template(of_template)}};
    };
    // Runs and dynamic calls link stored steps, which keep their settings.
    const auto before = user;
    REQUIRE(engine::link_templates(user, {.find = find}));
    CHECK((user == before));
    engine::add_defaults_beside_templates(user, find);
    return setting_in(user, "copy", "evolve");
  };
  const std::string source = "from: {path: /a.csv}";
  CHECK(setting(source, to_table) == "true");
  CHECK(setting(to_table, source) == "true");
  CHECK(setting(source + ", evolve: false", to_table) == "absent");
  CHECK(setting(to_table, source + ", evolve: false") == "false");
  CHECK(setting("to: {path: /b.csv}", source) == "absent");
}

TEST_CASE("the spelling of a table does not matter, in any format") {
  for (const auto* marker : {"", "tutti: 2"}) {
    const auto stored = [&](const std::string& table) {
      const auto signal = "{'table:dwh/" + table + "': {day: $day}}";
      return model::json_text(
        read_job(marker, fmt::format("type: noop, wait_for: {0}, announce: {0}", signal),
                 "start_on: " + signal + ", "));
    };
    CHECK(stored("public.Orders") == stored("orders"));
  }
}

TEST_CASE("the writes of one table without keys are merged, unless the workflow holds them") {
  const auto is_merged = [](const std::string& keys) {
    const auto definition
      = json_with_defaults(keys + R"("start_on": {"table:dwh/a": {}}, "steps": [])");
    return definition.signal_triggers->front().definitions->begin()->second.whole.has_value();
  };
  CHECK(is_merged(""));
  CHECK_FALSE(is_merged(R"("hold_triggers": true, )"));
}

TEST_CASE("only the strict format marks the step of a template") {
  const std::string steps
    = R"("steps": [{"step": {"id": "a", "type": "Notebook", "sub_type": "label"}}])";
  const auto maestro = json_with_defaults(steps).steps.front();
  CHECK_FALSE((maestro.strict_template.has_value() || maestro.strict_outputs.has_value()));
  for (const auto* marker : {R"("tutti": 1, )", R"("tutti": 2, )"})
    CHECK(json_with_defaults(marker + steps).steps.front().strict_template.value_or(false));
}

TEST_CASE("a strict version has the fields that a member of protocol 7 needs") {
  const auto step = read_job("tutti: 2",
                             "type: shell, script: x, output_files: [a], depends_on_past: true")
                      .workflow.steps.front();
  CHECK(step.strict_outputs.value_or(false));
  CHECK(step.waits_for_past.value_or(false));
}

TEST_CASE("a stored version without a default can be written as YAML") {
  auto stored = read_job("", "type: Copy, sub_type: load, copy: {" + std::string{to_table} + "}");
  stored.workflow.steps.front().sub_type.reset();
  const auto yaml = dsl::write_workflow(stored);
  REQUIRE(yaml);
  CHECK(yaml->find("evolve") == std::string::npos);
}

TEST_CASE("a project file may name edition 2, but no other") {
  CHECK(dsl::read_project_file("project: {name: a, edition: 2}"));
  CHECK_FALSE(
    dsl::read_project_file("project: {name: a, edition: 2, in_place: False}").value().in_place);
  for (const std::string value : {"1", "3", "'2'", "[2]", ""}) {
    const auto file = dsl::read_project_file("project:\n  name: a\n  edition: " + value);
    REQUIRE_FALSE(file);
    CHECK(file.error().message.find("remove this key") != std::string::npos);
  }
}

TEST_CASE("environment_params is rejected with the class that replaces it") {
  const auto file = dsl::read_project_file("project: {name: a, environment_params: [bucket]}");
  REQUIRE_FALSE(file);
  const auto& message = file.error().message;
  const auto start = message.find("environments: ");
  REQUIRE(start != std::string::npos);
  const auto advised = dsl::read_project_file(
    "project: {name: a, " + message.substr(start, message.find(';', start) - start) + "}");
  REQUIRE(advised);
  CHECK(advised->required_params == std::vector<std::string>{"bucket"});
}

TEST_CASE("the project file of a stored deployment may have retired keys") {
  const auto file
    = dsl::read_project_file("project: {name: a, edition: 1, environment_params: [bucket]}", true);
  REQUIRE(file);
  CHECK(file->required_params == std::vector<std::string>{"bucket"});
}
