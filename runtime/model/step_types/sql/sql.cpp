#include "runtime/model/step_types/data_host.hpp"
#include "runtime/model/step_types/descriptor.hpp"

namespace tutti::model::step_types::sql {

namespace {

constexpr std::int64_t default_max_rows = 10'000;

status validate(const step& definition) {
  const auto checked = check_data_step(definition);
  return checked ? check_query("sql", definition) : checked;
}

result<process_command> make_command(const command_inputs& inputs) {
  return data_host_command(inputs, "tutti._data.sql:main", {drivers_of_connections});
}

std::vector<param_spec> entries() {
  return {{.name = "connection",
           .help = "The [connection](../guide/connections.md) to the database",
           .required = true,
           .is_connection = true},
          query_setting(true),
          bind_params_setting(),
          {.name = "result",
           .help
           = "The outputs: an array for each column, the values of the only row, or no columns",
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
          references_setting()};
}

} // namespace

descriptor describe() {
  return {.id = step_type{15},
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
          = "sql: {connection: dwh, query: 'select id from orders where day = :RUN_DATE_ISO'}",
          .validate = validate,
          .make_command = make_command,
          .graceful_stop_ms = 30'000};
}

} // namespace tutti::model::step_types::sql
