#include "runtime/base/shell_word.hpp"
#include "runtime/dsl/write.hpp"
#include "runtime/model/json.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/actions/strict_conversion.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/json_view.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code write_json(const invocation& call, const model::workflow_create_request& request) {
  call.out() << indented(model::json_text(request));
  return exit_code::ok;
}

exit_code write_yaml(const invocation& call, const std::string& file,
                     const model::workflow_create_request& request) {
  auto written = dsl::write_workflow(request);
  if (!written)
    return report(call, written.error(),
                  "correct " + file + ", then: tutti workflow convert " + shell_operand(file));
  call.out() << *written;
  return exit_code::ok;
}

exit_code handle_convert(const invocation& call) {
  const auto& name = call.given.words.front();
  const auto form = call.given.text("to");
  if (form == "strict")
    return convert_to_strict(call, name, call.given.has("write"));
  if (call.given.has("to") && form != "yaml" && form != "json")
    return report_usage(call, "--to " + form + ": must be yaml, json or strict");
  if (call.given.has("write"))
    return report_usage(call, "--write requires --to strict");
  const auto definitions = load_main_definition(call, name);
  if (!definitions)
    return report_load_error(call, definitions.error());
  const auto* file = &definitions->files.back();
  const auto request = read_request(*file);
  if (!request)
    return report_definition_error(call, *file, request.error());
  if (!file->json)
    print_definition_warnings(call, *file);
  if (!file->bundles.empty())
    print_diagnostics(
      call, name, "warning",
      diagnostics_of(
        {"the output refers to a bundle, which is uploaded only when you push this file"}));
  const bool to_json = form.empty() ? !file->json : form == "json";
  return to_json ? write_json(call, *request) : write_yaml(call, name, *request);
}

} // namespace

command convert_subcommand() {
  return {
    .name = "convert",
    .summary = "convert a definition between YAML, JSON and strict YAML",
    .arguments = {"FILE", 1, 1},
    .flags = {{"to", 0, "FORM", "yaml, json or strict; default: json for YAML, otherwise yaml"},
              {"write", 0, "", "with --to strict, replace the file instead of printing it"}},
    .help
    = "  The conversion keeps everything except comments. Short forms, aliases and script files\n"
      "  are expanded. For FILE.py[:NAME], it prints the definition that the SDK generates.\n"
      "  --to strict rewrites YAML in Maestro's format and keeps its comments, or names what it\n"
      "  cannot convert.\n",
    .examples = "  tutti workflow convert backfill.yaml > backfill.json\n"
                "  tutti workflow convert backfill.json > backfill.yaml\n"
                "  tutti workflow convert --to strict --write backfill.yaml\n"
                "  tutti workflow convert flow.py:sweep\n",
    .run = handle_convert,
  };
}

} // namespace tutti::ctl
