#include "actors/auth/oidc_client.hpp"

#include "actors/auth/crypto.hpp"
#include "actors/auth/names.hpp"
#include "actors/client/http_client.hpp"
#include "runtime/base/base64.hpp"
#include "runtime/base/list_text.hpp"

#include <boost/json/value.hpp>

#include <utility>

namespace tutti::auth {

using client::percent_encode;

namespace {

constexpr std::size_t verified_tokens_max = 1024;

/// A name with dots is a path, unless a claim has just that name.
std::vector<std::string> groups_claim(const boost::json::object& claims, std::string_view name) {
  const auto dot = name.find('.');
  const auto* inner = claims.if_contains(name.substr(0, dot));
  if (claims.contains(name) || !inner || !inner->is_object())
    return list_claim(claims, name);
  return groups_claim(inner->get_object(), name.substr(dot + 1));
}

result<access::identity> identity_in(const boost::json::object& claims,
                                     const config::login_options& options) {
  access::identity who{.user = text_claim(claims, options.oidc_user_claim),
                       .groups = groups_claim(claims, options.oidc_groups_claim),
                       .method = access::login_method::oidc,
                       .expires_at = time_claim_ms(claims, "exp") + options.oidc_clock_skew_ms};
  if (auto ok = check_name("the token's claim '" + options.oidc_user_claim + "'", who.user); !ok)
    return ok.error();
  if (const auto* verified = claims.if_contains("email_verified");
      options.oidc_user_claim == "email" && verified && *verified != true && *verified != "true")
    return bad_request("the issuer has not verified the address " + who.user);
  return who;
}

result<std::string> id_token_in(const result<remote::http_response>& got) {
  if (!got)
    return error{ec::unavailable, "the issuer does not answer: " + got.error().message};
  const auto said = read_object(got->body).value_or(boost::json::object{});
  if (auto token = text_claim(said, "id_token"); got->status == 200 && !token.empty())
    return token;
  return error{ec::unauthorized, "the issuer gives no ID token for the code (status "
                                   + std::to_string(got->status) + "): " + text_claim(said, "error")
                                   + " " + text_claim(said, "error_description")};
}

} // namespace

oidc_client::oidc_client(config::login_options options, task_runner run,
                         std::function<std::int64_t()> now)
  : options_(std::move(options)),
    now_(std::move(now)),
    issuer_(std::make_shared<oidc_issuer>(options_, std::move(run))) {}

void oidc_client::verify(const std::string& token, const identity_handler& done) {
  check(token, {}, false, done);
}

void oidc_client::check(const std::string& token, const std::string& nonce, bool again,
                        const identity_handler& done) {
  issuer_->facts(again, [self = shared_from_this(), token, nonce, again,
                         done](const result<issuer_facts_ptr>& facts) {
    if (!facts)
      return done(facts.error());
    auto who = self->check_with(*facts, token, nonce);
    if (who)
      return done(std::move(who));
    // The issuer may have a new key.
    if (who.error().code == ec::not_found && !again)
      return self->check(token, nonce, true, done);
    done(error{ec::unauthorized, who.error().message});
  });
}

result<access::identity> oidc_client::check_with(const issuer_facts_ptr& facts,
                                                 const std::string& token,
                                                 const std::string& nonce) {
  const auto now = now_();
  const auto hash = sha256_text(token);
  jwt_demands demands{facts->issuer, {options_.oidc_client_id}, now, options_.oidc_clock_skew_ms};
  if (nonce.empty()) {
    const std::lock_guard guard{lock_};
    if (const auto known = verified_.find(hash);
        verified_by_ == facts && known != verified_.end() && now < known->second.expires_at)
      return known->second;
    for (auto& more : split_list(options_.oidc_audience))
      demands.audiences.push_back(std::move(more));
  }
  const auto claims = verify_jwt(token, facts->keys, demands);
  if (!claims)
    return claims.error();
  if (!nonce.empty() && text_claim(*claims, "nonce") != nonce)
    return bad_request("the code belongs to another login");
  auto who = identity_in(*claims, options_);
  if (who) {
    const std::lock_guard guard{lock_};
    if (std::exchange(verified_by_, facts) != facts || verified_.size() >= verified_tokens_max)
      verified_.clear();
    verified_[hash] = *who;
  }
  return who;
}

void oidc_client::authorization_url(const std::string& redirect_uri, const std::string& state,
                                    const std::string& challenge,
                                    const std::function<void(const result<std::string>&)>& done) {
  const auto query = "response_type=code&client_id=" + percent_encode(options_.oidc_client_id)
                     + "&scope=" + percent_encode(options_.oidc_scopes)
                     + "&redirect_uri=" + percent_encode(redirect_uri)
                     + "&state=" + percent_encode(state) + "&nonce=" + percent_encode(challenge)
                     + "&code_challenge_method=S256&code_challenge=" + percent_encode(challenge);
  issuer_->facts(false, [query, done](const result<issuer_facts_ptr>& facts) {
    if (!facts)
      return done(facts.error());
    const auto& url = (*facts)->authorization_endpoint;
    if (auto ok = check_issuer_url("the issuer's authorization_endpoint", url); !ok)
      return done(ok.error());
    done(url + (url.find('?') == std::string::npos ? "?" : "&") + query);
  });
}

result<remote::http_request> oidc_client::token_request(const issuer_facts& facts,
                                                        const code_grant& grant) const {
  if (auto ok = check_issuer_url("the issuer's token_endpoint", facts.token_endpoint); !ok)
    return ok.error();
  remote::http_request asked;
  asked.method = "POST";
  asked.url = facts.token_endpoint;
  asked.headers["Content-Type"] = "application/x-www-form-urlencoded";
  asked.body = "grant_type=authorization_code&code=" + percent_encode(grant.code)
               + "&code_verifier=" + percent_encode(grant.verifier)
               + "&redirect_uri=" + percent_encode(grant.redirect_uri);
  const auto id = percent_encode(options_.oidc_client_id);
  if (options_.oidc_client_secret_file.empty()) {
    asked.body += "&client_id=" + id;
    return asked;
  }
  const auto secret = read_secret_file(options_.oidc_client_secret_file);
  if (!secret)
    return error{ec::unavailable, "the server cannot read its oidc-client-secret-file"};
  if (facts.wants_secret_in_body)
    asked.body += "&client_id=" + id + "&client_secret=" + percent_encode(*secret);
  else
    asked.headers["Authorization"] = "Basic " + to_base64(id + ":" + percent_encode(*secret));
  return asked;
}

void oidc_client::redeem(const code_grant& grant, const identity_handler& done) {
  issuer_->facts(false, [self = shared_from_this(), grant,
                         done](const result<issuer_facts_ptr>& facts) {
    auto asked = facts ? self->token_request(**facts, grant) : facts.error();
    if (!asked)
      return done(asked.error());
    self->issuer_->send(std::move(*asked),
                        [self, grant, done](const result<remote::http_response>& got) {
                          const auto token = id_token_in(got);
                          if (!token)
                            return done(token.error());
                          self->check(*token, sha256_text(grant.verifier), false, done);
                        });
  });
}

} // namespace tutti::auth
