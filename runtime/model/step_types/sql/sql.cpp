#include "runtime/model/step_types/data_host.hpp"
#include "runtime/model/step_types/descriptor.hpp"
#include "runtime/model/step_types/literal_settings.hpp"

// The descriptor of the Sql step, which runs statements through a connection, and can return their
// rows or check them with `expect`. This file only declares and validates the settings. The work is
// done in Python, by `tutti._data.sql`; data_host.cpp has the rules for queries.
namespace tutti::model::step_types::sql {

namespace {

constexpr std::int64_t default_max_rows = 10'000;

/// The host repeats this, since a job template or an expression may supply entries.
status check_expectation(const value_map& settings, bool partial) {
  const auto* expected = settings.find("expect");
  if (expected == nullptr)
    return settings.contains("severity") && !partial
             ? status{bad_request("sql.severity requires sql.expect")}
             : status{unit{}};
  const auto* bounds = expected->as<param_map>();
  const auto* text_bounds = expected->as<string_map>();
  if (*expected == value{} || *expected == value{true} || *expected == value{std::string{"true"}}
      || *expected == value{std::string{"no_rows"}} || (bounds != nullptr && !bounds->empty())
      || (text_bounds != nullptr && !text_bounds->empty()))
    return unit{};
  return bad_request("sql.expect must be no_rows, true, or bounds such as {min: 1, max: 100}");
}

status validate(const step& definition) {
  TUTTI_TRY(check_query("sql", definition));
  const auto settings = literal_settings(definition, "sql");
  if (settings && settings->contains("partitions") && settings->contains("partitions_query"))
    return bad_request("set either sql.partitions or sql.partitions_query");
  return settings ? check_expectation(*settings, definition.sub_type.has_value()) : status{unit{}};
}

param_spec expect_setting() {
  // Without a type, so that a large integer does not become a double.
  const auto bound = [](std::string_view name, std::string_view help) {
    return param_spec{.name = name, .type = std::nullopt, .help = help, .is_data = true};
  };
  return {.name = "expect",
          .type = std::nullopt,
          .help = "A [check](../guide/sql.md#check-data) of the last statement's rows: `no_rows`, "
                  "`true`, or a map of bounds",
          .in_form = false,
          .entries = {bound("min", "The smallest number that passes"),
                      bound("max", "The largest number that passes")}};
}

result<process_command> make_command(const command_inputs& /*inputs*/) {
  return data_host_command("tutti._data.sql:main", {drivers_of_connections});
}

std::vector<param_spec> entries() {
  return {
    {.name = "connection",
     .help = "The [connection](../guide/connections.md) to the database",
     .required = true,
     .is_connection = true},
    query_setting(true),
    bind_params_setting(),
    {.name = "result",
     .help = "The outputs: an array for each column, the values of the only row, or no columns",
     .default_value = value{std::string{"rows"}},
     .choices = {"rows", "row", "none"}},
    {.name = "max_rows",
     .type = param_type::integer,
     .help = "With `result: rows`, the step fails if the query returns more rows",
     .default_value = value{default_max_rows}},
    {.name = "transaction",
     .type = param_type::boolean,
     .help = "Whether all statements run in one transaction",
     .default_value = value{true}},
    expect_setting(),
    {.name = "severity",
     .help = "Whether a failed check fails the step (`error`, the default) or only warns",
     .choices = {"error", "warn"},
     .in_form = false},
    {.name = "partitions",
     .type = param_type::map,
     .help = "The [partitions](partitions.md#the-partitions-of-a-write) that the statements "
             "change: a value, a list or `{from, to}` for each parameter, as in `{day: $day}`",
     .is_data = true,
     .in_form = false},
    {.name = "partitions_query",
     .help = "In place of `partitions`: a query that runs after the statements, and returns "
             "a row for each changed partition",
     .verbatim = true,
     .in_form = false},
    references_setting()};
}

} // namespace

descriptor describe() {
  return {
    .id = step_type{15},
    .name = "Sql",
    .summary = "Runs SQL statements in a database",
    .map = "sql",
    .params = {{.name = "sql",
                .type = param_type::map,
                .help = "The connection and the query",
                .required = true,
                .entries = entries()},
               data_interpreter_param()},
    .example
    = "sql: {connection: dwh, query: 'select id from orders where day = :TARGET_RUN_DATE_ISO'}",
    .validate = validate,
    .make_command = make_command,
    .graceful_stop_ms = 30'000,
    .pod = pod_support::executor};
}

} // namespace tutti::model::step_types::sql
