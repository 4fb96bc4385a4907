#include "actors/api/sources/webhooks.hpp"

#include "actors/http/errors.hpp"
#include "actors/security/authentication/crypto.hpp"
#include "actors/security/secrets/secret_store.hpp"
#include "actors/security/webhooks/signature.hpp"
#include "runtime/base/base64.hpp"
#include "runtime/base/list_text.hpp"
#include "runtime/base/text.hpp"
#include "runtime/engine/source/check.hpp"
#include "runtime/engine/source/decode.hpp"
#include "runtime/engine/views/sources/sources.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <mutex>

namespace tutti::http {

namespace {

constexpr std::int64_t webhook_default_bytes = 256 << 10;
constexpr std::int64_t webhook_default_rate = 500;
constexpr std::int64_t webhook_tolerance_s = 300;

/// A token bucket for each source, which holds one second's requests.
class webhook_rates {
public:
  bool admit(const std::string& signal, std::int64_t per_second, engine::time_ms now) {
    constexpr std::int64_t cost = 1000;
    const std::scoped_lock guard{mutex_};
    if (std::abs(now - pruned_) > cost) {
      // A bucket that was idle for a second is full, like a new one.
      std::erase_if(buckets_, [&](const auto& one) { return now - one.second.time > cost; });
      pruned_ = now;
    }
    auto& [used, time] = buckets_[signal];
    used = std::max<std::int64_t>(0, used - std::max<std::int64_t>(0, now - time) * per_second);
    time = now;
    if (used + cost > per_second * cost)
      return false;
    used += cost;
    return true;
  }

private:
  struct bucket {
    std::int64_t used = 0;
    engine::time_ms time = 0;
  };

  std::mutex mutex_;
  std::map<std::string, bucket> buckets_;
  engine::time_ms pruned_ = 0;
};

std::string webhook_header(const request& asked, std::string_view name) {
  const auto* value = find_value(asked.headers, lower(name));
  return value ? *value : std::string{};
}

std::int64_t webhook_limit(const boost::json::value& settings, std::string_view name,
                           std::int64_t fallback) {
  const auto* value = settings.get_object().if_contains(name);
  return value && value->is_int64() ? value->get_int64() : fallback;
}

error webhook_denied(const std::string& cause) {
  return {ec::unauthorized, "the webhook request is not authentic: " + cause};
}

status verify_standard_webhook(const request& asked, std::string_view secret, engine::time_ms now) {
  const auto id = webhook_header(asked, "webhook-id");
  const auto timestamp = webhook_header(asked, "webhook-timestamp");
  std::int64_t seconds = 0;
  std::from_chars(timestamp.data(), timestamp.data() + timestamp.size(), seconds);
  if (id.empty() || seconds <= 0)
    return webhook_denied("expected the headers webhook-id, webhook-timestamp and "
                          "webhook-signature of Standard Webhooks");
  if (std::abs(now / 1000 - seconds) > webhook_tolerance_s)
    return webhook_denied("webhook-timestamp is more than 5 minutes from the server's time");
  const auto expected = auth::webhook_signature(secret, id, seconds, asked.body);
  for (const auto& signature : split_list(webhook_header(asked, "webhook-signature"), ' '))
    if (auth::same_secret(signature, expected))
      return unit{};
  return webhook_denied("webhook-signature does not match");
}

status verify_webhook(const request& asked, const boost::json::value& settings,
                      std::string_view secret, engine::time_ms now) {
  const auto method = engine::scalar_at(settings, "/verify");
  if (method == "bearer") {
    constexpr std::string_view scheme = "bearer ";
    const std::string_view header = asked.authorization;
    if (lower(header).starts_with(scheme)
        && auth::same_secret(trimmed(header.substr(scheme.size())), secret))
      return unit{};
    return webhook_denied("the bearer token is missing or wrong");
  }
  if (method != "hmac")
    return verify_standard_webhook(asked, secret, now);
  const auto name = engine::scalar_at(settings, "/signature_header");
  auto signature = webhook_header(asked, name);
  if (constexpr std::string_view prefix = "sha256="; signature.starts_with(prefix))
    signature.erase(0, prefix.size());
  const auto digest = auth::hmac_sha256(secret, asked.body);
  std::string hexadecimal;
  for (const auto byte : digest)
    hexadecimal += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  if (auth::same_secret(lower(signature), hexadecimal)
      || auth::same_secret(signature, to_base64(digest)))
    return unit{};
  return webhook_denied(name + " is missing or does not match");
}

result<engine::commit_source> decode_webhook(const api_deps& deps, const request& asked,
                                             const model::source& definition,
                                             const boost::json::value& settings) {
  const auto id_header = engine::scalar_at(settings, "/id_header");
  engine::source_message delivered{.id = webhook_header(asked, id_header.empty() ? "webhook-id"
                                                                                 : id_header),
                                   .body = asked.body,
                                   .headers = asked.headers};
  engine::commit_source commit;
  engine::source_decoder decoder{definition, deps.rights.needs_login(), commit};
  if (delivered.id.empty() && !id_header.empty()) {
    decoder.add_unreadable("", "the header " + id_header + " is missing", asked.body);
    return commit;
  }
  if (delivered.id.empty())
    delivered.id = deps.make_uuid();
  decoder.add_message(delivered);
  if (commit.events.size() + commit.unreadable.size() > engine::source_events_max)
    return error{ec::too_large,
                 fmt::format("a webhook request has at most {} events", engine::source_events_max)};
  return commit;
}

void commit_webhook(const api_deps& deps, const std::string& signal, engine::commit_source commit,
                    const responder& to) {
  boost::json::array errors;
  for (const auto& one : commit.unreadable)
    errors.emplace_back(one.error);
  boost::json::object body{{"accepted", commit.events.size()}};
  body["unreadable"] = std::move(errors);
  deps.ask(engine::signal_entity(signal), engine::make_message(std::move(commit)),
           [to, body = std::move(body)](const result<engine::answer>& committed) {
             to(committed ? json_response(body) : to_response(committed.error()));
           });
}

void receive_webhook(const api_deps& deps, webhook_rates& rates, const request& asked,
                     const responder& to) {
  const auto& signal = *find_value(asked.path_vars, "signalName");
  const auto source = engine::views::find_source(deps.rows, signal);
  if (!source)
    return to(to_response(source.error()));
  if (!*source || (*source)->definition.type != model::webhook_source_type)
    return to(to_response({ec::not_found, fmt::format("signal [{}] has no webhook", signal)}));
  const auto& definition = (*source)->definition;
  const boost::json::value settings(engine::settings_of(definition));
  if (const auto most = webhook_limit(settings, "max_bytes", webhook_default_bytes);
      std::ssize(asked.body) > most)
    return to(to_response(
      {ec::too_large, fmt::format("the body has {} bytes; max_bytes of this webhook is {}",
                                  asked.body.size(), most)}));
  const auto secret = webhook_secret(deps, definition);
  if (!secret) {
    // Anyone can cause this write, so it is made only once.
    if (secret.error().code != ec::unavailable && (*source)->status.error != secret.error().message)
      deps.ask(engine::signal_entity(signal),
               engine::make_message(engine::commit_source{.error = secret.error().message}),
               [](const result<engine::answer>&) {});
    return to(to_response({ec::unavailable, "the webhook cannot verify requests now; its owner "
                                            "can see why with 'tutti source list'"}));
  }
  if (const auto verified = verify_webhook(asked, settings, *secret, deps.now()); !verified)
    return to(to_response(verified.error()));
  // After the verification, so that strangers cannot use up the sender's rate.
  if (const auto rate = webhook_limit(settings, "max_rate", webhook_default_rate);
      !rates.admit(signal, rate, deps.now()))
    return to(to_response(
      {ec::overloaded, fmt::format("max_rate of this webhook is {} requests a second", rate)}));
  auto commit = decode_webhook(deps, asked, definition, settings);
  if (!commit)
    return to(to_response(commit.error()));
  commit_webhook(deps, signal, std::move(*commit), to);
}

} // namespace

result<std::string> webhook_secret(const api_deps& deps, const model::source& definition) {
  const auto name = engine::scalar_at(engine::settings_of(definition), "/secret");
  const auto allowed = deps.rights.needs_login()
                         ? require_of_user(*deps.records, definition.owner,
                                           {access::role::run, access::resource::secret, name})
                         : status{unit{}};
  const auto value = allowed ? deps.secrets->open(name) : allowed.error();
  if (!value)
    return value.error();
  // A secret that was read from a file often ends in a line break.
  const auto key = trimmed(*value);
  if (key.empty())
    return bad_request(fmt::format("the secret [{}] is blank", name));
  return std::string{key};
}

void add_webhook_routes(route_table& to, const deps_ptr& deps) {
  to.add(needs::nothing.unaudited(),
         {.method = "POST",
          .pattern = "/api/v3/hooks/{signalName}",
          .serve = [deps, rates = std::make_shared<webhook_rates>()](
                     const request& asked,
                     const responder& answer) { receive_webhook(*deps, *rates, asked, answer); },
          .produces = ""});
}

} // namespace tutti::http
