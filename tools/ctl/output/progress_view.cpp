#include "tools/ctl/output/progress_view.hpp"

#include "runtime/base/error_excerpt.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/output/statuses.hpp"
#include "tools/ctl/output/summary_text.hpp"
#include "tools/ctl/output/text.hpp"

#include <algorithm>

namespace tutti::ctl {

namespace {

std::string step_headline(const step_progress& step) {
  return one_line(failure_headline(step.message, text_of(step.fields, "excerpt")));
}

/// The time in which the step has worked. Until it finishes, that includes its waits.
std::int64_t shown_time_ms(const step_progress& step, std::int64_t now_ms) {
  return step.timing.is_null() ? step_time_ms(step, now_ms) : number_of(step.timing, "worked_ms");
}

/// Empty for the short waits that every step has.
std::string waited_note(const step_progress& step) {
  constexpr std::int64_t noted_wait_ms_min = 1000;
  const auto waited_ms = number_of(step.timing, "waited_ms");
  return waited_ms < noted_wait_ms_min ? "" : "  waited " + duration_text(waited_ms);
}

constexpr std::size_t id_width_max = 32;
constexpr std::size_t bar_width_max = 24;
constexpr std::size_t bar_width_min = 8;

struct columns {
  std::size_t status = 0;
  std::size_t id = 0;
};

columns columns_of(const run_progress& run, const look& how) {
  columns widths;
  for (const auto& x : run.steps) {
    widths.status = std::max(widths.status, width_of(status_word(x.status, how)));
    widths.id = std::max(widths.id, std::min(width_of(x.id), id_width_max));
  }
  return widths;
}

std::size_t bar_width(const look& how) {
  return how.width == 0 ? bar_width_max : std::clamp(how.width / 6, bar_width_min, bar_width_max);
}

/// "[####....] 123/366  11.2/s  ETA 21.0s  2 FAILED, 121 SUCCEEDED". Where `room` is short, the
/// other counts go first, then rate, bar and ETA; progress and failures stay.
std::string loop_text(const step_progress& step, const rate_meters& meters, std::int64_t now_ms,
                      const look& how, std::size_t room) {
  const auto& loop = *step.loop;
  const auto done = ended_count(loop);
  auto meter = meters.find(step.id);
  auto rate = meter != meters.end() ? meter->second.per_second() : std::nullopt;
  const bool going = step.end_ms == 0 && done < loop.total;
  if (const auto ms = step_time_ms(step, now_ms); !going && ms > 0)
    rate = static_cast<double>(done) * 1000 / static_cast<double>(ms);
  const auto eta = going ? eta_ms(done, loop.total, rate) : std::nullopt;
  const auto apart = [](const std::string& x) { return x.empty() ? x : "  " + x; };
  auto drawn = bar(done, loop.total, bar_width(how)) + " ";
  auto speed = rate ? "  " + rate_text(*rate) + "/s" : "";
  auto left = eta ? "  ETA " + (*eta < 1000 ? std::string{"<1s"} : duration_text(*eta)) : "";
  auto counts = loop.counts;
  const auto text = [&] {
    return drawn + std::to_string(done) + "/" + std::to_string(loop.total) + speed + left
           + apart(counts_text(counts, true, how.terminal));
  };
  if (width_of(text()) > room)
    std::erase_if(counts, [](const auto& x) { return mood_of(x.first) != mood::bad; });
  for (auto* part : {&speed, &drawn, &left})
    if (width_of(text()) > room)
      part->clear();
  return text();
}

/// Plain text of a step's line, behind its status.
std::string step_text(const step_progress& step, const columns& widths, const rate_meters& meters,
                      std::int64_t now_ms, const look& how) {
  const bool started = step.start_ms > 0;
  auto text = "  " + pad(cut(one_line(step.id), id_width_max), widths.id) + "  "
              + pad_left(started ? duration_text(shown_time_ms(step, now_ms)) : "", 7)
              + waited_note(step);
  if (step.attempt > 1)
    text += "  attempt " + std::to_string(step.attempt);
  if (step.reason == "upstream_failed")
    text += "  upstream failed";
  else if (step.reason == "skipped")
    text += "  " + step_headline(step);
  if (const auto calls = call_counts_text(step.calls); !calls.empty())
    text += "  calls: " + calls;
  if (!step.loop)
    return text;
  const auto room_beside = [&](const std::string& x) {
    return how.width == 0 ? std::string::npos
                          : how.width - std::min(how.width, widths.status + width_of(x) + 4);
  };
  const auto loop = loop_text(step, meters, now_ms, how, room_beside(text));
  if (width_of(loop) > room_beside(text))
    text = cut("  " + one_line(step.id), std::max<std::size_t>(room_beside(loop), 4));
  return text + "  " + loop;
}

bool has_failure(const step_progress& step) {
  return mood_of(step.status) == mood::bad || step.status == "COMPLETED_WITH_ERROR";
}

void append_step(text_lines& lines, const step_progress& step, const columns& widths,
                 const rate_meters& meters, std::int64_t now_ms, const look& how) {
  const auto status = "  " + pad(status_word(step.status, how), widths.status);
  auto rest = step_text(step, widths, meters, now_ms, how);
  while (!rest.empty() && rest.back() == ' ')
    rest.pop_back();
  const auto whole = cut(status + rest, how.width);
  const auto end = std::min(whole.size(), status.size());
  lines.push_back(coloured(whole.substr(0, end), step.status, how) + whole.substr(end));
  if (has_failure(step) && !step.message.empty())
    lines.push_back(cut("    " + step_headline(step), how.width));
}

/// How much a step deserves a line of its own when there are too few; least first.
int weight(const step_progress& step) {
  if (has_failure(step))
    return 3;
  const auto m = mood_of(step.status);
  if (m == mood::busy)
    return 2;
  return m == mood::waiting && step.status != "NOT_CREATED" ? 1 : 0;
}

/// Marks the steps that get a line when only `room` lines are there.
std::vector<bool> chosen_steps(const run_progress& run, std::size_t room) {
  std::vector<bool> chosen(run.steps.size(), false);
  for (int w = 3; w >= 0; --w)
    for (std::size_t i = 0; i < run.steps.size(); ++i) {
      if (weight(run.steps[i]) != w)
        continue;
      const std::size_t needs = has_failure(run.steps[i]) && !run.steps[i].message.empty() ? 2 : 1;
      if (needs > room)
        return chosen;
      chosen[i] = true;
      room -= needs;
    }
  return chosen;
}

std::size_t lines_needed(const run_progress& run) {
  std::size_t n = 0;
  for (const auto& x : run.steps)
    n += has_failure(x) && !x.message.empty() ? 2 : 1;
  return n;
}

std::string name_of(const run_progress& run) {
  return run_text(run.renamed_to.empty() ? run.workflow_id : run.renamed_to, run.instance_id,
                  run.run_id);
}

std::string head_line(const run_progress& run, const look& how) {
  auto rest = "  " + name_of(run) + "  " + duration_text(run_time_ms(run));
  for (const auto& step : run.steps)
    if (const auto calls = call_counts_text(step.calls); step.is_hidden && !calls.empty())
      rest += "  calls: " + calls;
  const auto word = status_word(run.status, how);
  const auto whole = cut(word + rest, how.width);
  const auto end = std::min(whole.size(), word.size());
  return coloured(whole.substr(0, end), run.status, how) + whole.substr(end);
}

const step_progress* find_step(const run_progress& run, const std::string& id) {
  for (const auto& x : run.steps)
    if (x.id == id)
      return &x;
  return nullptr;
}

std::int64_t tenths(const step_progress& step) {
  return step.loop && step.loop->total > 0 ? ended_count(*step.loop) * 10 / step.loop->total : 0;
}

const step_progress* slowest_step(const run_progress& run, decltype(&step_time_ms) time_of) {
  const step_progress* slowest = nullptr;
  for (const auto& x : run.steps)
    if (x.start_ms > 0 && (!slowest || time_of(x, run.now_ms) > time_of(*slowest, run.now_ms)))
      slowest = &x;
  return slowest;
}

/// Statuses after which nobody tries again by itself.
std::vector<const step_progress*> failed_steps(const run_progress& run) {
  std::vector<const step_progress*> failed;
  for (const auto& x : run.steps)
    if (mood_of(x.status) == mood::bad)
      failed.push_back(&x);
  return failed;
}

/// The server words the failures. The steps of a stopped run have none.
text_lines failure_texts(const run_progress& run, const look& how) {
  text_lines texts;
  for (const auto& failure : elements_of(run.summary, "failures")) {
    const auto attempt = number_of(failure, "attempt");
    texts.push_back(one_line(text_of(failure, "text"))
                    + (attempt > 1 ? " (attempt " + std::to_string(attempt) + ")" : "")
                    + (member(failure, "is_fatal") == true ? "" : " (not fatal)"));
  }
  if (!texts.empty())
    return texts;
  for (const auto* step : failed_steps(run))
    texts.push_back(one_line(step->id) + " " + status_word(step->status, how)
                    + (step->attempt > 1 ? ", attempt " + std::to_string(step->attempt) : "")
                    + (step->message.empty() ? "" : ": " + step_headline(*step)));
  return texts;
}

boost::json::object counts_json(const status_counts& counts) {
  boost::json::object object;
  for (const auto& [status, n] : counts)
    if (n > 0)
      object[status] = n;
  return object;
}

} // namespace

void measure(rate_meters& meters, const run_progress& run) {
  for (const auto& x : with_shown_steps(run).steps)
    if (x.loop)
      meters[x.id].add(run.now_ms, ended_count(*x.loop));
}

text_lines progress_lines(const run_progress& all_steps, const rate_meters& meters,
                          const look& how) {
  const auto run = with_shown_steps(all_steps);
  text_lines lines{head_line(all_steps, how)};
  const auto widths = columns_of(run, how);
  // Head, the line of the others, and the line that the cursor is on.
  constexpr std::size_t taken = 3;
  const bool all = how.height == 0 || lines_needed(run) + 2 <= how.height;
  const auto chosen = all ? std::vector<bool>(run.steps.size(), true)
                          : chosen_steps(run, how.height > taken ? how.height - taken : 0);
  run_progress others;
  for (std::size_t i = 0; i < run.steps.size(); ++i) {
    if (chosen[i])
      append_step(lines, run.steps[i], widths, meters, run.now_ms, how);
    else
      others.steps.push_back(run.steps[i]);
  }
  if (!others.steps.empty())
    lines.push_back(cut("  and " + counted(static_cast<std::int64_t>(others.steps.size()), "step")
                          + ": " + counts_text(step_counts(others), false, how.terminal),
                        how.width));
  return lines;
}

text_lines change_lines(const run_progress& all_before, const run_progress& all_now) {
  const auto before = with_shown_steps(all_before);
  const auto now = with_shown_steps(all_now);
  text_lines lines;
  auto say = [&](const std::string& text) { lines.push_back(time_text(now.now_ms) + "  " + text); };
  if (before.status != now.status)
    say(now.status + "  " + name_of(now));
  for (const auto& x : now.steps) {
    const auto* old = find_step(before, x.id);
    const bool moved = old ? old->status != x.status || old->attempt != x.attempt
                           : x.status != "NOT_CREATED";
    const auto loop = x.loop ? "  " + std::to_string(ended_count(*x.loop)) + "/"
                                 + std::to_string(x.loop->total) + "  "
                                 + counts_text(x.loop->counts, true)
                             : std::string{};
    if (!moved && (!old || tenths(*old) == tenths(x)))
      continue;
    auto text = "  " + x.status + "  " + one_line(x.id);
    if (x.attempt > 1)
      text += "  attempt " + std::to_string(x.attempt);
    if (x.end_ms > 0 && x.start_ms > 0)
      text += "  " + duration_text(shown_time_ms(x, now.now_ms)) + waited_note(x);
    text += loop;
    if ((has_failure(x) || x.reason == "skipped") && !x.message.empty())
      text += "  " + step_headline(x);
    say(text);
  }
  return lines;
}

text_lines warning_lines(const run_progress& run) {
  text_lines lines;
  for (const auto& warning : elements_of(run.warnings, "elements")) {
    auto source = text_of(warning, "step_id");
    if (const auto workflow = text_of(warning, "workflow_id"); workflow != run.workflow_id)
      source.insert(0, source.empty() ? workflow : workflow + "/");
    const auto count = number_of(warning, "count");
    lines.push_back("  warning    " + one_line(source) + (source.empty() ? "" : ": ")
                    + one_line(text_of(warning, "message"))
                    + (count > 1 ? " (" + counted(count, "time") + ")" : ""));
  }
  if (const auto omitted = number_of(run.warnings, "omitted"); omitted > 0)
    lines.push_back("  warning    " + std::to_string(omitted) + " more in the timelines of steps");
  return lines;
}

text_lines summary_lines(const run_progress& run, const look& how,
                         const std::optional<text_lines>& next) {
  text_lines lines;
  auto say = [&](std::string_view key, const std::string& text) {
    lines.push_back(cut("  " + pad(key, 11) + text, how.width));
  };
  lines.push_back(coloured(status_word(run.status, how), run.status, how) + "  " + name_of(run)
                  + " after " + duration_text(run_time_ms(run)));
  if (!run.reason.empty())
    lines.push_back("  " + pad("why", 11) + one_line(run.reason));
  if (const auto date = logical_time_text(run.summary); !date.empty())
    say("date", date + ", version " + text_of(run.summary, "workflow_version_id"));
  if (const auto inputs = inputs_text(run.summary); !inputs.empty())
    say("params", inputs);
  if (const auto timing = timing_text(run.summary); !timing.empty())
    say("time", timing);
  if (const auto overhead = overhead_text(run.summary); !overhead.empty())
    lines.push_back("  " + pad("overhead", 11) + overhead);
  // Calls have a line of their own, which counts all of them.
  auto shown = run;
  std::erase_if(shown.steps, [](const step_progress& step) { return step.is_hidden; });
  if (!shown.steps.empty())
    say("steps", std::to_string(shown.steps.size()) + ": "
                   + counts_text(step_counts(shown), true, how.terminal));
  if (const auto total = iteration_total(run); total > 0)
    say("iterations",
        std::to_string(total) + ": " + counts_text(iteration_counts(run), true, how.terminal));
  for (const auto& x : run.steps)
    if (const auto calls = call_counts_text(x.calls); !calls.empty())
      say("calls", calls);
  if (const auto* slowest = slowest_step(shown, shown_time_ms))
    say("slowest",
        one_line(slowest->id) + ", " + duration_text(shown_time_ms(*slowest, run.now_ms)));
  constexpr std::size_t failed_shown_max = 5;
  const auto failed = failure_texts(run, how);
  for (std::size_t i = 0; i < failed.size() && i < failed_shown_max; ++i)
    say("failed", failed[i]);
  if (failed.size() > failed_shown_max)
    say("", (member(run.summary, "has_more_failures") == true ? "and over " : "and ")
              + std::to_string(failed.size() - failed_shown_max) + " more");
  for (auto& line : warning_lines(run))
    lines.push_back(std::move(line));
  std::string_view key = "next";
  // Commands are to be copied: they are not cut.
  for (const auto& x : next ? *next : next_commands(run)) {
    lines.push_back("  " + pad(key, 11) + x);
    key = "";
  }
  return lines;
}

boost::json::object summary_json(const run_progress& run) {
  boost::json::array failed;
  for (const auto* x : failed_steps(run)) {
    boost::json::object step{
      {"step_id", x->id}, {"status", x->status}, {"attempt", x->attempt}, {"message", x->message}};
    if (!x->reason.is_null()) {
      step["reason"] = x->reason;
      step["fields"] = x->fields;
    }
    failed.push_back(std::move(step));
  }
  boost::json::object made{{"workflow_id", run.workflow_id},
                           {"workflow_instance_id", run.instance_id},
                           {"workflow_run_id", run.run_id},
                           {"status", run.status},
                           {"duration_ms", run_time_ms(run)}};
  if (!run.reason.empty())
    made["reason"] = run.reason;
  made["steps"] = counts_json(step_counts(run));
  if (iteration_total(run) > 0)
    made["iterations"] = counts_json(iteration_counts(run));
  if (const auto* slowest = slowest_step(run, step_time_ms))
    made["slowest_step"] = boost::json::object{{"step_id", slowest->id},
                                               {"duration_ms", step_time_ms(*slowest, run.now_ms)}};
  if (!failed.empty())
    made["failed_steps"] = std::move(failed);
  if (!run.warnings.is_null())
    made["warnings"] = run.warnings;
  if (!run.summary.is_null())
    made["summary"] = run.summary;
  return made;
}

text_lines next_commands(const run_progress& run) {
  if (!run_ended(run.status) || run.status == "SUCCEEDED")
    return {};
  const auto where = (run.renamed_to.empty() ? run.workflow_id : run.renamed_to) + " "
                     + std::to_string(run.instance_id);
  text_lines commands;
  if (const auto failed = failed_steps(run); !failed.empty()) {
    const auto& x = *failed.front();
    if (x.loop)
      commands.push_back("tutti why " + where + " " + x.id);
    else if (!x.calls.is_null())
      commands.push_back("tutti run errors " + where);
    else
      commands.push_back("tutti logs " + where + " " + x.id);
  } else {
    commands.push_back("tutti why " + where);
  }
  commands.push_back("tutti restart " + where + newer_version_option(run.summary));
  // A restart has failed again. The cause may be in a kept result, such as an input file's content.
  const auto was_kept = [&](const step_progress& step) {
    return step.status == "SUCCEEDED" && step.end_ms < run.create_ms;
  };
  if (run.run_id > 1 && run.status == "FAILED" && std::ranges::any_of(run.steps, was_kept))
    commands.push_back(commands.back() + " --from-beginning");
  return commands;
}

std::string redraw(std::size_t previous_lines, const text_lines& lines) {
  // The whole picture is one write, and every line is overwritten before its rest is cleared:
  // that is what keeps it from flickering.
  std::string out;
  if (previous_lines > 0)
    out += "\x1b[" + std::to_string(previous_lines) + "A";
  for (const auto& x : lines)
    out += "\r" + x + "\x1b[K\n";
  return out + "\x1b[J";
}

} // namespace tutti::ctl
