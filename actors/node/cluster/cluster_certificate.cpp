#include "actors/node/cluster/cluster_part.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/units.hpp"
#include "runtime/cluster/rotation.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

/// The certificate of this node: renewed before it ends and after a rotation of the CA, in the
/// order record, store, use. See runtime/cluster/rotation.hpp.
namespace tutti::actors {

namespace {

constexpr std::int64_t seconds_per_day = 24 * 3600;
constexpr auto look_pause = std::chrono::hours{24};
constexpr std::chrono::milliseconds certificate_backoff_min{500};
constexpr std::chrono::milliseconds certificate_backoff_max{16'000};

/// A new key, and the authority's word for it.
result<link::credential> sign(const cluster::cluster_record& by, cluster::node_no node,
                              std::int64_t now_s) {
  const auto last_end = link::end_of(by.authority_certificate);
  auto key = link::make_key_request();
  if (!last_end || !key)
    return last_end ? key.error() : last_end.error();
  const auto until = std::min(*last_end, now_s + node_certificate_days * seconds_per_day);
  auto made = link::issue({by.authority_certificate, by.authority_key}, key->request,
                          {by.name, node}, {now_s - seconds_per_day, until});
  if (!made)
    return made.error();
  return link::credential{std::move(*made), std::move(key->key)};
}

bool is_due_for_renewal(const link::node_identity& identity, std::int64_t now_s) {
  const auto end = link::end_of(identity.own.certificate);
  const auto authority_end = link::end_of(identity.authority);
  return end && authority_end && *end < *authority_end
         && *end - now_s < renew_certificate_days * seconds_per_day;
}

void log_certificate_problems(const link::node_identity& identity, std::int64_t now_s) {
  const auto end = link::end_of(identity.own.certificate);
  const auto authority_end = link::end_of(identity.authority);
  if (!end || !authority_end)
    log::error("certificate-not-readable", {{"why", (end ? authority_end : end).error().message}});
  else if (const auto days = (*authority_end - now_s) / seconds_per_day; days < renew_certificate_days)
    log::warning("authority-ends",
                 {{"days", std::to_string(days)}, {"do", "run 'tutti cluster rotate-ca'"}});
}

std::vector<cluster::member_certificate>
recorded_certificates(const engine::cluster_changed& members, cluster::node_no node) {
  const auto found = std::ranges::find(members.nodes, node, &cluster::node_record::node);
  return found == members.nodes.end() ? std::vector<cluster::member_certificate>{}
                                      : found->certificates;
}

} // namespace

engine::cluster_changed cluster_part::known_members() const {
  const std::lock_guard guard{lock_};
  return members_;
}

std::optional<link::node_identity> cluster_part::link_identity() const {
  const std::lock_guard guard{lock_};
  return identity_of(seat_);
}

void cluster_part::watch_certificate() {
  const auto identity = link_identity();
  if (!identity)
    return;
  log_certificate_problems(*identity, host_->wall_ms() / ms_per_s);
  host_->call_after(std::chrono::milliseconds{0}, [this] { check_certificate(); });
  host_->call_after(look_pause, [this] { watch_certificate(); });
}

/// Takes the next step towards what the cluster has stored, so a restart needs no recovery. Only
/// this thread writes the certificates in `seat_`.
void cluster_part::check_certificate() {
  if (const std::lock_guard guard{lock_}; stopped_ || seat_.removed || is_certificate_busy_)
    return;
  auto identity = link_identity();
  if (!identity)
    return;
  const auto members = known_members();
  const auto generation = seat_.authority_generation;
  if (generation < members.whole.authorities.generation
      || is_due_for_renewal(*identity, host_->wall_ms() / ms_per_s))
    return ask_for_certificate(cluster::show_members{},
                               std::bind_front(&cluster_part::renew_certificate, this));
  // After a start, the members are not known yet, or only from a replica that is behind.
  if (members.nodes.empty() || generation > members.whole.authorities.generation)
    return;
  if (auto pinned = cluster::pinned_certificates(members.whole, members.nodes);
      pinned != identity->pinned) {
    identity->pinned = std::move(pinned);
    if (const auto installed = install_identity(*identity, generation); !installed)
      return retry_certificate(installed.error());
  }
  const auto fingerprint = link::fingerprint_of(identity->own.certificate);
  if (!fingerprint)
    return retry_certificate(fingerprint.error());
  const std::vector<cluster::member_certificate> own{{*fingerprint, generation}};
  if (recorded_certificates(members, links_->self()) == own)
    certificate_backoff_ = {};
  else
    ask_for_certificate(cluster::record_certificates{links_->self(), own},
                        [](const auto&) { return status{unit{}}; });
}

void cluster_part::ask_for_certificate(cluster::membership_command command, members_handler then) {
  is_certificate_busy_ = true;
  ask(std::move(command), [this, then = std::move(then)](const result<engine::answer>& response) {
    const std::lock_guard guard{lock_};
    if (stopped_)
      return;
    host_->call_after(std::chrono::milliseconds{0}, [this, then, response] {
      is_certificate_busy_ = false;
      const auto done = response ? then(std::get<engine::cluster_changed>(*response))
                                 : status{response.error()};
      if (!done)
        return retry_certificate(done.error());
      // The announcement of the change may still be on its way.
      host_->call_after(certificate_backoff_min, [this] { check_certificate(); });
    });
  });
}

void cluster_part::retry_certificate(const error& cause) {
  const auto end = link::end_of(seat_.certificate);
  const auto left_s = end ? *end - (host_->wall_ms() / ms_per_s) : 0;
  if (left_s < 0)
    log::error(
      "certificate-ended",
      {{"why", "other nodes no longer accept connections from this node"},
       {"do", "check this node's clock; if it is right, run 'tutti node remove " + std::to_string(links_->self())
                + "' at another node, then join with an empty data directory and a new token"}});
  else if (certificate_backoff_.count() > 0)
    log::warning("certificate-not-renewed", {{"days-left", std::to_string(left_s / seconds_per_day)}, {"why", cause.message}});
  is_certificate_busy_ = true;
  certificate_backoff_
    = std::clamp(2 * certificate_backoff_, certificate_backoff_min, certificate_backoff_max);
  host_->call_after(certificate_backoff_, [this] {
    is_certificate_busy_ = false;
    check_certificate();
  });
}

/// Each member may read the key of the CA, and so signs for itself.
status cluster_part::renew_certificate(const engine::cluster_changed& members) {
  const auto self = links_->self();
  const auto generation = members.whole.authorities.generation;
  if (members.whole.authority_key.empty() || generation < seat_.authority_generation)
    return error{ec::unavailable, "the response lacks the key of the current CA"};
  const auto own = TUTTI_TRY(sign(members.whole, self, host_->wall_ms() / ms_per_s));
  const link::node_identity renewed{own, members.whole.authority_certificate,
                                    cluster::cross_chain_of(members.whole.authorities),
                                    cluster::pinned_certificates(members.whole, members.nodes)};
  const auto install = [this, renewed, generation](const auto&) -> status {
    TUTTI_TRY(install_identity(renewed, generation));
    log::info("certificate-renewed", {{"ca-generation", std::to_string(generation)}});
    return unit{};
  };
  const auto current = TUTTI_TRY(link::fingerprint_of(seat_.certificate));
  const auto next = TUTTI_TRY(link::fingerprint_of(own.certificate));
  auto certificates = recorded_certificates(members, self);
  std::erase_if(certificates, [&](const auto& known) { return known.fingerprint != current; });
  certificates.push_back({next, generation});
  ask_for_certificate(cluster::record_certificates{self, std::move(certificates)}, install);
  return unit{};
}

status cluster_part::install_identity(const link::node_identity& identity,
                                      std::uint64_t generation) {
  const auto apply = [&](cluster_seat& seat) {
    seat.certificate = identity.own.certificate;
    seat.key = identity.own.key;
    seat.authority = identity.authority;
    seat.authority_generation = generation;
    seat.cross_chain = identity.cross_chain;
    seat.pinned = identity.pinned;
  };
  std::unique_lock guard{lock_};
  auto stored = seat_;
  guard.unlock();
  apply(stored);
  TUTTI_TRY(host_->save_seat(stored));
  TUTTI_TRY(links_->renew(identity));
  guard.lock();
  apply(seat_);
  return unit{};
}

} // namespace tutti::actors
