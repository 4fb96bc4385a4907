#include "tools/ctl/actions/traceback.hpp"
#include "tools/ctl/api/locate.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

// `tutti step values`: prints the arguments and the result of one attempt of a Python step, each
// with its type, its source, and a preview of tables and arrays. The server supplies these
// descriptions, so the command needs no Python and downloads no value.
namespace tutti::ctl {

namespace {

std::string value_heading(const json_value& value) {
  auto line = text_of(value, "name");
  if (const auto type = text_of(value, "type"); !type.empty())
    line += ": " + type;
  std::string shape;
  for (const auto& size : elements_of(value, "shape"))
    shape += (shape.empty() ? "" : " x ") + compact(size);
  line += shape.empty() ? "" : " [" + shape + "]";
  if (member(value, "text").is_string())
    line += " = " + text_of(value, "text");
  std::string sources;
  for (const auto& source : elements_of(value, "sources"))
    sources += (sources.empty() ? "" : ", ")
               + (member(source, "param").is_null() ? "step " + text_of(source, "step_id")
                                                    : "param " + text_of(source, "param"));
  const std::string verb = member(value, "inputs").is_null() ? "from " : "computed from ";
  return printable(sources.empty() ? line : line + "  (" + verb + sources + ")") + "\n";
}

std::string value_lines(const json_value& value, const look& how) {
  table preview;
  for (const auto& column : elements_of(value, "columns"))
    preview.head.push_back(one_line(text_of(column, "name")));
  for (const auto& row : elements_of(value, "rows")) {
    auto& cells = preview.rows.emplace_back();
    for (const auto& cell : row.as_array())
      cells.push_back(cell.is_string() ? one_line(cell.get_string()) : "null");
  }
  auto details = preview.head.empty() ? "" : render(preview, how);
  for (const auto* parts : {"items", "inputs"})
    for (const auto& part : elements_of(value, parts))
      details += value_lines(part, how);
  return value_heading(value) + indented_lines(details, "  ");
}

std::string values_page(const json_value& call) {
  if (member(call, "function").is_null())
    return "No values: the step is not a Python step, or has not started. See: tutti get\n";
  const look plain{};
  std::string arguments;
  for (const auto& argument : elements_of(call, "arguments"))
    arguments += value_lines(argument, plain);
  const auto& returned = member(call, "result");
  return one_line(text_of(call, "function")) + ", run " + text_of(call, "workflow_run_id")
         + ", attempt " + text_of(call, "step_attempt_id") + "\n" + indented_lines(arguments, "  ")
         + (returned.is_null() ? "" : value_lines(returned, plain));
}

exit_code handle_values(const invocation& call) {
  const auto named = read_address(call.given.words);
  if (!named)
    return report_usage(call, named.error().message);
  const auto link = call.link();
  const auto target = with_instance(link, *named);
  if (!target)
    return report(call, target.error(), "tutti runs " + named->workflow_id);
  if (target->step_id.empty())
    return report_usage(call, "specify a STEP");
  const auto selected = [&](const std::string& flag) {
    return call.given.has(flag) ? client::percent_encode(call.given.text(flag)) : "latest";
  };
  const auto response = link.get(
    instance_path(target->workflow_id, target->instance_id) + "/runs/" + selected("run") + "/steps/"
    + client::percent_encode(target->step_id) + "/values?attempt=" + selected("attempt"));
  if (!response)
    return report(call, response.error(), "tutti runs " + named->workflow_id);
  print(call, *response, values_page(*response));
  return exit_code::ok;
}

} // namespace

command values_subcommand() {
  return {
    .name = "values",
    .summary = "show the arguments and the result of a Python step",
    .arguments = {"ID RUN STEP", 1, 3},
    .flags = {{"run", 0, "N", "select this attempt of the run, like RUN.N"},
              {"attempt", 0, "N", "select this attempt instead of the latest"}},
    .help
    = "  Shows the type of each value, the step or param that it comes from, and the shape and\n"
      "  first rows of data frames and arrays.\n",
    .examples = "  tutti step values churn latest features\n"
                "  tutti step values churn 3 features --attempt 1\n",
    .run = handle_values,
  };
}

} // namespace tutti::ctl
