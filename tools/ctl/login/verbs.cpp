#include "tools/ctl/login/verbs.hpp"

#include "actors/security/authentication/names.hpp"
#include "runtime/base/text.hpp"
#include "tools/ctl/login/contexts.hpp"

#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <iostream>

namespace tutti::ctl {

namespace {

constexpr std::string_view login_help
  = "  Uses the token in --token-file or TUTTI_TOKEN, or the certificate in --cert. Otherwise it\n"
    "  opens a browser if the server has OpenID Connect, or reads a token from standard input.\n"
    "  Server and login are saved as a context, which becomes "
    "the current one; --context names it.\n";

std::string whoami_page(const invocation& call, const json_value& who) {
  auto page = text_of(who, "user") + " at " + call.server + "\n  login:  " + text_of(who, "method");
  if (member(who, "admin") == true)
    page += ", with all rights";
  if (const auto via = text_of(who, "via"); !via.empty())
    page += ", through " + via;
  if (const auto end = number_of(who, "expires_at"); end != 0)
    page += ", until " + time_text(end) + " UTC";
  if (const auto groups = login_groups_text(who); !groups.empty())
    page += "\n  groups: " + groups;
  return printable(page) + "\n";
}

exit_code whoami_verb(const invocation& call) {
  const auto who = call.link().get("/api/v3/whoami");
  if (!who)
    return report(call, who.error());
  print(call, *who, whoami_page(call, *who));
  return exit_code::ok;
}

bool crosses_network_in_clear(const std::string& server) {
  constexpr std::array<std::string_view, 3> own{"http://127.", "http://localhost:", "http://[::1]"};
  return server.starts_with("http://")
         && std::ranges::none_of(own, [&](std::string_view x) { return server.starts_with(x); });
}

result<std::string> ask_for_token(const invocation& call) {
  auto token = ask_for_secret(call, "Token: ");
  if (token.empty())
    return bad_request(
      "no token was given; an admin of the cluster makes one with 'tutti token create'");
  return token;
}

/// Empty where none is needed.
result<std::string> token_to_log_in(const invocation& call) {
  if (call.server.starts_with("unix:"))
    return std::string{};
  // Without the token, which must not go to a mistyped address, or in the clear to a port with TLS.
  auto login = call.login;
  login.token.clear();
  const server_link link{call.server, {}, {}, login};
  auto offer = link.get("/auth/methods");
  // A proxy may want the token for every path. Over TLS, a wrong certificate still stops it.
  if (!offer && offer.error().code == ec::unauthorized && call.given.has("token-file"))
    offer = json_value(boost::json::object{{"login_required", true}});
  if (!offer)
    return offer.error();
  const auto required = member(*offer, "login_required") == true;
  if (required && crosses_network_in_clear(call.server))
    call.err() << "tutti: warning: without https:// your token crosses the network in the clear\n";
  if (const auto file = call.given.text("token-file"); !file.empty())
    return file == "-" ? ask_for_token(call) : auth::read_secret_file(file);
  if (!call.given.has("cert") && !call.login.token.empty())
    return call.login.token;
  if (!required || !login.cert_file.empty())
    return std::string{};
  const auto& methods = elements_of(*offer, "methods");
  if (std::count(methods.begin(), methods.end(), json_value("oidc")) != 0)
    return log_in_by_browser(call, link);
  return ask_for_token(call);
}

exit_code login_verb(const invocation& given_call) {
  auto call = given_call;
  call.user_named = false;
  auto& login = call.login;
  for (const auto& [name, file] : {std::pair{"ca-file", &login.ca_file},
                                   {"cert", &login.cert_file},
                                   {"key", &login.key_file}}) {
    std::error_code empty;
    *file = std::filesystem::absolute(call.given.has(name) ? call.given.text(name) : *file, empty);
  }
  auto token = token_to_log_in(call);
  if (!token)
    return report(call, token.error(), "tutti help login");
  login.token = std::move(*token);
  const auto who = call.link().get("/api/v3/whoami");
  if (!who)
    return report(call, who.error(), "tutti help login");
  const auto name = call.context_name.empty()
                      ? std::string{trimmed(call.server.substr(call.server.find(':') + 1), "/")}
                      : call.context_name;
  const auto saved = change_contexts(call.around.variables, [&](context_file& file) {
    file.contexts[name] = {call.server, login};
    file.current = name;
    return unit{};
  });
  if (!saved)
    return report(call, saved.error());
  print(call, *who,
        "Logged in as " + whoami_page(call, *who) + "The current context is " + one_line(name)
          + ".\n");
  return exit_code::ok;
}

exit_code logout_verb(const invocation& call) {
  context before;
  const auto saved = change_contexts(call.around.variables, [&](context_file& file) -> status {
    const auto found = file.contexts.find(call.context_name);
    if (found == file.contexts.end())
      return bad_request("no login is kept for " + call.server);
    before = found->second;
    found->second.login = {.ca_file = before.login.ca_file};
    return unit{};
  });
  if (!saved)
    return report(call, saved.error(), "tutti context");
  if (!before.login.token.empty())
    if (const auto ended = server_link{before.server, {}, {}, before.login}.send("DELETE",
                                                                                 "/api/v3/session");
        !ended)
      call.err() << "tutti: no session was ended at the server: " << one_line(ended.error().message)
                 << "\n";
  print(call, boost::json::object{{"context", call.context_name}},
        "Logged out of " + one_line(call.context_name) + ".\n");
  return exit_code::ok;
}

exit_code list_contexts(const invocation& call) {
  const auto file = read_contexts(call.around.variables);
  if (!file)
    return report(call, file.error());
  table page{{"CURRENT", "NAME", "SERVER"}, {}};
  boost::json::array all;
  for (const auto& [name, x] : file->contexts) {
    page.rows.push_back({name == file->current ? "*" : "", one_line(name), one_line(x.server)});
    all.emplace_back(boost::json::object{{"name", name}, {"server", x.server}});
  }
  print(call, boost::json::object{{"current", file->current}, {"contexts", all}},
        all.empty() ? "There are no contexts; 'tutti login URL' makes one.\n"
                    : render(page, call.how));
  return exit_code::ok;
}

exit_code context_verb(const invocation& call) {
  const auto& words = call.given.words;
  if (words.empty() || (words.size() == 1 && words[0] == "list"))
    return list_contexts(call);
  if (words.size() == 1 ? words[0] != "unset" : words[0] != "use" && words[0] != "remove")
    return report_usage(call.err(), "context", "expected list, use NAME, remove NAME or unset");
  const auto name = words.size() == 2 ? words[1] : std::string{};
  const auto saved = change_contexts(call.around.variables, [&](context_file& file) -> status {
    if (words.size() == 2 && !file.contexts.contains(name))
      return unknown_context(name);
    if (words[0] == "remove")
      file.contexts.erase(name);
    else
      file.current = name;
    if (!file.contexts.contains(file.current))
      file.current.clear();
    return unit{};
  });
  return saved ? list_contexts(call) : report(call, saved.error());
}

} // namespace

std::string login_groups_text(const json_value& who) {
  std::string out;
  for (const auto& group : elements_of(who, "groups"))
    if (group.is_string())
      out.append(out.empty() ? "" : ", ").append(group.get_string().c_str());
  return out;
}

std::string ask_for_secret(const invocation& call, std::string_view prompt) {
  termios shown{};
  const auto terminal = ::tcgetattr(STDIN_FILENO, &shown) == 0;
  const auto restore = [shown] { ::tcsetattr(STDIN_FILENO, TCSANOW, &shown); };
  if (terminal) {
    call.around.interrupts.set(restore);
    auto hidden = shown;
    hidden.c_lflag = (hidden.c_lflag & ~tcflag_t{ECHO}) | tcflag_t{ECHONL};
    ::tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
    call.err() << prompt << std::flush;
  }
  std::string line;
  std::getline(std::cin, line);
  if (terminal)
    restore();
  return std::string{trimmed(line, " \t\r\xEF\xBB\xBF")};
}

std::vector<verb> login_verbs() {
  return {
    {"login",
     "[URL]",
     0,
     1,
     {{"token-file", 0, "FILE", "a file with a token; - is standard input"},
      {"no-browser", 0, "", "print the login URL and prompt for the code"},
      {"ca-file", 0, "FILE", "CA certificate that verifies the server"},
      {"cert", 0, "FILE", "a client certificate"},
      {"key", 0, "FILE", "the key of the client certificate"}},
     "log in to a server and save it as a context",
     login_help,
     "  tutti login https://tutti.example.com --context prod\n"
     "  tutti login https://10.0.0.1:8080 --ca-file ca.pem --token-file token\n",
     login_verb},
    {"logout",
     "",
     0,
     0,
     {},
     "remove the credentials of a context",
     "  An OpenID Connect session also ends on the server. A token stays valid until\n"
     "  'tutti token revoke'.\n",
     "  tutti logout --context prod\n",
     logout_verb},
    {"whoami",
     "",
     0,
     0,
     {},
     "show the authenticated user",
     "  Includes the groups, the authentication method and the expiry time.\n",
     "  tutti whoami\n",
     whoami_verb},
    {"context",
     "[list | use|remove NAME | unset]",
     0,
     2,
     {},
     "list the servers of 'tutti login', or choose one",
     "  Verbs use the current context, unless --context, --server, TUTTI_SERVER or TUTTI_CONTEXT\n"
     "  names another server. After unset they use the default server again.\n",
     "  tutti context\n"
     "  tutti context use prod\n",
     context_verb},
    token_entry(),
  };
}

} // namespace tutti::ctl
