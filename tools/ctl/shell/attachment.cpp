#include "tools/ctl/shell/attachment.hpp"

#include "runtime/base/text.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/output/text.hpp"

#include <fmt/ranges.h>

#include <algorithm>

// The shell has no built-in list of a node's commands. On attaching, it fetches the node's catalog
// of commands, options and SQL tables, and this file derives the help, the option parsing and the
// request URLs from it. One CLI therefore works with nodes of any release.
namespace tutti::ctl {

namespace {

constexpr std::size_t usage_width = 28;

std::string_view view_of(const json_value& x) {
  return x.is_string() ? std::string_view{x.get_string()} : std::string_view{};
}

std::string usage_of(const json_value& command) {
  auto out = text_of(command, "name");
  for (const auto& word : elements_of(command, "words"))
    out.append(" ").append(view_of(word));
  return out;
}

std::string help_line(std::string_view usage, std::string_view summary) {
  return "  " + pad(usage, usage_width) + std::string{summary} + "\n";
}

} // namespace

status attachment::attach(const std::string& node) {
  const auto number = node.substr(lower(node).starts_with('n') ? 1 : 0);
  if (!node.empty() && (number.empty() || digits_at(number, 0) != number.size()))
    return bad_request("'" + node + "' is not a node: expected its number, as in 'cluster status'");
  const auto answer = TUTTI_TRY(link.get("/api/v3/shell/help?node=" + number));
  catalog = member(answer, "value");
  return unit{};
}

std::string attachment::name() const {
  const auto cluster = text_of(catalog, "cluster");
  return one_line("n" + text_of(catalog, "node") + (cluster.empty() ? "" : "@") + cluster);
}

const json_value* attachment::find(const std::string& command) const {
  for (const auto& x : elements_of(catalog, "commands"))
    if (text_of(x, "name") == command)
      return &x;
  return nullptr;
}

std::string attachment::target(const std::string& command, const arguments& args) const {
  auto out = "/api/v3/shell/" + command + "?node=" + std::to_string(number_of(catalog, "node"));
  for (const auto& word : args.words)
    out.append("&word=").append(client::percent_encode(word));
  for (const auto& [option, values] : args.flags)
    if (option != "yes")
      out.append("&").append(option).append("=").append(client::percent_encode(values.back()));
  return out;
}

std::vector<flag> attachment::flags_of(const json_value& command) {
  std::vector<flag> out;
  for (const auto& x : elements_of(command, "options"))
    out.push_back({view_of(member(x, "name")), 0, view_of(member(x, "value"))});
  if (member(command, "acts") == true)
    out.push_back({"yes", 'y'});
  out.push_back({"help", 'h'});
  return out;
}

std::vector<std::string> attachment::first_words() const {
  std::vector<std::string> out{"version", "select"};
  for (const auto& x : elements_of(catalog, "commands"))
    out.push_back(text_of(x, "name"));
  for (const auto& [usage, summary] : session_commands)
    out.emplace_back(usage.substr(0, usage.find(' ')));
  for (const auto& x : all_commands())
    out.emplace_back(x.name);
  return out;
}

std::string attachment::help() const {
  std::string page;
  for (const auto acts : {false, true}) {
    page += acts ? "\nActions (confirmed and logged):\n" : "Inspection:\n";
    for (const auto& x : elements_of(catalog, "commands"))
      if (member(x, "acts") == acts)
        page += help_line(usage_of(x), text_of(x, "summary"));
  }
  page += "\nSession:\n";
  for (const auto& [usage, summary] : session_commands)
    page += help_line(usage, summary);
  return page
         + "\nAn ACTOR is named like workflow:etl, run:etl/7/1 or step:etl/7/1/load; a PATTERN\n"
           "can contain * and ?. The commands of tutti also work here: runs, why etl, cluster "
           "status.\n";
}

std::string attachment::help(const json_value& command) const {
  auto page = usage_of(command) + ": " + text_of(command, "summary") + "\nRequires "
              + text_of(command, "needs") + " on the cluster.\n";
  for (const auto& x : elements_of(command, "options")) {
    const auto fallback = text_of(x, "default");
    page += help_line("--" + text_of(x, "name") + " " + text_of(x, "value") + "  ",
                      fallback.empty() ? "" : fallback + " by default");
  }
  if (member(command, "acts") == true)
    page += help_line("--yes", "skip the confirmation");
  if (text_of(command, "name") != "sql")
    return page;
  page += "Put options before the query. Tables:\n";
  const auto& tables = member(catalog, "tables");
  for (const auto& entry : object_of(catalog, "tables")) {
    page += "  " + pad(entry.key(), 10);
    for (const auto& column : elements_of(tables, entry.key()))
      page.append(" ").append(view_of(column));
    page += "\n";
  }
  std::vector<std::string> stored;
  for (const auto& entry : object_of(catalog, "stored_tables"))
    stored.emplace_back(entry.key());
  if (stored.empty())
    return page;
  std::sort(stored.begin(), stored.end());
  page += "Stored tables ('help sql TABLE' lists the columns):\n";
  for (const auto& line : wrap(fmt::format("{}", fmt::join(stored, " ")), 78))
    page += "  " + line + "\n";
  return page;
}

std::vector<std::string> attachment::columns_of(const std::string& table) const {
  const auto columns = strings_of(member(catalog, "tables"), table);
  return columns.empty() ? strings_of(member(catalog, "stored_tables"), table) : columns;
}

} // namespace tutti::ctl
