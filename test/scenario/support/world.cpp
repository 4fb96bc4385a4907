#include "test/scenario/support/world.hpp"

#include "runtime/dsl/dsl.hpp"
#include "runtime/views/partitions/input_versions.hpp"
#include "test/scenario/support/yaml_format.hpp"

#include <algorithm>
#include <exception>

namespace tutti::scenario {

using namespace engine;

namespace {

using phase = job_update::phase_type;

/// The definition in which `keys` are indented below the root, whatever their indentation is.
std::string document(std::string_view keys, const std::string& workflow) {
  std::vector<std::string_view> lines;
  auto margin = std::string_view::npos;
  while (!keys.empty()) {
    auto line = keys.substr(0, keys.find('\n'));
    keys.remove_prefix(std::min(keys.size(), line.size() + 1));
    auto indent = line.find_first_not_of(' ');
    if (indent == std::string_view::npos)
      continue;
    margin = std::min(margin, indent);
    lines.push_back(line);
  }
  auto text = "workflow:\n  id: " + workflow + "\n  owner: tester\n";
  for (auto line : lines)
    text += "  " + std::string{line.substr(margin)} + "\n";
  return text;
}

template <class T>
result<T> as(const result<answer>& x) {
  if (!x)
    return x.error();
  return std::get<T>(*x);
}

} // namespace

world::world() {
  SUBCASE("memory is kept") {
    keep_memory = true;
  }
  SUBCASE("memory is made from rows") {
    store_messages = true;
    repeat = true;
  }
}

world::world(bool keeps_memory) {
  keep_memory = keeps_memory;
  store_messages = repeat = !keeps_memory;
}

world::~world() {
  // A case that was broken off says enough.
  if (std::uncaught_exceptions() == 0)
    check_laws();
}

// -- orders ---------------------------------------------------------------------------------------

namespace {

template <class T>
T read_json(const std::string& text) {
  auto read = model::parse_json<T>(text);
  REQUIRE_MESSAGE(read, (read ? std::string{} : read.error().message));
  return std::move(*read);
}

void add_signals(std::vector<model::step>& steps, const beyond_yaml& more) {
  for (auto& step : steps) {
    if (auto x = more.dependencies.find(step.id); x != more.dependencies.end())
      step.signal_dependencies
        = read_json<std::vector<model::signal_dependency_definition>>(x->second);
    if (auto x = more.outputs.find(step.id); x != more.outputs.end())
      step.signal_outputs = read_json<std::vector<model::signal_output_definition>>(x->second);
    if (step.steps)
      add_signals(*step.steps, more);
  }
}

} // namespace

model::workflow_create_request definition(std::string_view keys, const beyond_yaml& more) {
  const auto* format = maestro_format::is_selected() ? "" : "tutti: 2\n";
  auto read = dsl::read_workflow(format + document(keys, more.workflow));
  REQUIRE_MESSAGE(read, (read ? std::string{} : read.error().message));
  if (more.step_concurrency)
    read->properties->step_concurrency = more.step_concurrency;
  read->workflow.instance_step_concurrency = more.instance_step_concurrency;
  read->is_active = more.is_active;
  if (!more.time_triggers.empty()) {
    auto triggers = model::parse_json<std::vector<model::time_trigger>>(more.time_triggers);
    REQUIRE_MESSAGE(triggers, (triggers ? std::string{} : triggers.error().message));
    read->workflow.time_triggers = std::move(*triggers);
  }
  if (!more.triggers.empty())
    read->workflow.signal_triggers = read_json<std::vector<model::signal_trigger>>(more.triggers);
  add_signals(read->workflow.steps, more);
  for (auto& step : read->workflow.steps) {
    if (step.id == more.strict_loop)
      step.strict_ordering = true;
    if (more.rules.contains(step.id))
      step.trigger_rule = more.rules.at(step.id);
    auto policy = more.retry.find(step.id);
    if (policy == more.retry.end())
      continue;
    step.retry_policy = read_json<model::retry_policy>(policy->second);
  }
  return std::move(*read);
}

std::string world::try_push(std::string_view keys, const beyond_yaml& more) {
  auto got = ask(workflow_entity(more.workflow),
                 push_definition{definition(keys, more), {"tester", {}, false}});
  return got ? "pushed" : code(got.error());
}

void world::push(std::string_view keys, const beyond_yaml& more) {
  REQUIRE(try_push(keys, more) == "pushed");
}

result<started> world::start_with(start_run order, const std::string& workflow) {
  return as<started>(ask(workflow_entity(workflow), std::move(order)));
}

std::int64_t world::start(const std::string& workflow) {
  auto got = start_with(start_order(), workflow);
  REQUIRE_MESSAGE(got, (got ? std::string{} : got.error().message));
  return got->instance_id;
}

void world::starts(int n) {
  for (; n > 0; --n)
    start();
}

result<started> world::restart_with(restart_instance order, const run_at& of) {
  auto run = resolved(of);
  order.caller = "tester";
  if (order.uuid.empty())
    order.uuid = make_uuid();
  return as<started>(ask(instance_entity(run.workflow, run.instance, run.run), std::move(order)));
}

namespace {

std::optional<model::param_map> params_of(const std::string& text) {
  if (text.empty())
    return std::nullopt;
  auto read = model::parse_json<model::param_map>(text);
  REQUIRE_MESSAGE(read, (read ? std::string{} : read.error().message));
  return std::move(*read);
}

model::restart_config restart_of_step(const std::string& step, const run_at& of, run_policy below,
                                      const std::string& params) {
  model::restart_config wanted;
  wanted.restart_path.push_back({of.workflow, of.instance, step});
  wanted.restart_policy = run_policy::restart_from_specific;
  wanted.downstream_policy = below;
  wanted.step_restart_params.emplace();
  wanted.step_restart_params->set(step, params_of(params).value_or(model::param_map{}));
  return wanted;
}

} // namespace

result<started> world::begin_at(const result<views::restart_point>& point) {
  if (!point)
    return point.error();
  return restart_with(point->order,
                      {point->run.instance_id, point->run.run_id, point->run.workflow_id});
}

std::string world::restart(run_policy policy, const run_at& of, const std::string& run_params) {
  model::restart_config wanted;
  wanted.restart_path.push_back({of.workflow, of.instance, std::nullopt});
  wanted.restart_policy = wanted.downstream_policy = policy;
  wanted.restart_params = params_of(run_params);
  return said(begin_at(views::find_restart_point(reader(), std::move(wanted))));
}

result<started> world::restart_step_with(const std::string& step, const run_at& of,
                                         run_policy below, const std::string& params) {
  return begin_at(views::find_restart_point(reader(), restart_of_step(step, of, below, params)));
}

std::string world::restart_inline_root(const std::string& step, const run_at& of, run_policy policy,
                                       const std::string& params) {
  auto wanted = restart_of_step(step, of, policy, params);
  wanted.restart_policy = policy;
  return said(begin_at(views::find_inline_root(reader(), std::move(wanted))));
}

std::string world::act(stop_kind kind, const run_at& which) {
  // Of iterations no workflow knows.
  auto got = is_inline(which.workflow)
               ? ask(instance_entity(which.workflow, which.instance, resolved(which).run),
                     terminate_run{kind, "tester", false, {}})
               : ask(workflow_entity(which.workflow),
                     stop_instance{which.instance, which.run, kind, "tester"});
  auto done = as<instance_acted>(got);
  if (!done)
    return code(done.error());
  return std::string{model::to_string(done->status)}
         + (done->completed ? " completed" : " not yet");
}

std::string world::stop_all(const std::string& workflow) {
  auto got
    = as<workflow_acted>(ask(workflow_entity(workflow), stop_workflow{stop_kind::stop, "tester"}));
  return got ? got->event.message : code(got.error());
}

std::int64_t world::announce(const std::string& signal, const std::string& params) {
  announce_signal order;
  order.what.name = signal;
  order.what.params
    = read_json<model::signal_create_request>(R"({"params": )" + params + "}").params;
  auto got = as<announced>(ask(signal_entity(signal), std::move(order)));
  return got ? got->what.seq_id : 0;
}

std::string world::bypass(const std::string& step, const run_at& of) {
  auto got = as<signals_bypassed>(ask(step_of(step, of), bypass_signals{"tester"}));
  return got ? std::string{model::to_string(got->state.status)} : code(got.error());
}

// -- jobs -----------------------------------------------------------------------------------------

entity_id world::step_of(const std::string& step, const run_at& of) const {
  auto run = resolved(of);
  return step_entity(run.workflow, run.instance, run.run, step);
}

void world::end_job(const std::string& step, const run_at& of, job_update how) {
  auto entity = step_of(step, of);
  auto order = jobs.find(to_string(entity));
  REQUIRE_MESSAGE(order != jobs.end(), "no job of step " << to_string(entity));
  how.step_uuid = order->second.step_uuid;
  how.time = now;
  auto begin = how;
  begin.phase = phase::started;
  post_news(entity, make_message(std::move(begin)));
  post_news(entity, make_message(std::move(how)));
  settle();
}

void world::done(const std::string& step, const run_at& of, const std::string& outputs,
                 std::optional<model::process_usage> usage) {
  job_update how;
  how.process = std::move(usage);
  how.phase = phase::ended;
  how.outputs_json = outputs;
  end_job(step, of, std::move(how));
}

void world::user_error(const std::string& step, const run_at& of) {
  job_update how;
  how.phase = phase::ended;
  how.exit_code = 1;
  end_job(step, of, std::move(how));
}

void world::platform_error(const std::string& step, const run_at& of) {
  job_update how;
  how.phase = phase::lost;
  end_job(step, of, std::move(how));
}

void world::answer(const std::string& step, std::int64_t status_code, const std::string& body) {
  http_answered how;
  how.status_code = status_code;
  how.body = body;
  end_call(step, std::move(how));
}

void world::end_call(const std::string& step, http_answered how) {
  auto id = step_of(step, {});
  auto call = calls.extract(to_string(id));
  REQUIRE(call);
  how.step_uuid = call.mapped().step_uuid;
  how.call = call.mapped().call;
  post_news(id, make_message(std::move(how)));
  settle();
}

bool world::has_job(const std::string& step, const run_at& of) const {
  return jobs.contains(to_string(step_of(step, of))) && !is_told_to_end(step, of);
}

bool world::is_told_to_end(const std::string& step, const run_at& of) const {
  auto i = told_to_end_.find(to_string(step_of(step, of)));
  return i != told_to_end_.end() && i->second;
}

run_pod world::pod_of(const std::string& step, const run_at& of) const {
  auto found = pods.find(to_string(step_of(step, of)));
  return found == pods.end() ? run_pod{} : found->second;
}

void world::pod(const std::string& step, pod_update::phase_type phase, const std::string& text,
                const std::string& outputs) {
  pod_update news;
  news.step_uuid = pod_of(step).step_uuid;
  REQUIRE(!news.step_uuid.empty());
  news.phase = phase;
  news.time = now;
  news.message = text;
  news.last_lines = "the end";
  news.outputs_json = outputs;
  post_news(step_of(step, {}), make_message(std::move(news)));
  settle();
}

void world::upload(const std::string& step, const std::string& data) {
  auto got = ask(output_data_entity("Kubernetes", pod_of(step).name),
                 put_output_data{"wf", read_json<model::output_data>(data)});
  REQUIRE_MESSAGE(got, (got ? std::string{} : got.error().message));
}

void world::on_effect(const entity_id& by, const effect& what) {
  engine_world::on_effect(by, what);
  auto name = to_string(by);
  if (auto* call = std::get_if<call_http>(&what))
    calls.insert_or_assign(name, *call);
  else if (auto* read = std::get_if<read_cache_inputs>(&what))
    post_news(by, make_message(cache_inputs_read{
                    .attempt = read->attempt,
                    .digests = views::input_version_digests(reader(), by).value()}));
  else if (std::holds_alternative<launch_job>(what))
    told_to_end_[name] = false;
  else if (auto* end = std::get_if<terminate_job>(&what)) {
    told_to_end_[name] = true;
    if (!jobs_obey)
      return;
    job_update news;
    news.step_uuid = end->step_uuid;
    news.phase = phase::ended;
    news.signal = 15;
    news.time = now;
    post_news(by, make_message(std::move(news)));
  } else if (auto* gone = std::get_if<end_remote>(&what)) {
    calls.erase(name);
    if (!gone->remove)
      return;
    told_to_end_[name] = true;
    if (!jobs_obey)
      return;
    pod_update news;
    news.step_uuid = gone->step_uuid;
    news.phase = pod_update::phase_type::deleted;
    news.time = now;
    post_news(by, make_message(std::move(news)));
  } else if (auto* forget = std::get_if<forget_job>(&what)) {
    auto i = jobs.find(name);
    if (i != jobs.end() && i->second.step_uuid == forget->step_uuid)
      jobs.erase(i);
  }
}

// -- words ----------------------------------------------------------------------------------------

std::string code(const error& x) {
  switch (x.code) {
    case ec::bad_request:
      return "400";
    case ec::not_found:
      return "404";
    case ec::conflict:
      return "409";
    case ec::precondition_failed:
      return "412";
    case ec::unprocessable:
      return "422";
    default:
      return std::string{to_string(x.code)};
  }
}

std::string said(const result<started>& x) {
  if (!x)
    return code(x.error());
  switch (x->status) {
    case start_status::created:
      return "CREATED";
    case start_status::duplicated:
      return "DUPLICATED";
    default:
      return "STOPPED";
  }
}

std::string one_noop(const std::string& more) {
  return "jobs: [job: {id: a, type: noop" + (more.empty() ? more : ", " + more) + "}]\n";
}

std::string sleep_then_noop() {
  return R"(
    jobs:
      - job: {id: a, type: sleep, sleep_seconds: 60, transition: [b]}
      - job: {id: b, type: noop})";
}

std::string one_sleep(int seconds) {
  return "jobs: [job: {id: a, type: sleep, sleep_seconds: " + std::to_string(seconds) + "}]\n";
}

std::string one_job(const std::string& more) {
  return "jobs: [job: {id: a, type: shell, command: work" + (more.empty() ? more : ", " + more)
         + "}]\n";
}

} // namespace tutti::scenario
