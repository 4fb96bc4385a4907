#include "tools/ctl/dispatch.hpp"

#include "actors/api/version.hpp"
#include "config/options/nearest.hpp"
#include "runtime/model/environments/names.hpp"
#include "runtime/model/projects/project.hpp"
#include "tools/ctl/actions/calls.hpp"
#include "tools/ctl/actions/iterations.hpp"
#include "tools/ctl/actions/run_address.hpp"
#include "tools/ctl/actions/web_pages.hpp"
#include "tools/ctl/command_groups.hpp"
#include "tools/ctl/contexts.hpp"
#include "tools/ctl/dev/discovery.hpp"
#include "tools/ctl/help.hpp"
#include "tools/ctl/project/enclosing_project.hpp"
#include "tools/ctl/python_export.hpp"
#include "tools/ctl/selection.hpp"

#include <algorithm>
#include <map>

namespace tutti::ctl {

namespace {

constexpr std::string_view default_server = "http://127.0.0.1:8080";

/// `; did you mean ...?` for an unknown command, or empty.
std::string command_guess(const std::string& name) {
  // What other tools call them; by its letters `top` would be `stop`.
  constexpr std::pair<std::string_view, std::string_view> synonyms[]
    = {{" top ps ", "runs --active"},
       {" ls list workflows ", "workflow list"},
       {" show describe info inspect ", "get"},
       {" start trigger submit exec ", "run"},
       {" apply deploy create ", "push"},
       {" lint check ", "validate"},
       {" cancel abort terminate ", "stop"},
       {" kill ", "stop --kill"},
       {" rerun ", "restart"},
       {" tail ", "logs"},
       {" unpause continue ", "workflow resume"},
       {" rm remove ", "workflow delete"},
       {" deactivate ", "workflow disable"},
       {" open ui web browse ", "status --web"}};
  for (const auto& [words, ours] : synonyms)
    if (words.find(" " + name + " ") != std::string_view::npos)
      return "; did you mean '" + std::string{ours} + "'?";
  std::vector<std::string> known{"help", "version"};
  for (const auto& top : all_commands())
    known.emplace_back(top.name);
  std::map<std::string, std::string> qualified;
  for (const auto& section : help_sections())
    for (const auto* group : section.commands())
      for (const auto& verb : group->subcommands)
        if (!find_command(all_commands(), verb.name))
          qualified.emplace(known.emplace_back(verb.name), qualified_name(*group, &verb));
  const auto guess = qualified.contains(name) ? name : config::nearest(name, known);
  return guess.empty()
           ? guess
           : "; did you mean '" + (qualified.contains(guess) ? qualified.at(guess) : guess) + "'?";
}

exit_code unknown_command(const std::string& name, surroundings& around) {
  return report_usage(around.err, "", "unknown command '" + name + "'" + command_guess(name));
}

exit_code print_help(const std::vector<std::string>& texts, surroundings& around) {
  const auto line = split_command(common_flags(), texts);
  // Those two have nothing to tell beyond the page of the program.
  if (line.verb.empty() || line.verb == "help" || line.verb == "version") {
    around.out << (std::ranges::count(texts, "--all") > 0 ? complete_help() : program_help());
    return exit_code::ok;
  }
  const auto* top = find_command(all_commands(), line.verb);
  if (!top)
    return unknown_command(line.verb, around);
  auto below = split_command(common_flags(), line.rest);
  if (const auto* related = select_related(*top, {below.verb, "--help"})) {
    top = related;
    below = split_command(common_flags(), below.rest);
  }
  around.out << command_help(*top, find_command(top->subcommands, below.verb));
  return exit_code::ok;
}

/// The flag, else the first variable that is set, else the default.
std::string chosen(const arguments& given, std::string_view name, const surroundings& around,
                   std::initializer_list<const char*> variables, std::string_view otherwise) {
  if (given.has(name))
    return given.text(name);
  for (const auto* x : variables)
    if (auto value = around.variables(x); value && !value->empty())
      return *value;
  return std::string{otherwise};
}

/// Takes `HOST:PORT`, the URL of the API, and the link that `tutti dev` prints, too.
std::string server_url(std::string url) {
  if (url.starts_with("http://127.0.0.1:"))
    url = url.substr(0, url.find("/@"));
  while (!url.empty() && url.back() == '/')
    url.pop_back();
  if (constexpr std::string_view api = "/api/v3"; url.ends_with(api))
    url.resize(url.size() - api.size());
  return url.find(":/") == std::string::npos && !url.starts_with("unix:") ? "http://" + url : url;
}

invocation invocation_of(arguments given, surroundings& around) {
  auto named = chosen(given, "server", around, {"TUTTI_SERVER"}, "");
  const auto form = given.text("output");
  const auto no_colour = around.variables("NO_COLOR");
  invocation call{around, std::move(given), {}, !named.empty(), {}, false, !form.empty(), {}};
  call.server = server_url(named.empty() ? std::string{default_server} : named);
  call.user = chosen(call.given, "user", around, {"TUTTI_USER", "USER"}, "anonymous");
  call.environment = chosen(call.given, "env", around, {"TUTTI_ENV"}, "");
  // If an environment can have the name, the server decides.
  if (model::is_production_alias(call.environment) && !model::is_full_project_name(call.environment)
      && !call.given.has("env"))
    call.environment.clear();
  call.json = form.empty() ? !around.terminal : form == "json";
  call.how.terminal = around.terminal;
  call.how.colour = around.terminal && !(no_colour && !no_colour->empty());
  call.how.width = around.terminal ? around.width : 0;
  call.how.height = around.terminal ? around.height : 0;
  return call;
}

status check_arguments(const command& selected, const arguments& given) {
  const auto& [usage, min, max] = selected.arguments;
  if (given.words.size() < min)
    return bad_request("missing argument; expected " + std::string{usage});
  if (given.words.size() > max && !names_iterations(selected, given))
    return bad_request("unexpected argument \"" + given.words[max] + "\""
                       + (usage.empty() ? "" : "; expected " + std::string{usage}));
  if (given.has("project") && given.has("owner"))
    return bad_request("--project cannot be combined with --owner: a project owns its workflows");
  if (auto form = given.text("output"); given.has("output") && form != "text" && form != "json")
    return bad_request("-o " + form + ": must be text or json");
  return unit{};
}

/// For a file of a project, a short name must not select the environment of another project.
void qualify_environment(invocation& call) {
  if ((call.command_name != "push" && call.command_name != "run") || call.environment.empty()
      || call.environment.find('@') != std::string::npos)
    return;
  const auto& argument = call.given.words.front();
  if (!names_file(argument) || is_folder(argument))
    return;
  if (const auto project = project_around(python_file_of(argument).value_or(argument));
      project && *project)
    call.environment = (*project)->settings.name + "@" + call.environment;
}

/// `--env "$UNSET"` and `TUTTI_ENV=$UNSET` must not select production. A dry run changes nothing,
/// so a CI job may clear the variable to see the plan for production.
status check_selected_environment(const invocation& call) {
  if (call.given.has("env") && call.environment.empty())
    return bad_request("--env is empty; name an environment, or omit --env to select production");
  if (call.around.variables("TUTTI_ENV") == "" && !call.given.has("env")
      && !call.given.has("dry-run"))
    return bad_request(
      "TUTTI_ENV is empty; set it to an environment, or unset it to select production");
  // The server checks a pattern.
  if (call.environment.ends_with('*') && call.environment == one_line(call.environment))
    return unit{};
  if (call.environment.empty() || model::is_full_project_name(call.environment))
    return unit{};
  return bad_request("invalid environment \"" + call.environment
                     + "\" in --env or TUTTI_ENV: expected NAME or PROJECT@NAME, with lowercase "
                       "letters, digits, '_' and single '-'");
}

exit_code run_on_address(const command& target, invocation& call) {
  if (auto ok = resolve_web_url(target, call); !ok)
    return report_usage(call, ok.error().message);
  if (auto ok = resolve_run_address(target, call); !ok)
    return report(call, ok.error());
  if (names_iterations(target, call.given))
    return act_on_iterations(target, call);
  return names_call(target, call.given) ? act_on_call(target, call) : target.run(call);
}

exit_code run_command_line(const command& top, const std::vector<std::string>& texts,
                           surroundings& around) {
  auto selected = select_command(top, texts);
  if (!selected)
    return report_usage(around.err, top.name, selected.error().message);
  if (selected->given.has("help")) {
    around.out << command_help(top, selected->subcommand);
    return exit_code::ok;
  }
  const auto& target = selected->subcommand ? *selected->subcommand : top;
  const auto name = qualified_name(top, selected->subcommand);
  if (auto ok = check_arguments(target, selected->given); !ok)
    return report_usage(around.err, name, ok.error().message + workflow_name_hint(top, *selected));
  if (top.name == "login" && !selected->given.words.empty())
    selected->given.flags["server"] = selected->given.words;
  auto call = invocation_of(std::move(selected->given), around);
  call.command_name = name;
  if (auto ok = check_selected_environment(call); !ok)
    return report_usage(call, ok.error().message);
  qualify_environment(call);
  if (auto ok = apply_context(call, top.name == "login" || top.name == "context"); !ok)
    return report_usage(call, ok.error().message);
  if (auto ok = use_dev_server(call); !ok)
    return report(call, ok.error());
  if (auto ok = client::http_client::to(call.server); !ok)
    return report_usage(call, ok.error().message);
  const auto code = run_on_address(target, call);
  // A suggested command that repeats a plain name would act on production.
  if (call.given.has("env") && !call.json && !call.environment.empty()
      && !call.environment.ends_with('*'))
    around.err << "tutti: to stay in the environment, add --env " << call.environment
               << " to the next command\n";
  return code;
}

} // namespace

exit_code run_tutti(const std::vector<std::string>& texts, surroundings& around) {
  auto flags = common_flags();
  flags.push_back({"version"});
  const auto asked = split_command(flags, texts);
  auto before = [&](std::string_view x) {
    return std::find(asked.rest.begin(), asked.rest.end(), x) != asked.rest.end();
  };
  if (asked.verb == "version" || (asked.verb.empty() && before("--version"))) {
    around.out << "tutti " << actors::program_version << "\n";
    return exit_code::ok;
  }
  if (asked.verb == "help" || (asked.verb.empty() && (before("--help") || before("-h"))))
    return print_help(asked.rest, around);
  if (asked.verb.empty()) {
    around.err << program_help();
    return exit_code::usage;
  }
  const auto* x = find_command(all_commands(), asked.verb);
  if (!x)
    return unknown_command(asked.verb, around);
  if (const auto* related = select_related(*x, asked.rest))
    return run_command_line(*related, split_command(common_flags(), asked.rest).rest, around);
  return run_command_line(*x, asked.rest, around);
}

} // namespace tutti::ctl
