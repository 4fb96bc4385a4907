#include "runtime/engine/rules/protocol/message_protocol.hpp"

#include <doctest/doctest.h>

namespace tutti::engine {

namespace {

model::workflow workflow_around(const model::step& step) {
  model::workflow workflow;
  workflow.steps.emplace_back().steps.emplace({step});
  return workflow;
}

/// Each kind of message that can carry the workflow as a whole.
std::vector<message_ptr> carriers_of(const model::workflow& workflow) {
  push_definition push;
  push.request.workflow = workflow;
  start_trial trial;
  trial.request.workflow = workflow;
  start_trial single_step;
  single_step.inputs.emplace().definition = workflow;
  restart_instance restart;
  restart.version = restart_version{};
  restart.version->definition = workflow;
  create_run create;
  create.definition = workflow;
  run_iterations iterations;
  iterations.spec.emplace().body = workflow;
  return {make_message(push),    make_message(trial),  make_message(single_step),
          make_message(restart), make_message(create), make_message(iterations)};
}

std::vector<message_ptr> carriers_of(const model::step& step) {
  auto carriers = carriers_of(workflow_around(step));
  carriers.push_back(make_message(submit_calls{.calls = {submitted_call{.steps = {step}}}}));
  accept_deployment deployment;
  deployment.planned.alerts = {step};
  carriers.push_back(make_message(deployment));
  return carriers;
}

} // namespace

TEST_CASE("a definition without new fields does not raise the protocol of its message") {
  model::step step;
  step.run_if = "true";
  step.cache.emplace();
  for (const auto& carrier : carriers_of(step))
    CHECK_MESSAGE(protocol_of(*carrier) == traits_of(*carrier).protocol, name_of(*carrier));
}

TEST_CASE("a new field of a step needs its protocol in every message") {
  std::vector<model::step> steps(4);
  steps[0].limits.emplace();
  steps[1].job_template.emplace();
  steps[2].strict_template = true;
  steps[3].past_steps.emplace();
  for (std::size_t index = 0; index < steps.size(); ++index)
    for (const auto& carrier : carriers_of(steps[index]))
      CHECK_MESSAGE(protocol_of(*carrier) == 6, name_of(*carrier), " ", index);
}

TEST_CASE("a new field of a workflow needs its protocol in every message") {
  std::vector<model::workflow> workflows(6);
  workflows[0].fail_on_warning = true;
  workflows[1].quiet_period = model::quiet_period{};
  workflows[2].hold_triggers = false;
  workflows[3].renamed_from.emplace();
  workflows[4].renamed_to = "new";
  workflows[5].calendar.emplace();
  for (std::size_t index = 0; index < workflows.size(); ++index)
    for (const auto& carrier : carriers_of(workflows[index]))
      CHECK_MESSAGE(protocol_of(*carrier) == 6, name_of(*carrier), " ", index);
}

TEST_CASE("a run limit needs protocol 7 in every message") {
  model::workflow workflow;
  workflow.run_limit.emplace();
  for (const auto& carrier : carriers_of(workflow))
    CHECK_MESSAGE(protocol_of(*carrier) == 7, name_of(*carrier));
}

TEST_CASE("a new field in the jobs of a template needs its protocol, also in a copy") {
  model::job_template job_template{.metadata = {}, .definition = model::job_template_definition{}};
  CHECK(protocol_of(*make_message(put_job_template{.what = job_template})) == 1);
  job_template.definition->steps.emplace().emplace_back().limits.emplace();
  CHECK(protocol_of(*make_message(put_job_template{.what = job_template})) == 6);
  CHECK(protocol_of(*make_message(copy_job_template{.version = "v", .what = job_template})) == 6);
}

} // namespace tutti::engine
