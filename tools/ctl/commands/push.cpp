#include "tools/ctl/actions/push.hpp"

#include "tools/ctl/api/start_run.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_push(const invocation& call) {
  auto file = read_definition(call.given.words.front());
  if (!file)
    return report_usage(call, file.error().message);
  print_definition_warnings(call, *file);
  const auto answer = push_definition(call, call.link(), *file, false);
  if (!answer)
    return report_definition_error(call, *file, answer.error());
  const auto made = pushed_version(*answer);
  const bool active = member(member(*answer, "workflow_definition"), "is_active")
                      == json_value(true);
  print(call, *answer,
        "pushed " + made.workflow_id + " version " + made.version + (active ? ", active" : "")
          + "\nNext: tutti run " + made.workflow_id + "\n");
  return exit_code::ok;
}

} // namespace

command push_command() {
  return {
    .name = "push",
    .group = command_group::define,
    .summary = "store a definition as a new workflow version",
    .arguments = {"FILE", 1, 1},
    .help
    = "  FILE is YAML or JSON; - is standard input. A definition with an error is rejected, and\n"
      "  nothing changes. Files in script: {file: NAME} are read relative to FILE. Triggers\n"
      "  that the new version removes are reported on standard error.\n",
    .examples = "  tutti push backfill.yaml\n"
                "  generate | tutti push -\n",
    .run = handle_push,
  };
}

} // namespace tutti::ctl
