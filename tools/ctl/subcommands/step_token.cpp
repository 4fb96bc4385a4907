#include "tools/ctl/invocation.hpp"
#include "tools/ctl/subcommands/subcommands.hpp"

namespace tutti::ctl {

namespace {

exit_code handle_step_token(const invocation& call) {
  const auto answer = call.link().send_again(
    "POST", "/api/v3/step-token?audience=" + client::percent_encode(call.given.text("audience")),
    {}, {});
  if (!answer)
    return report(call, answer.error());
  call.out() << (call.form_named && call.json ? pretty(*answer) : text_of(*answer, "token") + "\n");
  return exit_code::ok;
}

} // namespace

command step_token_subcommand() {
  return {
    .name = "token",
    .summary = "print a step's identity token for another system",
    .flags = {{"audience", 0, "NAME", "the system that the token is for; Tutti then rejects it"}},
    .help = "  The token is a JWT. Its keys are at /.well-known/jwks.json of the server.\n",
    .examples = "  tutti step token --audience warehouse\n",
    .run = handle_step_token,
  };
}

} // namespace tutti::ctl
