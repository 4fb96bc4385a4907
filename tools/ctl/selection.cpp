#include "tools/ctl/selection.hpp"

#include "config/options/nearest.hpp"
#include "tools/ctl/command_groups.hpp"
#include "tools/ctl/help.hpp"

#include <algorithm>

// This directory is the `tutti` program. Each file in commands/ declares one command, and each in
// subcommands/ one of the larger subcommands. actions/ has what several commands share, api/ makes
// the requests, and output/ formats the responses. The files here parse a command line and dispatch
// it.
//
// This file decides which subcommand a command line means, and parses its flags.
namespace tutti::ctl {

namespace {

/// Adds the flags of `more` whose names are new.
void merge_flags(std::vector<flag>& flags, const std::vector<flag>& more) {
  for (auto added : more) {
    if (std::ranges::count(flags, added.name, &flag::name) > 0)
      continue;
    if (std::ranges::count(flags, added.letter, &flag::letter) > 0)
      added.letter = 0;
    flags.push_back(added);
  }
}

/// The flags that `subcommand` accepts; with `siblings`, also those of the other subcommands.
std::vector<flag> accepted_flags(const command& top, const command* subcommand, bool siblings) {
  auto flags = common_flags();
  merge_flags(flags, top.flags);
  if (subcommand)
    merge_flags(flags, subcommand->flags);
  if (siblings)
    for (const auto& sibling : top.subcommands)
      merge_flags(flags, sibling.flags);
  return flags;
}

error unknown_subcommand(const command& top, const std::string& name) {
  std::vector<std::string> known;
  std::string list;
  for (const auto& subcommand : top.subcommands) {
    known.emplace_back(subcommand.name);
    list.append(list.empty() ? "" : ", ").append(subcommand.name);
  }
  for (const auto* related : related_commands(top.name))
    known.emplace_back(related->name);
  if (name.empty())
    return bad_request("missing subcommand; expected one of: " + list);
  const auto guess = config::did_you_mean(name, known);
  return bad_request("unknown subcommand '" + name + "'"
                     + (guess.empty() ? "; expected one of: " + list : guess));
}

/// Rejects the flags that belong to other subcommands.
status check_sibling_flags(const command& top, const selection& selected) {
  const auto own = accepted_flags(top, selected.subcommand, false);
  for (const auto& sibling : top.subcommands)
    for (const auto& other : sibling.flags)
      if (selected.given.has(other.name) && std::ranges::count(own, other.name, &flag::name) == 0)
        return bad_request("--" + std::string{other.name} + " is an option of 'tutti "
                           + qualified_name(top, &sibling) + "'");
  return unit{};
}

/// For `run`, whose first argument is a subcommand if one has that name, unless it follows `--`.
result<selection> select_beside_arguments(const command& top,
                                          const std::vector<std::string>& texts) {
  const auto line = split_command(accepted_flags(top, nullptr, true), texts);
  const auto is_escaped = std::ranges::find(texts, "--") < std::ranges::find(texts, line.verb);
  selection selected{.subcommand = is_escaped ? nullptr : find_command(top.subcommands, line.verb)};
  auto parsed = selected.subcommand
                  ? parse_arguments(accepted_flags(*selected.subcommand, nullptr, false), line.rest)
                  : parse_arguments(accepted_flags(top, nullptr, false), texts);
  if (!parsed)
    return bad_request(parsed.error().message + workflow_name_hint(top, selected));
  selected.given = std::move(*parsed);
  return selected;
}

} // namespace

std::string workflow_name_hint(const command& top, const selection& selected) {
  if (top.arguments.max == 0 || !selected.subcommand || !selected.given.words.empty())
    return {};
  return "; for a workflow of that name, write: tutti " + std::string{top.name} + " -- "
         + std::string{selected.subcommand->name};
}

const command* select_related(const command& top, const std::vector<std::string>& texts) {
  // The argument of a command such as `stop` is never the name of another command.
  if (top.subcommands.empty())
    return nullptr;
  const auto name = split_command(common_flags(), texts).verb;
  for (const auto* related : related_commands(top.name))
    if (related->name == name)
      return related;
  return nullptr;
}

result<selection> select_command(const command& top, const std::vector<std::string>& texts) {
  if (top.arguments.max > 0)
    return select_beside_arguments(top, texts);
  const auto line = split_command(accepted_flags(top, nullptr, true), texts);
  const auto* named = find_command(top.subcommands, line.verb);
  selection selected{.subcommand = line.verb.empty()
                                     ? find_command(top.subcommands, top.default_subcommand)
                                     : named};
  selected.given = TUTTI_TRY(
    parse_arguments(accepted_flags(top, selected.subcommand, true), named ? line.rest : texts));
  if (selected.given.has("help")) {
    selected.subcommand = named;
    return selected;
  }
  if (!selected.subcommand && !top.run)
    return unknown_subcommand(top, line.verb);
  TUTTI_TRY(check_sibling_flags(top, selected));
  return selected;
}

} // namespace tutti::ctl
