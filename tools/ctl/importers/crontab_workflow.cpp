#include "tools/ctl/importers/crontab_workflow.hpp"

#include "runtime/base/text.hpp"
#include "runtime/dsl/yaml_writer.hpp"
#include "runtime/params/interpolate.hpp"
#include "tools/ctl/importers/crontab_command.hpp"

#include <algorithm>
#include <sstream>

// Writes the YAML of a workflow that behaves like one crontab entry. Tutti's defaults differ from
// cron's, so cron's are spelled out: runs may overlap, missed times are not caught up, nothing is
// retried, and the command gets cron's variables and home directory. What cannot be the same, such
// as mail on any output, becomes a warning.
namespace tutti::ctl {

namespace {

std::string crontab_variable(const crontab_entry& entry, std::string_view name,
                             std::string_view fallback = {}) {
  const auto* value = entry.variables.find(name);
  return value ? *value : std::string{fallback};
}

bool is_listed_word(std::string_view word, std::string_view list) {
  return list.find(" " + std::string{word} + " ") != std::string_view::npos;
}

void write_crontab_mail(dsl::yaml_writer& out, const crontab_entry& entry,
                        std::vector<std::string>& warnings) {
  const auto to = crontab_variable(entry, "MAILTO");
  if (to.empty())
    return;
  if (to.find('@') == std::string::npos)
    return warnings.push_back("MAILTO names the local user " + to
                              + "; to get mail, add on_failure: {mail: ADDRESS}");
  warnings.emplace_back("MAILTO gets mail when the command fails, and not whenever it prints");
  out.open("on_failure");
  out.text("mail", params::escape_dollars(to));
  if (const auto from = crontab_variable(entry, "MAILFROM"); from.find('@') != std::string::npos)
    out.text("from", params::escape_dollars(from));
  out.scalar("message", R"("$run_message\n\n$failure_log")");
  out.close();
}

/// Starts with the variables that cron sets itself.
void write_crontab_env(dsl::yaml_writer& out, const crontab_entry& entry,
                       const crontab_context& context, std::vector<std::string>& warnings) {
  ordered_map<std::string> env{{"PATH", "/usr/bin:/bin"},
                               {"SHELL", "/bin/sh"},
                               {"LOGNAME", context.account},
                               {"TZ", context.timezone}};
  if (!context.home.empty())
    env.set("HOME", context.home);
  // Cron does not kill what a command leaves running.
  env.set("TUTTI_WAIT_FOR_BACKGROUND", "1");
  for (const auto& [name, value] : entry.variables) {
    if (name == "RANDOM_DELAY")
      warnings.emplace_back("RANDOM_DELAY is not converted; set fuzzy_max_delay in the schedule");
    if (!is_listed_word(name, " MAILTO MAILFROM CRON_TZ RANDOM_DELAY "))
      env.set(name, value);
    for (const std::string_view part : {"PASSWORD", "PASSWD", "SECRET", "TOKEN"})
      if (upper(name).find(part) != std::string::npos)
        warnings.push_back("everyone who can view the workflow can read " + name
                           + "; store it with tutti secret set");
  }
  out.open("env");
  for (const auto& [name, value] : env)
    out.text(name, params::escape_dollars(value));
  out.close();
}

} // namespace

std::string crontab_entry_name(const crontab_entry& entry) {
  constexpr std::size_t name_max = 40;
  constexpr std::string_view wrappers
    = " cd flock nice ionice timeout env exec sudo test command source . sh bash python python3 "
      "perl php ruby node run-parts ";
  std::istringstream words{entry.command};
  // The name comes from the first word that is no wrapper, option, assignment or redirection, and
  // no argument of `cd` or the like.
  std::string before;
  for (std::string word; words >> word; before = word) {
    auto name = lower(word.substr(word.rfind('/') + 1));
    if (is_listed_word(name, wrappers) || is_listed_word(before, " cd . source > >> -x ")
        || name.empty() || name.front() < 'a' || name.front() > 'z' || name.ends_with(".lock")
        || word.find_first_of("=>") != std::string::npos)
      continue;
    name.resize(std::min({name.find('.'), name.size(), name_max}));
    std::ranges::replace_if(
      name, [](char c) { return !is_digit(c) && c != '_' && (c < 'a' || c > 'z'); }, '-');
    return std::string{trimmed(name, "-")};
  }
  return "job";
}

result<std::string> crontab_workflow(const std::string& id, const crontab_entry& entry,
                                     const crontab_context& context,
                                     std::vector<std::string>& warnings) {
  const auto command = TUTTI_TRY(crontab_command(entry, warnings));
  dsl::yaml_writer out;
  out.scalar("tutti", "2");
  out.open("workflow");
  out.text("id", id);
  if (!entry.comment.empty())
    out.text("description", entry.comment);
  out.text("owner", context.owner);
  out.text("schedule", entry.schedule);
  out.text("timezone", crontab_variable(entry, "CRON_TZ", context.timezone));
  out.scalar("catchup", "none");
  out.scalar("run_strategy", "PARALLEL");
  out.scalar("workflow_concurrency", "20");
  out.scalar("step_concurrency", "20");
  write_crontab_mail(out, entry, warnings);
  // Cron's shell continues after a failed command, unlike the default shell.
  const auto shell = params::escape_dollars(crontab_variable(entry, "SHELL", "/bin/sh"));
  out.scalar("defaults", "{shell: " + dsl::text_scalar(shell, true) + "}");
  out.open("jobs");
  out.open_item("job");
  out.scalar("id", "command");
  out.scalar("type", "shell");
  out.text("command", command);
  out.scalar("retry", "{errors: 0, platform: 0, timeouts: 0}");
  if (!entry.user.empty())
    out.text("run_as", params::escape_dollars(entry.user));
  if (const auto home = crontab_variable(entry, "HOME", context.home); !home.empty())
    out.text("working_dir", params::escape_dollars(home));
  else
    warnings.push_back("this machine has no account " + context.account
                       + "; set working_dir and HOME to its home directory");
  write_crontab_env(out, entry, context, warnings);
  return std::move(out).take();
}

} // namespace tutti::ctl
