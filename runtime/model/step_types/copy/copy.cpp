#include "runtime/model/step_types/copy/copy.hpp"

#include "runtime/base/relative_path.hpp"
#include "runtime/model/json.hpp"
#include "runtime/model/step_types/data_host.hpp"
#include "runtime/model/step_types/descriptor.hpp"

#include <boost/json/value.hpp>

#include <algorithm>
#include <iterator>

// The descriptor of the Copy step type, which copies rows between tables, files and spreadsheets.
// The copying is done by the Python data host (`tutti._data.copy`); this file only declares the
// settings and builds the command that starts the host.
//
// Most of it is the table of settings, from which validation and the schema follow.
// `validate` rejects wrong combinations at the push, such as a merge without a key, instead of when
// the step runs.
namespace tutti::model::step_types::copy {

namespace {

constexpr step_type copy_id{18};

/// The evaluated value of a param, or else its literal. Null for an unevaluated expression.
const value* known_value(const param* given) {
  if (given && given->evaluated_result)
    return &*given->evaluated_result;
  return given && given->literal ? &*given->literal : nullptr;
}

/// The entries of a map in any of its forms. An entry that is an expression has no literal.
param_map entries_of(const value* map) {
  param_map entries;
  if (!map)
    return entries;
  if (const auto* params = map->as<param_map>())
    return *params;
  if (const auto* strings = map->as<string_map>())
    for (const auto& [name, text] : *strings)
      entries.append(name, make_param(value{text}));
  if (const auto* values = map->as<value_map>())
    for (const auto& [name, entry] : *values) {
      param evaluated;
      evaluated.evaluated_result = entry;
      entries.append(name, std::move(evaluated));
    }
  return entries;
}

param_map map_entry(const param_map& entries, std::string_view name) {
  return entries_of(known_value(entries.find(name)));
}

std::string text_entry(const param_map& entries, std::string_view name) {
  const auto* entry = known_value(entries.find(name));
  const auto* text = entry ? entry->as<std::string>() : nullptr;
  return text ? *text : std::string{};
}

status check_location(const std::string& path, const param_map& location) {
  auto count = 0;
  for (const auto* name : {"table", "query", "path", "spreadsheet"})
    count += location.contains(name) ? 1 : 0;
  if (count != 1)
    return bad_request(path + " needs exactly one of table, "
                       + (path == "copy.from" ? "query, " : "") + "path and spreadsheet");
  if (!location.contains("path") && !location.contains("connection"))
    return bad_request(path + ".connection is required, except for a file on the node");
  return unit{};
}

bool is_delta_table(const param_map& location) {
  return text_entry(location, "format") == "delta";
}

bool uses_delta_table(const value_map& settings) {
  return is_delta_table(entries_of(settings.find("from")))
         || is_delta_table(entries_of(settings.find("to")));
}

status check_expect_settings(const param_map& settings) {
  if (!settings.contains("expect")) {
    for (const std::string name : {"check", "severity"})
      if (settings.contains(name))
        return bad_request("copy." + name + " requires copy.expect");
    return unit{};
  }
  const auto* expected = known_value(settings.find("expect"));
  const auto text = text_entry(settings, "expect");
  if (!expected || text.find('$') != std::string::npos || !entries_of(expected).empty())
    return unit{};
  if (*expected != value{true} && text != "true" && text != "no_rows")
    return bad_request("copy.expect must be no_rows, true, or bounds such as {min: 1, max: 100}");
  if (!settings.contains("check"))
    return bad_request("without a query in copy.check, copy.expect must be bounds of the number "
                       "of rows, such as {min: 100}");
  return unit{};
}

/// Checks that the other settings suit the mode. A mode that is a reference or an expression equals
/// none of the three names here, so the checks for a particular mode are left to the host.
status check_mode(const param_map& settings, const param_map& target) {
  const auto is_table = target.contains("table") || is_delta_table(target);
  if (!settings.contains("mode") && (is_table || !target.contains("path")))
    return bad_request("copy.mode is required for a table or sheet: replace, append or merge");
  const auto mode = settings.contains("mode") ? text_entry(settings, "mode") : "replace";
  if (mode == "merge" && !settings.contains("key"))
    return bad_request("mode merge requires copy.key, the columns that identify a row");
  const auto has_no_key = mode == "replace" || mode == "append";
  if (has_no_key && settings.contains("key"))
    return bad_request("copy.key applies only to mode merge");
  if (has_no_key && settings.contains("newest"))
    return bad_request("copy.newest applies only to mode merge");
  if ((has_no_key || !is_table) && settings.contains("delete_missing"))
    return bad_request("copy.delete_missing requires a table as the target, and mode merge");
  if (mode == "append" && map_entry(settings, "cursor").contains("lookback"))
    return bad_request("copy.cursor.lookback copies rows again, so it requires mode merge");
  if ((mode == "append" || mode == "merge") && settings.contains("where"))
    return bad_request("copy.where applies only to mode replace");
  if (settings.contains("where") && !is_table && !target.contains("partition_by"))
    return bad_request("copy.where requires a table, or a directory with to.partition_by");
  if (settings.contains("cursor") && (mode == "replace" || !is_table))
    return bad_request("copy.cursor requires a table as the target, and mode append or merge");
  return unit{};
}

status check_partitions(const param_map& settings, const param_map& target) {
  if (settings.contains("partition_timezone") && !settings.contains("partitions"))
    return bad_request("copy.partition_timezone requires copy.partitions");
  // A format may stand for a table, which is left to the host.
  if (!target.contains("table") && !target.contains("format"))
    for (const std::string name : {"partitions", "only_changed"})
      if (settings.contains(name))
        return bad_request("copy." + name + " requires a table as the target");
  return unit{};
}

/// The host repeats these checks, since a job template or an expression may supply entries.
status validate(const step& definition) {
  if (!definition.params)
    return unit{};
  const auto settings = map_entry(*definition.params, "copy");
  const auto source = map_entry(settings, "from");
  // A step with a job template (`sub_type`) may get its missing settings from there.
  if (auto checked = check_query("copy.from", definition); !checked || definition.sub_type)
    return checked;
  TUTTI_TRY(check_location("copy.from", source));
  TUTTI_TRY(check_expect_settings(settings));
  if (!settings.contains("to"))
    return settings.contains("preview") ? status{unit{}} : bad_request("copy.to is required");
  const auto target = map_entry(settings, "to");
  TUTTI_TRY(check_location("copy.to", target));
  TUTTI_TRY(check_partitions(settings, target));
  return check_mode(settings, target);
}

/// The entries of `add_columns` whose values come from params. The host sees only the evaluated
/// text, and must not take a param with the value `now()` for a function. An entry such as
/// `file_name(${region}_*.csv)` names its function itself, and is not listed.
boost::json::array columns_from_params(const step& definition) {
  boost::json::array names;
  if (!definition.params)
    return names;
  const auto columns = map_entry(map_entry(*definition.params, "copy"), "add_columns");
  for (const auto& [name, entry] : columns) {
    const auto text = text_entry(columns, name);
    if (!entry.literal || text.find('$') < text.find('('))
      names.emplace_back(name);
  }
  return names;
}

result<process_command> make_command(const command_inputs& in) {
  std::vector<std::string_view> drivers{"connections", "copy"};
  if (uses_delta_table(in.settings))
    drivers.emplace_back("delta");
  if (in.settings.contains("check"))
    drivers.emplace_back("duckdb");
  auto command = TUTTI_TRY(data_host_command("tutti._data.copy.step:main", drivers));
  if (auto names = columns_from_params(in.definition); !names.empty())
    command.env.set("TUTTI_COPY_CONSTANTS", to_text(boost::json::value(std::move(names))));
  return command;
}

std::vector<param_spec> location_entries() {
  return {
    {.name = "connection",
     .help = "The [connection](../guide/connections.md) to a database, an Iceberg catalog, S3, "
             "SFTP or Google Sheets",
     .is_connection = true},
    {.name = "table", .help = "A table, as `NAME` or `SCHEMA.NAME`", .takes_dates = true},
    {.name = "path",
     .help = "A file on the node, of the run, in S3 or on an SFTP server. A source can also be a "
             "directory or a glob",
     .takes_dates = true},
    {.name = "format",
     .help = "The file's format, or `delta` for a Delta table. Default: by its extension",
     .choices = {"csv", "jsonl", "parquet", "xlsx", "delta"}},
    {.name = "spreadsheet", .help = "The id or URL of a Google spreadsheet"},
    {.name = "sheet", .help = "The sheet of a workbook or spreadsheet"},
    {.name = "delimiter", .help = "The field separator of a CSV file, such as `;` or `tab`"},
    {.name = "encoding", .help = "The encoding of a text file, such as `windows-1250`"},
    {.name = "decimal", .help = "The decimal separator", .choices = {".", ","}},
    {.name = "exact",
     .type = param_type::boolean,
     .help = "Whether CSV cells are kept exactly, with their spaces, empty strings and NULLs"},
  };
}

std::vector<param_spec> source_entries() {
  auto entries = location_entries();
  entries.insert(entries.begin() + 2,
                 {query_setting(false), bind_params_setting(), references_setting()});
  entries.insert(
    entries.end(),
    {{.name = "quote", .help = "The quote character of a CSV file, or `none`"},
     {.name = "escape", .help = "The character that escapes a quote in a CSV file, such as `\\`"},
     {.name = "pad_rows",
      .type = param_type::boolean,
      .help = "Whether the missing fields of a short CSV row are NULL"},
     {.name = "date_format", .help = "The format of dates, such as `DD/MM/YYYY`, or `serial`"},
     {.name = "timezone", .help = "The time zone of timestamps that have no UTC offset"},
     {.name = "header_row",
      .type = param_type::integer,
      .help = "The row with the column names, or 0 if there is none"},
     {.name = "data_row", .type = param_type::integer, .help = "The first row of data"},
     {.name = "footer_rows",
      .type = param_type::integer,
      .help = "The number of rows to skip at the end, such as totals"},
     {.name = "null_values",
      .type = param_type::string_array,
      .help = "Cell values that mean NULL, besides the empty cell"},
     {.name = "records",
      .help = "The path to the array of rows inside a JSON document, such as `data.items`"},
     {.name = "normalize",
      .type = param_type::boolean,
      .help = "With `false`, text cells keep surrounding spaces and their Unicode form"}});
  return entries;
}

std::vector<param_spec> target_entries() {
  auto entries = location_entries();
  entries.push_back(
    {.name = "escape_formulas",
     .type = param_type::boolean,
     .help = "With `false`, CSV text that looks like a formula gets no `'` prefix"});
  entries.push_back({.name = "partition_by",
                     .type = param_type::string_array,
                     .help = "Writes Parquet files into a subdirectory of `path` for each value of "
                             "these columns, or partitions a new Iceberg or Delta table"});
  return entries;
}

std::vector<param_spec> cursor_entries() {
  return {
    {.name = "column", .help = "A source column whose values only grow", .required = true},
    {.name = "start", .help = "The lowest value that the first load copies"},
    {.name = "name", .help = "Distinguishes the cursors of one target. Default: by the source"},
    {.name = "lookback",
     .help = "For `merge`: how far below the cursor rows are copied again, such as `7d` or `1000`"},
    {.name = "reset",
     .type = param_type::boolean,
     .help = "Whether the load ignores the stored value and starts again"},
  };
}

std::vector<param_spec> check_entries() {
  // Without a type, so that a large integer does not become a double.
  const auto bound = [](std::string_view name, std::string_view help) {
    return param_spec{.name = name, .type = std::nullopt, .help = help, .is_data = true};
  };
  return {
    {.name = "expect",
     .type = std::nullopt,
     .help = "A [check](copy.md#checks) before the target changes: a map of bounds for the number "
             "of rows. With `check`, it applies to that query, and can also be `no_rows` or `true`",
     .in_form = false,
     .entries = {bound("min", "The smallest number that passes"),
                 bound("max", "The largest number that passes")}},
    {.name = "check",
     .help = "For `expect`: a query in DuckDB's SQL, in which the table `new_rows` has the rows of "
             "the load. `:name` binds a param",
     .verbatim = true,
     .in_form = false},
    {.name = "severity",
     .help = "Whether a failed check fails the step (`error`, the default) or only warns",
     .choices = {"error", "warn"},
     .in_form = false},
  };
}

std::vector<param_spec> column_entries() {
  return {
    {.name = "evolve",
     .type = param_type::boolean,
     .help = "Whether a table gets new columns and wider types when the rows need them. "
             "Default: `true`"},
    {.name = "new_columns",
     .help = "What happens to a source column that the target lacks. Default: `add` for a "
             "table that can `evolve`, and otherwise `fail`",
     .choices = {"fail", "add", "ignore"}},
    {.name = "column_names",
     .help = "How source columns are named in the target. Default: `keep`",
     .choices = {"keep", "lower", "snake_case"}},
    {.name = "columns",
     .type = param_type::string_map,
     .help = "The type of a source column, or `skip`"},
    {.name = "rename",
     .type = param_type::string_map,
     .help = "New names of source columns. Several old names can have the same new one"},
    {.name = "add_columns",
     .type = param_type::string_map,
     .help
     = "Further columns, each with a constant, `file_name()`, `file_name(PATTERN)` or `now()`",
     .is_data = true},
    {.name = "null_values",
     .type = param_type::map,
     .help = "For each named column, a list of the values that mean NULL. Overrides "
             "`from.null_values`"},
  };
}

std::vector<param_spec> partition_entries() {
  return {
    {.name = "partitions",
     .type = param_type::string_map,
     .help = "The column of each [partition](partitions.md#the-partitions-of-a-write) parameter, "
             "such as `{day: sold_on}`. The step announces the values that it writes or deletes. "
             "`{}` for a table without partitions",
     .in_form = false},
    {.name = "partition_timezone",
     .help = "The time zone in which a timestamp with a UTC offset belongs to a partition",
     .in_form = false},
    {.name = "only_changed",
     .type = param_type::boolean,
     .help = "Whether to announce only the partitions whose rows differ after the load",
     .in_form = false},
  };
}

std::vector<param_spec> entries() {
  std::vector<param_spec> all{
    {.name = "from",
     .type = param_type::map,
     .help = "The source",
     .required = true,
     .entries = source_entries()},
    {.name = "to",
     .type = param_type::map,
     .help = "The target. Required unless `preview` is set",
     .entries = target_entries()},
    {.name = "mode",
     .help = "How the target changes. Required for a table or Google sheet; a file is replaced by "
             "default",
     .choices = {"replace", "append", "merge"}},
    {.name = "key",
     .type = param_type::string_array,
     .help = "For `merge`: the target columns that identify a row"},
    {.name = "where",
     .help = "For `replace`: a SQL condition for the rows to replace, such as `day = :day`",
     .verbatim = true},
    bind_params_setting(),
    {.name = "cursor",
     .type = param_type::map,
     .help = "Copies only the rows that are new since the last load",
     .in_form = false,
     .entries = cursor_entries()},
    {.name = "newest",
     .help = "For `merge`: the column whose greatest value wins among rows with the same key"},
    {.name = "delete_missing",
     .type = param_type::boolean,
     .help = "For `merge` into a table: whether [rows that the source no longer "
             "has](copy.md#deleted-rows) are deleted. By default, they stay",
     .in_form = false},
    {.name = "bulk",
     .type = param_type::boolean,
     .help = "Whether a warehouse is [loaded in bulk](../reference/databases.md#warehouse-loads). "
             "Default: `true`",
     .in_form = false},
    {.name = "allow_empty",
     .type = param_type::boolean,
     .help = "Whether a source without rows is accepted, and whether `delete_missing` may delete "
             "most rows of the table",
     .default_value = value{false}},
    {.name = "text_rows",
     .type = param_type::integer,
     .help = "Adds the output `text`: a table of up to this many rows, for a message. 1 to 1,000"},
    {.name = "preview",
     .type = param_type::boolean,
     .help = "Shows the first rows of the source and the plan of their load, and changes nothing",
     .default_value = value{false}},
  };
  std::ranges::move(check_entries(), std::back_inserter(all));
  std::ranges::move(column_entries(), std::back_inserter(all));
  std::ranges::move(partition_entries(), std::back_inserter(all));
  return all;
}

} // namespace

std::string run_file_target(const step& definition, const param_map& params) {
  if (definition.type != copy_id || params.contains("working_dir"))
    return {};
  const auto settings = map_entry(params, "copy");
  // A preview writes nothing, and a missing output file would fail it.
  const auto* preview = known_value(settings.find("preview"));
  if (const auto* is_preview = preview ? preview->as<bool>() : nullptr; is_preview && *is_preview)
    return {};
  const auto target = map_entry(settings, "to");
  if (target.contains("connection") || !target.contains("path"))
    return {};
  // Before evaluation, an expression can stand for any path.
  if (!known_value(target.find("path")))
    return "**";
  auto path = text_entry(target, "path");
  if (target.contains("partition_by"))
    path += path.ends_with('/') ? "**" : "/**";
  return normalize_relative_path(path).value_or("");
}

bool loads_table(const step& definition) {
  if (definition.type != copy_id || !definition.params)
    return false;
  const auto target = map_entry(map_entry(*definition.params, "copy"), "to");
  return target.contains("table") || text_entry(target, "format") == "delta";
}

descriptor describe() {
  return {.id = copy_id,
          .name = "Copy",
          .summary = "Copies rows between tables, files and spreadsheets",
          .map = "copy",
          .params = {{.name = "copy",
                      .type = param_type::map,
                      .help = "The source, the target and the mode",
                      .required = true,
                      .entries = entries()},
                     data_interpreter_param()},
          .example = "copy: {from: {path: /srv/in/orders.csv}, to: {connection: dwh, table: "
                     "orders}, mode: append}",
          .validate = validate,
          .make_command = make_command,
          .graceful_stop_ms = 30'000,
          .pod = pod_support::executor};
}

} // namespace tutti::model::step_types::copy
