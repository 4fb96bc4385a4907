#include "tools/ctl/help.hpp"

#include "tools/ctl/command_groups.hpp"
#include "tools/ctl/output/text.hpp"

#include <set>

// Generates the help pages from the declarations of the commands, so the help cannot drift from
// what the parser accepts. The first page shows only the common commands, in the sections of
// command_groups.cpp. `--all` adds the rest.
namespace tutti::ctl {

namespace {

constexpr std::string_view address_help
  = "  ID is a workflow, and RUN the number of a run or 'latest'. You can also write\n"
    "  orders/7/load, orders/7.2 for the second attempt of a run, or a web UI link.\n";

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

std::string related_help(const command& top) {
  std::string lines;
  for (const auto* related : related_commands(top.name))
    lines += "  tutti " + command_summary_line(related->name, related->summary).substr(2);
  return lines.empty() ? lines : "\nRelated commands:\n" + lines;
}

std::string wide_help_line(std::string_view name, std::string_view text) {
  constexpr std::size_t name_width = 25;
  return "  " + pad(name, name_width) + std::string{text} + "\n";
}

std::string lines_with_subcommands(const command& top) {
  auto lines = wide_help_line(top.name, top.summary);
  for (const auto& subcommand : top.subcommands)
    lines += wide_help_line(qualified_name(top, &subcommand), subcommand.summary);
  return lines;
}

} // namespace

std::string program_help() {
  std::string page = "tutti runs and inspects workflows on a Tutti server.\n\n"
                     "Usage: tutti COMMAND [ARGUMENT...] [OPTION...]\n";
  for (const auto& section : help_sections()) {
    page.append("\n").append(section.title).append(":\n");
    for (const auto* listed : section.commands())
      page += command_summary_line(listed->name, listed->summary);
  }
  page += "\nOptions of all commands:\n" + flags_help(common_flags());
  page += "\n" + std::string{exit_code_help()};
  return page
         + "\nRun 'tutti COMMAND --help' for its subcommands, options and examples,\n"
           "'tutti help --all' for all commands, and 'tutti version' for the version.\n";
}

std::string complete_help() {
  std::string page = "Usage: tutti COMMAND [ARGUMENT...] [OPTION...]\n";
  std::set<const command*> shown;
  for (const auto& section : help_sections()) {
    page.append("\n").append(section.title).append(":\n");
    for (const auto* listed : section.commands()) {
      page += lines_with_subcommands(*listed);
      shown.insert(listed);
    }
  }
  page += "\nOther commands:\n";
  for (const auto& top : all_commands())
    if (!shown.contains(&top))
      page += lines_with_subcommands(top);
  return page + wide_help_line("help", "print the help of a command, or with --all this list")
         + wide_help_line("version", "print the version");
}

std::string command_help(const command& top, const command* subcommand) {
  const auto& shown = subcommand ? *subcommand : top;
  const auto name = qualified_name(top, subcommand);
  auto page = "tutti " + name + ": " + std::string{shown.summary}
              + "\n\nUsage: " + usage_lines(name, shown);
  if (takes_run(shown))
    page.append("\n").append(address_help);
  if (!shown.help.empty())
    page += "\n" + std::string{shown.help};
  if (!shown.subcommands.empty())
    page += subcommands_help(shown);
  if (!subcommand)
    page += related_help(top);
  page += "\nOptions:\n" + flags_help(shown.flags)
          + (subcommand && top.arguments.max == 0 ? flags_help(top.flags) : "")
          + flags_help(common_flags());
  if (!shown.examples.empty())
    page += "\nExamples:\n" + std::string{shown.examples};
  return page + "\n" + std::string{exit_code_help()};
}

std::string qualified_name(const command& top, const command* subcommand) {
  return std::string{top.name} + (subcommand ? " " + std::string{subcommand->name} : "");
}

} // namespace tutti::ctl
