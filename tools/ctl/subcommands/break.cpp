#include "tools/ctl/api/address.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_break(const invocation& call) {
  const auto& words = call.given.words;
  const auto name = "step '" + words[1] + "' of '" + words[0] + "'";
  const auto next = "tutti workflow show " + words[0];
  if (call.given.has("remove")) {
    const auto target = std::string{breakpoints_path}
                        + "?workflowId=" + client::percent_encode(words[0])
                        + "&stepId=" + client::percent_encode(words[1]);
    auto answer = call.link().send("DELETE", target);
    if (!answer)
      return report(call, answer.error(), next);
    print(call, *answer, event_words(member(*answer, "timeline_event")) + "\n");
    return exit_code::ok;
  }
  const boost::json::object body{{"workflow_id", words[0]}, {"step_id", words[1]}};
  auto answer = call.link().send("POST", std::string{breakpoints_path},
                                 boost::json::serialize(body), "application/json");
  if (!answer)
    return report(call, answer.error(), next);
  print(call, *answer,
        "Breakpoint set: new attempts of " + name + " will wait.\n" + "Next: tutti step resume "
          + words[0] + " RUN " + words[1] + "\n");
  return exit_code::ok;
}

} // namespace

command break_subcommand() {
  return {
    .name = "break",
    .summary = "set a breakpoint before a step",
    .arguments = {"ID STEP", 2, 2},
    .flags = {{"remove", 0, "", "remove the breakpoint and resume the waiting steps"}},
    .help
    = "  Each new attempt of STEP, in all runs and loop iterations, waits before it starts\n"
      "  until you run 'tutti step resume' or pass --remove. Running attempts are not affected.\n",
    .examples = "  tutti step break backfill load\n"
                "  tutti step break backfill load --remove\n",
    .run = handle_break,
  };
}

} // namespace tutti::ctl
