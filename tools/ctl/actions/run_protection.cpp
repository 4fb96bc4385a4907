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

struct file_protection {
  std::string reason{}; ///< empty if the new version concerns only the caller
  bool stays_inactive = false;
};

result<file_protection> protection_of_file(const invocation& call, const definition_file& file) {
  const auto workflow = workflow_of(file);
  const auto id = text_of(workflow, "id");
  // The push reports what is wrong with the file.
  if (id.empty())
    return file_protection{};
  const auto link = call.link();
  const auto stored = link.get(workflow_path(id) + "/versions/default");
  if (!stored && exit_code_of_error(stored.error().code) != exit_code::refused)
    return stored.error();
  if (!stored && !elements_of(workflow, "renamed_from").empty())
    return file_protection{.reason = "its push could rename another workflow"};
  if (!stored)
    return file_protection{.stays_inactive = has_any_trigger(workflow)};
  const auto has_trigger = has_any_trigger(workflow)
                           || has_any_trigger(member(*stored, "workflow"));
  const auto is_active = member(*stored, "is_active") == true;
  if (has_trigger && is_active)
    return file_protection{.reason = id + " is deployed, and has or gets a trigger"};
  const auto is_shared = TUTTI_TRY(is_shared_server(link));
  if (is_shared)
    return file_protection{.reason = "the server is shared, and has another version of " + id};
  const auto& author = member(member(*stored, "metadata"), "version_author");
  const auto name = author.is_string() ? std::string{author.get_string()} : text_of(author, "name");
  if (name != call.user)
    return file_protection{.reason = name + " has pushed another version of " + id};
  return file_protection{.stays_inactive = has_trigger};
}

} // namespace

result<run_protection> protection_of(const invocation& call, const definition_set& definitions) {
  run_protection out;
  std::vector<std::string> reasons;
  for (const auto& file : definitions.files) {
    auto found = TUTTI_TRY(protection_of_file(call, file));
    reasons.push_back(std::move(found.reason));
    out.push_options.push_back(found.stays_inactive ? plan_options{{"activate", "false"}}
                                                    : plan_options{});
  }
  if (std::ranges::all_of(reasons, &std::string::empty))
    return out;
  // A file that repeats the active version changes nothing.
  const std::vector<plan_options> dry_runs(reasons.size(), {{"dry_run", "true"}});
  const auto plans = push_definitions(call, call.link(), definitions, true, dry_runs).responses;
  for (std::size_t at = 0; at < reasons.size(); ++at)
    if (!reasons[at].empty() && (at >= plans.size() || member(plans[at], "unchanged") != true))
      return run_protection{.reason_for_trial = reasons[at]};
  return out;
}

} // namespace tutti::ctl
