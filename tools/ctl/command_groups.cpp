#include "tools/ctl/command_groups.hpp"

#include "runtime/base/list_text.hpp"

namespace tutti::ctl {

namespace {

constexpr command_list section_table[] = {
  {"Write and start workflows", "init dev validate push run backfill"},
  {"Follow and fix runs", "status runs get logs why debug restart stop"},
  {"Manage", "workflow step signal project connection secret admin login"},
};

constexpr command_list related_table[] = {
  {"dev", "demo mcp completion"},
  {"restart", "bulk"},
  {"stop", "bulk"},
  {"workflow", "template cache import airflow"},
  {"step", "limit checkpoint"},
  {"signal", "source"},
  {"project", "deployment env role"},
  {"admin", "cluster node executor backup role token client limit sink demo mcp completion"},
  {"login", "logout whoami context token"},
};

} // namespace

std::vector<const command*> command_list::commands() const {
  std::vector<const command*> found;
  for (const auto& name : split_list(names, ' '))
    if (const auto* listed = find_command(all_commands(), name))
      found.push_back(listed);
  return found;
}

std::span<const command_list> help_sections() {
  return section_table;
}

std::vector<const command*> related_commands(std::string_view group) {
  for (const auto& list : related_table)
    if (list.title == group)
      return list.commands();
  return {};
}

} // namespace tutti::ctl
