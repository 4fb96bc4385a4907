#include "actors/node/security/credential_part.hpp"

#include "actors/api/api.hpp"
#include "actors/api/security/audit_hook.hpp"
#include "actors/executors/scheduler/account_key.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/node.hpp"
#include "actors/node/node_reads.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "actors/security/audit/audit_log.hpp"
#include "actors/security/authentication/oidc_issuer.hpp"
#include "actors/security/authentication/private_server.hpp"
#include "actors/security/authorization/checks.hpp"
#include "actors/security/connections/connection_store.hpp"
#include "actors/security/identity/identity_issuer.hpp"
#include "actors/security/projects/class_credentials.hpp"
#include "actors/security/secrets/secret_store.hpp"
#include "actors/security/secrets/step_tokens.hpp"
#include "actors/shard/entity/shard_rows.hpp"
#include "runtime/base/failure_reasons.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/log.hpp"
#include "runtime/engine/entities/audit/state.hpp"
#include "runtime/engine/entities/blob/client.hpp"
#include "runtime/engine/rules/job/events_file.hpp"
#include "runtime/engine/rules/job/worker.hpp"
#include "runtime/views/sources/run_events.hpp"

#include <boost/json.hpp>

#include <sys/utsname.h>
#include <unistd.h>

#include <cstdlib>
#include <deque>
#include <filesystem>

// This directory connects the parts of actors/security to a node: login in front of its API, and
// credentials for its jobs.
//
// This file owns a node's secret store, token issuers and audit log, and resolves what a job gets
// when it starts: its secrets, connections, step token and the address of the API. Definitions and
// rows hold only references. Values are looked up at each launch, with the current permissions of
// the workflow's owner, so a rotation or revocation applies to the next attempt. The result lists
// the values that logs must mask.
//
// A lookup may wait for shard 0, so it runs on its own threads, and retries through an election. A
// denied or missing secret is the user's mistake, and fails the step without a retry. Any other
// failure is the node's, and another attempt may succeed.
namespace tutti::actors {

namespace {

constexpr std::size_t credential_threads = 2;
constexpr std::size_t user_lookup_threads = 8;
/// How long a lookup is retried: long enough to outlast an election or the start of the node.
constexpr std::chrono::seconds credential_patience{12};
constexpr std::chrono::milliseconds credential_retry_pause{100};

/// The key file for secrets: the option, else the systemd credential `secret-key`, else a file in
/// the data directory. Only a single node whose API listens on loopback may create that last file.
key_location locate_secret_key(const node& of, const config::node_options& options) {
  if (!options.secret_key_file.empty())
    return {of.id(), options.secret_key_file, true};
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  if (const auto* folder = std::getenv("CREDENTIALS_DIRECTORY")) {
    const auto file = std::string{folder} + "/secret-key";
    if (std::error_code failure; std::filesystem::exists(file, failure))
      return {of.id(), file, true};
  }
  http::server_options api;
  api.address = options.http.host;
  const auto is_local = http::listens_on_loopback(api);
  return {of.id(), options.data + "/secret.key", false, !of.cluster() && is_local && *is_local};
}

step_token_deps step_token_deps_of(const node& of, const config::node_options& options) {
  // A single node reads its own store. In a cluster, the shard may be on another member.
  const auto own = std::make_shared<std::deque<shard_rows>>();
  for (engine::shard_no shard = 0; !of.cluster() && shard < of.shards(); ++shard)
    own->emplace_back(of.rows(), shard);
  const auto rows = [&of, own](const engine::entity_id& id) -> const engine::row_reader& {
    const auto shard = engine::shard_of(id, of.shards());
    return of.cluster() ? of.cluster()->rows().rows(shard) : (*own)[shard];
  };
  return {of.records(),
          rows,
          wall_ms,
          of.id(),
          of.cluster() != nullptr,
          options.data + "/step-token.key",
          options.step_token_lifetime_ms};
}

/// The steps of a private server can have another account only if it is root, or has executors.
std::string account_secret_of(const config::node_options& options) {
  const auto is_needed = options.serves_api && options.login == "auto"
                         && (::geteuid() == 0 || !options.executor_listen.empty());
  return is_needed ? auth::load_account_secret(options.data + "/account.key") : std::string{};
}

status check_identity_issuer(const config::node_options& options) {
  const auto& url = options.identity_issuer;
  if (url.empty())
    return unit{};
  if (url.ends_with('/') || url.find_first_of("?#@ ") != std::string::npos)
    return bad_request("identity-issuer must be a URL without a login, a query or a final slash");
  return auth::check_issuer_url("identity-issuer", url);
}

status check_public_url(const std::string& url) {
  if (url.empty()
      || ((url.starts_with("https://") || url.starts_with("http://")) && !url.ends_with("//")
          && url.find_first_of("?#@ ") == std::string::npos))
    return unit{};
  return bad_request("public-url must be a URL such as https://tutti.example.com");
}

std::shared_ptr<identity_issuer> identity_issuer_of(const node& of,
                                                    const config::node_options& options) {
  if (options.identity_issuer.empty())
    return nullptr;
  auto deps = step_token_deps_of(of, options);
  deps.key_file = options.data + "/identity.key";
  deps.lifetime_ms = options.identity_token_max_lifetime_ms;
  return std::make_shared<identity_issuer>(std::move(deps), options.identity_issuer,
                                           options.identity_key_rotation_ms);
}

audit_deps audit_deps_of(node& of) {
  const auto store = [&of](const engine::append_audit& batch,
                           std::function<void(result<std::int64_t>)> done) {
    of.ask(engine::audit_entity(), engine::make_message(batch),
           [done = std::move(done)](const result<engine::answer>& got) {
             if (!got)
               return done(got.error());
             const auto* stored = std::get_if<engine::workflow_acted>(&*got);
             done(stored ? stored->version_id : std::int64_t{0});
           });
  };
  const auto limits = [&settings = of.settings()] {
    const auto may_delete = settings.retention_delay_ms() == 0;
    const auto& options = settings.current();
    return audit_limits{options.audit_retention_ms, options.audit_max_bytes, may_delete};
  };
  return {store, wall_ms, of.id(), limits};
}

/// Marks an error that the user has to fix, so that the step is not retried.
error launch_refusal(error why, const std::string& prefix) {
  if (why.code == ec::forbidden || why.code == ec::not_found || why.code == ec::bad_request) {
    why.message.insert(0, prefix);
    why.reason = failure_reason::secret_unavailable;
  }
  return why;
}

/// Whether the error is transient, so that a retry may succeed.
bool passes_soon(const error& why) {
  return why.code == ec::unavailable || why.code == ec::overloaded || why.code == ec::timeout;
}

} // namespace

std::string credential_part::secret_key_file(const node& of, const config::node_options& options) {
  const auto key = locate_secret_key(of, options);
  std::error_code ignored;
  return key.is_named || std::filesystem::exists(key.file, ignored) ? key.file : std::string{};
}

status credential_part::check(const config::node_options& options) {
  TUTTI_TRY(step_server::check(options));
  TUTTI_TRY(check_identity_issuer(options));
  return check_public_url(options.public_url);
}

result<std::shared_ptr<credential_part>>
credential_part::make(node& of, const config::node_options& options) {
  TUTTI_TRY(check(options));
  const auto key = locate_secret_key(of, options);
  auto secrets = std::make_shared<secret_store>(of.records(), key);
  if (key.is_named) {
    const auto ring = secrets->keys();
    if (!ring)
      return bad_request("the key for secrets: " + ring.error().message);
    log::info("secret-key", {{"file", key.file}, {"id", ring->current_id()}});
  }
  return std::make_shared<credential_part>(of, options, std::move(secrets));
}

credential_part::credential_part(node& of, config::node_options options,
                                 std::shared_ptr<secret_store> secrets)
  : node_(of),
    options_(std::move(options)),
    server_(options_),
    account_secret_(account_secret_of(options_)),
    secrets_(std::move(secrets)),
    tokens_(std::make_shared<step_tokens>(step_token_deps_of(of, options_))),
    identity_(identity_issuer_of(of, options_)),
    audit_(std::make_shared<audit_log>(audit_deps_of(of))) {}

void credential_part::wire_up(http::api_deps& deps) const {
  deps.credentials = node_.credentials();
  deps.secrets = secrets_;
  deps.step_tokens = tokens_;
  deps.identity = identity_;
  deps.rights.restricted_step_types = split_list(options_.restricted_step_types);
  deps.audit = audit_;
  auto record = http::audit_hook(audit_, [this] {
    return node_.settings().current().audit == "all" || node_.login_required();
  });
  deps.rights.audit = [this, record = std::move(record)](const auto& request, const auto* route) {
    return node_.settings().current().audit == "off" ? nullptr : record(request, route);
  };
}

void credential_part::set_port(std::uint16_t port) {
  port_ = port;
  // Logs the faults of the certificate now, and not at the first step.
  if (node_.login_required())
    server_.find(port, true);
  if (identity_)
    call_aside([this] { publish_identity_keys(); });
}

std::string credential_part::public_url() const {
  auto url = node_.settings().current().public_url;
  if (url.empty()) {
    auto host = options_.http.host;
    if (::utsname system{}; (host == "0.0.0.0" || host == "::") && ::uname(&system) == 0)
      host = system.nodename;
    url = (options_.tls_cert.empty() ? "http://" : "https://")
          + config::print_endpoint({host, port_ != 0 ? port_.load() : options_.http.port})
          + options_.http_path_prefix;
  }
  return url.substr(0, url.find_last_not_of('/') + 1);
}

/// Publishes the keys at startup, so that other systems can learn them before the first identity
/// token is issued. If this fails, issuing that token tries again.
void credential_part::publish_identity_keys() {
  const auto deadline = std::chrono::steady_clock::now() + credential_patience;
  auto key = identity_->signing_key();
  while (!key && passes_soon(key.error()) && std::chrono::steady_clock::now() < deadline
         && pause(credential_retry_pause))
    key = identity_->signing_key();
  if (!key)
    log::warning("identity-keys-not-published", {{"why", key.error().message}});
}

void credential_part::stop() {
  {
    const std::lock_guard guard{lock_};
    stopping_ = true;
  }
  stopped_.notify_all();
  if (pool_)
    pool_->stop();
  if (user_pool_)
    user_pool_->stop();
  audit_->flush();
  audit_->stop();
}

bool credential_part::is_needed(const engine::credential_order& order) const {
  return !order.secrets.empty() || (!order.owner.empty() && node_.login_required());
}

/// The job's default variables, if they are known without blocking. With TLS, the certificate file
/// has to be read, which the caller's thread must not do.
std::optional<engine::default_environment>
credential_part::defaults_for(const engine::credential_request& request) const {
  if (options_.serves_api && (port_ == 0 || !options_.tls_cert.empty()))
    return std::nullopt;
  return environment_of(request);
}

engine::default_environment credential_part::server_variables(bool is_local) const {
  engine::default_environment variables;
  auto server = server_.find(port_, is_local);
  if (!server.url.empty())
    variables.emplace_back("TUTTI_SERVER", std::move(server.url));
  if (!server.certificate.empty())
    variables.emplace_back("TUTTI_CA_PEM", std::move(server.certificate));
  if (!server.tls_name.empty())
    variables.emplace_back("TUTTI_TLS_SERVER_NAME", std::move(server.tls_name));
  return variables;
}

/// The job's default variables; empty for a job that cannot reach the API. With authentication
/// enabled, they omit the server's address, because `add_token` sets it together with the token.
engine::default_environment
credential_part::environment_of(const engine::credential_request& request) const {
  auto variables = port_ == 0 ? engine::default_environment{} : server_variables(request.is_local);
  if (variables.empty() || variables.front().first != "TUTTI_SERVER")
    return {};
  const auto scope = engine::blob_scope_of(request.order, request.step);
  if (node_.login_required())
    variables.clear();
  else if (request.is_local && !account_secret_.empty() && options_.step_server.empty())
    add_account_secret(variables, account_secret_);
  variables.emplace_back("TUTTI_BLOB_SCOPE",
                         scope.workflow_id + "/" + std::to_string(scope.instance_id));
  variables.emplace_back("TUTTI_JOB", engine::job_name(request.step));
  return variables;
}

void credential_part::resolve(engine::credential_request request,
                              std::function<void(result<engine::credentials>)> done) {
  const auto deadline = std::chrono::steady_clock::now() + credential_patience;
  const std::lock_guard guard{lock_};
  if (stopping_)
    return;
  if (!pool_)
    pool_.emplace(credential_threads);
  (*pool_)([this, deadline, request = std::move(request), done = std::move(done)] {
    auto found = look_up(request);
    while (!found && passes_soon(found.error()) && std::chrono::steady_clock::now() < deadline) {
      if (!pause(credential_retry_pause))
        return;
      found = look_up(request);
    }
    if (found || found.error().reason == failure_reason::secret_unavailable)
      return done(std::move(found));
    // The fault is the node's. Another attempt may run elsewhere, or after a repair.
    log::warning("credentials-failed",
                 {{"step", to_string(request.step)}, {"why", found.error().message}});
    done(error{ec::unavailable, "The step got no credentials: " + found.error().message});
  });
}

void credential_part::call_aside(std::function<void()> call) {
  const std::lock_guard guard{lock_};
  if (stopping_)
    return;
  if (!user_pool_)
    user_pool_.emplace(user_lookup_threads);
  (*user_pool_)(std::move(call));
}

bool credential_part::pause(std::chrono::milliseconds time) {
  std::unique_lock guard{lock_};
  return !stopped_.wait_for(guard, time, [&] { return stopping_; });
}

result<engine::credentials> credential_part::look_up(const engine::credential_request& request) {
  engine::credentials out;
  // `name` is the job's variable. Connections and the events file travel in the same list as
  // secrets, under reserved reference names.
  for (const auto& [name, reference] : request.order.secrets) {
    if (reference.secret.starts_with(model::connection_prefix)) {
      const auto connection = reference.secret.substr(model::connection_prefix.size());
      TUTTI_TRY(add_connection(request, name, connection, out));
      continue;
    }
    if (reference.secret == engine::events_file_reference) {
      auto events = events_file_for(request);
      if (!events)
        return launch_refusal(events.error(), "The step cannot have $" + name + ": ");
      out.files.emplace_back(name, std::move(*events));
      continue;
    }
    if (auto added = add_secret(request, name, reference, out); !added)
      return launch_refusal(added.error(),
                            std::string{engine::secret_refusal} + "[" + reference.secret + "]: ");
  }
  if (!request.with_token)
    return out;
  if (port_ == 0 && (options_.serves_api || node_.login_required()))
    return error{ec::unavailable, "the API of the node is not listening yet"};
  if (node_.login_required())
    TUTTI_TRY(add_token(request, out));
  out.defaults = environment_of(request);
  return out;
}

/// Checks that the workflow's owner has a permission, and audits a denial. Call it before the
/// lookup, so that the error does not reveal whether the secret exists.
status credential_part::require_of_owner(const engine::credential_request& request,
                                         const access::right& right) const {
  const auto& order = request.order;
  auto allowed = node_.login_required()
                   ? http::require_of_user(*node_.records(), order.owner, right)
                   : status{unit{}};
  if (!allowed && allowed.error().code == ec::forbidden
      && node_.settings().current().audit != "off")
    audit_->add({.user = order.owner,
                 .via = order.workflow_id + "/"
                        + std::to_string(order.instance_id != 0 ? order.instance_id
                                                                : request.step.instance_id)
                        + "/" + request.step.step_id,
                 .method = "LAUNCH",
                 .right = to_string(right),
                 .status = 403});
  return allowed;
}

/// The permission to use a connection covers its secrets.
status credential_part::add_connection(const engine::credential_request& request,
                                       const std::string& variable, const std::string& name,
                                       engine::credentials& to) const {
  const auto allowed = require_of_owner(request,
                                        {access::role::run, access::resource::connection, name});
  const auto source = allowed ? connection_source(*node_.records(), name, node_.login_required())
                              : allowed.error();
  auto resolved = source ? resolve_connection(*node_.records(), *secrets_, *source)
                         : source.error();
  if (!resolved)
    return launch_refusal(resolved.error(), "The step cannot use the connection [" + name + "]: ");
  to.files.emplace_back(variable, std::move(resolved->json));
  to.masked.insert(to.masked.end(), resolved->masked.begin(), resolved->masked.end());
  to.masked_names.insert(to.masked_names.end(), resolved->masked_names.begin(),
                         resolved->masked_names.end());
  return unit{};
}

result<std::string>
credential_part::events_file_for(const engine::credential_request& request) const {
  const auto scope = engine::blob_scope_of(request.order, request.step);
  const auto may_view = [&](const std::string& signal) {
    return require_of_owner(request, {access::role::view, access::resource::signal, signal});
  };
  return read_shards(node_, [&](const engine::shard_reader& rows) {
    return engine::views::run_events_file(rows, {scope.workflow_id, scope.instance_id}, may_view);
  });
}

status credential_part::add_secret(const engine::credential_request& request,
                                   const std::string& variable,
                                   const model::secret_reference& reference,
                                   engine::credentials& to) const {
  if (reference.is_wildcard())
    return add_matching_secrets(request, variable, reference, to);
  auto value = TUTTI_TRY(secret_for(request, reference));
  auto& list = reference.as == model::secret_form::file ? to.files : to.variables;
  list.emplace_back(variable, reference.prefix.value_or("") + value);
  if (reference.mask.value_or(true)) {
    to.masked.push_back(std::move(value));
    to.masked_names.push_back(reference.secret);
  }
  return unit{};
}

/// Resolves a wildcard such as `db/*` to one JSON file with all matching secrets. The owner needs
/// the permission for the whole prefix, so that no secret is left out silently.
status credential_part::add_matching_secrets(const engine::credential_request& request,
                                             const std::string& variable,
                                             const model::secret_reference& reference,
                                             engine::credentials& to) const {
  constexpr std::size_t values_max_bytes = std::size_t{512} << 10U;
  const auto prefix = reference.secret.substr(0, reference.secret.size() - 1);
  TUTTI_TRY(
    require_of_owner(request, {access::role::run, access::resource::secret, reference.secret}));
  const auto values = TUTTI_TRY(secrets_->open_all(prefix, values_max_bytes));
  boost::json::object file;
  for (const auto& [name, value] : values) {
    // The round trip only checks that the value is valid UTF-8.
    boost::system::error_code invalid;
    boost::json::parse(boost::json::serialize(file[name] = value), invalid);
    if (invalid)
      return bad_request("[" + name + "] is not UTF-8, so it cannot be in a JSON file");
    if (reference.mask.value_or(true)) {
      to.masked.push_back(value);
      to.masked_names.push_back(prefix + name);
    }
  }
  to.files.emplace_back(variable, boost::json::serialize(file));
  return unit{};
}

result<std::string> credential_part::secret_for(const engine::credential_request& request,
                                                const model::secret_reference& reference) const {
  if (model::is_identity_token(reference.secret))
    return identity_
             ? identity_->issue(request, reference.secret)
             : bad_request("this server issues no identity tokens; set the option identity-issuer");
  const auto allowed
    = require_of_owner(request, {access::role::run, access::resource::secret, reference.secret});
  auto value = allowed ? secrets_->open(reference.secret) : allowed.error();
  if (value && reference.as != model::secret_form::file && value->find('\0') != std::string::npos)
    return bad_request(
      "it contains a NUL byte, which is not allowed in an environment variable; write 'as: file'");
  return value;
}

status credential_part::add_token(const engine::credential_request& request,
                                  engine::credentials& to) {
  auto token = TUTTI_TRY(tokens_->issue(request));
  to.variables.emplace_back("TUTTI_TOKEN", token.text);
  to.masked.push_back(std::move(token.text));
  to.masked_names.emplace_back("TUTTI_TOKEN");
  for (auto& variable : server_variables(request.is_local))
    to.variables.push_back(std::move(variable));
  return unit{};
}

} // namespace tutti::actors
