#include "actors/admin/doctor/findings.hpp"

#include "config/options/safety_rules.hpp"
#include "runtime/base/units.hpp"
#include "runtime/cluster/rotation.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

// The rules of `tutti admin doctor`: they turn the facts from checkup.cpp into findings, each with
// a subject, a risk and a remedy. They cover expiring certificates and tokens, unsafe options, too
// few replicas, and CAs that should be rotated or whose rotation is incomplete. A member or record
// that could not be read is a finding too (`unchecked`), so that missing facts never look like a
// healthy cluster.
namespace tutti::doctor {

namespace {

constexpr std::int64_t day_ms = 86'400 * ms_per_s;
constexpr std::size_t expiry_findings_max = 50;
constexpr auto rotate_remedy = "run 'tutti cluster rotate-ca'";
constexpr auto executor_token_remedy
  = "restart the executors with a token from 'tutti executor token --valid 365d', and remove the "
    "old one with 'tutti client revoke ID'";

struct expiry_kind {
  std::string_view name;
  std::string_view noun;
  std::string_view remedy;
};

constexpr auto expiry_kinds = std::to_array<expiry_kind>({
  {"tls-cert", "the certificate of the API", "replace the files of --tls-cert and --tls-key"},
  {"member-certificate", "the member's certificate",
   "look for 'certificate-not-renewed' in the node's log"},
  {"member-ca", "the CA of members", rotate_remedy},
  {"client-ca", "the CA of executors and services", rotate_remedy},
  {"executor-token", "the executor token", executor_token_remedy},
  {"service-certificate", "the service's certificate",
   "a running service renews it; otherwise create a token with 'tutti client token'"},
  {"api-token", "the API token",
   "replace it with 'tutti token create', and remove it with 'tutti token revoke ID'"},
});

std::string expiry_phrase(const expiry& credential, std::int64_t now) {
  if (credential.end_ms == 0)
    return "cannot be read";
  if (credential.end_ms <= now)
    return "has expired";
  const auto days = (credential.end_ms - now + day_ms - 1) / day_ms;
  return days == 1 ? "expires within a day" : fmt::format("expires within {} days", days);
}

finding finding_of(const expiry& credential, std::int64_t now) {
  // A kind that is not in the table is the name of an option with a CA file.
  auto noun = "the CA in --" + credential.kind;
  std::string remedy = "add the current CA to that file";
  for (const auto& kind : expiry_kinds)
    if (kind.name == credential.kind) {
      noun = kind.noun;
      remedy = kind.remedy;
    }
  return {"expiry", credential.subject, noun + " " + expiry_phrase(credential, now), remedy,
          credential.end_ms};
}

std::string nodes_subject(const std::vector<cluster::node_no>& nodes) {
  return fmt::format("node{} {}", nodes.size() == 1 ? "" : "s", fmt::join(nodes, ", "));
}

std::string token_subject(const std::string& holder, const std::string& id) {
  return fmt::format("token {} of {}", id, holder);
}

void check_options(const cluster_facts& facts, std::vector<finding>& out) {
  for (const auto& rule : config::safety_rules()) {
    std::vector<cluster::node_no> nodes;
    for (const auto& [node, report] : facts.reports)
      if (std::ranges::count(report.unsafe_options, rule.option) > 0)
        nodes.push_back(node);
    if (!nodes.empty())
      out.push_back({std::string{rule.option}, nodes_subject(nodes), std::string{rule.risk},
                     config::remedy_of(rule)});
  }
}

void check_members(const cluster_facts& facts, std::vector<finding>& out) {
  for (const auto& problem : facts.problems)
    if (!problem.check.empty())
      out.push_back({std::string{problem.check}, problem.subject, problem.message, problem.remedy});
  std::vector<cluster::node_no> silent;
  for (const auto& member : facts.members)
    if (!facts.reports.contains(member.node)
        && std::ranges::none_of(facts.problems, [&](const cluster::problem& problem) {
             return problem.check == "unchecked" && problem.subject == nodes_subject({member.node});
           }))
      silent.push_back(member.node);
  if (!silent.empty())
    out.push_back({"unchecked", nodes_subject(silent),
                   "the node did not respond in time, or runs an older release",
                   "try again, or upgrade it; see 'tutti cluster status'"});
  if (!facts.stored)
    out.push_back({"unchecked", "cluster", "the members and tokens cannot be read",
                   "bring back the nodes that 'tutti cluster status' names"});
  const auto replicas = cluster::rules_of(facts.cluster, {}).replicas;
  if (!facts.members.empty() && std::min(facts.members.size(), replicas) < 3)
    out.push_back({"replicas", "cluster", "the loss of one member can stop the cluster",
                   replicas < 3 ? "run 'tutti cluster set replicas=3'"
                                : "add members with 'tutti node join' until there are three"});
}

void check_authorities(const cluster_facts& facts, std::vector<finding>& out) {
  if (facts.cluster.retired_node != 0)
    out.push_back(
      {"ca", "cluster",
       fmt::format("the disk of the removed node {} may hold the keys of the cluster's CAs",
                   facts.cluster.retired_node),
       rotate_remedy});
  if (const auto pending = cluster::members_with_former_authority(facts.cluster, facts.members);
      !pending.empty())
    out.push_back({"ca", nodes_subject(pending), "the node still uses a replaced CA",
                   "bring the node back; see 'tutti cluster status'"});
  if (facts.stored && facts.stored->authority
      && facts.stored->authority->history.generation < facts.cluster.authorities.generation)
    out.push_back({"ca", "cluster",
                   "a rotation was interrupted before it replaced the CA of executors and services",
                   rotate_remedy});
}

void check_executor_tokens(const stored_credentials& stored, std::vector<finding>& out) {
  for (const auto& client : stored.clients) {
    if (!client.for_executors)
      continue;
    const auto subject = token_subject(client.name, client.id);
    if (client.token_end == 0)
      out.push_back(
        {"executor-token", subject, "the executor token never expires", executor_token_remedy});
    // The token has the fingerprint of the CA that was current when it was created.
    if (stored.authority && client.authority_generation < stored.authority->history.generation)
      out.push_back({"ca", subject,
                     "its executors would take a holder of the replaced CA's key for a member",
                     executor_token_remedy});
  }
}

status check_names(const std::vector<std::string>& names) {
  std::vector<std::string_view> known{"expiry",         "unchecked", "replicas", "ca",
                                      "executor-token", "settings",  "storage",  "quorum",
                                      "disk",           "link",      "clock"};
  known.insert(known.end(), {"executor", "paused"});
  for (const auto& rule : config::safety_rules())
    known.push_back(rule.option);
  for (const auto& name : names)
    if (std::ranges::count(known, name) == 0)
      return bad_request(fmt::format("cannot ignore the unknown check '{}'; expected one of {}",
                                     name, fmt::join(known, ", ")));
  return unit{};
}

} // namespace

bool expiry::is_due(std::int64_t now) const {
  return end_ms - now <= std::clamp<std::int64_t>((end_ms - start_ms) / 4, 0, 30 * day_ms);
}

expiry expiry_of_pem(const std::string& kind, const std::string& subject, std::string_view pem) {
  const auto all = link::validities_of(pem);
  if (all.empty())
    return {kind, subject};
  const auto [first, last] = std::ranges::minmax(all, {}, &link::validity::until);
  const auto decisive = kind == "tls-cert" ? first : last;
  return {kind, subject, decisive.from * ms_per_s, decisive.until * ms_per_s};
}

std::vector<expiry> expiries_of(const stored_credentials& stored, std::int64_t now) {
  std::vector<expiry> out;
  for (const auto& client : stored.clients) {
    const auto subject = token_subject(client.name, client.id);
    if (client.for_executors)
      out.push_back({"executor-token", subject, client.create_time, client.token_end});
    else
      out.push_back({"service-certificate", subject, client.certificate_end - client.certificate_ms,
                     client.certificate_end});
  }
  // Watch only the tokens that were created for somebody else, such as a program. People renew
  // their own when they log in.
  for (const auto& token : stored.tokens)
    if (!token.session && token.created_by != token.holder.user)
      out.push_back({"api-token", token_subject(token.holder.user, token.holder.credential),
                     token.created_at, token.holder.expires_at});
  // Leave out tokens that were meant to last a day at most, and those that expired over a week ago:
  // nobody has missed them, so they are not in use.
  std::erase_if(out, [&](const expiry& token) {
    return token.end_ms - token.start_ms <= day_ms || token.end_ms + 7 * day_ms < now;
  });
  if (stored.authority)
    out.push_back(expiry_of_pem("client-ca", "cluster", stored.authority->signer.certificate));
  return out;
}

std::vector<finding> expiry_findings(std::vector<expiry> expiries, std::int64_t now) {
  const auto key = [](const expiry& one) { return std::tie(one.end_ms, one.kind, one.subject); };
  std::ranges::sort(expiries, {}, key);
  expiries.erase(std::unique(expiries.begin(), expiries.end(),
                             [&](const auto& a, const auto& b) { return key(a) == key(b); }),
                 expiries.end());
  std::vector<finding> out;
  for (const auto& credential : expiries)
    if (credential.is_due(now) && out.size() < expiry_findings_max)
      out.push_back(finding_of(credential, now));
  return out;
}

result<std::vector<finding>> diagnose(const cluster_facts& facts,
                                      const std::vector<std::string>& ignored, std::int64_t now) {
  TUTTI_TRY(check_names(ignored));
  auto expiries = facts.stored ? expiries_of(*facts.stored, now) : std::vector<expiry>{};
  for (const auto& [node, report] : facts.reports)
    expiries.insert(expiries.end(), report.expiries.begin(), report.expiries.end());
  auto out = expiry_findings(std::move(expiries), now);
  out.insert(out.end(), facts.storage.begin(), facts.storage.end());
  check_members(facts, out);
  check_authorities(facts, out);
  out.insert(out.end(), facts.settings.begin(), facts.settings.end());
  check_options(facts, out);
  if (facts.stored)
    check_executor_tokens(*facts.stored, out);
  std::erase_if(out,
                [&](const finding& one) { return std::ranges::count(ignored, one.check) > 0; });
  return out;
}

} // namespace tutti::doctor
