#include "tools/ctl/verbs/secrets.hpp"

#include "actors/security/secrets/secret_store.hpp"
#include "runtime/base/base64.hpp"

#include <termios.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <iostream>
#include <system_error>

namespace tutti::ctl {

namespace {

constexpr auto secrets_route = "/api/v3/secrets";

std::string secret_target(const invocation& call) {
  return std::string{secrets_route} + "?name=" + client::percent_encode(call.given.words[1]);
}

result<std::string> ask_for_secret(const invocation& call, const termios& shown) {
  constexpr std::size_t terminal_line_max = 4095;
  const auto restore = [shown] { ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown); };
  auto hidden = shown;
  hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  call.around.interrupts.set(restore);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
  call.err() << "Value (one line, not shown): " << std::flush;
  std::string line;
  std::getline(std::cin, line);
  restore();
  call.around.interrupts.clear();
  call.err() << "\n";
  if (line.size() >= terminal_line_max)
    return bad_request("a terminal cuts a line that is so long; use --file");
  return line;
}

/// One line loses what editors and `echo` add to it. Anything else stays as it is.
std::string without_line_dressing(const std::string& bytes) {
  std::string_view line = bytes;
  if (line.starts_with("\xEF\xBB\xBF"))
    line.remove_prefix(3);
  line = line.substr(0, line.find_last_not_of("\r\n") + 1);
  return printable(line) == line && line.find('\n') == std::string_view::npos ? std::string{line}
                                                                              : bytes;
}

result<std::string> read_secret_value(const invocation& call) {
  const auto name = call.given.has("file") ? call.given.text("file") : "-";
  if (termios shown{}; name == "-" && ::tcgetattr(STDIN_FILENO, &shown) == 0)
    return ask_for_secret(call, shown);
  std::ifstream file;
  if (name != "-")
    file.open(name, std::ios::binary);
  auto& in = name == "-" ? std::cin : file;
  std::string bytes(2 * actors::secret_max_bytes, '\0');
  if (in.read(bytes.data(), std::ssize(bytes)))
    return bad_request("a secret has at most " + std::to_string(actors::secret_max_bytes)
                       + " bytes");
  if (!in.eof())
    return bad_request("cannot read " + name + ": " + std::generic_category().message(errno));
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  return call.given.has("raw") ? bytes : without_line_dressing(bytes);
}

exit_code store_secret(const invocation& call) {
  const auto value = read_secret_value(call);
  if (!value)
    return report(call, value.error());
  const auto answer = call.link().send("PUT", secret_target(call),
                                       R"({"value_base64":")" + to_base64(*value) + R"("})",
                                       "application/json");
  if (!answer)
    return report(call, answer.error());
  print(call, *answer,
        "Stored version " + text_of(*answer, "version") + " of " + one_line(call.given.words[1])
          + "\n");
  return exit_code::ok;
}

exit_code erase_secret(const invocation& call) {
  const auto answer = call.link().send("DELETE", secret_target(call));
  if (!answer)
    return report(call, answer.error());
  print(call, *answer, "Deleted " + one_line(call.given.words[1]) + "\n");
  return exit_code::ok;
}

exit_code show_secrets(const invocation& call) {
  const auto& words = call.given.words;
  const auto target = std::string{secrets_route} + "?first=200&prefix="
                      + client::percent_encode(words.size() > 1 ? words[1] : "") + "&cursor=";
  const auto link = call.link();
  boost::json::object whole;
  auto& all = whole["elements"].emplace_array();
  table shown{{"NAME", "VERSION", "CHANGED", "BY", "KEY"}, {}};
  for (std::string cursor;;) {
    const auto page = link.get(target + client::percent_encode(cursor));
    if (!page)
      return report(call, page.error());
    for (const auto& x : elements_of(*page, "elements")) {
      all.push_back(x);
      shown.rows.push_back(
        {one_line(text_of(x, "name")), text_of(x, "version"),
         time_text(number_of(x, "modify_time")), one_line(text_of(x, "modified_by")),
         text_of(x, "key_id") + (text_of(x, "readable") == "true" ? "" : " (not on this node)")});
    }
    if (text_of(member(*page, "page_info"), "has_next_page") != "true")
      break;
    cursor = text_of(member(*page, "page_info"), "end_cursor");
  }
  print(call, whole,
        all.empty() ? "No secrets. 'tutti secret set NAME' stores one.\n"
                    : render(shown, call.how));
  return exit_code::ok;
}

exit_code reseal_all_secrets(const invocation& call) {
  const auto link = call.link();
  for (std::int64_t count = 0;;) {
    const auto answer = link.send("POST", std::string{secrets_route} + "/actions/reseal");
    if (!answer)
      return report(call, answer.error());
    count += number_of(*answer, "resealed");
    if (number_of(*answer, "left") != 0)
      continue;
    print(call, boost::json::object{{"key_id", member(*answer, "key_id")}, {"resealed", count}},
          "Resealed " + counted(count, "secret") + "; all have the key "
            + text_of(*answer, "key_id") + "\n");
    return exit_code::ok;
  }
}

exit_code print_new_key(const invocation& call) {
  const auto line = actors::key_ring::make_key();
  if (!line)
    return report(call, line.error());
  call.out() << *line;
  return exit_code::ok;
}

exit_code secret_verb(const invocation& call) {
  const auto& words = call.given.words;
  const auto act = words.empty() ? "list" : words[0];
  if (act == "set" && (words.size() > 2 || words.back().find('=') != std::string::npos))
    return report_usage(
      call.err(), "secret",
      "other users can read a command line; give the value on standard input or by --file");
  if (act == "set" && words.size() == 2)
    return store_secret(call);
  if (call.given.has("file") || call.given.has("raw"))
    return report_usage(call.err(), "secret", "--file and --raw go with: set NAME");
  if (act == "delete" && words.size() == 2)
    return erase_secret(call);
  if (act == "list" && words.size() <= 2)
    return show_secrets(call);
  if (act == "keygen" && words.size() == 1)
    return print_new_key(call);
  if (act == "reseal" && words.size() == 1)
    return reseal_all_secrets(call);
  return report_usage(call.err(), "secret",
                      "expected set NAME, delete NAME, list [PREFIX], keygen or reseal");
}

exit_code step_token_verb(const invocation& call) {
  const auto answer = call.link().send_again(
    "POST", "/api/v3/step-token?audience=" + client::percent_encode(call.given.text("audience")),
    {}, {});
  if (!answer)
    return report(call, answer.error());
  call.out() << (call.form_named && call.json ? pretty(*answer) : text_of(*answer, "token") + "\n");
  return exit_code::ok;
}

} // namespace

verb secret_entry() {
  return {
    "secret",
    "[list [PREFIX] | set|delete NAME | keygen|reseal]",
    0,
    3,
    {{"file", 0, "FILE", "with set: read the value from FILE"},
     {"raw", 0, "", "with set: keep the trailing newline of a single line"}},
    "store, list and delete secrets",
    "  'set' reads the value from standard input, or prompts for it. Steps that start afterwards\n"
    "  get the new value. No command shows a value.\n"
    "  'keygen' prints a new key for the option secret-key-file of tuttid. 'reseal' re-encrypts "
    "all\n"
    "  secrets with the first key of that file.\n",
    "  tutti secret set db/password\n"
    "  tutti secret set tls/key --file key.pem\n"
    "  tutti secret list db/\n",
    secret_verb};
}

verb step_token_entry() {
  return {"step-token",
          "",
          0,
          0,
          {{"audience", 0, "NAME", "the system that the token is for; Tutti then rejects it"}},
          "print a step's identity token for another system",
          "  The token is a JWT. Its keys are at /.well-known/jwks.json of the server.\n",
          "  tutti step-token --audience warehouse\n",
          step_token_verb};
}

} // namespace tutti::ctl
