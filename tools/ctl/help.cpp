#include "tools/ctl/help.hpp"

#include "tools/ctl/output/text.hpp"

#include <array>
#include <utility>

namespace tutti::ctl {

namespace {

constexpr std::array<std::pair<command_group, std::string_view>, 6> group_titles{{
  {command_group::define, "Define and run workflows"},
  {command_group::inspect, "Inspect runs"},
  {command_group::monitor, "Monitor all workflows"},
  {command_group::control, "Control runs"},
  {command_group::security, "Authentication and security"},
  {command_group::administration, "Administration and setup"},
}};

std::string command_summary_line(std::string_view name, std::string_view summary) {
  constexpr std::size_t name_width = 13;
  return "  " + pad(std::string{name}, name_width) + std::string{summary} + "\n";
}

std::string usage_line(const std::string& name, std::string_view usage) {
  return "tutti " + name + (usage.empty() ? "" : " ") + std::string{usage} + " [OPTION...]\n";
}

std::string usage_lines(const std::string& name, const command& shown) {
  if (shown.subcommands.empty())
    return usage_line(name, shown.arguments.usage);
  auto lines = usage_line(name, shown.default_subcommand.empty() ? "SUBCOMMAND" : "[SUBCOMMAND]");
  return shown.run ? usage_line(name, shown.arguments.usage) + "       " + lines : lines;
}

std::string subcommands_help(const command& top) {
  std::string page = "\nSubcommands:\n";
  for (const auto& subcommand : top.subcommands)
    page += command_summary_line(
      subcommand.name, std::string{subcommand.summary}
                         + (subcommand.name == top.default_subcommand ? " (default)" : ""));
  return page + "\nRun 'tutti help " + std::string{top.name}
         + " SUBCOMMAND' for its arguments and options.\n";
}

} // namespace

std::string program_help() {
  std::string page = "tutti runs and inspects workflows on a Tutti server.\n\n"
                     "Usage: tutti COMMAND [ARGUMENT...] [OPTION...]\n";
  for (const auto& [group, title] : group_titles) {
    page.append("\n").append(title).append(":\n");
    for (const auto& listed : all_commands())
      if (listed.group == group)
        page += command_summary_line(listed.name, listed.summary);
  }
  page += command_summary_line("help", "print this page, or the help of a command");
  page += command_summary_line("version", "print the version");
  page += "\nOptions of all commands:\n" + flags_help(common_flags());
  page += "\n" + std::string{exit_code_help()};
  page += "\nRun 'tutti help COMMAND' for its arguments, options and examples.\n";
  return page;
}

std::string command_help(const command& top, const command* subcommand) {
  const auto& shown = subcommand ? *subcommand : top;
  const auto name = qualified_name(top, subcommand);
  auto page = "tutti " + name + ": " + std::string{shown.summary}
              + "\n\nUsage: " + usage_lines(name, shown);
  if (!shown.help.empty())
    page += "\n" + std::string{shown.help};
  if (!shown.subcommands.empty())
    page += subcommands_help(shown);
  page += "\nOptions:\n" + (subcommand ? flags_help(subcommand->flags) : "") + flags_help(top.flags)
          + flags_help(common_flags());
  if (!shown.examples.empty())
    page += "\nExamples:\n" + std::string{shown.examples};
  return page + "\n" + std::string{exit_code_help()};
}

std::string qualified_name(const command& top, const command* subcommand) {
  return std::string{top.name} + (subcommand ? " " + std::string{subcommand->name} : "");
}

} // namespace tutti::ctl
