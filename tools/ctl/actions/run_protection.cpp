#include "tools/ctl/actions/run_protection.hpp"

#include "tools/ctl/actions/push.hpp"
#include "tools/ctl/api/address.hpp"
#include "tools/ctl/untracked_files.hpp"

#include <algorithm>

namespace tutti::ctl {

namespace {

bool has_any_trigger(const json_value& workflow) {
  return !elements_of(workflow, "time_triggers").empty()
         || !elements_of(workflow, "signal_triggers").empty();
}

/// Empty if a new version of the workflow concerns only the caller.
result<std::string> reason_to_protect(const invocation& call, const definition_file& file) {
  const auto workflow = workflow_of(file);
  const auto id = text_of(workflow, "id");
  // The push reports what is wrong with the file.
  if (id.empty())
    return std::string{};
  if (has_any_trigger(workflow))
    return id + " has a schedule or another trigger";
  const auto link = call.link();
  const auto stored = link.get(workflow_path(id) + "/versions/default");
  if (!stored && exit_code_of_error(stored.error().code) != exit_code::refused)
    return stored.error();
  if (!stored)
    return std::string{};
  if (has_any_trigger(member(*stored, "workflow")))
    return "the server's workflow " + id + " has a schedule or another trigger";
  const auto is_shared = TUTTI_TRY(is_shared_server(link));
  if (is_shared)
    return "the server is shared, and has another version of " + id;
  const auto& author = member(member(*stored, "metadata"), "version_author");
  const auto name = author.is_string() ? std::string{author.get_string()} : text_of(author, "name");
  return name == call.user ? std::string{} : name + " has pushed another version of " + id;
}

} // namespace

result<std::string> reason_against_push(const invocation& call, const definition_set& definitions) {
  std::vector<std::string> reasons;
  for (const auto& file : definitions.files) {
    auto reason = TUTTI_TRY(reason_to_protect(call, file));
    reasons.push_back(std::move(reason));
  }
  if (std::ranges::all_of(reasons, &std::string::empty))
    return std::string{};
  // A file that repeats the active version changes nothing.
  const std::vector<plan_options> dry_runs(reasons.size(), {{"dry_run", "true"}});
  const auto plans = push_definitions(call, call.link(), definitions, true, dry_runs).responses;
  for (std::size_t at = 0; at < reasons.size(); ++at)
    if (!reasons[at].empty() && (at >= plans.size() || member(plans[at], "unchanged") != true))
      return reasons[at];
  return std::string{};
}

} // namespace tutti::ctl
