#include "config/options/values.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/pages.hpp"

#include <cstdint>
#include <limits>

namespace tutti::ctl {

namespace {

const std::string permits_path = "/api/v3/tag-permits";

exit_code list_tags(const invocation& call) {
  const auto number = call.given.has("number") ? call.given.text("number") : std::string{"50"};
  auto target = permits_path + "?first=" + client::percent_encode(number);
  if (call.given.has("after"))
    target += "&cursor=" + client::percent_encode(call.given.text("after"));
  if (call.given.has("project"))
    target += "&project=" + client::percent_encode(call.given.text("project"));
  const auto answer = call.link().get(target);
  if (!answer)
    return report(call, answer.error());
  print(call, *answer, permits_page(*answer, call.how));
  return exit_code::ok;
}

std::string permits_of_tag(const invocation& call) {
  return permits_path + "?tag=" + client::percent_encode(call.given.words.front());
}

exit_code show_tag(const invocation& call) {
  const auto answer = call.link().get(permits_of_tag(call));
  if (!answer)
    return report(call, answer.error(), "tutti limit list");
  print(call, *answer, permit_page(*answer, call.how));
  return exit_code::ok;
}

/// The response is empty, so the command then shows the tag.
exit_code set_limit(const invocation& call) {
  const auto& words = call.given.words;
  const auto limit = config::read_integer(words[1], {0, std::numeric_limits<std::int32_t>::max()});
  if (!limit)
    return report_usage(call, words[1] + ": " + limit.error().message);
  const boost::json::object body{{"tag", boost::json::string_view{words[0]}},
                                 {"max_allowed", *limit}};
  const auto done = call.link().send("POST", permits_path, boost::json::serialize(body),
                                     "application/json");
  return done ? show_tag(call) : report(call, done.error(), "tutti limit list");
}

exit_code remove_limit(const invocation& call) {
  const auto done = call.link().send("DELETE", permits_of_tag(call));
  if (!done)
    return report(call, done.error(), "tutti limit list");
  print(call, *done, "Removed the limit of tag " + one_line(call.given.words.front()) + "\n");
  return exit_code::ok;
}

} // namespace

command limit_command() {
  return {
    .name = "limit",
    .summary = "limit how many steps with a tag run at the same time",
    .help = "  A limit applies across all workflows. For the limits of a project, see\n"
            "  'tutti project set'.\n",
    .examples = "  tutti limit set gpu 2\n  tutti limit list\n",
    .subcommands
    = {{.name = "list",
        .summary = "list the tags that have a limit or are in use",
        .flags = {{"project", 0, "NAME", "list the tags that start with NAME. or NAME/"},
                  {"number", 'n', "N", "list at most N, 1 to 200; 50 by default"},
                  {"after", 0, "TAG", "list the tags after TAG"}},
        .help = "  Tags that start with maestro_ implement step_concurrency and "
                "instance_step_concurrency.\n",
        .run = list_tags},
       {.name = "show",
        .summary = "show the limit of a tag, and its changes",
        .arguments = {"TAG", 1, 1},
        .run = show_tag},
       {.name = "set",
        .summary = "set the limit of a tag",
        .arguments = {"TAG N", 2, 2},
        .help = "  0 prevents all steps with TAG from starting. Running steps are not affected.\n",
        .run = set_limit},
       {.name = "delete",
        .summary = "remove the limit of a tag",
        .arguments = {"TAG", 1, 1},
        .run = remove_limit}},
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
