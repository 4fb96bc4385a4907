#include "tools/ctl/actions/run_log.hpp"

#include "tools/ctl/output/text.hpp"

namespace tutti::ctl {

namespace {

std::string run_log_target(const arguments& flags, const run_name& run) {
  auto target = run.path() + "/logs?limit=10000";
  if (flags.has("find"))
    target += "&find=" + client::percent_encode(flags.text("find"));
  if (flags.has("stdout") != flags.has("stderr"))
    target += flags.has("stdout") ? "&stream=stdout" : "&stream=stderr";
  for (const auto& step : flags.all("step"))
    target += "&step=" + client::percent_encode(step);
  return target;
}

} // namespace

status print_run_log(const invocation& call, const server_link& link, const run_name& run) {
  const auto log = link.get(run_log_target(call.given, run));
  if (!log)
    return log.error();
  if (call.json && call.form_named) {
    print(call, *log, {});
    return unit{};
  }
  const auto& lines = elements_of(*log, "lines");
  for (const auto& line : lines) {
    if (call.given.has("times"))
      call.out() << time_text(number_of(line, "time")) << "  ";
    call.out() << "[" << text_of(line, "step_id");
    if (const auto attempt = number_of(line, "attempt"); attempt > 1)
      call.out() << " #" << attempt;
    call.out() << "] " << text_of(line, "text") << "\n";
  }
  if (const auto omitted = number_of(*log, "match_count") - std::ssize(lines); omitted > 0)
    call.err() << "tutti: omitted " << counted(omitted, "earlier line")
               << "; name a step to print its whole log\n";
  for (const auto& step : strings_of(*log, "truncated_steps"))
    call.err() << "tutti: read only part of the log of step '" << one_line(step) << "'\n";
  if (const auto missing = strings_of(*log, "unavailable_steps"); !missing.empty())
    return error{ec::unavailable, "cannot read the logs of " + counted(std::ssize(missing), "step")
                                    + ", such as '" + missing.front() + "'"};
  return unit{};
}

} // namespace tutti::ctl
