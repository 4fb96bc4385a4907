#include "actors/executors/files/data_drivers.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

#include <algorithm>
#include <set>

namespace tutti::ctl {

namespace {

std::string comma_separated_drivers(const std::vector<std::string>& items) {
  std::string text;
  for (const auto& item : items)
    text.append(text.empty() ? "" : ", ").append(item);
  return text;
}

exit_code list_driver_groups(const invocation& call) {
  boost::json::array all;
  table shown{{"NAME", "PACKAGES", "CONNECTIONS"}, {}};
  for (const auto& group : files::driver_groups()) {
    all.emplace_back(boost::json::object{{"name", group.name},
                                         {"requires", boost::json::value_from(group.requirements)},
                                         {"kinds", boost::json::value_from(group.kinds)}});
    shown.rows.push_back({group.name, comma_separated_drivers(group.requirements),
                          comma_separated_drivers(group.kinds)});
  }
  print(call, boost::json::object{{"elements", all}}, render(shown, call.how));
  return exit_code::ok;
}

exit_code handle_drivers(const invocation& call) {
  if (call.given.words.empty())
    return list_driver_groups(call);
  const auto& groups = files::driver_groups();
  std::set<std::string> pins;
  for (const auto& name : call.given.words) {
    const auto group = std::find_if(groups.begin(), groups.end(),
                                    [&](const auto& known) { return known.name == name; });
    if (group == groups.end())
      return report_usage(call, "unknown driver \"" + one_line(name)
                                  + "\"; 'tutti admin drivers' lists them");
    pins.insert(group->pins.begin(), group->pins.end());
  }
  // Always text, because it is redirected into a requirements file.
  for (const auto& pin : pins)
    call.out() << pin << '\n';
  return exit_code::ok;
}

} // namespace

command drivers_subcommand() {
  constexpr std::size_t names_max = 100;
  return {
    .name = "drivers",
    .summary = "list the drivers of data steps, or print their pinned requirements",
    .arguments = {"[DRIVER...]", 0, names_max},
    .help = "  With names, prints a requirements file for pip, to install the drivers on a node\n"
            "  that cannot reach PyPI. It needs no server.\n",
    .examples = "  tutti admin drivers\n"
                "  tutti admin drivers postgresql duckdb > requirements.txt\n",
    .run = handle_drivers,
  };
}

} // namespace tutti::ctl
