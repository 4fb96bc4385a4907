#include "runtime/base/shell_word.hpp"
#include "runtime/dsl/write.hpp"
#include "runtime/model/json.hpp"
#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/json_view.hpp"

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
                  "correct " + file + ", then: tutti convert " + shell_operand(file));
  call.out() << *written;
  return exit_code::ok;
}

exit_code handle_convert(const invocation& call) {
  const auto& name = call.given.words.front();
  const auto form = call.given.text("to");
  if (call.given.has("to") && form != "yaml" && form != "json")
    return report_usage(call, "--to " + form + ": must be yaml or json");
  const auto file = read_definition(name);
  if (!file)
    return report_usage(call, file.error().message);
  const auto request = read_request(*file);
  if (!request)
    return report_definition_error(call, *file, request.error());
  if (!file->json)
    print_definition_warnings(call, *file);
  const bool to_json = form.empty() ? !file->json : form == "json";
  return to_json ? write_json(call, *request) : write_yaml(call, name, *request);
}

} // namespace

command convert_command() {
  return {
    .name = "convert",
    .group = command_group::define,
    .summary = "convert a definition between YAML and JSON",
    .arguments = {"FILE", 1, 1},
    .flags = {{"to", 0, "FORM", "yaml or json; defaults to the format that FILE is not in"},
              {"force", 'f', "", "no effect; accepted for compatibility"}},
    .help
    = "  The conversion keeps everything except comments. Short forms, aliases and script files\n"
      "  are expanded.\n",
    .examples = "  tutti convert backfill.yaml > backfill.json\n"
                "  tutti convert backfill.json > backfill.yaml\n",
    .run = handle_convert,
  };
}

} // namespace tutti::ctl
