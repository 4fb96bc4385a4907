#include "config/options/values.hpp"
#include "runtime/base/shell_word.hpp"
#include "runtime/base/units.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"
#include "tools/ctl/output/pages.hpp"

// `tutti node`: shows a node, creates join tokens, and asks the cluster to cordon, drain, uncordon
// or remove a node. The server only accepts such an action and carries it out later. `join` prints
// the whole command for the new machine, including the options that all nodes must share, because a
// node with another retention, blob store or secret key can lose data.
namespace tutti::ctl {

namespace {

constexpr std::int64_t join_token_max_ms = ms_per_s * 3600 * 24 * 30;

/// The end of the command to join, and what it needs.
std::string join_options_text(const boost::json::value& token) {
  std::string text;
  for (const auto& argument : elements_of(token, "options"))
    if (const auto* word = argument.if_string())
      text += " " + shell_word(std::string{*word});
  if (!elements_of(token, "notes").empty())
    text += "\n\nBefore that, on the new machine:";
  for (const auto& note : elements_of(token, "notes"))
    if (const auto* sentence = note.if_string())
      text += "\n  " + std::string{*sentence};
  return printable(text);
}

exit_code make_token(const invocation& call, bool whole_command) {
  std::string target = "/api/v3/cluster/tokens?";
  if (call.given.has("valid")) {
    auto valid = config::read_duration(call.given.text("valid"), {ms_per_s, join_token_max_ms});
    if (!valid)
      return report_usage(call,
                          "--valid " + call.given.text("valid") + ": " + valid.error().message);
    target += "valid_s=" + std::to_string(*valid / ms_per_s) + "&";
  }
  if (call.given.has("uses")) {
    auto uses = config::read_integer(call.given.text("uses"), {1, 64});
    if (!uses)
      return report_usage(call, "--uses " + call.given.text("uses") + ": " + uses.error().message);
    target += "uses=" + std::to_string(*uses);
  }
  auto cluster = call.link().get("/api/v3/cluster");
  auto answer = cluster ? call.link().send("POST", target) : cluster;
  if (!answer)
    return report(call, answer.error(), "tutti cluster status");
  if (!whole_command) {
    print(call, *answer, text_of(*answer, "token") + "\n");
    return exit_code::ok;
  }
  std::string place = "HOST:PORT";
  for (const auto& x : elements_of(*cluster, "nodes"))
    if (text_of(x, "node") == text_of(*cluster, "node"))
      place = text_of(x, "address");
  const auto token = one_line(text_of(*answer, "token"));
  // Scripts take the token from behind "--token ".
  print(call, *answer,
        "Run this on the new machine, with a HOST that the other nodes can reach:\n\n  "
        "TUTTI_JOIN_TOKEN="
          + token + " tuttid --data DIR --http HOST:8080 --listen HOST:PORT --join "
          + one_line(place) + join_options_text(*answer) + "\n\nThe token is valid for "
          + duration_text(number_of(*answer, "valid_s") * ms_per_s)
          + ". Then: tutti cluster status\n"
            "Keep the options for every later start of the node.\n"
            "The variable keeps the token out of 'ps', unlike the option --token "
          + token + "\n");
  return exit_code::ok;
}

exit_code change_node(const invocation& call, const std::string& action) {
  const auto& number = call.given.words[0];
  auto node = config::read_integer(number, {1, INT64_MAX});
  if (!node)
    return report_usage(call, "NODE '" + number + "': " + node.error().message);
  auto answer = call.link().send("POST", "/api/v3/cluster/nodes/" + number + "/actions/" + action);
  if (!answer)
    return report(call, answer.error(), "tutti cluster status");
  auto page = action + " node " + number
              + ": accepted. Follow the progress with: tutti cluster status\n";
  if (auto warning = text_of(*answer, "warning"); !warning.empty())
    page += "Warning: " + one_line(warning) + "\n";
  print(call, *answer, page);
  return exit_code::ok;
}

exit_code show_node(const invocation& call) {
  const auto answer = call.link().get("/api/v3/node");
  if (!answer)
    return report(call, answer.error());
  print(call, *answer, call.json ? std::string{} : node_page(*answer, call.how));
  return exit_code::ok;
}

std::vector<flag> join_token_flags() {
  return {{"valid", 0, "TIME", "how long the token is valid, 1h by default"},
          {"uses", 0, "N", "how many nodes can join with it, 1 by default"}};
}

/// The name of the subcommand is also the name of the action in the API.
command node_action(std::string_view name, std::string_view summary) {
  return {.name = name,
          .summary = summary,
          .arguments = {"NODE", 1, 1},
          .help = "  NODE is the number that 'tutti cluster status' shows.\n",
          .run = [](const invocation& call) {
            return change_node(call, call.command_name.substr(call.command_name.rfind(' ') + 1));
          }};
}

std::vector<command> node_subcommands() {
  return {
    {
      .name = "show",
      .summary = "show the node that responds",
      .run = show_node,
    },
    {
      .name = "token",
      .summary = "print a token that lets a new node join",
      .flags = join_token_flags(),
      .run = [](const invocation& call) { return make_token(call, false); },
    },
    {
      .name = "join",
      .summary = "print the complete command to run on the new node",
      .flags = join_token_flags(),
      .run = [](const invocation& call) { return make_token(call, true); },
    },
    node_action("cordon", "stop assigning new work to a node"),
    node_action("drain", "move leadership and, where possible, replicas off a node"),
    node_action("uncordon", "return a cordoned or drained node to service"),
    node_action("remove", "permanently remove a node, after its replicas have moved"),
  };
}

} // namespace

command node_command() {
  return {
    .name = "node",
    .summary = "show the server, or manage the nodes of a cluster",
    .help = "  'tutti cluster status' shows the progress of a drain or a removal.\n",
    .examples = "  tutti node\n"
                "  tutti node join\n"
                "  tutti node drain 3\n"
                "  tutti node token --uses 2 --valid 30m -o json | jq -r .token\n",
    .subcommands = node_subcommands(),
    .default_subcommand = "show",
  };
}

} // namespace tutti::ctl
