#include "runtime/engine/rules/job/process_spec.hpp"

#include "runtime/engine/rules/graph/restart_path.hpp"
#include "runtime/engine/rules/graph/run_difference.hpp"
#include "runtime/engine/rules/job/cache_key.hpp"
#include "runtime/engine/rules/job/file_params.hpp"
#include "runtime/engine/rules/job/mail.hpp"
#include "runtime/engine/rules/job/notebook.hpp"
#include "runtime/engine/rules/job/pod.hpp"
#include "runtime/engine/rules/job/python_run.hpp"
#include "runtime/engine/rules/job/resource_request.hpp"
#include "runtime/engine/rules/job/strict_shell.hpp"
#include "runtime/engine/rules/job/variables.hpp"
#include "runtime/engine/rules/params/param_rules.hpp"
#include "runtime/model/hooks/message_hook.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/data_host.hpp"
#include "runtime/model/step_types/settings.hpp"
#include "runtime/model/step_types/strict_code.hpp"
#include "runtime/params/coerce.hpp"
#include "runtime/params/spelling.hpp"
#include "runtime/params/defaults.hpp"
#include "runtime/params/interval_dates.hpp"

#include <boost/json.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace tutti::engine {

namespace {

/// Tells the process of a driver where to submit calls.
void set_driver_variables(ordered_map<std::string>& env, const step_memory& step) {
  if (!step.state.driver)
    return;
  const auto& id = step.id;
  env.set("TUTTI_CALLS_PATH", fmt::format("/api/v3/workflows/{}/instances/{}/runs/{}/steps/{}",
                                          id.workflow_id, id.instance_id, id.run_id, id.step_id));
  env.set("TUTTI_DRIVER_UUID", step.state.step_uuid);
  // The names of the calls that a restart keeps although their code has changed.
  if (const auto& review = step.run->review(); review.keeps(id.step_id))
    env.set("TUTTI_KEPT_CALLS", "*");
  else if (!review.kept_steps.empty())
    env.set("TUTTI_KEPT_CALLS", fmt::format("{}", fmt::join(review.kept_steps, ",")));
  // Its calls may need its permits, which only the end of its process returns.
  if (step.state.permits == permit_state::none)
    env.set("TUTTI_DRIVER_MAY_PARK", "1");
}

/// Parameters with a meaning of their own, which are not handed on to the process.
constexpr std::array<std::string_view, 7> own_names{"command",      "script",      "interpreter",
                                                    "env",          "working_dir", "node_labels",
                                                    "job_memory_mb"};

bool is_own(std::string_view name) {
  return std::find(own_names.begin(), own_names.end(), name) != own_names.end();
}

bool is_env_name(std::string_view name) {
  if (name.empty() || (name[0] >= '0' && name[0] <= '9'))
    return false;
  return std::all_of(name.begin(), name.end(), [](char c) {
    return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  });
}

/// Linux takes no longer argument or variable, and not much more of them together.
constexpr std::size_t argument_max_bytes = 131'071;
constexpr std::size_t arguments_max_bytes = std::size_t{1} << 20U;
/// A range that is estimated at more is surely no variable, and is written out when its job begins.
constexpr std::size_t short_range_max_bytes = argument_max_bytes * 3 / 2;
/// A job must fit into a frame between nodes.
constexpr std::size_t job_files_max_bytes = std::size_t{32} << 20U;

/// At most; the longest number of a range is at one of its ends.
std::size_t written_size(const model::int_seq& range) {
  const auto width = std::max(std::to_string(range[0]).size(),
                              std::to_string(range[range.size() - 1]).size());
  return std::min<std::size_t>(range.size(), job_files_max_bytes) * (width + 1);
}

error job_too_large(const std::string& what, std::size_t size, std::size_t most) {
  return {ec::too_large, "The process cannot be started: " + std::to_string(size) + " bytes in "
                           + what + ", at most " + std::to_string(most) + " are allowed"};
}

status check_job_size(const launch_job& job) {
  auto arguments = job.working_dir.size();
  for (const auto& one : job.argv) {
    if (one.size() > argument_max_bytes)
      return job_too_large("an argument of its command", one.size(), argument_max_bytes);
    arguments += one.size();
  }
  for (const auto& [name, value] : job.env) {
    const auto size = name.size() + 1 + value.size();
    if (size > argument_max_bytes)
      return job_too_large("its variable " + name, size, argument_max_bytes);
    arguments += size;
  }
  if (arguments > arguments_max_bytes)
    return job_too_large("its command and environment", arguments, arguments_max_bytes);
  auto files = job.script.size() + job.params_json.size();
  for (const auto& [name, range] : job.long_ranges)
    files += written_size(range);
  if (files > job_files_max_bytes)
    return job_too_large("its script and its params as JSON", files, job_files_max_bytes);
  return unit{};
}

const model::value* result_of(const model::param_map& params, std::string_view name) {
  auto* p = params.find(name);
  return p && p->evaluated_result ? &*p->evaluated_result : nullptr;
}

struct builder {
  const step_memory& mem;
  launch_job job;
  boost::json::object all;
  environment_budget budget{};
  std::vector<std::string> too_long{};
  bool is_command_string = false;
  visible_params visible{mem};

  error bad(const std::string& what) const {
    // The settings may be incomplete because their template is missing.
    const auto& name = mem.definition().sub_type;
    return {ec::bad_request, "step " + to_string(mem.id) + ": " + what
                               + (name ? "; check the job template [" + *name + "]" : "")};
  }

  status text(std::string_view name, std::string& out) {
    auto* v = mem.params ? result_of(*mem.params, name) : nullptr;
    if (!v)
      return unit{};
    auto* s = v->as<std::string>();
    if (!s)
      return bad("parameter " + std::string{name} + " must be a string, found "
                 + std::string{params::type_name(*v)});
    out = *s;
    return unit{};
  }

  status command() {
    auto* v = mem.params ? result_of(*mem.params, "command") : nullptr;
    if (!v)
      return unit{};
    is_command_string = v->as<std::string>() != nullptr;
    if (auto* list = v->as<std::vector<std::string>>())
      job.argv = *list;
    else if (auto* line = v->as<std::string>())
      job.argv = {"/bin/sh", "-c", *line};
    else
      return bad("parameter command must be a string or a list of strings, found "
                 + std::string{params::type_name(*v)});
    return unit{};
  }

  status environment() {
    auto* v = mem.params ? result_of(*mem.params, "env") : nullptr;
    if (!v)
      return unit{};
    if (const auto* mixed = v->as<model::value_map>()) {
      for (const auto& [name, value] : *mixed)
        job.env.set(name, params::to_text(value));
      return unit{};
    }
    auto* map = v->as<model::string_map>();
    if (!map)
      return bad("parameter env must be a map of strings, found "
                 + std::string{params::type_name(*v)});
    for (auto& [name, value] : *map)
      job.env.set(name, value);
    return unit{};
  }

  /// The container has these variables too, but there they would not override params.
  void pod_environment() {
    for (const auto& [name, value] : pod_variables(mem))
      job.env.set(name, value);
  }

  status notebook(const std::string& papermill) {
    auto text = local_notebook_script(mem, papermill);
    if (!text)
      return text.error();
    job.script = std::move(*text);
    job.params_json = notebook_params(mem);
    job.long_ranges = {};
    return unit{};
  }

  status program() {
    for (auto ok : {command(), text("script", job.script), text("interpreter", job.interpreter)})
      if (!ok)
        return ok;
    if (job.argv.empty() == job.script.empty())
      return bad("set either command or script");
    job.params_json = model::to_text(boost::json::value(std::move(all)));
    return unit{};
  }

  /// Runs the command that the descriptor of the type makes of the step's settings.
  status translate(const model::step_types::descriptor& type) {
    static const model::param_map none;
    const auto& own = mem.params ? *mem.params : none;
    const auto settings = model::step_types::resolve_settings(type, own);
    if (!settings)
      return bad(settings.error().message);
    auto command = type.make_command({.definition = mem.definition(),
                                      .settings = *settings,
                                      .step_params = own,
                                      .workflow_params = mem.run->params(),
                                      .workflow_id = mem.id.workflow_id,
                                      .instance_id = mem.id.instance_id,
                                      .run_id = mem.id.run_id,
                                      .attempt = mem.state.attempt});
    if (!command)
      return bad(command.error().message);
    job.argv = std::move(command->argv);
    for (const auto& [name, value] : command->env)
      job.env.set(name, value);
    if (command->python)
      if (auto ok = python(std::move(*command->python), command->env); !ok)
        return ok;
    job.graceful_stop_ms = type.graceful_stop_ms;
    all[type.map] = model::to_json(model::value{*settings});
    job.params_json = model::to_text(boost::json::value(std::move(all)));
    return unit{};
  }

  status python(model::python_launch launch, const model::string_map& type_variables) {
    launch.scope = mem.run->loop ? defining_workflow(mem.run->loop->spec) : mem.id.workflow_id;
    const auto* env = mem.params ? result_of(*mem.params, "env") : nullptr;
    const auto* mixed = env ? env->as<model::value_map>() : nullptr;
    const auto* strings = env ? env->as<model::string_map>() : nullptr;
    for (const auto& variable : job.env)
      if (const auto& name = variable.first; !type_variables.contains(name)
                                             && !(mixed && mixed->contains(name))
                                             && !(strings && strings->contains(name)))
        launch.job_variables.push_back(name);
    // A definition has these params only if it refers to them. A param of the same name stays.
    all.emplace("workflow_id", launch.scope);
    all.emplace("step_id", mem.id.step_id);
    all.emplace("step_attempt_id", mem.state.attempt);
    all.emplace("step_instance_uuid", mem.state.step_uuid);
    if (launch.entry.starts_with(model::step_types::data_host_package))
      data_host_params();
    describe_python_run(mem, launch);
    for (const auto* name :
         {"RUN_TS", "TARGET_RUN_DATE", "DATA_INTERVAL_START", "DATA_INTERVAL_END"})
      add_built_in(name);
    add_built_in(params::previous_business_day_name);
    job.python = std::move(launch);
    return text("interpreter", job.interpreter);
  }

  void data_host_params() {
    // A query can bind every built-in param.
    if (visible.contains("workflow_instance_id"))
      all.emplace("workflow_instance_id", mem.id.instance_id);
    for (const auto& built_in : params::system_defaults())
      add_built_in(built_in.name);
    for (const auto name : params::interval_date_names())
      add_built_in(name);
    // An output must have the type of the step's param of that name, which the host checks before
    // it commits.
    auto& names = all["tutti_step_params"].emplace_array();
    if (mem.params)
      for (const auto& own : *mem.params)
        names.emplace_back(own.first);
    // What a step has finished in the run before is still valid unless upstream steps ran again.
    const auto* restarted = restarted_step(mem.run->spec);
    const auto is_retried = (mem.run->policy() == model::run_policy::restart_from_incomplete
                             && repeated_steps(mem.run->spec).empty())
                            || (restarted != nullptr && *restarted == mem.id.step_id);
    const auto continues
      = is_retried && !repeated_upstream_step(*mem.run, mem.position(), mem.id.run_id - 1);
    all["tutti_restart"] = boost::json::object{{"run_id", mem.id.run_id}, {"continues", continues}};
  }

  void add_built_in(std::string_view name) {
    if (all.contains(name) || !visible.contains(name))
      return;
    if (const auto value = run_default(name); value != model::value{})
      all.emplace(name, model::to_json(value));
  }

  /// The value of a built-in param of the run. Null if only its expression can compute it.
  model::value run_default(std::string_view name) const {
    if (const auto* declared = result_of(mem.run->params(), name))
      return *declared;
    const params::default_lookup others = [this](std::string_view other) -> result<model::value> {
      return run_default(other);
    };
    if (params::is_interval_date(name)) {
      const auto date = params::interval_date(name, facts_of(*mem.run), others);
      return date ? *date : model::value{};
    }
    const auto* built_in = params::find_default(params::system_defaults(), name);
    if (built_in == nullptr)
      return {};
    return built_in->compute(*built_in, facts_of(*mem.run), nullptr, others)
      .value_or(model::value{});
  }

  void hand_on_params() {
    hand_on(mem.run->params(), mem.params.get());
    if (mem.params)
      hand_on(*mem.params);
    if (const auto* type = model::step_types::find(mem.definition().type);
        type && (type->make_command || (mem.state.executor_pod && type->map.empty())))
      for (const auto name : {type->map, std::string_view{"kubernetes"}}) {
        job.env.erase(name);
        std::erase(too_long, name);
      }
    if (model::step_types::find_strict_code(mem.definition()) != nullptr)
      hand_on_hidden_params();
  }

  /// Settings are stored among the params of a step, where they would hide those of the workflow.
  void hand_on_hidden_params() {
    namespace types = model::step_types;
    if (!mem.params)
      return;
    for (const auto& [name, own] : *mem.params) {
      if (!types::is_hiding_setting(mem.definition().type, name))
        continue;
      const auto* shared = visible.contains(name) ? result_of(mem.run->params(), name) : nullptr;
      const auto is_code = name == "script" || name == "command" || name == "env";
      if (shared != nullptr)
        set_variable(name, *shared);
      else if (is_own(name) && !is_code && own.evaluated_result)
        set_variable(name, *own.evaluated_result);
    }
  }

  void set_variable(const std::string& name, const model::value& x) {
    job.env.erase(name);
    std::erase(too_long, name);
    const auto* range = x.as<model::int_seq>();
    const auto is_long = range && range->size() > argument_max_bytes;
    if (auto text = is_long ? std::string{} : params::to_text(x);
        !is_long && budget.take(name, text))
      job.env.set(name, std::move(text));
    else
      too_long.push_back(name);
  }

  void use_default_shell() {
    use_strict_shell(job, is_command_string);
    const auto& declared = mem.run->workflow->workflow.params;
    if (!mem.definition().runs_on || !declared)
      return;
    // A hook must be able to report a run that has failed before its params had values.
    for (const auto& param : *declared)
      if (const auto& name = param.first;
          is_env_name(name) && !job.env.contains(name) && !result_of(mem.run->params(), name))
        job.env.set(name, "");
  }

  /// No param or `env` can set these variables: a job would attach to, or cancel, other work.
  void external_id() {
    job.env.erase("TUTTI_CANCEL");
    job.env.erase("TUTTI_EXTERNAL_ID");
    if (const auto& work = mem.state.external_id; work && !work->id.empty())
      job.env.set("TUTTI_EXTERNAL_ID", work->id);
  }

  /// True if the value is a long range. Either way it takes the place of an earlier one.
  bool defer(const std::string& name, const model::value& x) {
    job.long_ranges.erase(name);
    const auto* range = x.as<model::int_seq>();
    if (!range || !range->compact() || range->size() < 2
        || written_size(*range) <= short_range_max_bytes)
      return false;
    job.long_ranges.set(name, *range);
    all.erase(name);
    return true;
  }

  void hand_on(const model::param_map& from, const model::param_map* hidden_by = nullptr) {
    for (auto& [name, p] : from) {
      if (!p.evaluated_result || (is_own(name) && mem.params && mem.params->contains(name)))
        continue;
      if (&from != mem.params.get() && !visible.contains(name))
        continue;
      const auto deferred = defer(name, *p.evaluated_result);
      if (!deferred)
        all[name] = model::to_json(*p.evaluated_result);
      if (!is_env_name(name) || (hidden_by && result_of(*hidden_by, name)))
        continue;
      auto text = deferred ? std::string{} : params::spelled_text(p);
      if (!deferred && budget.take(name, text))
        job.env.set(name, std::move(text));
      else
        too_long.push_back(name);
    }
  }
};

} // namespace

result<launch_job> make_job(const step_memory& mem, const engine_options& options,
                            std::vector<std::string>* unset) {
  builder b{mem, {}, {}};
  b.job.step_uuid = mem.state.step_uuid;
  b.job.attempt = mem.state.attempt;
  b.job.needs.is_hook = mem.definition().runs_on.has_value();
  b.hand_on_params();
  if (mem.state.cache)
    b.job.env.set("TUTTI_CACHE_KEY", mem.state.cache->key.digest);
  if (const auto& cache = mem.definition().cache; cache && cache->version)
    b.all["tutti_cache_version"] = boost::json::string_view{*cache->version};
  const auto* type = model::step_types::find(mem.definition().type);
  const auto is_translated = type && type->make_command;
  if (mem.params)
    b.job.files = job_files_of(mem.run->workflow->workflow.steps, mem.definition(), *mem.params);
  if (!b.job.files.bundle.empty())
    b.job.files.bundle_workflow_id = mem.run->properties().bundle_workflow_id;
  auto is_notebook = mem.definition().type == model::step_type::notebook;
  for (auto ok :
       {is_translated ? status{unit{}}
        : is_notebook ? b.notebook(mem.state.executor_pod ? "papermill" : options.papermill)
                      : b.program(),
        b.text("working_dir", b.job.working_dir), b.environment()})
    if (!ok)
      return ok.error();
  if (mem.state.executor_pod)
    b.pod_environment();
  if (auto ok = is_translated ? b.translate(*type) : unit{}; !ok)
    return ok.error();
  // After `translate`, so that a warm parent gets the sizes of the thread pools before its imports.
  if (mem.params)
    if (auto ok = apply_resource_request(mem.definition(), *mem.params,
                                         mem.state.executor_pod.has_value(), b.job);
        !ok)
      return b.bad(ok.error().message);
  if (mem.definition().type == model::step_type::shell && has_fail_fast_code(mem))
    b.use_default_shell();
  b.external_id();
  set_call_variables(b.job.env, mem.state.call);
  set_driver_variables(b.job.env, mem);
  if (model::is_mail_hook(mem.definition()))
    if (auto ok = use_sendmail(b.job, mem, options); !ok)
      return ok.error();
  if (auto fits = check_job_size(b.job); !fits)
    return fits.error();
  if (unset && !is_notebook) {
    std::erase_if(b.too_long, [&](const auto& name) { return b.job.env.contains(name); });
    *unset = std::move(b.too_long);
  }
  return std::move(b.job);
}

result<launch_job> make_pod_job(const step_memory& mem, const model::step_types::descriptor& type) {
  builder b{mem, {}, {}};
  for (const auto& spec : model::step_types::process_params())
    if (spec.name != "env" && spec.name != "working_dir" && spec.name != "run_as"
        && spec.name != "job_resources" && mem.params && mem.params->contains(spec.name))
      return b.bad(std::string{spec.name}
                   + " does not apply to a pod; remove it, or remove kubernetes");
  b.hand_on_params();
  for (const auto& ok :
       {b.text("working_dir", b.job.working_dir), b.environment(), b.translate(type)})
    if (!ok)
      return ok.error();
  if (auto fits = check_job_size(b.job); !fits)
    return fits.error();
  return std::move(b.job);
}

model::string_map param_variables(const step_memory& mem, std::vector<std::string>& unset) {
  builder b{mem, {}, {}};
  b.hand_on_params();
  unset = std::move(b.too_long);
  return std::move(b.job.env);
}

std::string all_params_json(const launch_job& job) {
  auto out = job.params_json;
  for (const auto& [name, range] : job.long_ranges) {
    // The closing brace goes; more than the opening one is a member.
    out.pop_back();
    if (out.size() > 1)
      out += ',';
    out += model::to_text(boost::json::value(name));
    out += ':';
    for (std::uint64_t i = 0; i < range.size(); ++i) {
      out += i == 0 ? '[' : ',';
      out += std::to_string(range[i]);
    }
    out += "]}";
  }
  return out;
}

} // namespace tutti::engine
