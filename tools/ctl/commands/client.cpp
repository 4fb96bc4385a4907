#include "config/options/values.hpp"
#include "runtime/base/api_limits.hpp"
#include "runtime/base/units.hpp"
#include "tools/ctl/command.hpp"
#include "tools/ctl/invocation.hpp"

// `tutti client`: creates, lists and revokes the tokens of services that use the C++ library. Such
// a token is not an API token: the service exchanges it for a certificate, and revoking it also
// revokes those certificates. A new token is printed alone, so that a script can capture it.
namespace tutti::ctl {

namespace {

const std::string clients_path = "/api/v3/clients";

exit_code make_client_token(const invocation& call) {
  if (!call.given.has("for"))
    return report_usage(call, "--for is required: name the user that the service acts as");
  constexpr auto longest_ms = ms_per_s * policy::client_credential_max_s;
  auto target = clients_path + "?name=" + client::percent_encode(call.given.text("for"))
                + "&uses=" + client::percent_encode(call.given.text("uses"));
  for (const std::string name : {"valid", "certificate"}) {
    if (!call.given.has(name))
      continue;
    const auto ms = config::read_duration(call.given.text(name), {ms_per_s, longest_ms});
    if (!ms)
      return report_usage(call, "--" + name + ": " + ms.error().message);
    target.append("&").append(name).append("_s=").append(std::to_string(*ms / ms_per_s));
  }
  const auto answer = call.link().send("POST", target);
  if (!answer)
    return report(call, answer.error());
  // Bare in a pipe too, so that a shell can put it into a variable.
  call.out() << (call.json && call.form_named ? pretty(*answer)
                                              : one_line(text_of(*answer, "token")) + "\n");
  return exit_code::ok;
}

exit_code list_clients(const invocation& call) {
  const auto answer = call.link().get(clients_path);
  if (!answer)
    return report(call, answer.error());
  table page{{"ID", "NAME", "USED", "TOKEN EXPIRES", "CERTIFICATE EXPIRES", "CREATED BY"}, {}};
  for (const auto& x : elements_of(*answer, "elements"))
    page.rows.push_back(
      {one_line(text_of(x, "id")), one_line(text_of(x, "name")),
       text_of(x, "executor") == "true" ? "by executors"
                                        : one_line(text_of(x, "used") + "/" + text_of(x, "uses")),
       time_text(number_of(x, "token_end_time")), time_text(number_of(x, "certificate_end_time")),
       one_line(text_of(x, "created_by"))});
  print(call, *answer,
        page.rows.empty() ? "No clients. Add one: tutti client token --for NAME\n"
                          : render(page, call.how));
  return exit_code::ok;
}

exit_code revoke_client(const invocation& call) {
  const auto& which = call.given.words[0];
  const auto answer = call.link().send("DELETE",
                                       clients_path + "/" + client::percent_encode(which));
  if (!answer)
    return report(call, answer.error(), "tutti client list");
  print(call, *answer,
        "Revoked " + counted(number_of(*answer, "revoked"), "token") + " with all certificates\n");
  return exit_code::ok;
}

std::vector<command> client_subcommands() {
  return {
    {
      .name = "token",
      .summary = "create a token for a service",
      .flags = {{"for", 0, "NAME", "the user that the service acts as; required"},
                {"valid", 0, "TIME", "how long the token is valid, 1h by default"},
                {"uses", 0, "N", "how many certificates it can be exchanged for, 1 by default"},
                {"certificate", 0, "TIME", "how long each certificate is valid, 90d by default"}},
      .run = make_client_token,
    },
    {
      .name = "list",
      .summary = "list the tokens of services",
      .run = list_clients,
    },
    {
      .name = "revoke",
      .summary = "revoke tokens and their certificates",
      .arguments = {"TOKEN_ID|NAME", 1, 1},
      .run = revoke_client,
    },
  };
}

} // namespace

command client_command() {
  return {
    .name = "client",
    .summary = "manage tokens for services that use the C++ library",
    .help
    = "  A service exchanges the token for a certificate, which it renews automatically. It has\n"
      "  the permissions that 'tutti role' grants to user:NAME.\n",
    .examples = "  tutti client token --for billing\n"
                "  tutti client list\n"
                "  tutti client revoke billing\n",
    .subcommands = client_subcommands(),
    .default_subcommand = "list",
  };
}

} // namespace tutti::ctl
