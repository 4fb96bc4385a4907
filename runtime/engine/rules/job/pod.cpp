#include "runtime/engine/rules/job/pod.hpp"

#include "runtime/engine/rules/job/executor_pod.hpp"
#include "runtime/engine/rules/job/pod_choice.hpp"
#include "runtime/engine/rules/job/pod_patch.hpp"
#include "runtime/engine/rules/job/process_spec.hpp"
#include "runtime/engine/rules/job/resource_request.hpp"
#include "runtime/engine/rules/job/strict_shell.hpp"
#include "runtime/engine/rules/job/variables.hpp"
#include "runtime/model/ids.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/strict_code.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace tutti::engine {

namespace json = boost::json;

namespace {

/// Of a text that is the value of a label, too.
constexpr std::size_t name_chars_max = 63;
/// A pod that nobody ends any more runs for so long beyond the timeout of its step.
constexpr std::int64_t orphan_extra_s = 300;
constexpr std::int64_t default_timeout_s = policy::default_timeout_ms / 1000;

/// What the param says, with the defaults filled in.
result<model::kubernetes_command> command_of(const step_state& attempt,
                                             const model::param_map& params,
                                             json::value* patch = nullptr) {
  auto* given = params.find("kubernetes");
  if (!given || !given->evaluated_result)
    return error{ec::bad_request, "the param kubernetes is missing"};
  model::json_rules rules;
  rules.root = "kubernetes";
  json::value entries = model::to_json(*given->evaluated_result);
  if (auto* pod = entries.is_object() ? entries.get_object().if_contains("pod") : nullptr) {
    if (patch)
      *patch = std::move(*pod);
    entries.get_object().erase("pod");
  }
  if (entries.is_object())
    entries.get_object().erase("executor");
  auto out = model::from_json<model::kubernetes_command>(entries, rules);
  if (!out)
    return out;
  if (!out->app_name)
    out->app_name = "maestro";
  if (!out->env)
    out->env.emplace();
  // The pod of the call before may still exist under the name from the definition.
  if (!out->job_deduplication_key || out->job_deduplication_key->empty() || attempt.call)
    out->job_deduplication_key = attempt.step_uuid;
  if (attempt.pod && !attempt.pod->script.empty())
    out->entrypoint = attempt.pod->script;
  return out;
}

/// What Kubernetes takes as the name of a pod and as a label.
bool is_pod_name(std::string_view text) {
  auto is_inner = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.';
  };
  auto is_end = [&](char c) { return is_inner(c) && c != '-' && c != '.'; };
  return !text.empty() && text.size() <= name_chars_max && is_end(text.front())
         && is_end(text.back()) && std::all_of(text.begin(), text.end(), is_inner)
         && text.find("..") == std::string_view::npos && text.find(".-") == std::string_view::npos
         && text.find("-.") == std::string_view::npos;
}

status check(const model::kubernetes_command& x) {
  if (!x.image || x.image->empty())
    return error{ec::bad_request, "kubernetes.image is missing; set it to the container image"};
  if (!is_pod_name(*x.job_deduplication_key))
    return error{ec::bad_request,
                 "kubernetes.job_deduplication_key is [" + *x.job_deduplication_key
                   + "]; as the pod name, it must have 1 to " + std::to_string(name_chars_max)
                   + " lower case letters, digits, '-' and '.', with a letter or digit at both "
                     "ends"};
  return check_pod_memory(x.memory.value_or(""));
}

json::string text(std::string_view x) {
  return json::string(x.data(), x.size());
}

json::array texts(const std::vector<std::string>& all) {
  json::array out;
  for (auto& x : all)
    out.emplace_back(text(x));
  return out;
}

json::object variable(std::string_view name, std::string_view value) {
  return {{"name", text(name)}, {"value", text(value)}};
}

json::array environment(const model::kubernetes_command& x) {
  json::array out;
  for (auto& [name, value] : *x.env)
    out.emplace_back(variable(name, value));
  out.emplace_back(variable("MAESTRO_OUTPUT_START", "MAESTRO_OUTPUT_START_TOKEN"));
  out.emplace_back(variable("MAESTRO_OUTPUT_END", "MAESTRO_OUTPUT_END_TOKEN"));
  return out;
}

json::object limits(const model::kubernetes_command& x) {
  json::object out;
  auto add = [&](const char* name, const std::optional<std::string>& value) {
    if (value && !value->empty())
      out[name] = text(*value);
  };
  add("cpu", x.cpu);
  add("memory", x.memory);
  add("ephemeral-storage", x.disk);
  add("nvidia.com/gpu", x.gpu);
  return out;
}

json::object container(const model::kubernetes_command& x) {
  json::object out{{"name", pod_container}, {"image", text(*x.image)}};
  if (x.entrypoint && !x.entrypoint->empty())
    out["command"] = json::array{"/bin/sh", "-c", text(*x.entrypoint)};
  else {
    if (x.command)
      out["command"] = texts(*x.command);
    if (x.args)
      out["args"] = texts(*x.args);
  }
  out["env"] = environment(x);
  if (auto all = limits(x); !all.empty())
    out["resources"] = json::object{{"limits", std::move(all)}};
  if (x.pre_stop && x.pre_stop->exec && x.pre_stop->exec->command)
    out["lifecycle"] = json::object{
      {"preStop",
       json::object{{"exec", json::object{{"command", texts(*x.pre_stop->exec->command)}}}}}};
  return out;
}

json::object metadata(const step_memory& mem, const model::kubernetes_command& x,
                      const std::string& job_uuid) {
  auto& run = mem.id;
  auto& attempt = mem.state;
  json::object notes{
    {"orchestrator", "maestro"},
    {"workflow_identity", text(model::run_identity(run.workflow_id, run.instance_id, run.run_id))},
    {"step_identity", text(model::step_identity(run.step_id, attempt.attempt, attempt.step_uuid))},
    {pod_owner, text(job_uuid)},
    {"app_name", text(*x.app_name)}};
  if (x.owner_email)
    notes["owner_email"] = text(*x.owner_email);
  return {{"name", text(*x.job_deduplication_key)},
          {"labels",
           json::object{{"dedupKey", text(*x.job_deduplication_key)}, {pod_label, text(job_uuid)}}},
          {"annotations", std::move(notes)}};
}

void set_pod_user(json::object& spec, const account& user) {
  spec["securityContext"] = json::object{{"runAsUser", user.uid},
                                         {"runAsGroup", user.gid},
                                         {"fsGroup", user.gid},
                                         {"runAsNonRoot", user.uid != 0}};
  spec["containers"].as_array().front().as_object()["securityContext"]
    = json::object{{"allowPrivilegeEscalation", false}};
  // The default account of the namespace may be the one that makes pods.
  if (user.service_account.empty())
    spec["automountServiceAccountToken"] = false;
  else
    spec["serviceAccountName"] = text(user.service_account);
}

/// The kubelet replaces `$(NAME)` and `$$` in a command; of the result it makes `script` again.
std::string escape_for_kubelet(std::string_view script) {
  std::string out;
  for (const auto c : script)
    out.append(c == '$' ? 2 : 1, c);
  return out;
}

std::string joined_words(const std::vector<std::string>& words) {
  std::string out;
  for (auto& x : words)
    out += (out.empty() ? "" : " ") + x;
  return out;
}

/// Keeps each `$(NAME)`, with which an argument reads a variable.
std::string escape_argument(std::string_view argument) {
  std::string out;
  for (std::size_t at = 0; at < argument.size(); ++at)
    out.append(argument[at] == '$' && !argument.substr(at).starts_with("$(") ? 2 : 1, argument[at]);
  return out;
}

/// The kubelet must neither change strict code and its values, nor paste a value into shell code.
/// Returns the code as it was written.
std::vector<std::string> protect_strict_code(model::kubernetes_command& pod) {
  for (auto& variable : *pod.env)
    variable.second = escape_for_kubelet(variable.second);
  auto written = pod.command.value_or(std::vector<std::string>{});
  if (pod.args)
    written.insert(written.end(), pod.args->begin(), pod.args->end());
  const auto shells = model::step_types::shells_of_arguments(written);
  auto shell = shells.begin();
  for (auto* list : {&pod.command, &pod.args})
    if (*list)
      for (auto& argument : **list)
        argument = (shell++)->empty() ? escape_argument(argument) : escape_for_kubelet(argument);
  if (pod.entrypoint) {
    written.push_back(*pod.entrypoint);
    pod.entrypoint = escape_for_kubelet(*pod.entrypoint);
  }
  return written;
}

status prepare_strict_pod(const step_memory& mem, model::kubernetes_command& pod) {
  launch_job code;
  code.argv = protect_strict_code(pod);
  // Such a type passes its params itself.
  if (model::step_types::find(mem.definition().type)->make_command)
    return unit{};
  std::vector<std::string> unset;
  for (const auto& [name, value] : param_variables(mem, unset))
    if (!pod.env->contains(name))
      pod.env->set(name, escape_for_kubelet(value));
  for (const auto& name : unset)
    if (!pod.env->contains(name)
        && (has_fail_fast_code(mem) || reads_variable(code, name)
            || joined_words(code.argv).find("$(" + name + ")") != std::string::npos))
      return bad_request("step " + to_string(mem.id) + ": param [" + name
                         + "] is too long for an environment variable; if the pod does not read it, "
                           "set it to \"\" in kubernetes.env");
  return unit{};
}

/// Replaces the `entrypoint` with a command that runs it in the default shell.
void use_strict_pod_shell(model::kubernetes_command& pod) {
  pod.command.emplace();
  for (const auto& argument : strict_pod_shell())
    pod.command->push_back(escape_for_kubelet(argument));
  pod.command->push_back(*std::exchange(pod.entrypoint, std::nullopt));
  pod.args.reset();
  for (const auto& [name, value] : strict_shell_variables())
    pod.env->set(name, escape_for_kubelet(value));
}

/// Puts the command of a process type into the container. Returns its working directory.
result<std::string> use_type_command(const step_memory& mem, model::kubernetes_command& pod) {
  const auto* type = model::step_types::find(mem.definition().type);
  if (!type || !type->make_command)
    return std::string{};
  if (pod.command || pod.args || pod.entrypoint)
    return bad_request(
      "step " + to_string(mem.id) + ": a " + std::string{type->name}
      + " step sets the command of its pod; remove command, args and entrypoint from kubernetes");
  auto job = make_pod_job(mem, *type);
  if (!job)
    return job.error();
  pod.command.emplace();
  for (const auto& argument : job->argv)
    pod.command->push_back(escape_for_kubelet(argument));
  for (const auto& [name, value] : job->env)
    if (!pod.env->contains(name))
      pod.env->set(name, escape_for_kubelet(value));
  return std::move(job->working_dir);
}

status customize_pod(json::object& pod, json::value patch, const pod_rules* rules) {
  static const pod_rules no_rules;
  apply_pod_template(pod, rules ? *rules : no_rules);
  if (patch.is_null())
    return unit{};
  return apply_pod_patch(pod, std::move(patch), rules ? *rules : no_rules);
}

} // namespace

result<run_pod> make_pod(const step_memory& mem, const std::optional<account>& user,
                         const pod_rules* rules, const model::string_map& default_env) {
  static const model::param_map none;
  json::value patch;
  auto command = command_of(mem.state, mem.params ? *mem.params : none, &patch);
  auto ok = command ? check(*command) : status{command.error()};
  if (!ok)
    return error{ec::bad_request, "step " + to_string(mem.id) + ": " + ok.error().message};
  if (model::step_types::find_strict_code(mem.definition()) != nullptr)
    if (ok = prepare_strict_pod(mem, *command); !ok)
      return ok.error();
  if (const auto& script = mem.state.pod->script; !script.empty())
    command->entrypoint = escape_for_kubelet(script);
  if (command->entrypoint && !command->entrypoint->empty() && has_fail_fast_code(mem))
    use_strict_pod_shell(*command);
  const auto working_dir = use_type_command(mem, *command);
  if (!working_dir)
    return working_dir.error();
  if (model::step_types::runs_process(mem.definition().type))
    if (ok = apply_resource_request(mem.definition(), *mem.params, *command); !ok)
      return bad_request("step " + to_string(mem.id) + ": " + ok.error().message);
  if (const auto& work = mem.state.external_id; work && !work->id.empty())
    command->env->set("TUTTI_EXTERNAL_ID", escape_for_kubelet(work->id));
  for (const auto& [name, value] : default_env)
    if (!command->env->contains(name))
      command->env->set(name, escape_for_kubelet(value));
  auto timeout_s = mem.state.timeout_ms > 0 ? mem.state.timeout_ms / 1000 : default_timeout_s;
  json::object spec{{"restartPolicy", "Never"},
                    {"activeDeadlineSeconds", timeout_s + orphan_extra_s},
                    {"containers", json::array{container(*command)}}};
  if (!working_dir->empty())
    spec["containers"].as_array().front().as_object()["workingDir"] = text(*working_dir);
  if (user)
    set_pod_user(spec, *user);
  json::object all{{"apiVersion", "v1"},
                   {"kind", "Pod"},
                   {"metadata", metadata(mem, *command, mem.state.step_uuid)},
                   {"spec", std::move(spec)}};
  // A pod that exists is only looked up, even if the operator's rules have changed since.
  if (ok = customize_pod(all, std::move(patch), rules); !ok && !mem.state.pod->created)
    return error{ec::bad_request, "step " + to_string(mem.id) + ": " + ok.error().message};
  run_pod out;
  out.step_uuid = mem.state.step_uuid;
  out.name = *command->job_deduplication_key;
  out.manifest_json = model::to_text(json::value(std::move(all)));
  out.created = mem.state.pod->created;
  return out;
}

result<std::string> executor_pod_manifest(const step_memory& memory, const executor_pod_state& pod,
                                          const std::optional<account>& user,
                                          const pod_rules& rules) {
  json::value patch;
  auto settings = command_of(memory.state, *memory.params, &patch);
  if (!settings)
    return settings.error();
  settings->job_deduplication_key = pod.name;
  if (auto checked = check(*settings); !checked)
    return checked.error();
  if (auto applied = apply_resource_request(memory.definition(), *memory.params, *settings);
      !applied)
    return applied.error();
  settings->command = executor_pod_command(rules);
  for (auto& variable : *settings->env)
    variable.second = escape_for_kubelet(variable.second);
  // No deadline: the executor exits by itself when its attempt is over, or the members are gone.
  json::object spec{{"restartPolicy", "Never"}};
  spec["containers"].emplace_array().emplace_back(container(*settings));
  if (user)
    set_pod_user(spec, *user);
  json::object manifest{{"apiVersion", "v1"},
                        {"kind", "Pod"},
                        {"metadata", metadata(memory, *settings, pod.job_uuid)},
                        {"spec", std::move(spec)}};
  add_executor_to_pod(manifest, rules);
  if (auto customized = customize_pod(manifest, std::move(patch), &rules); !customized)
    return customized.error();
  complete_executor_pod(manifest);
  return model::to_text(json::value(std::move(manifest)));
}

model::string_map pod_variables(const step_memory& memory) {
  const auto settings = command_of(memory.state, *memory.params);
  return settings ? *settings->env : model::string_map{};
}

model::kubernetes_artifact pod_artifact(const step_state& attempt, const model::param_map& params) {
  model::kubernetes_artifact out;
  out.job_id = attempt.pod->name;
  if (attempt.pod->ended)
    out.execution_output = attempt.pod->last_lines;
  auto command = command_of(attempt, params);
  if (!command)
    return out;
  if (command->entrypoint)
    out.execution_script = command->entrypoint;
  else if (command->args || command->command)
    out.execution_script = joined_words(command->args ? *command->args : *command->command);
  out.command = std::move(*command);
  return out;
}

} // namespace tutti::engine
