#include "actors/node/security/login_guard.hpp"

#include "actors/node/data_folder.hpp"
#include "actors/security/authentication/names.hpp"
#include "actors/transport/peer/durable_file.hpp"
#include "config/options/cluster_options.hpp"
#include "runtime/base/log.hpp"

#include <array>
#include <optional>

// Keeps a node from serving without authentication by accident. A file in the data directory
// records how it has been served. With `login auto`, a directory that once required login keeps
// requiring it, even if the option is lost. Beyond loopback, a member of a cluster requires login,
// and a single node does not start until the operator chooses. Neither does a member that was open
// before: its requirement would spread to the whole cluster, whose users have no tokens.
namespace tutti::actors {

namespace {

constexpr std::array<std::string_view, 3> login_history_words{"loopback", "open", "required"};

/// None for a new folder. A file that cannot be understood counts as `required`.
std::optional<login_history> read_login_history(const std::filesystem::path& data) {
  std::error_code ignored;
  if (!std::filesystem::exists(data / "login", ignored)) {
    if (std::filesystem::exists(data / "store" / "CURRENT", ignored))
      return login_history::open;
    return std::nullopt;
  }
  const auto word = auth::read_secret_file(data / "login");
  for (std::size_t i = 0; word && i < login_history_words.size(); ++i)
    if (*word == login_history_words.at(i))
      return static_cast<login_history>(i);
  return login_history::required;
}

status write_login_history(const std::filesystem::path& data, login_history history) {
  return write_durable_file(
    data / "login", std::string{login_history_words.at(static_cast<std::size_t>(history))} + "\n");
}

} // namespace

result<login_history> settle_login(config::node_options& options, bool loopback) {
  const auto history = read_login_history(options.data);
  const auto is_required_by_default = history == login_history::required
                                      || (!loopback && history != login_history::open
                                          && config::is_cluster_member(options));
  if (config::asks_for_login(options) || (options.login == "auto" && is_required_by_default))
    options.login = "required";
  if (options.login == "auto" && !loopback)
    return error{
      ec::bad_request,
      "http is " + config::print_endpoint(options.http)
        + ", which other machines can reach, but authentication is not configured; add one of "
          "these (docs/operate/login.md):",
      {"--login required    tokens, created with 'tutti token create'",
       "--oidc-issuer, --tls-client-ca or --trusted-proxies    other authentication methods",
       "--login none        no authentication, for example behind a proxy; each start needs it"}};
  if (history)
    return *history;
  // Write the file before the store exists. Otherwise the next start would take the directory for
  // one of an earlier release, and treat it as open.
  TUTTI_TRY(prepare_data_folder(options.data));
  TUTTI_TRY(write_login_history(options.data, login_history::loopback));
  return login_history::loopback;
}

status record_login(const config::node_options& options, bool loopback, login_history before) {
  const auto address = config::print_endpoint(options.http);
  auto now = before;
  if (options.login == "required") {
    now = login_history::required;
    log::info("login-required", {{"first_token", "tutti token create --data " + options.data
                                                   + " --for NAME --admin --purpose TEXT"}});
    if (!loopback && options.tls_cert.empty())
      log::warning("login-without-tls",
                   {{"http", address},
                    {"why", "tokens are sent unencrypted; set tls-cert and tls-key"}});
  } else if (!loopback) {
    // One start with `login none` does not make the directory forget that it has required login.
    if (before != login_history::required)
      now = login_history::open;
    log::warning("api-open", {{"http", address},
                              {"why", "authentication is disabled: anyone who can reach this port "
                                      "can run commands here; see docs/operate/login.md"}});
  }
  return now == before ? unit{} : write_login_history(options.data, now);
}

} // namespace tutti::actors
