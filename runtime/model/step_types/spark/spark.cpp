#include "runtime/base/text.hpp"
#include "runtime/model/step_types/data_host.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/literal_settings.hpp"
#include "runtime/model/step_types/settings.hpp"

// The descriptor of the Spark step, which runs either a SQL query or an application. Settings that
// belong to the other of the two are rejected instead of ignored, at the push and again before each
// attempt. The work is done in Python, by `tutti._data.spark`.
namespace tutti::model::step_types::spark {

namespace {

/// Spark reads some sizes without a unit as bytes, and others as MiB.
status check_sizes(const value_map& settings) {
  for (const std::string name : {"memory", "driver_memory"}) {
    const auto size = text_setting(settings, name);
    const auto digits = digits_at(size, 0);
    const auto suffix = lower(size.substr(digits));
    if (!size.empty() && (digits == 0 || (suffix != "m" && suffix != "g" && suffix != "t")))
      return bad_request(std::string{"spark."}.append(name).append(
        " must be a whole number with m, g or t, such as 4g"));
  }
  for (const std::string name : {"cores", "executors", "max_rows"}) {
    const auto* setting = settings.find(name);
    if (const auto* count = setting ? setting->as<std::int64_t>() : nullptr; count && *count < 1)
      return bad_request("spark." + name + " must be at least 1");
  }
  return unit{};
}

/// With `partial`, a job template may supply the query or the application.
status check_combination(const value_map& settings, bool partial) {
  const auto has_query = settings.contains("query");
  const auto has_app = settings.contains("app");
  if (has_query == has_app && (has_query || !partial))
    return bad_request("set either spark.query or spark.app");
  for (const std::string name : {"class", "args"})
    if (has_query && settings.contains(name))
      return bad_request("spark." + name + " applies only to spark.app");
  for (const std::string name : {"params", "result", "max_rows", "references"})
    if (has_app && settings.contains(name))
      return bad_request("spark." + name + " applies only to spark.query");
  if (has_query && text_setting(settings, "deploy_mode") == "cluster")
    return bad_request("spark.query cannot run in cluster mode; remove spark.deploy_mode");
  return check_sizes(settings);
}

status validate(const step& definition) {
  TUTTI_TRY(check_query("spark", definition));
  const auto settings = literal_settings(definition, "spark");
  return settings ? check_combination(*settings, definition.sub_type.has_value()) : status{unit{}};
}

result<process_command> make_command(const command_inputs& inputs) {
  TUTTI_TRY(check_combination(inputs.settings, false));
  return data_host_command("tutti._data.spark.step:main", {});
}

std::vector<param_spec> entries() {
  constexpr auto strings = param_type::string_array;
  return {
    {.name = "connection",
     .help
     = "A `spark://` or `sc://` [connection](../integrations/spark.md#connections). Without one, "
       "`spark-submit` uses its own default master",
     .is_connection = true},
    query_setting(false),
    bind_params_setting(),
    {.name = "app", .help = "The path or URL of a Python file or a JAR file"},
    {.name = "class", .help = "The main class of a JAR file. Required in cluster mode"},
    {.name = "args",
     .type = strings,
     .help = "The application's arguments. No shell interprets them",
     .is_data = true},
    {.name = "deploy_mode",
     .help = "Where the driver runs: `client` (in the step) or `cluster`. Default: that of the "
             "connection",
     .choices = {"client", "cluster"}},
    {.name = "memory", .help = "The memory of each executor, such as `4g`"},
    {.name = "driver_memory", .help = "The memory of the driver", .in_form = false},
    {.name = "cores", .type = param_type::integer, .help = "The cores of each executor"},
    {.name = "executors", .type = param_type::integer, .help = "The number of executors"},
    {.name = "conf",
     .type = param_type::string_map,
     .help = "Spark properties. They override those of the connection"},
    {.name = "jars", .type = strings, .help = "Additional JAR files", .in_form = false},
    {.name = "py_files", .type = strings, .help = "Additional Python files", .in_form = false},
    {.name = "result",
     .help = "The outputs of a query: `rows` (the default), `row` or `none`",
     .choices = {"rows", "row", "none"}},
    {.name = "max_rows",
     .type = param_type::integer,
     .help = "A query that returns more rows fails. Default: 10,000",
     .in_form = false},
    references_setting()};
}

} // namespace

descriptor describe() {
  return {
    .id = step_type{16},
    .name = "Spark",
    .summary = "Runs a Spark SQL query or a Spark application",
    .map = "spark",
    .params = {{.name = "spark",
                .type = param_type::map,
                .help = "The query or application to run",
                .required = true,
                .entries = entries()}},
    .example
    = R"(spark: {connection: cluster, app: /srv/score.py, args: ["${TARGET_RUN_DATE}"], memory: 4g})",
    .validate = validate,
    .make_command = make_command,
    .graceful_stop_ms = 30'000,
    .pod = pod_support::executor};
}

} // namespace tutti::model::step_types::spark
