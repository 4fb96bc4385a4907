#include "runtime/engine/state/step_failure.hpp"

#include "runtime/base/failure_reasons.hpp"
#include "runtime/model/wording/plain_messages.hpp"

#include <algorithm>

// Says in one line why an attempt has failed, for lists, hooks and parent runs. The cause is not in
// one field: it can be the job's own error line, the last error of the timeline, an HTTP status, or
// the failure of an iteration or a subworkflow. These functions choose among them in the same order
// everywhere.
namespace tutti::engine {

namespace {

std::string failed_iterations_text(const foreach_state& loop) {
  auto failed = loop.failed;
  for (const auto& [first, last] : loop.timed_out.intervals())
    failed.add(first, last);
  if (failed.empty())
    return {};
  auto text = std::to_string(failed.count()) + " of " + std::to_string(loop.total)
              + " iterations failed: " + intervals_text(failed);
  if (const auto left = loop.total - failed.count() - loop.succeeded.count() - loop.stopped.count();
      left > 0)
    text += "; " + std::to_string(left) + " never started";
  return text;
}

std::string shortened_failure(std::string text) {
  constexpr std::size_t bytes_max = 1000;
  if (text.size() <= bytes_max)
    return text;
  auto end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U)
    --end;
  return text.substr(0, end) + "...";
}

} // namespace

std::string last_error(const std::vector<model::timeline_event>& timeline) {
  const auto last = std::find_if(timeline.rbegin(), timeline.rend(), [](const auto& x) {
    return x.type == model::timeline_type::details
           || (x.type == model::timeline_type::log && x.level == model::log_level::error);
  });
  if (last == timeline.rend())
    return {};
  // The message of an event with errors is only a headline, such as the new status.
  auto text = last->errors ? model::plain_errors(*last->errors) : std::string{};
  return text.empty() ? std::string{last->message} : text;
}

std::string failure_text(const step_state& attempt) {
  auto text = last_error(attempt.timeline);
  if (text.empty())
    text = attempt.loop ? failed_iterations_text(*attempt.loop) : http_failure_text(attempt);
  if (text.empty() && !attempt.timeline.empty())
    text = model::plain_note(attempt.timeline.back().message);
  return shortened_failure(std::move(text));
}

std::string job_error_line(const step_state& attempt) {
  const auto& failure = attempt.failure;
  return failure && failure->reason != failure_reason::killed_by_signal
           ? shortened_failure(failure->excerpt.empty() ? failure->cause : failure->excerpt)
           : std::string{};
}

bool has_failed_before_process(const step_state& attempt) {
  using namespace failure_reason;
  // Files can fail before or after the process. Only a process that has run has used memory.
  if (!attempt.failure || (attempt.process && attempt.process->peak_memory_bytes > 0))
    return false;
  const auto unstarted
    = {start_failed,  invalid_command,      secret_unavailable,      isolation_unavailable,
       invalid_files, file_transfer_failed, environment_build_failed};
  return std::ranges::count(unstarted, attempt.failure->reason) > 0;
}

std::string failure_with_cause(const step_state& attempt) {
  if (!has_cause_below(attempt) || !last_error(attempt.timeline).empty())
    return failure_text(attempt);
  if (attempt.repeat && !attempt.repeat->template_name.empty())
    return shortened_failure("Template " + attempt.repeat->template_name + " "
                             + attempt.cause_below);
  const auto& child = attempt.child;
  const auto subject
    = child ? "Subworkflow " + child->workflow_id + "/" + std::to_string(child->instance_id)
            : (attempt.loop ? failure_text(attempt) + "; iteration " : "Iteration ")
                + std::to_string(attempt.cause_iteration);
  return shortened_failure(subject + " " + attempt.cause_below);
}

bool has_cause_below(const step_state& attempt) {
  const auto& loop = attempt.loop;
  return !attempt.cause_below.empty()
         && (!loop || loop->failed.contains(attempt.cause_iteration)
             || loop->timed_out.contains(attempt.cause_iteration));
}

std::string http_failure_text(const step_state& attempt) {
  if (!attempt.http || attempt.http->status_code == 0 || attempt.http->succeeded)
    return {};
  return "The HTTP request failed with status code " + std::to_string(attempt.http->status_code);
}

std::string intervals_text(const interval_set& numbers) {
  constexpr std::size_t shown_max = 5;
  std::string text;
  std::size_t shown = 0;
  for (const auto& [first, last] : numbers.intervals()) {
    if (shown++ == shown_max)
      return text + ", ...";
    text.append(text.empty() ? "" : ", ").append(std::to_string(first));
    if (last != first)
      text.append("-").append(std::to_string(last));
  }
  return text;
}

} // namespace tutti::engine
