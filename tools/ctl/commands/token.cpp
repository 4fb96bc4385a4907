#include "actors/admin/shell/admin_socket.hpp"
#include "actors/security/authentication/names.hpp"
#include "config/options/values.hpp"
#include "runtime/base/api_limits.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"
#include "tools/ctl/actions/credentials.hpp"
#include "tools/ctl/api/paging.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

// `tutti token`: creates, lists and revokes API tokens. With `--data` it uses the node's local
// socket, which needs no login, so an administrator can create the first token. A token is printed
// once, alone on standard output, and never appears in a URL, which would be logged.
namespace tutti::ctl {

namespace {

constexpr const char* login_tokens_path = "/api/v3/tokens";

server_link login_token_link(const invocation& call) {
  if (!call.given.has("data"))
    return call.link();
  return {"unix:" + call.given.text("data") + "/" + shell::admin_socket_name, call.user};
}

/// Who has just granted a role to `user:bob` writes the same here.
std::string without_kind(const std::string& name, std::string_view kind) {
  return lower(name).starts_with(kind) ? name.substr(kind.size()) : name;
}

exit_code create_login_token(const invocation& call) {
  const auto link = login_token_link(call);
  const auto& args = call.given;
  if (!args.has("purpose"))
    return report_usage(call, "--purpose is required: describe what the token is for");
  if (args.has("data") && !args.has("for"))
    return report_usage(call, "--for is required with --data: specify the user of the token");
  boost::json::object body{{"purpose", args.text("purpose")},
                           {"admin", args.has("admin")},
                           {"speaks_for_others", args.has("speaks-for-others")}};
  if (args.has("for"))
    body["user"] = without_kind(args.text("for"), "user:");
  boost::json::array groups;
  for (const auto& group : args.all("group"))
    groups.emplace_back(without_kind(group, "group:"));
  if (!groups.empty())
    body["groups"] = std::move(groups);
  if (args.has("valid")) {
    const auto valid_ms = config::read_duration(args.text("valid"),
                                                {1000, policy::token_max_s * 1000});
    if (!valid_ms)
      return report_usage(call, "--valid " + args.text("valid") + ": " + valid_ms.error().message);
    body["valid_seconds"] = *valid_ms / 1000;
  }
  const auto made = link.send("POST", login_tokens_path, compact(body), "application/json");
  if (!made)
    return report(call, made.error());
  // Bare in a pipe too, so that it can go into a variable or a file for 'tutti login'.
  const auto bare = !call.json || !call.form_named;
  if (bare)
    call.err() << one_line("Token " + text_of(*made, "id") + " of " + text_of(*made, "user"))
               << ", valid until " << time_text(number_of(*made, "expires_at"))
               << ". It will not be shown again.\n";
  call.out() << (bare ? one_line(text_of(*made, "token")) + "\n" : pretty(*made));
  return exit_code::ok;
}

std::string login_token_kind(const json_value& token) {
  std::string kind = member(token, "session") == true ? "session" : "token";
  if (member(token, "admin") == true)
    kind += ",admin";
  if (member(token, "speaks_for_others") == true)
    kind += ",speaks-for-others";
  return kind;
}

exit_code list_login_tokens(const invocation& call) {
  const auto link = login_token_link(call);
  const auto user = without_kind(call.given.text("for"), "user:");
  const auto filter = call.given.has("for") ? "?for=" + client::percent_encode(user) : "";
  const auto listed = sum_pages(link, login_tokens_path + filter);
  if (!listed)
    return report(call, listed.error());
  table page{{"ID", "USER", "GROUPS", "KIND", "EXPIRES", "PURPOSE"}, {}};
  const auto& all = elements_of(*listed, "tokens");
  for (const auto& x : all)
    page.rows.push_back({one_line(text_of(x, "id")), one_line(text_of(x, "user")),
                         one_line(login_groups_text(x)), login_token_kind(x),
                         time_text(number_of(x, "expires_at")), one_line(text_of(x, "purpose"))});
  print(call, boost::json::object{{"tokens", all}},
        all.empty() ? "There are no tokens.\n" : render(page, call.how));
  return exit_code::ok;
}

exit_code revoke_login_token(const invocation& call) {
  const auto link = login_token_link(call);
  auto id = call.given.words[0];
  // Of a whole token only the id goes into the path, which is logged.
  if (const auto parts = split_list(id, '_');
      id.starts_with(auth::token_prefix) && parts.size() > 1)
    id = parts[1];
  const auto gone = link.send("DELETE", login_tokens_path + ("/" + client::percent_encode(id)));
  if (!gone)
    return report(call, gone.error(), "tutti token list");
  print(call, *gone, one_line("Revoked token " + id + " of " + text_of(*gone, "user")) + ".\n");
  return exit_code::ok;
}

std::vector<command> token_subcommands() {
  return {
    {
      .name = "create",
      .summary = "create a token and print it",
      .flags = {{"purpose", 0, "TEXT", "what the token is for; required"},
                {"for", 0, "USER", "owner of the token; yourself by default"},
                {"group", 0, "NAME", "a group of the user; can be repeated"},
                {"valid", 0, "TIME", "how long the token is valid, 30d by default"},
                {"admin", 0, "", "give the token all permissions"},
                {"speaks-for-others", 0, "", "allow impersonation with the 'user' header"}},
      .run = create_login_token,
    },
    {
      .name = "list",
      .summary = "list tokens and sessions",
      .flags = {{"for", 0, "USER", "only the tokens of this user"}},
      .run = list_login_tokens,
    },
    {
      .name = "revoke",
      .summary = "revoke a token",
      .arguments = {"TOKEN_ID", 1, 1},
      .run = revoke_login_token,
    },
  };
}

} // namespace

command token_command() {
  return {
    .name = "token",
    .summary = "create, list or revoke API tokens",
    .flags = {{"data", 0, "DIR", "connect to the node that uses this data directory"}},
    .help
    = "  A token is shown only once; the server stores its hash. Users manage their own tokens,\n"
      "  project admins those of project:PROJECT/NAME, and cluster admins all. With --data, root\n"
      "  and the server's user need no login: use this to create the first token.\n",
    .examples = "  tutti token create --data /var/lib/tutti --for ana --admin --purpose setup\n"
                "  tutti token create --for project:sales/ci --valid 90d --purpose CI\n"
                "  tutti token revoke 3fa85f6457174562\n",
    .subcommands = token_subcommands(),
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
