#include "actors/node/cluster/cluster_part.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/units.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

/// The certificate of this node: renewed long before it ends, while the node runs.
namespace tutti::actors {

namespace {

constexpr std::int64_t seconds_per_day = 24 * 3600;
constexpr auto look_pause = std::chrono::hours{24};
constexpr auto retry_pause = std::chrono::seconds{10};
constexpr auto ended_pause = std::chrono::minutes{1};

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

} // namespace

void cluster_part::watch_certificate() {
  {
    const std::lock_guard guard{lock_};
    if (stopped_ || seat_.certificate.empty())
      return;
  }
  host_->call_after(std::chrono::milliseconds{0}, [this] { look_at_certificate(); });
}

void cluster_part::look_at_certificate() {
  std::string own;
  std::string authority;
  {
    const std::lock_guard guard{lock_};
    if (stopped_)
      return;
    own = seat_.certificate;
    authority = seat_.authority;
  }
  const auto now_s = host_->wall_ms() / ms_per_s;
  const auto own_end = link::end_of(own);
  const auto last_end = link::end_of(authority);
  if (!own_end || !last_end) {
    log::error("certificate-not-readable",
               {{"why", (own_end ? last_end : own_end).error().message}});
    return;
  }
  if (*last_end - now_s < renew_certificate_days * seconds_per_day)
    log::warning("authority-ends",
                 {{"days", std::to_string((*last_end - now_s) / seconds_per_day)},
                  {"do", "start a new cluster before that: no certificate outlives it"}});
  if (*own_end - now_s < renew_certificate_days * seconds_per_day && *own_end < *last_end)
    renew_certificate(*own_end - now_s);
  else
    host_->call_after(look_pause, [this] { look_at_certificate(); });
}

/// Whoever is a member may ask for the authority's key, and so signs for itself. A node whose
/// certificate has ended reaches nobody to ask.
void cluster_part::renew_certificate(std::int64_t left_s) {
  ask(cluster::show_members{}, [this, left_s](const result<engine::answer>& x) {
    auto* members = x ? std::get_if<engine::cluster_changed>(&*x) : nullptr;
    if (members && !members->whole.authority_key.empty())
      return take_certificate(*members);
    const auto why = x ? "the answer has no key" : x.error().message;
    if (left_s > 0)
      log::warning("certificate-not-renewed",
                   {{"days-left", std::to_string(left_s / seconds_per_day)}, {"why", why}});
    else
      log::error(
        "certificate-ended",
        {{"why", "other nodes no longer accept connections from this node"},
         {"do", "'tutti node remove " + std::to_string(links_->self())
                  + "' at another node, then join with an empty data directory and a new token"}});
    host_->call_after(left_s > 0 ? std::chrono::milliseconds{retry_pause}
                                 : std::chrono::milliseconds{ended_pause},
                      [this] { look_at_certificate(); });
  });
}

void cluster_part::take_certificate(const engine::cluster_changed& members) {
  auto made = sign(members.whole, links_->self(), host_->wall_ms() / ms_per_s);
  auto ok = made ? links_->renew({*made, members.whole.authority_certificate})
                 : status{made.error()};
  if (!ok) {
    log::error("certificate-not-renewed", {{"why", ok.error().message}});
    host_->call_after(retry_pause, [this] { look_at_certificate(); });
    return;
  }
  {
    const std::lock_guard guard{lock_};
    seat_.certificate = std::move(made->certificate);
    seat_.key = std::move(made->key);
    if (!stopped_)
      keep_seat();
  }
  log::info("certificate-renewed");
  host_->call_after(look_pause, [this] { look_at_certificate(); });
}

} // namespace tutti::actors
