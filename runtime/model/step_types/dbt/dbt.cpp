#include "runtime/model/step_types/data_host.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/literal_settings.hpp"

#include <algorithm>
#include <iterator>

// The descriptor of the Dbt step: its settings, and the combinations of them that are valid. Those
// are checked at the push as far as the values are known, and again before each attempt. The work
// is done in Python, by `tutti._data.dbt`.
namespace tutti::model::step_types::dbt {

namespace {

/// With `partial`, a job template may supply the repository.
status check_combination(const value_map& settings, bool partial) {
  if (settings.contains("connection") && settings.contains("profiles_dir"))
    return bad_request("set either dbt.connection or dbt.profiles_dir");
  for (const auto& [name, needed] :
       {std::pair{"git_branch", "git_repo"}, std::pair{"git_commit", "git_repo"},
        std::pair{"schema", "connection"}, std::pair{"args", "macro"},
        std::pair{"partitions", "connection"}, std::pair{"partitions_query", "connection"}})
    if (!partial && settings.contains(name) && !settings.contains(needed))
      return bad_request(std::string{"dbt."} + name + " requires dbt." + needed);
  const auto* command = settings.find("command");
  const auto is_operation = command != nullptr && *command == value{std::string{"run-operation"}};
  // At the push, a setting whose value is not known yet is a null value.
  const auto is_known = command == nullptr || *command != value{};
  if (!partial && is_known && is_operation != settings.contains("macro"))
    return bad_request(is_operation ? "the command run-operation requires dbt.macro"
                                    : "dbt.macro requires the command run-operation");
  return unit{};
}

status validate(const step& definition) {
  const auto settings = literal_settings(definition, "dbt");
  return settings ? check_combination(*settings, definition.sub_type.has_value()) : status{unit{}};
}

result<process_command> make_command(const command_inputs& inputs) {
  TUTTI_TRY(check_combination(inputs.settings, false));
  return data_host_command("tutti._data.dbt.step:main", {});
}

std::vector<param_spec> partition_entries() {
  return {{.name = "partitions",
           .type = param_type::map,
           .help = "By model or directory, the "
                   "[partitions](partitions.md#the-partitions-of-a-write) that it changes, "
                   "such as `{orders: {day: $day}}`",
           .is_data = true,
           .in_form = false},
          {.name = "partitions_query",
           .type = param_type::string_map,
           .help
           = "By model, a query that runs after the command, and returns a row for each changed "
             "partition",
           .in_form = false}};
}

std::vector<param_spec> entries() {
  std::vector<param_spec> all{
    {.name = "project",
     .help = "The directory with `dbt_project.yml`: on the node, in the bundle, or in `git_repo`",
     .required = true},
    {.name = "command",
     .help = "The dbt command",
     .default_value = value{std::string{"build"}},
     .choices = {"build", "run", "test", "seed", "snapshot", "source freshness", "run-operation"}},
    {.name = "select", .help = "The nodes to run, in dbt's selection syntax"},
    {.name = "exclude", .help = "The nodes to leave out"},
    {.name = "allow_empty",
     .type = param_type::boolean,
     .help = "Whether a selector may match nothing",
     .in_form = false},
    {.name = "macro", .help = "The macro that `run-operation` calls", .in_form = false},
    {.name = "args",
     .type = param_type::map,
     .help = "The arguments of the macro",
     .in_form = false},
    {.name = "flags",
     .type = param_type::string_array,
     .help = "More command-line arguments, such as `[--selector, nightly]`",
     .in_form = false},
    {.name = "resume",
     .type = param_type::boolean,
     .help = "Whether a retry or restart continues with `dbt retry`. Default: true",
     .in_form = false},
    {.name = "vars", .type = param_type::map, .help = "Project variables", .takes_dates = true},
    {.name = "full_refresh",
     .type = param_type::boolean,
     .help = "Whether to rebuild incremental models"},
    {.name = "threads", .type = param_type::integer, .help = "How many nodes run at once"},
    {.name = "connection",
     .help = "A [connection](../guide/connections.md), from which the step generates a profile",
     .is_connection = true},
    {.name = "schema",
     .help = "The target schema of the generated profile. Default: that of the connection"},
    {.name = "profiles_dir",
     .help = "In place of `connection`: the directory with `profiles.yml`, relative to the project",
     .in_form = false},
    {.name = "target",
     .help = "The target in `profiles.yml`. With `connection`, the name of the generated target, "
             "such as `prod`. Default: `default`"},
    {.name = "git_repo", .help = "A repository to clone first"},
    {.name = "git_branch", .help = "The branch to clone", .in_form = false},
    {.name = "git_commit", .help = "The commit to check out", .in_form = false},
    {.name = "program",
     .help = "The dbt program",
     .default_value = value{std::string{"dbt"}},
     .in_form = false}};
  std::ranges::move(partition_entries(), std::back_inserter(all));
  return all;
}

} // namespace

descriptor describe() {
  return {.id = step_type{17},
          .name = "Dbt",
          .summary = "Runs a dbt project",
          .map = "dbt",
          .params = {{.name = "dbt",
                      .type = param_type::map,
                      .help = "The dbt project and what to run in it",
                      .required = true,
                      .entries = entries()}},
          .example = R"(dbt: {project: /srv/shop, connection: dwh, select: "tag:daily"})",
          .validate = validate,
          .make_command = make_command,
          .graceful_stop_ms = 30'000,
          .pod = pod_support::executor};
}

} // namespace tutti::model::step_types::dbt
