#include "actors/node/cluster/cluster_part.hpp"

#include "actors/cluster/applied_watch.hpp"
#include "actors/node/node.hpp"
#include "actors/api/version.hpp"
#include "config/options/cluster_options.hpp"
#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"
#include "storage/raft/membership.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <future>
#include <thread>

namespace tutti::actors {

namespace {

constexpr std::size_t fills_max = 8;

/// Connects the snapshot courier to the links and the log writer.
class node_courier_host final : public courier_host {
public:
  node_courier_host(std::shared_ptr<node_links> links, wire::log_actor writer,
                    std::shared_ptr<node_clock> clock)
    : links_(std::move(links)),
      writer_(std::move(writer)),
      clock_(std::move(clock)) {}

  bool send(link::node_no to, link::lane on, link::frame_kind kind,
            std::string_view payload) override {
    return links_->send(to, on, kind, payload);
  }

  void deliver(wire::raft_mail mail) override { caf::anon_send(writer_, std::move(mail)); }

  void report(wire::picture_sent outcome) override { caf::anon_send(writer_, outcome); }

  std::int64_t now_ms() override { return clock_->steady_ms(); }

private:
  std::shared_ptr<node_links> links_;
  wire::log_actor writer_;
  std::shared_ptr<node_clock> clock_;
};

link_settings settings_of(const cluster_seat& seat, const config::node_options& options,
                          node_host& host) {
  link_settings out;
  out.node = seat.node;
  out.cluster = seat.cluster;
  auto where = config::read_endpoint(seat.listen.empty() ? seat.address : seat.listen);
  if (where) {
    out.address = where->host;
    out.port = where->port;
    out.reached_at = seat.address;
  }
  out.seeds = config::join_addresses_of(options);
  out.identity = identity_of(seat);
  out.version = program_version;
  out.speaks = {std::max(host.speaks().min, seat.protocol), host.speaks().max};
  out.incarnation = static_cast<std::uint64_t>(host.wall_ms());
  out.silence_max = std::chrono::milliseconds{options.link_silence_ms};
  out.accepted_max = options.accepted_links_max;
  out.connect = host.network();
  out.members_version = {seat.members_term, seat.members_count};
  return out;
}

} // namespace

cluster_part::cluster_part(cluster_seat seat, const config::node_options& options,
                           engine::shard_no shards, std::shared_ptr<node_host> host,
                           std::shared_ptr<clock_guard> clock)
  : options_(options),
    shards_(shards),
    host_(std::move(host)),
    clock_(std::move(clock)),
    links_(std::make_shared<node_links>(settings_of(seat, options, *host_), shards)),
    seat_(std::move(seat)) {
  caretaker_deps care;
  care.links = links_;
  care.rules = own_rules();
  // New shards are small; the courier carries a few at a time in any case.
  care.rules.fills_max = fills_max;
  care.clock = host_;
  care.lease_ms = options.executor_lease_ms;
  care.order = [this](cluster::membership_command what) {
    ask(std::move(what), [](const result<engine::answer>& x) {
      if (!x)
        log::warning("cluster-order-failed", {{"why", x.error().message}});
    });
  };
  care_ = std::make_shared<caretaker>(std::move(care));
}

/// Of clusters that do not say.
cluster::placement_rules cluster_part::own_rules() const {
  cluster::placement_rules out;
  out.replicas = static_cast<std::size_t>(options_.replicas);
  out.dead_after_ms = options_.dead_after_ms;
  return out;
}

cluster_part::~cluster_part() {
  stop();
}

// -- wiring ---------------------------------------------------------------------------------------

void cluster_part::wire_up(log_writer_deps& log) {
  log.disk = disk_mode::beside;
  log.peers = this;
}

void cluster_part::wire_up(gateway_deps& gateway) {
  gateway.node = links_->self();
  gateway.peers = this;
}

void cluster_part::wire_up(keeper_deps& keeper) {
  keeper.entity.protocol = [this] { return protocol(); };
  keeper.entity.steady_now = [this] { return steady_now(); };
  keeper.peers = this;
  keeper.duty = [this, shard = keeper.shard] {
    return cluster::duty_of(clock_->status().state, has_other_voters(shard));
  };
}

bool cluster_part::has_other_voters(engine::shard_no shard) const {
  const auto position = rows_->store().position(shard);
  const auto members = position ? raft::members_of(position->conf_state) : position.error();
  return !members || std::ranges::count_if(*members, &raft::member::voter) > 1;
}

/// New work may begin on a node.
bool cluster_part::is_open(cluster::node_no node) const {
  const std::lock_guard guard{lock_};
  return std::none_of(members_.nodes.begin(), members_.nodes.end(), [&](auto& x) {
    return x.node == node && x.mode != cluster::node_mode::active;
  });
}

status cluster_part::open(surroundings around) {
  {
    const std::lock_guard guard{lock_};
    gateway_ = around.gateway;
    keepers_ = around.keepers;
    log_ = around.log;
    executor_ = around.executor;
  }
  load_ = around.load;
  settings_ = std::move(around.settings);
  if (auto ok = start_courier(around.log); !ok)
    return ok;
  rows_ = std::make_shared<cluster_rows>(around.store, links_, around.log, shards_);
  applied_ = std::make_shared<applied_watch>(around.store, links_, host_);
  logs_ = std::make_shared<cluster_logs>(links_, std::move(around.read_log));
  auto ok = links_->open({.log = around.log,
                          .gateway = around.gateway,
                          .keepers = around.keepers,
                          .listener = this,
                          .clock = host_,
                          .guard = clock_});
  if (!ok)
    return ok;
  links_->set_members(seat_.members, 0);
  clock_->start(links_, [keepers = around.keepers, executor = around.executor] {
    recheck_time(*keepers);
    caf::anon_send(executor, wire::tell_room{});
  });
  watch_certificate();
  return unit{};
}

status cluster_part::start_courier(const wire::log_actor& log) {
  courier_deps carrying;
  carrying.self = seat_.node;
  carrying.incarnation = static_cast<std::uint64_t>(host_->wall_ms());
  carrying.folder = std::filesystem::path{options_.data} / "pictures";
  carrying.host = std::make_shared<node_courier_host>(links_, log, host_);
  picture_limits limits;
  limits.keep_free_bytes = static_cast<std::uint64_t>(options_.reserve_disk_bytes);
  auto made = host_->start_carrier(std::move(carrying), limits);
  if (!made)
    return made.error();
  {
    const std::lock_guard guard{lock_};
    courier_ = std::move(*made);
  }
  return unit{};
}

void cluster_part::hand_over(std::chrono::milliseconds patience) {
  const auto until = std::chrono::steady_clock::now() + patience;
  auto seen = std::make_shared<std::promise<std::vector<surveyed_node>>>();
  auto later = seen->get_future();
  links_->survey(patience / 2,
                 [seen](std::vector<surveyed_node> x) { seen->set_value(std::move(x)); });
  if (later.wait_until(until) != std::future_status::ready)
    return;
  std::vector<cluster::node_no> up;
  for (auto& peer : links_->peers())
    if (peer.up)
      up.push_back(peer.node);
  std::size_t turn = 0;
  std::size_t left = 0;
  for (auto& node : later.get()) {
    if (node.node != links_->self())
      continue;
    for (auto& shard : node.shards)
      for (std::size_t i = 0; i < up.size(); ++i) {
        auto to = up[turn++ % up.size()];
        if (std::find(shard.voters.begin(), shard.voters.end(), to) == shard.voters.end())
          continue;
        links_->order(cluster::transfer_leader{shard.shard, to});
        ++left;
        break;
      }
  }
  const auto before = links_->leaders().of(links_->self()).size();
  constexpr auto pause = std::chrono::milliseconds{10};
  while (std::chrono::steady_clock::now() < until
         && links_->leaders().of(links_->self()).size() + left > before)
    std::this_thread::sleep_for(pause);
  // Members that stop together hand their shards to each other, so this one can end with more.
  const auto after = links_->leaders().of(links_->self()).size();
  log::info("leads-handed-over", {{"shards", std::to_string(before - std::min(before, after))}});
}

void cluster_part::stop_reads() {
  if (rows_)
    rows_->stop();
  if (logs_)
    logs_->stop();
}

void cluster_part::stop() {
  {
    const std::lock_guard guard{lock_};
    if (stopped_)
      return;
    stopped_ = true;
  }
  care_->stop();
  clock_->stop();
  stop_reads();
  links_->close();
  // Ends outside the lock: it waits for its thread.
  std::shared_ptr<picture_carrier> carrier;
  {
    const std::lock_guard guard{lock_};
    carrier.swap(courier_);
    gateway_ = nullptr;
    keepers_ = nullptr;
    log_ = nullptr;
    executor_ = nullptr;
  }
}

std::shared_ptr<picture_carrier> cluster_part::courier() const {
  const std::lock_guard guard{lock_};
  return courier_;
}

} // namespace tutti::actors
