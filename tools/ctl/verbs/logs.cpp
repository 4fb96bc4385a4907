#include "config/options/values.hpp"
#include "tools/ctl/step_log.hpp"
#include "tools/ctl/verb.hpp"

namespace tutti::ctl {

exit_code logs_verb(const invocation& call) {
  auto asked = read_address(call.given.words);
  if (!asked || asked->step_id.empty())
    return report_usage(call.err(), "logs",
                        asked ? "STEP is missing; expected ID INSTANCE STEP"
                              : asked.error().message);
  for (const std::string flag : {"attempt", "run"})
    if (call.given.has(flag) && call.given.text(flag) != "latest"
        && !config::read_integer(call.given.text(flag), {1, INT64_MAX}))
      return report_usage(call.err(), "logs",
                          "--" + flag + " " + call.given.text(flag)
                            + ": must be a number from 1, or 'latest'");
  if (call.given.has("find") && call.given.has("follow"))
    return report_usage(call.err(), "logs", "--find cannot follow; pipe --follow into grep");
  const auto link = call.link();
  auto run = latest_run(link, *asked);
  if (!run)
    return report(call, run.error(), "tutti ps --all");
  if (call.given.has("run") && call.given.text("run") != "latest")
    run->run_id = *config::read_integer(call.given.text("run"), {1, INT64_MAX});
  else
    *run = run_with_step(link, *run, asked->step_id);
  if (call.given.has("follow"))
    wait_for_step(link, *run, asked->step_id, [&] {
      call.err() << "tutti: step '" << one_line(asked->step_id) << "' has not begun yet; waiting\n";
    });
  if (const auto end = print_step_log(call, link, *run, asked->step_id); !end)
    return report(call, end.error(),
                  "tutti get " + run->workflow_id + " " + std::to_string(run->instance_id));
  return exit_code::ok;
}

} // namespace tutti::ctl
