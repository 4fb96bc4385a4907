#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/kubernetes/defaults.hpp"

// The descriptor of the Kubernetes step, which runs a container in a pod. Its map `kubernetes` is
// also how other step types ask to run in a pod, so it is declared once here.
// runtime/engine/rules/job/pod.hpp builds the manifest.
namespace tutti::model::step_types {

const param_spec& kubernetes_param() {
  static const param_spec spec{
    .name = "kubernetes",
    .type = param_type::map,
    .help = "The container of a pod",
    .entries = {
      {.name = "image", .help = "The container image", .required = true},
      {.name = "command", .type = param_type::string_array, .help = "As in a pod specification"},
      {.name = "args", .type = param_type::string_array, .help = "As in a pod specification"},
      {.name = "entrypoint",
       .help = "A string for a shell, instead of `command` and `args`",
       .in_form = false},
      {.name = "env",
       .type = param_type::string_map,
       .help = "Environment variables. Numbers and booleans become strings"},
      {.name = "cpu", .help = "The container's CPU limit, such as `\"0.5\"`"},
      {.name = "memory", .help = "The container's memory limit, such as `2Gi`"},
      {.name = "disk", .help = "The container's limit of ephemeral storage", .in_form = false},
      {.name = "gpu", .help = "The number of NVIDIA GPUs"},
      {.name = "job_deduplication_key",
       .help = "The name of the pod. Default: the UUID of the attempt. If a pod with this name is "
               "running, or has succeeded for another step or run, the attempt fails and is "
               "retried. A failed pod is replaced",
       .in_form = false},
      {.name = "app_name", .help = "Metadata added to the pod", .in_form = false},
      {.name = "owner_email", .help = "Metadata added to the pod", .in_form = false},
      {.name = "pre_stop",
       .type = param_type::map,
       .help = "`{exec: {command: [...]}}`, a command that runs before the container is stopped",
       .in_form = false},
      {.name = "executor",
       .type = param_type::boolean,
       .help = "For process steps: whether the pod runs an "
               "[executor](../integrations/kubernetes.md#settings)",
       .in_form = false},
      {.name = "pod", .type = param_type::map, .help = "Other pod fields", .in_form = false},
    }};
  return spec;
}

namespace kubernetes {

descriptor describe() {
  return {.id = step_type::kubernetes,
          .name = "Kubernetes",
          .summary = "Runs a container in a Kubernetes pod",
          .executor = executor_kind::pod,
          .map = "kubernetes",
          .params = {kubernetes_param()},
          .merged_defaults = kubernetes_defaults(),
          .secrets_path = {"kubernetes", "env"},
          .pod = pod_support::plain};
}

} // namespace kubernetes

} // namespace tutti::model::step_types
