#include "runtime/model/step_types/descriptor.hpp"

namespace tutti::model::step_types {

const std::vector<param_spec>& process_params() {
  static const std::vector<param_spec> specs{
    {.name = "env",
     .type = param_type::string_map,
     .help = "Additional environment variables: a map of strings, numbers and booleans"},
    {.name = "working_dir",
     .help = "An absolute path. Default: a new, empty directory, not the directory of the YAML "
             "file"},
    {.name = "bundle",
     .type = std::nullopt,
     .help = "A directory of code to ship with the step, such as `.` or `{dir: project}`"},
    {.name = "input_files",
     .type = std::nullopt,
     .help = "Files of upstream steps, by their local name: `{in.csv: extract/out.csv}`"},
    {.name = "output_files",
     .type = std::nullopt,
     .help = "Files, directories and patterns to store after the step has succeeded"},
    {.name = "node_labels",
     .type = std::nullopt,
     .help = "Runs the step only on nodes that have all these labels. A map (`{gpu: a100}`) or a "
             "list of strings (`[ssd, \"zone=a\"]`)"},
    {.name = "job_memory_mb",
     .type = param_type::integer,
     .help = "Memory to reserve for the step. The reservations on a node cannot exceed its "
             "`process-memory`. This is not a limit"},
    {.name = "job_resources",
     .type = param_type::map,
     .help = "[Resources](../guide/resources.md) to reserve for the step: a map of `cpus`, "
             "`memory_mb` and `gpus`",
     .entries = {{.name = "cpus", .type = param_type::decimal},
                 {.name = "memory_mb", .type = param_type::integer},
                 {.name = "gpus", .type = param_type::integer}}},
    {.name = "run_as", .help = "The account that the process runs as"},
    {.name = "sandbox",
     .type = param_type::map,
     .help = "Resource limits: a map of `memory_mb`, `cpu`, `pids` and `network`",
     .entries = {{.name = "network", .type = param_type::boolean},
                 {.name = "memory_mb", .type = param_type::integer},
                 {.name = "cpu", .type = param_type::decimal},
                 {.name = "pids", .type = param_type::integer}}},
    {.name = "container",
     .type = param_type::map,
     .help = "`{image: NAME}` runs the step in a container image with Podman",
     .entries = {{.name = "image"}}},
  };
  return specs;
}

} // namespace tutti::model::step_types
