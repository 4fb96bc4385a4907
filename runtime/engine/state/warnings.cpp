#include "runtime/engine/state/warnings.hpp"

#include "runtime/base/warning_reasons.hpp"

namespace tutti::engine {

namespace {

bool can_be_fatal(std::string_view reason) {
  // These say how the code has run. Its result is not in doubt.
  if (reason == warning_reason::local_call || reason == warning_reason::cleanup_skipped)
    return false;
  // The target of a Copy step may be meant to keep the history of its source, or to be pruned.
  if (reason == "rows_kept" || reason == "rows_missing")
    return false;
  // The file may be a report that no later run reads.
  if (reason == "files_overwritten")
    return false;
  // A workflow for production may also run on a laptop, which has no such accounts.
  if (reason == warning_reason::isolation_ignored)
    return false;
  // The file may never change, and workflows of 0.5.0 cache such steps without a warning.
  if (reason == "file_not_in_key")
    return false;
  // The converted number equals the original, and differs only when it is formatted.
  if (reason == "value_converted")
    return false;
  // The stored values are exact. Only some queries of the table would be wrong.
  if (reason == "decimal_as_text")
    return false;
  // Workflows of 0.5.0 load such files without a warning, and mostly with the right values.
  return reason != warning_reason::decimal_comma && reason != "file_guessed";
}

} // namespace

bool fails_on_warning(const run_context& run) {
  return run.properties().inherits_fail_on_warning
         || run.workflow->workflow.fail_on_warning.value_or(false);
}

const run_warning* fatal_warning(const step_memory& step) {
  for (const auto& warning : step.state.warnings.listed)
    if (can_be_fatal(warning.reason) && fails_on_warning(*step.run))
      return &warning;
  return nullptr;
}

warning_counts warnings_of_start(const run_context& run) {
  warning_counts out;
  // A restart has only notes there.
  if (run.spec.run_id != 1)
    return out;
  for (const auto& message : run.spec.warnings)
    out.add_once({.workflow_id = run.defining_workflow(),
                  .reason = std::string{warning_reason::start_warning},
                  .message = message});
  return out;
}

} // namespace tutti::engine
