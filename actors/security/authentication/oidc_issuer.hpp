#pragma once

#include "actors/executors/http/http_client.hpp"
#include "actors/security/authentication/jwt.hpp"
#include "config/options/login_options.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace tutti::auth {

/// Runs a function on a thread that may wait.
using task_runner = std::function<void(std::function<void()>)>;

/// What discovery has found.
struct issuer_facts {
  std::string issuer{};
  std::string authorization_endpoint{};
  std::string token_endpoint{};
  std::string userinfo_endpoint{}; ///< may be empty
  /// It takes the secret of a client in the body only, not by Basic authentication.
  bool wants_secret_in_body = false;
  std::vector<jwt_key> keys{};
};

using issuer_facts_ptr = std::shared_ptr<const issuer_facts>;

/// Refuses what is neither `https://` nor `http://` on loopback.
status check_issuer_url(const std::string& what, const std::string& url);

/// Talks to an OpenID Connect issuer, and keeps its endpoints and keys. It asks only when they are
/// needed. No call waits: `done` is called at once, or later by the runner.
class oidc_issuer : public std::enable_shared_from_this<oidc_issuer> {
public:
  using facts_handler = std::function<void(const result<issuer_facts_ptr>&)>;
  using answer_handler = std::function<void(const result<remote::http_response>&)>;

  oidc_issuer(const config::login_options& options, task_runner run,
              std::shared_ptr<const remote::outbound_proxy> proxy);

  /// With `again` the issuer is asked although the keys are young, on average once a second at
  /// most.
  void facts(bool again, facts_handler done);

  void send(remote::http_request what, const answer_handler& done);

  /// The runner is not used afterwards.
  void stop();

private:
  using clock = std::chrono::steady_clock;

  void discover();
  void fetch_keys(const remote::http_response& discovery);
  void finish(result<issuer_facts> found);
  result<issuer_facts_ptr> known() const;

  const std::string url_;
  const std::string ca_file_;
  const task_runner run_;
  const std::shared_ptr<const remote::outbound_proxy> proxy_;
  std::mutex lock_; ///< guards what follows
  std::unique_ptr<remote::http_client> client_;
  issuer_facts_ptr facts_;
  std::optional<std::string> failure_; ///< of the last try
  clock::time_point fetched_at_;
  clock::time_point next_try_;
  bool fetching_ = false;
  std::vector<facts_handler> waiting_;
};

} // namespace tutti::auth
