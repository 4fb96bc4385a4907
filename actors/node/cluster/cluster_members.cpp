#include "actors/node/cluster/cluster_part.hpp"
#include "actors/node/node.hpp"
#include "actors/api/version.hpp"
#include "config/options/cluster_options.hpp"
#include "config/options/safety_rules.hpp"
#include "runtime/base/log.hpp"
#include "runtime/base/units.hpp"
#include "runtime/cluster/newcomer.hpp"
#include "runtime/cluster/rotation.hpp"

#include <caf/send.hpp>

#include <algorithm>

/// Who belongs to the cluster: saying so, hearing so, letting others in.
namespace tutti::actors {

namespace {

constexpr auto hello_pause = std::chrono::milliseconds{1'000};

std::vector<link::member_address> addresses_of(const engine::cluster_changed& members) {
  std::vector<link::member_address> out;
  for (auto& x : members.nodes)
    out.push_back({x.node, x.address});
  return out;
}

/// An API that listens on all interfaces is reached at the node's advertised host.
std::string reachable_api_address(const std::string& http, const std::string& advertised) {
  const auto api = config::read_endpoint(http);
  const auto node = config::read_endpoint(advertised);
  return api && node && config::is_wildcard(api->host)
           ? config::print_endpoint({node->host, api->port})
           : http;
}

bool any_requires_login(const engine::cluster_changed& members) {
  return std::any_of(members.nodes.begin(), members.nodes.end(),
                     [](const cluster::node_record& x) { return x.login_required; });
}

} // namespace

void cluster_part::ask(cluster::membership_command what,
                       std::function<void(result<engine::answer>)> done) {
  wire::gateway_actor gateway;
  {
    const std::lock_guard guard{lock_};
    gateway = gateway_;
  }
  if (!gateway) {
    done(error{ec::unavailable, "this node is starting or shutting down"});
    return;
  }
  wire::ask asked;
  asked.to = engine::cluster_entity();
  asked.what = engine::make_message(engine::cluster_order{std::move(what)});
  asked.done = std::move(done);
  caf::anon_send(gateway, std::move(asked));
}

/// Not where it is called: it waits for the disk.
void cluster_part::keep_seat(std::function<void()> then) {
  host_->call_after(std::chrono::milliseconds{0}, [this, then = std::move(then)] {
    cluster_seat seat;
    {
      const std::lock_guard guard{lock_};
      seat = seat_;
    }
    if (auto ok = host_->save_seat(seat); !ok)
      log::warning("members-not-saved", {{"why", ok.error().message}});
    if (then)
      then();
  });
}

/// Nothing lies here that others lack, and nobody talks to this node any more: it ends, and does
/// not start again on this folder.
void cluster_part::on_removed() {
  {
    const std::lock_guard guard{lock_};
    if (stopped_ || std::exchange(seat_.removed, true))
      return;
  }
  members_changed_.notify_all();
  keep_seat([this] {
    log::warning("node-removed",
                 {{"node", std::to_string(links_->self())},
                  {"what",
                   "this node was permanently removed from the cluster, and is shutting down"}});
    host_->shut_down();
  });
}

status cluster_part::confirm_membership(std::chrono::milliseconds timeout) {
  // A step that requests this node's labels fails until the cluster has recorded them.
  auto stays = [this, labels = config::labels_of(options_)](const cluster::node_record& x) {
    return x.node == seat_.node && x.mode != cluster::node_mode::leaving && x.labels == labels;
  };
  std::unique_lock guard{lock_};
  members_changed_.wait_for(guard, timeout, [&] {
    return seat_.removed || std::any_of(members_.nodes.begin(), members_.nodes.end(), stays);
  });
  if (seat_.removed)
    return removed_seat(options_.data, seat_);
  return unit{};
}

std::uint64_t cluster_part::protocol() const {
  const std::lock_guard guard{lock_};
  return seat_.protocol;
}

/// All members speak it, and nobody who does not may come back.
void cluster_part::use_protocol(std::uint64_t fresh) {
  {
    const std::lock_guard guard{lock_};
    if (fresh <= seat_.protocol)
      return;
    seat_.protocol = fresh;
    keep_seat();
    // A keeper that does not lead drops this, and looks at its census when it begins to lead.
    if (keepers_)
      for (engine::shard_no shard = 0; shard < keepers_->size(); ++shard)
        caf::anon_send(keepers_->keeper(shard),
                       wire::request{.to = engine::census_entity(shard),
                                     .what = engine::make_message(engine::resume_entity{})});
  }
  links_->raise_protocol(fresh);
  log::info("protocol-raised", {{"protocol", std::to_string(fresh)}});
}

/// @pre `lock_` is held
void cluster_part::follow_login(const engine::cluster_changed& members) {
  const auto required = options_.login != "none"
                        && (seat_.login_required || any_requires_login(members));
  if (std::exchange(seat_.login_required, required) != required)
    keep_seat();
  if (required && !login_required_.exchange(true))
    log::warning("login-required-by-cluster",
                 {{"what", "another member requires authentication, so this node does too; restart "
                           "it with the same authentication options"}});
}

/// `first_hand`: from the entity itself, not from another node.
void cluster_part::on_members(const engine::cluster_changed& members, bool first_hand) {
  // Of others' words only those count that say how new they are.
  if (members.nodes.empty() || (first_hand && links_->leaders().find(0).node != links_->self()))
    return;
  auto fresh = members;
  fresh.whole.authority_key.clear();
  if (first_hand)
    links_->tell_members(fresh);
  const auto version = links_->members_version();
  auto addresses = addresses_of(fresh);
  {
    const std::lock_guard guard{lock_};
    if (stopped_)
      return;
    members_ = fresh;
    follow_login(fresh);
    members_changed_.notify_all();
    if (addresses != seat_.members) {
      seat_.members = addresses;
      seat_.members_term = version.first;
      seat_.members_count = version.second;
      keep_seat();
    }
  }
  links_->set_members(std::move(addresses), fresh.whole.next_node);
  use_protocol(fresh.whole.protocol);
  care_->wake(fresh);
  if (!fresh.whole.authority_certificate.empty())
    host_->call_after(std::chrono::milliseconds{0}, [this] { check_certificate(); });
  wire::executor_actor executor;
  {
    const std::lock_guard guard{lock_};
    executor = executor_;
  }
  // A node may be open to jobs that was not, or the other way round.
  if (executor)
    caf::anon_send(executor, wire::tell_room{});
}

/// A member holds an upgrade by announcing no more than the previous release does. Leaders of that
/// release then respect the hold too. The links offer every protocol, so they survive its end.
/// @pre `lock_` is held
std::uint64_t cluster_part::announced_protocol() const {
  return held_protocol_ != 0 ? std::max(held_protocol_, seat_.protocol) : host_->speaks().max;
}

void cluster_part::hold_protocol(std::uint64_t protocol) {
  {
    const std::lock_guard guard{lock_};
    held_protocol_ = protocol;
    if (http_.empty())
      return;
  }
  say_hello();
}

cluster::node_record cluster_part::own_record() const {
  cluster::node_record out;
  out.node = seat_.node;
  out.address = seat_.address;
  out.http = reachable_api_address(http_, seat_.address);
  out.login_required = login_required_;
  out.labels = config::labels_of(options_);
  out.protocol_min = host_->speaks().min;
  out.protocol_max = announced_protocol();
  out.version = program_version;
  return out;
}

void cluster_part::announce(const std::string& http) {
  {
    const std::lock_guard guard{lock_};
    http_ = http;
  }
  say_hello();
}

void cluster_part::say_hello() {
  cluster::membership_command word;
  auto founds = false;
  std::uint64_t announced = 0;
  {
    const std::lock_guard guard{lock_};
    if (stopped_)
      return;
    announced = announced_protocol();
    founds = !seat_.authority_key.empty() || (seat_.founder && seat_.members.empty());
    if (founds) {
      cluster::found_cluster found;
      found.cluster.name = seat_.cluster;
      found.cluster.authority_certificate = seat_.authority;
      found.cluster.authority_key = seat_.authority_key;
      found.cluster.replicas = static_cast<std::uint64_t>(options_.replicas);
      found.cluster.scales_replicas = config::profile_scales_replicas(options_);
      found.cluster.dead_after_ms = options_.dead_after_ms;
      found.first = own_record();
      word = std::move(found);
    } else
      word = cluster::announce_node{own_record()};
  }
  ask(std::move(word), [this, founds, announced](const result<engine::answer>& x) {
    const std::lock_guard guard{lock_};
    if (stopped_)
      return;
    if (!x)
      log::warning("cluster-hello-failed", {{"why", x.error().message}});
    // If a hold has ended meanwhile, this announcement may have overwritten the newer one.
    if (x && !founds && announced == announced_protocol())
      return;
    if (x) {
      // The cluster keeps it from now on. What is left is to say what changes with each start.
      seat_.authority_key.clear();
      keep_seat();
    }
    host_->call_after(x ? std::chrono::milliseconds{0} : hello_pause, [this] { say_hello(); });
  });
}

void cluster_part::on_join(const link::join_request& asked, link::join_reply answer) {
  auto refuse = [answer](const error& why) {
    link::join_answer no;
    no.refused = why.message;
    no.try_later = why.code == ec::unavailable || why.code == ec::overloaded;
    answer(std::move(no));
  };
  auto digest = link::digest_of(asked.secret);
  auto newcomer = link::digest_of(asked.key_request);
  if (!digest || !newcomer)
    return refuse(digest ? newcomer.error() : digest.error());
  const auto settings = settings_ ? settings_() : std::string{};
  if (!settings)
    return refuse(settings.error());
  cluster::join_node order;
  order.digest = *digest;
  order.node.address = asked.address;
  // Of nodes of the first releases the clear has no key.
  if (!asked.key_request.empty())
    order.node.labels = {std::string{cluster::newcomer_label} + *newcomer};
  order.node.version = asked.version;
  order.node.protocol_min = asked.protocol_min;
  order.node.protocol_max = asked.protocol_max;
  ask(std::move(order), [this, refuse, answer, settings,
                         request = asked.key_request](const result<engine::answer>& x) {
    if (!x)
      return refuse(x.error());
    auto* made = std::get_if<engine::cluster_changed>(&*x);
    if (!made)
      return refuse({ec::internal, "an answer of another kind"});
    link::join_answer yes;
    yes.cluster = made->whole.name;
    yes.node = made->node;
    yes.members = addresses_of(*made);
    yes.settings = *settings;
    yes.shards = shards_;
    yes.login_required = login_required_ || any_requires_login(*made);
    yes.protocol = made->whole.protocol;
    if (!made->whole.authority_certificate.empty()) {
      const auto now = host_->wall_ms() / ms_per_s;
      constexpr std::int64_t day = 24 * 3600;
      auto certificate = link::issue({made->whole.authority_certificate, made->whole.authority_key},
                                     request, {made->whole.name, made->node},
                                     {now - day, now + node_certificate_days * day});
      if (!certificate)
        return refuse(certificate.error());
      yes.certificate = std::move(*certificate);
      yes.authority = made->whole.authority_certificate;
      yes.authority_generation = made->whole.authorities.generation;
      yes.cross_chain = cluster::cross_chain_of(made->whole.authorities);
      yes.pinned = cluster::pinned_certificates(made->whole, made->nodes);
    }
    log::info("node-joined", {{"node", std::to_string(made->node)}});
    answer(std::move(yes));
  });
}

void cluster_part::make_token(std::int64_t valid_ms, std::int64_t uses, const std::string& caller,
                              std::function<void(result<std::string>)> done) {
  const auto identity = link_identity();
  if (!identity) {
    done(error{ec::precondition_failed, "the connections of this cluster are not encrypted: nodes "
                                        "join without a token, with --insecure"});
    return;
  }
  auto secret = link::make_secret();
  auto print = link::fingerprint_of(identity->authority);
  auto digest = secret ? link::digest_of(*secret) : secret;
  if (!secret || !print || !digest) {
    done(!secret ? secret.error() : !print ? print.error() : digest.error());
    return;
  }
  cluster::make_token order;
  order.token = {*digest, host_->wall_ms() + valid_ms, uses, caller};
  ask(std::move(order),
      [done = std::move(done), token = link::to_string(link::join_token{*secret, *print})](
        const result<engine::answer>& x) { done(x ? result<std::string>{token} : x.error()); });
}

} // namespace tutti::actors
