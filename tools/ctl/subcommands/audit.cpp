#include "config/options/values.hpp"
#include "runtime/base/api_limits.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

#include <algorithm>
#include <functional>
#include <limits>

// `tutti admin audit`: pages through the audit log with the user's filters. By default it prints
// the newest entries as a table that is never cut to the terminal's width. `--export` streams JSON
// lines, oldest first, without holding them in memory, and `--after` continues an earlier export.
namespace tutti::ctl {

namespace {

using policy::audit_page_max;

/// Calls `take` for up to `count` entries. Gives the `page_info` of the last page.
result<json_value> each_audit_entry(const invocation& call, std::int64_t count,
                                    const std::function<void(const json_value&)>& take) {
  std::string target = "/api/v3/audit?oldest_first=";
  target += call.given.has("export") ? "true" : "false";
  for (const std::string_view name : {"by", "match", "outcome", "since", "until"})
    target.append("&")
      .append(name == "match" ? "q" : name)
      .append("=")
      .append(client::percent_encode(call.given.text(name)));
  if (call.given.has("project"))
    target += "&project=" + client::percent_encode(call.given.text("project"));
  const auto link = call.link();
  for (auto cursor = call.given.text("after");;) {
    const auto page
      = TUTTI_TRY(link.get(target + "&first=" + std::to_string(std::min(count, audit_page_max))
                           + "&cursor=" + client::percent_encode(cursor)));
    for (const auto& x : elements_of(page, "elements")) {
      take(x);
      --count;
    }
    if (!call.out().flush())
      return error{ec::io, "cannot write to standard output"};
    cursor = next_cursor(page);
    if (count <= 0 || cursor.empty())
      return member(page, "page_info");
  }
}

std::string audit_page_text(const boost::json::array& all, const json_value& info, look how) {
  if (all.empty())
    return "No entries.\n";
  table shown{{"ID", "TIME", "USER", "FROM", "OUTCOME", "PERMISSION", "REQUEST"}, {}};
  for (const auto& x : all) {
    const auto cell = [&](std::string_view name) { return one_line(text_of(x, name)); };
    shown.rows.push_back({cell("id"), time_text(number_of(x, "time")),
                          cell("user") + (cell("via").empty() ? "" : " via " + cell("via")),
                          cell("from"), cell("outcome"), cell("right"),
                          one_line(cell("method") + " " + cell("path") + " " + cell("detail"))});
  }
  how.width = 0; // What was done must not be cut off.
  auto text = render(shown, how);
  if (text_of(info, "has_next_page") == "true")
    text += "Older entries: add --after " + text_of(info, "end_cursor") + "\n";
  return text;
}

exit_code handle_audit(const invocation& call) {
  const auto exports = call.given.has("export");
  result<std::int64_t> count{exports ? std::numeric_limits<std::int64_t>::max() : 50};
  if (call.given.has("number"))
    count = config::read_integer(call.given.text("number"), {1, 100'000});
  if (!count)
    return report_usage(call, "--number: " + count.error().message);
  boost::json::array all;
  const auto info = each_audit_entry(call, *count, [&](const json_value& x) {
    if (exports)
      call.out() << compact(x) << '\n';
    else
      all.push_back(x);
  });
  if (!info)
    return report(call, info.error());
  if (!exports)
    print(call, boost::json::object{{"page_info", *info}, {"elements", all}},
          audit_page_text(all, *info, call.how));
  return exit_code::ok;
}

} // namespace

command audit_subcommand() {
  return {
    .name = "audit",
    .summary = "show the audit log, newest first",
    .flags = {{"by", 0, "USER", "only entries of this user"},
              {"project", 0, "NAME", "only entries of this project, which its admins may read"},
              {"match", 0, "TEXT", "only entries with TEXT in path, permission or detail"},
              {"outcome", 0, "WORD", "done, refused or failed"},
              {"since", 0, "TIME", "12h, 2026-12-03, 2026-12-03T18:00 (UTC)"},
              {"until", 0, "TIME", "only before this time"},
              {"number", 'n', "N", "at most N entries; 50 by default, all with --export"},
              {"after", 0, "ID", "continue after this entry"},
              {"export", 0, "", "JSON lines, oldest first"}},
    .examples = "  tutti admin audit --match workflow:etl --since 7d\n"
                "  tutti admin audit --outcome refused\n"
                "  tutti admin audit --export --after 41200 >> audit.jsonl\n",
    .run = handle_audit,
  };
}

} // namespace tutti::ctl
