#include "actors/admin/doctor/checkup.hpp"

#include "actors/executors/files/file_system.hpp"
#include "actors/executors/process/isolation/node_isolation.hpp"
#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/restore_pause.hpp"
#include "actors/node/security/credential_part.hpp"
#include "actors/node/settings/settings_part.hpp"
#include "config/options/safety_rules.hpp"
#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"

// This directory is the server side of `tutti admin doctor`, which reports unsafe options, expiring
// credentials and similar risks. This file collects the facts. The rules that judge them are pure
// functions in findings.cpp, so they can be tested without a cluster.
//
// Only a member can read its own options and certificate files, so each member refreshes a small
// report in the background, and the others fetch it with a cluster poll. Expiry dates are kept in
// memory. Metrics, `GET /attention` and a daily log warning can therefore announce an expiry even
// if nobody runs the command.
namespace tutti::doctor {

namespace {

constexpr std::chrono::seconds report_interval{3};
constexpr std::chrono::seconds stored_read_interval{60};
constexpr std::size_t pem_bytes_max = std::size_t{4} << 20U;

bool is_inside(const std::filesystem::path& file, const std::filesystem::path& directory) {
  std::error_code ignored;
  const auto relative = std::filesystem::relative(file, directory, ignored);
  return !relative.empty() && *relative.begin() != "..";
}

/// The node's options, corrected by what it really uses from its data directory, its cluster and
/// systemd. A secret key that is missing or inside the data directory counts as not configured.
config::node_options effective_options(actors::node& node) {
  auto options = node.settings().current();
  if (node.login_required())
    options.login = "required";
  options.sandbox_pids = std::max(options.sandbox_pids, node.isolation().default_limit("pids"));
  options.sandbox_memory_bytes = std::max(options.sandbox_memory_bytes,
                                          node.isolation().default_limit("memory") << 20);
  options.secret_key_file = actors::credential_part::secret_key_file(node, options);
  std::error_code ignored;
  if (!std::filesystem::exists(options.secret_key_file, ignored)
      || is_inside(options.secret_key_file, options.data))
    options.secret_key_file.clear();
  if (const auto* cluster = node.cluster()) {
    options.listen = cluster->seat().address;
    options.insecure = !cluster->link_identity();
  }
  return options;
}

bool names_certificates(std::string_view option) {
  return option == "tls-cert" || option.ends_with("-ca") || option.ends_with("-ca-file");
}

std::map<cluster::node_no, member_report>
reports_of(const std::vector<actors::surveyed_node>& members) {
  std::map<cluster::node_no, member_report> reports;
  for (const auto& member : members)
    if (auto report = model::decode<member_report>(member.checkup);
        report && !member.checkup.empty())
      reports[member.node] = std::move(*report);
  return reports;
}

} // namespace

checkup::checkup(actors::node& owner) : node_(owner) {
  refresh_report();
  task_.start(report_interval);
}

cluster_facts checkup::collect(const actors::health_snapshot& polled) {
  cluster_facts facts{.reports = reports_of(polled.responses),
                      .cluster = polled.membership.whole,
                      .members = polled.membership.nodes,
                      .problems = polled.health.problems};
  facts.reports[node_.id()] = refresh_report();
  if (auto stored = refresh_stored(); stored && (!node_.cluster() || !facts.members.empty()))
    facts.stored = std::move(*stored);
  // Like the credentials, the pause is in shard 0, so without them the read would only wait.
  if (const auto paused = facts.stored ? actors::is_paused(node_) : result<bool>{false};
      paused && *paused)
    facts.problems.push_back(
      {.check = "paused",
       .subject = "cluster",
       .message = "the cluster is paused after a restore, so no work runs",
       .remedy = "make sure that the old nodes are stopped, and run 'tutti cluster resume'"});
  for (const auto& problem : node_.settings().problems())
    facts.settings.push_back(
      {"settings", problem.name, problem.message,
       problem.action + ", and check the result with '" + problem.command + "'"});
  return facts;
}

std::vector<finding> checkup::expiring(const std::vector<actors::surveyed_node>& members) const {
  auto all = known_expiries();
  std::erase_if(all, [](const expiry& credential) { return credential.kind == "api-token"; });
  for (const auto& [node, report] : reports_of(members))
    all.insert(all.end(), report.expiries.begin(), report.expiries.end());
  return expiry_findings(std::move(all), actors::wall_ms());
}

std::map<std::string, actors::metrics::credential_expiry> checkup::gauges() const {
  std::map<std::string, actors::metrics::credential_expiry> out;
  for (const auto& credential : known_expiries()) {
    auto& gauge = out.insert({credential.kind, {.end_ms = credential.end_ms}}).first->second;
    gauge.end_ms = std::min(gauge.end_ms, credential.end_ms);
    gauge.due_count += credential.is_due(actors::wall_ms()) ? 1 : 0;
  }
  return out;
}

background_task::time_point checkup::step(background_task::time_point now) {
  refresh_report();
  const auto& options = node_.settings().current();
  const auto uses_tokens = node_.login_required() || !options.executor_listen.empty()
                           || !options.service_listen.empty();
  // A read without a leader would wait, and delay a shutdown.
  if (uses_tokens && now >= next_stored_read_ && node_.serving() && refresh_stored())
    next_stored_read_ = now + stored_read_interval;
  // Log a finding only if the previous turn did not have it. Its message changes once a day, so it
  // is logged daily.
  const auto before = std::exchange(logged_, {});
  for (const auto& due : expiry_findings(known_expiries(), actors::wall_ms()))
    if (!before.contains(*logged_.insert(due.subject + due.message).first))
      log::warning("credential-expires",
                   {{"subject", due.subject}, {"what", due.message}, {"do", due.remedy}});
  return now + report_interval;
}

member_report checkup::refresh_report() {
  const auto options = effective_options(node_);
  const auto self = "node " + std::to_string(node_.id());
  member_report report;
  for (const auto& rule : config::safety_rules())
    if (rule.is_unsafe(options))
      report.unsafe_options.emplace_back(rule.option);
  for (const auto& option : config::node_table())
    if (names_certificates(option.name) && !option.print(options).empty()) {
      const auto pem = files::read_small_file(option.print(options), pem_bytes_max);
      report.expiries.push_back(cached_expiry(std::string{option.name}, self, pem ? *pem : ""));
    }
  if (auto* cluster = node_.cluster()) {
    if (const auto identity = cluster->link_identity()) {
      report.expiries.push_back(
        cached_expiry("member-certificate", self, identity->own.certificate));
      report.expiries.push_back(cached_expiry("member-ca", "cluster", identity->authority));
    }
    cluster->set_checkup(model::encode(report));
  }
  const std::scoped_lock guard{mutex_};
  own_expiries_ = report.expiries;
  return report;
}

result<stored_credentials> checkup::refresh_stored() {
  const auto now = actors::wall_ms();
  stored_credentials stored;
  stored.authority = TUTTI_TRY(actors::find_client_authority(*node_.records()));
  stored.clients = TUTTI_TRY(actors::client_registry{node_.records()}.list());
  stored.tokens = TUTTI_TRY(auth::token_store{node_.records()}.list(now));
  const std::scoped_lock guard{mutex_};
  stored_expiries_ = expiries_of(stored, now);
  return stored;
}

expiry checkup::cached_expiry(const std::string& kind, const std::string& subject,
                              const std::string& pem) {
  const std::scoped_lock guard{mutex_};
  const auto [entry, is_new] = parsed_.try_emplace(kind);
  if (is_new || entry->second.first != pem)
    entry->second = {pem, expiry_of_pem(kind, subject, pem)};
  return entry->second.second;
}

std::vector<expiry> checkup::known_expiries() const {
  const std::scoped_lock guard{mutex_};
  auto all = own_expiries_;
  all.insert(all.end(), stored_expiries_.begin(), stored_expiries_.end());
  return all;
}

} // namespace tutti::doctor
