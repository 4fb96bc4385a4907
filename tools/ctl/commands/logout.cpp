#include "tools/ctl/command.hpp"
#include "tools/ctl/contexts.hpp"
#include "tools/ctl/invocation.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_logout(const invocation& call) {
  context before;
  const auto saved = change_contexts(call.around.variables, [&](context_file& file) -> status {
    const auto found = file.contexts.find(call.context_name);
    if (found == file.contexts.end())
      return bad_request("no credentials are stored for " + call.server);
    before = found->second;
    found->second.login = {.ca_file = before.login.ca_file};
    return unit{};
  });
  if (!saved)
    return report(call, saved.error(), "tutti context");
  auto code = exit_code::ok;
  if (!before.login.token.empty())
    if (const auto ended = server_link{before.server, {}, {}, before.login}.send("DELETE",
                                                                                 "/api/v3/session");
        !ended) {
      call.err() << "tutti: the session was not ended on the server: "
                 << one_line(ended.error().message) << "\n";
      // A server that rejects the request has no such session.
      if (exit_code_of_error(ended.error().code) != exit_code::refused)
        code = exit_code_of_error(ended.error().code);
    }
  print(call, boost::json::object{{"context", call.context_name}},
        "Logged out of " + one_line(call.context_name) + ".\n");
  return code;
}

} // namespace

command logout_command() {
  return {
    .name = "logout",
    .summary = "remove the credentials of a context",
    .help = "  An OpenID Connect session also ends on the server. A token stays valid until\n"
            "  'tutti token revoke'.\n",
    .examples = "  tutti logout --context prod\n",
    .run = handle_logout,
  };
}

} // namespace tutti::ctl
