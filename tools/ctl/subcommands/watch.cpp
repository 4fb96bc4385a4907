#include "tools/ctl/actions/show.hpp"
#include "tools/ctl/api/follow.hpp"
#include "tools/ctl/api/summary.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_watch(const invocation& call) {
  auto asked = read_address(call.given.words);
  if (!asked)
    return report_usage(call, asked.error().message);
  const auto link = call.link();
  auto run = latest_run(link, *asked);
  if (!run)
    return report(call, run.error(), "tutti workflow list");
  // Lines on change are of use in a log; JSON only comes when it is asked for.
  const bool json = call.json && call.form_named;
  live_view view{call.out(), call.how};
  auto& err = call.err();
  call.around.interrupts.set([&err] {
    err << "\ntutti: interrupted; the run continues\n" << std::flush;
  });
  audience tell;
  tell.see = [&](const run_progress& now, const json_value& answer) {
    if (json)
      call.out() << compact(answer) << "\n" << std::flush;
    else
      view.show(with_shown_id(call, now));
  };
  if (!json) {
    tell.tick = [&](std::chrono::milliseconds since) { view.tick(since); };
    tell.explain = [&](const std::string& why) { view.explain(why); };
    tell.miss = [&](const error& why) { view.miss(why); };
  }
  auto last = follow(link, *run, tell);
  call.around.interrupts.clear();
  if (!last)
    return report(call, last.error(), "tutti get " + run->workflow_id);
  if (!json) {
    view.close();
    last->summary = summary_or_null(link, *run);
    for (const auto& x : summary_lines(with_shown_id(call, *last), call.how))
      call.out() << x << "\n";
  }
  return exit_code_of_run(last->status);
}

} // namespace

command watch_subcommand() {
  return {
    .name = "watch",
    .summary = "follow a run until it finishes",
    .arguments = {"ID [RUN]", 1, 2},
    .help = "  RUN defaults to 'latest'. A terminal shows live progress; a pipe gets one line\n"
            "  for each change. If the server becomes unreachable, the command retries for one\n"
            "  minute. Ctrl-C stops watching; the run continues.\n",
    .examples = "  tutti run watch backfill\n"
                "  tutti run watch backfill 3 -o json | jq .status\n",
    .run = handle_watch,
  };
}

} // namespace tutti::ctl
