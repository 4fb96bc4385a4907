#include "config/options/values.hpp"
#include "tools/ctl/actions/run_files.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

#include <fnmatch.h>

#include <algorithm>

// `tutti run files`: lists the files of a run or step, including those of the jobs inside its
// template calls, filters them by name, and optionally downloads them. A download that matches
// nothing is an error, so that a script does not continue without its file. `save_run_files` and
// `write_run_file` do the transfer.
namespace tutti::ctl {

namespace {

status check_files_flags(const arguments& args, const address& target) {
  for (const std::string name : {"run", "attempt"})
    if (args.has(name) && args.text(name) != "latest"
        && !config::read_integer(args.text(name), {1, INT64_MAX}))
      return bad_request("--" + name + " " + args.text(name)
                         + ": must be a positive number or 'latest'");
  if (args.has("attempt") && target.step_id.empty())
    return bad_request("--attempt requires a STEP");
  if (args.has("download") && args.text("download").empty())
    return bad_request("--download: must be a directory, or - for standard output");
  return unit{};
}

result<boost::json::array> list_addressed_files(const invocation& call, const server_link& link,
                                                const address& target) {
  const auto run = instance_path(target.workflow_id, target.instance_id) + "/runs/"
                   + (call.given.has("run") ? call.given.text("run") : "latest");
  const auto attempt = call.given.text("attempt");
  const auto of_step = run + "/steps/" + client::percent_encode(target.step_id) + "/files"
                       + (attempt.empty() || attempt == "latest" ? "" : "?attempt=" + attempt);
  const auto response = TUTTI_TRY(target.step_id.empty() ? list_run_files(call, link, run)
                                                         : link.get(of_step));
  auto files = elements_of(response, "files");
  if (attempt.empty() && (target.step_id.empty() || files.empty()))
    TUTTI_TRY(add_files_of_calls(link, run, target.step_id, "", files));
  return files;
}

boost::json::array matching_files(const boost::json::array& all,
                                  const std::vector<std::string>& patterns) {
  boost::json::array files;
  for (const auto& file : all) {
    const auto name = text_of(file, "name");
    const auto matches = [&](const std::string& pattern) {
      return pattern == name || ::fnmatch(pattern.c_str(), name.c_str(), FNM_LEADING_DIR) == 0;
    };
    if (patterns.empty() || std::ranges::any_of(patterns, matches))
      files.push_back(file);
  }
  return files;
}

std::string files_page(const boost::json::array& files, look how) {
  table shown{.head = {"STEP", "KIND", "SIZE", "NAME"}, .rows = {}};
  for (const auto& file : files) {
    const auto link = text_of(file, "link");
    const auto destination = link + text_of(file, "path");
    shown.rows.push_back(
      {one_line(text_of(file, "step_id")), one_line(text_of(file, "kind")),
       link.empty() ? size_text(number_of(file, "size")) : "-",
       one_line(text_of(file, "name") + (destination.empty() ? "" : " -> " + destination))});
  }
  how.width = 0; // Names and links are there to be copied.
  return files.empty()
           ? "No files. Steps inside a loop are listed for each iteration: tutti help run files\n"
           : render(shown, how);
}

exit_code print_single_file(const invocation& call, const server_link& link,
                            const boost::json::array& files) {
  if (files.size() != 1 || text_of(files.front(), "url").empty())
    return report(call, bad_request("--download - prints exactly one file, not a link or several "
                                    "files; select it with STEP and --name"));
  const auto written = write_run_file(link, files.front(), call.out());
  return written ? exit_code::ok : report(call, written.error());
}

exit_code handle_files(const invocation& call) {
  const auto named = read_address(call.given.words);
  if (const auto valid = named ? check_files_flags(call.given, *named) : named.error(); !valid)
    return report_usage(call, valid.error().message);
  const auto link = call.link();
  const auto target = with_instance(link, *named);
  const auto response = target ? list_addressed_files(call, link, *target) : target.error();
  if (!response)
    return report(call, response.error(), "tutti runs " + named->workflow_id);
  auto files = matching_files(*response, call.given.all("name"));
  const auto directory = call.given.text("download");
  if (files.empty() && !directory.empty())
    return report(call, {ec::not_found, "there is no matching file to download"},
                  "tutti run files " + target->workflow_id + " "
                    + std::to_string(target->instance_id));
  if (directory == "-")
    return print_single_file(call, link, files);
  if (!directory.empty())
    if (const auto saved = save_run_files(call, link, files, directory,
                                          text_of(files.front(), "step_id") != target->step_id);
        !saved)
      return report(call, saved.error());
  print(call, boost::json::object{{"files", files}}, files_page(files, call.how));
  return exit_code::ok;
}

} // namespace

command files_subcommand() {
  return {
    .name = "files",
    .summary = "list or download the files of a run",
    .arguments = {"ID [RUN [STEP]]", 1, 3},
    .flags = {{"download", 'd', "DIR", "save the files here; - prints one file"},
              {"name", 0, "PATTERN", "only files with this name or pattern; can be repeated"},
              {"run", 0, "N", "select this attempt of the run, like RUN.N"},
              {"attempt", 0, "N", "select this attempt of STEP instead of the latest"}},
    .help
    = "  Lists output files, attachments and executed notebooks. RUN defaults to\n"
      "  'latest'. For the steps in a loop, select an iteration with 'LOOP[NAME=VALUE]'.\n"
      "  A download saves DIR/STEP/NAME, or DIR/NAME if you specify STEP. It verifies each\n"
      "  file, and replaces an existing one. Without STEP, it also saves what Python steps\n"
      "  have written into their copy of the project, as DIR/NAME. If you are in a\n"
      "  subdirectory in which the run has started or written, '.' saves these files at their\n"
      "  places in the project.\n",
    .examples = "  tutti run files report\n"
                "  tutti run files report 3 --download results\n"
                "  tutti run files report 3 extract --name out.csv --download - | head\n"
                "  tutti run files 'sweep/3/fit[depth=4]' --name '*.png' --download plots\n",
    .run = handle_files,
  };
}

} // namespace tutti::ctl
