#pragma once

#include "actors/node/threads/call_pool.hpp"
#include "actors/security/secrets/step_server.hpp"
#include "config/options/node_options.hpp"
#include "runtime/access/right.hpp"
#include "runtime/engine/rules/job/credentials.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>

namespace tutti::http {

struct api_deps;

} // namespace tutti::http

namespace tutti::actors {

class audit_log;
class identity_issuer;
class node;
class secret_store;
class step_tokens;

/// The secrets, step tokens and audit log of a node. It decides what a job gets when it begins, on
/// threads that start with the first job that needs anything.
class credential_part final : public engine::credential_source {
public:
  /// The file with the keys for secrets, also if no option names it. Empty if there is none.
  static std::string secret_key_file(const node& of, const config::node_options& options);

  /// Checks the URLs in the options.
  static status check(const config::node_options& options);

  /// Fails if the options name a key file that cannot be used.
  static result<std::shared_ptr<credential_part>> make(node& of,
                                                       const config::node_options& options);

  credential_part(node& of, config::node_options options, std::shared_ptr<secret_store> secrets);

  bool is_needed(const engine::credential_order& order) const override;
  std::optional<engine::default_environment>
  defaults_for(const engine::credential_request& request) const override;
  void resolve(engine::credential_request request,
               std::function<void(result<engine::credentials>)> done) override;

  /// For the look-up of a job's user and folders. Its threads are apart from those of `resolve`, so
  /// that a slow directory service keeps no secret or token waiting.
  void call_aside(std::function<void()> call);

  void wire_up(http::api_deps& deps) const;

  const std::shared_ptr<step_tokens>& tokens() const { return tokens_; }

  const secret_store& secrets() const { return *secrets_; }

  const audit_log& audit() const { return *audit_; }

  /// For the account keys of steps. Empty if no step can need one.
  const std::string& account_secret() const { return account_secret_; }

  /// Tells where the API listens. Jobs with a token wait for it.
  void set_port(std::uint16_t port);

  /// The option `public-url`, or else the address of this node. It has no final slash.
  std::string public_url() const;

  /// Stores the last audit entries. Jobs that still wait are ordered again by their steps.
  void stop();

private:
  /// Sleeps for `time`. Returns false, possibly earlier, if the node is stopping.
  bool pause(std::chrono::milliseconds time);
  void publish_identity_keys();
  /// Resolves everything that the job needs, without retries. May wait for shard 0.
  result<engine::credentials> look_up(const engine::credential_request& request);
  status require_of_owner(const engine::credential_request& request,
                          const access::right& right) const;
  status add_connection(const engine::credential_request& request, const std::string& variable,
                        const std::string& name, engine::credentials& to) const;
  /// The content of the file that lists the signal events which started the run.
  result<std::string> events_file_for(const engine::credential_request& request) const;
  status add_secret(const engine::credential_request& request, const std::string& variable,
                    const model::secret_reference& reference, engine::credentials& to) const;
  status add_matching_secrets(const engine::credential_request& request,
                              const std::string& variable, const model::secret_reference& reference,
                              engine::credentials& to) const;
  result<std::string> secret_for(const engine::credential_request& request,
                                 const model::secret_reference& reference) const;
  /// The variables that tell a job how to reach the API. `TUTTI_SERVER` comes first, if it is
  /// known. `is_local` is true for a job on this machine.
  engine::default_environment server_variables(bool is_local) const;
  engine::default_environment environment_of(const engine::credential_request& request) const;
  status add_token(const engine::credential_request& request, engine::credentials& to);

  node& node_;
  config::node_options options_;
  mutable step_server server_;
  std::string account_secret_;
  std::shared_ptr<secret_store> secrets_;
  std::shared_ptr<step_tokens> tokens_;
  std::shared_ptr<identity_issuer> identity_; ///< may be null
  std::shared_ptr<audit_log> audit_;
  std::mutex lock_;
  std::condition_variable stopped_;
  bool stopping_ = false;
  std::atomic<std::uint16_t> port_{0};
  std::optional<call_pool> pool_;
  std::optional<call_pool> user_pool_;
};

} // namespace tutti::actors
