#include "runtime/engine/rules/job/resource_request.hpp"

#include "runtime/engine/messages/outcome.hpp"
#include "runtime/engine/rules/job/setting_entries.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/strict_code.hpp"
#include "runtime/params/coerce.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <cmath>

// Applies `job_resources`, the CPUs, memory and GPUs that a step reserves. On a node they become
// the needs by which the job is placed, and in a plain pod the limits of its container. The
// reserved CPUs also set the thread counts of common libraries, which would otherwise start a
// thread for each core of the machine.
//
// Older definitions may use the name for an ordinary param. It is a request only in the strict
// format or with its mark, and with only known keys; otherwise the step gets a warning.
namespace tutti::engine {

namespace {

constexpr std::string_view resources_param = "job_resources";

struct resource_entry {
  std::string_view name;
  std::int64_t model::resources::*kind;
  std::int64_t scale; ///< counted units in one written unit
  std::int64_t max;
};

constexpr std::array<resource_entry, 3> resource_entries{
  {{"cpus", &model::resources::cpu_millis, model::millis_per_cpu, node_cpus_max},
   {"memory_mb", &model::resources::memory_mb, 1, 64'000'000},
   {"gpus", &model::resources::gpus, 1, node_gpus_max}}};

/// OpenBLAS, MKL, PyTorch and Arrow follow the first one, so that a step can override it for all.
constexpr std::array thread_count_variables{"OMP_NUM_THREADS",     "POLARS_MAX_THREADS",
                                            "RAYON_NUM_THREADS",   "NUMBA_NUM_THREADS",
                                            "NUMEXPR_MAX_THREADS", "TF_NUM_INTRAOP_THREADS",
                                            "LOKY_MAX_CPU_COUNT",  "PYTHON_CPU_COUNT",
                                            "GOMAXPROCS",          "TUTTI_CPUS"};

/// Whether `job_resources` is Tutti's setting, which the strict format marks. Older definitions may
/// use the name for the resources of a job in another system.
bool is_resource_setting(const model::step& step) {
  const auto* param = step.params ? step.params->find(resources_param) : nullptr;
  const auto* mark = param ? param->meta.find(model::step_types::strict_code_field) : nullptr;
  return (mark != nullptr && *mark == "true")
         || model::step_types::find_strict_code(step) != nullptr;
}

/// Empty unless the param is a setting, and has the shape of a request.
setting_entries request_entries(const model::step& step, const model::param_map& params) {
  if (!params.contains(resources_param) || !is_resource_setting(step))
    return {};
  auto entries = entries_of_setting(params.find(resources_param));
  const auto is_known = [](const auto& entry) {
    return std::ranges::count(resource_entries, std::string_view{entry.first},
                              &resource_entry::name)
           > 0;
  };
  return std::ranges::all_of(entries, is_known) ? entries : setting_entries{};
}

result<std::int64_t> read_resource_amount(const resource_entry& entry, const std::string& text) {
  double number = -1;
  const auto* end = text.data() + text.size();
  const auto is_number = std::from_chars(text.data(), end, number).ptr == end;
  const auto is_integer = entry.scale == 1;
  if (!is_number || std::isnan(number) || number < 0 || number > static_cast<double>(entry.max)
      || (is_integer && number != std::floor(number)))
    return bad_request(fmt::format("{}.{} is [{:.100}]; expected {} from 0 to {}", resources_param,
                                   entry.name, text, is_integer ? "an integer" : "a number",
                                   entry.max));
  // A tiny positive amount must not round to 0, which would mean no reservation.
  return std::max<std::int64_t>(number > 0 ? 1 : 0,
                                std::llround(number * static_cast<double>(entry.scale)));
}

const model::value* evaluated_need(const model::param_map& params, std::string_view name) {
  const auto* param = params.find(name);
  return param != nullptr && param->evaluated_result ? &*param->evaluated_result : nullptr;
}

status read_node_labels(const model::value& value, std::vector<std::string>& labels) {
  if (const auto* map = value.as<model::string_map>())
    for (const auto& [name, text] : *map)
      labels.emplace_back(name).append("=").append(text);
  else if (const auto* list = value.as<std::vector<std::string>>())
    labels = *list;
  else
    return bad_request("parameter node_labels must be a map or a list of strings, found "
                       + std::string{params::type_name(value)});
  std::ranges::sort(labels);
  return unit{};
}

void size_thread_pools(std::int64_t cpu_millis, model::string_map& variables) {
  if (cpu_millis == 0)
    return;
  const auto threads
    = std::to_string(std::max<std::int64_t>(1, cpu_millis / model::millis_per_cpu));
  for (const auto* name : thread_count_variables)
    if (!variables.contains(name))
      variables.set(name, threads);
}

status prepare_for_gpus(launch_job& job) {
  for (const std::string name : {"CUDA_VISIBLE_DEVICES", "CUDA_DEVICE_ORDER"})
    if (const auto* value = job.env.find(name); value != nullptr && *value != "PCI_BUS_ID")
      return bad_request("the step sets " + name
                         + ", but the node chooses the GPUs of job_resources.gpus; remove one");
  // CUDA does not survive a fork, and an idle interpreter would keep the memory of the GPU.
  if (job.python)
    job.python->warm = job.python->reuse = false;
  return unit{};
}

} // namespace

bool may_request_resources(const model::step& step) {
  const auto* param = step.params ? step.params->find(resources_param) : nullptr;
  if (param == nullptr || !model::step_types::runs_process(step.type) || !is_resource_setting(step))
    return false;
  const auto is_map = param->type == model::param_type::map
                      || param->type == model::param_type::string_map;
  return (is_map && param->expression) || !request_entries(step, *step.params).empty();
}

result<model::resources> resource_request_of(const model::step& step,
                                             const model::param_map& params) {
  model::resources request;
  for (const auto& [name, text] : request_entries(step, params)) {
    const auto& entry = *std::ranges::find(resource_entries, std::string_view{name},
                                           &resource_entry::name);
    const auto amount = TUTTI_TRY(read_resource_amount(entry, text.value_or("0")));
    request.*entry.kind = amount;
  }
  return request;
}

result<model::job_needs> job_needs_of(const model::step& step, const model::param_map& params) {
  const auto request = TUTTI_TRY(resource_request_of(step, params));
  model::job_needs needs{.labels = {},
                         .memory_mb = request.memory_mb,
                         .cpu_millis = request.cpu_millis,
                         .gpus = request.gpus};
  if (const auto* labels = evaluated_need(params, "node_labels"))
    TUTTI_TRY(read_node_labels(*labels, needs.labels));
  if (const auto* memory = evaluated_need(params, "job_memory_mb")) {
    const auto* megabytes = memory->as<std::int64_t>();
    if (megabytes == nullptr || *megabytes < 0)
      return bad_request("parameter job_memory_mb must be a LONG of 0 or more, found "
                         + params::to_text(*memory));
    needs.memory_mb = std::max(needs.memory_mb, *megabytes);
  }
  return needs;
}

status apply_resource_request(const model::step& step, const model::param_map& params,
                              bool is_in_pod, launch_job& job) {
  auto needs = TUTTI_TRY(job_needs_of(step, params));
  size_thread_pools(needs.cpu_millis, job.env);
  // Kubernetes has reserved the resources of a pod.
  if (is_in_pod)
    return unit{};
  needs.is_hook = job.needs.is_hook;
  job.needs = std::move(needs);
  if (job.python && !job.python->packages.empty()) {
    job.needs.labels.emplace_back(model::node_feature::packages);
    std::ranges::sort(job.needs.labels);
  }
  return job.needs.gpus > 0 ? prepare_for_gpus(job) : unit{};
}

status apply_resource_request(const model::step& step, const model::param_map& params,
                              model::kubernetes_command& pod) {
  const auto request = TUTTI_TRY(resource_request_of(step, params));
  const auto set_limit = [](auto& limit, const char* name, std::int64_t amount,
                            const char* suffix) -> status {
    if (amount == 0)
      return unit{};
    if (limit && !limit->empty())
      return bad_request(
        fmt::format("job_resources and kubernetes.{} set the same limit; remove one", name));
    limit = std::to_string(amount) + suffix;
    return unit{};
  };
  for (const auto& done : {set_limit(pod.cpu, "cpu", request.cpu_millis, "m"),
                           set_limit(pod.memory, "memory", request.memory_mb, "Mi"),
                           set_limit(pod.gpu, "gpu", request.gpus, "")})
    TUTTI_TRY(done);
  size_thread_pools(request.cpu_millis, *pod.env);
  return unit{};
}

std::string resource_warning(const model::step& step, const model::param_map& params) {
  if (!params.contains(resources_param))
    return {};
  if (request_entries(step, params).empty())
    return "job_resources is an ordinary param here and reserves nothing; to reserve resources, "
           "use the strict format (tutti: 2) and a map with only cpus, memory_mb and gpus";
  if (const auto request = resource_request_of(step, params);
      request && request->gpus > 0 && entries_of_setting(params.find("python"))["reuse"] == "true")
    return "python.reuse has no effect: a step with GPUs starts a new interpreter";
  return {};
}

} // namespace tutti::engine
