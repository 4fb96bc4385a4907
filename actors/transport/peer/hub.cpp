#include "actors/transport/peer/hub.hpp"

#include "actors/transport/peer/address.hpp"
#include "actors/transport/peer/local_account.hpp"
#include "actors/transport/peer/session.hpp"
#include "actors/transport/peer/tls.hpp"
#include "runtime/base/log.hpp"
#include "runtime/model/stored.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <thread>
#include <utility>

namespace tutti::link {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::chrono::milliseconds accept_pause{50};
/// Connections to seeds that are open at a time.
constexpr std::size_t probes_max = 64;

status check(const hub_options& x) {
  error_code why;
  const auto at = asio::ip::make_address(x.address, why);
  if (why)
    return error{ec::bad_request, "cannot listen for links on '" + x.address
                                    + "': expected an IP address of this host"};
  if (!x.identity && !at.is_loopback())
    return error{ec::bad_request, "links without certificates are for one machine only: '"
                                    + x.address + "' can be reached by others"};
  return unit{};
}

} // namespace

class hub::impl final : public session_owner {
public:
  impl(hub_options options, hub_listener& listener)
    : options_(std::move(options)),
      listener_(listener),
      limits_{options_.queue_bytes_max, options_.frame_max, options_.ping_every,
              options_.silence_max, options_.handshake_max},
      acceptor_(context_),
      accept_pause_(context_),
      seed_pause_(context_),
      work_(asio::make_work_guard(context_)) {
    door_->context = &context_;
  }

  ~impl() override {
    {
      const std::lock_guard guard{door_->mutex};
      door_->context = nullptr;
    }
    asio::post(context_, [this] { close_all(); });
    work_.reset();
    if (thread_.joinable())
      thread_.join();
  }

  status start();

  std::uint16_t port() const { return port_; }

  void set_peers(std::vector<member_address> peers, node_no next) {
    asio::post(context_, [this, wanted = std::move(peers), next] {
      next_node_ = next;
      change_peers(wanted);
    });
  }

  void raise_protocol(std::uint64_t least) {
    asio::post(context_, [this, least] { refuse_older(least); });
  }

  status renew(const node_identity& fresh);
  using session_send = bool (session::*)(lane, frame_kind, std::string_view);
  bool send(session_send how, node_no to, lane on, frame_kind kind, std::string_view payload);
  std::vector<peer_state> peers() const;

  bool on_ready(session& of, std::string& why) override;
  void on_frame(session& of, frame_kind kind, std::string_view payload) override;
  void on_closed(session& of, const std::string& why) override;
  void on_join(session& of, const join_request& asked) override;

private:
  struct peer {
    explicit peer(asio::io_context& context) : resolver(context), socket(context), pause(context) {}

    std::string address; ///< where it is
    std::string listed;  ///< where it is by the list of members, which may be older
    tcp::resolver resolver;
    tcp::socket socket; ///< while it connects
    asio::steady_timer pause;
    std::chrono::milliseconds next_pause{0};
    std::shared_ptr<session> out;
    std::uint64_t generation = 0; ///< callbacks of an earlier try are stale
    bool resolving = false;
    std::size_t attempts = 0;     ///< picks among the addresses of a name
  };

  /// Late answers find it closed instead of a hub that is gone.
  struct door {
    std::mutex mutex;
    asio::io_context* context = nullptr;
  };

  /// What other threads see of a peer.
  struct shown {
    std::shared_ptr<session> up;
    peer_state state;
    std::chrono::steady_clock::time_point down_since = std::chrono::steady_clock::now();
  };

  void accept();
  void on_accept(tcp::socket socket);
  void change_peers(const std::vector<member_address>& wanted);
  void refuse_older(std::uint64_t protocol);
  void dial(node_no to);
  void dial_back(session& incoming);
  void connect(node_no to, std::uint64_t generation, const tcp::resolver::results_type& found);
  void dialled(node_no to);
  void redial(node_no to, const std::string& why);
  void follow(const member_address& moved);
  void watch_seeds();
  void resolve_seed(const std::string& address);
  void probe(const tcp::endpoint& place);
  void learn_from_seed(const hello& seed);
  void close_all();
  void say_down(node_no to, const std::string& why);

  /// The peer, if the try that asks is still the newest.
  peer* find(node_no to, std::uint64_t generation) {
    auto at = peers_.find(to);
    return at == peers_.end() || at->second.generation != generation ? nullptr : &at->second;
  }

  hub_options options_;
  hub_listener& listener_;
  session_limits limits_;
  asio::io_context context_{1};
  tcp::acceptor acceptor_;
  asio::steady_timer accept_pause_;
  asio::steady_timer seed_pause_;
  asio::executor_work_guard<asio::io_context::executor_type> work_;
  std::uint16_t port_ = 0;
  bool closing_ = false;
  std::shared_ptr<door> door_ = std::make_shared<door>();

  // Of the hub's thread.
  tls_context tls_;
  std::map<node_no, peer> peers_;
  node_no next_node_ = 0;
  std::set<std::shared_ptr<session>> accepted_;
  std::map<std::string, tcp::resolver> seed_lookups_;
  std::map<tcp::endpoint, tcp::socket> seed_sockets_; ///< while they connect
  std::set<std::shared_ptr<session>> probes_;

  mutable std::mutex mutex_; ///< guards what follows
  std::map<node_no, shown> shown_;

  std::thread thread_;
};

status hub::impl::start() {
  if (auto ok = check(options_); !ok)
    return ok.error();
  if (options_.identity) {
    auto made = member_tls(*options_.identity);
    if (!made)
      return made.error();
    tls_ = *made;
  }
  error_code why;
  const tcp::endpoint place{asio::ip::make_address(options_.address), options_.port};
  acceptor_.open(place.protocol(), why);
  if (!why)
    acceptor_.set_option(tcp::acceptor::reuse_address{true}, why);
  if (!why)
    acceptor_.bind(place, why);
  if (!why)
    acceptor_.listen(asio::socket_base::max_listen_connections, why);
  if (why)
    return error{ec::unavailable, "cannot listen for links on " + options_.address + ":"
                                    + std::to_string(options_.port) + ": " + why.message()
                                    + "; stop the program that listens there, or choose another "
                                      "address with --listen"};
  port_ = acceptor_.local_endpoint(why).port();
  accept();
  if (!options_.seeds.empty())
    watch_seeds();
  thread_ = std::thread{[this] { context_.run(); }};
  return unit{};
}

status hub::impl::renew(const node_identity& fresh) {
  auto made = member_tls(fresh);
  if (!made)
    return made.error();
  asio::post(context_, [this, next = *made] { tls_ = next; });
  return unit{};
}

bool hub::impl::send(session_send how, node_no to, lane on, frame_kind kind,
                     std::string_view payload) {
  std::shared_ptr<session> by;
  {
    const std::lock_guard guard{mutex_};
    auto at = shown_.find(to);
    if (at == shown_.end())
      return false;
    by = at->second.up;
  }
  const auto sent = by && std::invoke(how, *by, on, kind, payload);
  const std::lock_guard guard{mutex_};
  if (auto at = shown_.find(to); at != shown_.end())
    ++(sent ? at->second.state.frames_sent : at->second.state.frames_refused);
  return sent;
}

std::vector<peer_state> hub::impl::peers() const {
  const std::lock_guard guard{mutex_};
  std::vector<peer_state> all;
  for (auto& [node, x] : shown_) {
    all.push_back(x.state);
    all.back().up = x.up != nullptr;
    const auto now = std::chrono::steady_clock::now();
    const auto since = [&](auto then) {
      return std::chrono::duration_cast<std::chrono::milliseconds>(now - then).count();
    };
    // Never 0: that means that it is up.
    all.back().silent_ms = x.up ? 0 : std::max<std::int64_t>(1, since(x.down_since));
    all.back().unheard_ms = since(x.up ? x.up->heard() : x.down_since);
  }
  return all;
}

// -- accepting ---------------------------------------------------------------------

void hub::impl::accept() {
  acceptor_.async_accept([this](error_code why, tcp::socket socket) {
    if (!acceptor_.is_open())
      return;
    if (!why) {
      on_accept(std::move(socket));
      return accept();
    }
    accept_pause_.expires_after(accept_pause);
    accept_pause_.async_wait([this](error_code stopped) {
      if (!stopped && acceptor_.is_open())
        accept();
    });
  });
}

void hub::impl::on_accept(tcp::socket socket) {
  if (accepted_.size() >= options_.connections_max)
    return;
  // Without certificates, only the account shows that the peer may be a member.
  if (!options_.identity)
    if (const auto uid = loopback_peer_uid(socket.native_handle()); !is_own_account_or_root(uid)) {
      if (uid)
        log::warning("link-denied", {{"uid", std::to_string(*uid)},
                                     {"why", "with --insecure, all nodes must run as one account"}});
      return;
    }
  auto self = options_.self;
  for (const auto& [node, x] : peers_)
    if (x.out && x.out->ready())
      self.peers.push_back({node, x.address});
  auto made = std::make_shared<session>(std::move(socket), tls_.get(), session::role::accepts, self,
                                        node_no{0}, limits_, *this);
  accepted_.insert(made);
  made->start();
}

bool hub::impl::on_ready(session& of, std::string& why) {
  if (probes_.contains(of.shared_from_this())) {
    learn_from_seed(of.peer());
    why = "only addresses were exchanged";
    return false;
  }
  const auto node = of.peer().node;
  auto at = peers_.find(node);
  if (at == peers_.end()) {
    why = "node " + std::to_string(node) + " is no member of this cluster";
    if (of.as() == session::role::accepts && node < next_node_)
      of.say_removed();
    return false;
  }
  if (of.as() == session::role::accepts) {
    follow({node, of.peer().address});
    dial_back(of);
    return true;
  }
  at->second.next_pause = options_.redial_min;
  {
    const std::lock_guard guard{mutex_};
    auto& seen = shown_[node];
    seen.up = of.shared_from_this();
    seen.state.incarnation = of.peer().incarnation;
    seen.state.last_error.clear();
  }
  log::info("link_up", {{"node", std::to_string(node)}, {"address", at->second.address}});
  listener_.on_up(of.peer().node);
  for (const auto& incoming : accepted_)
    if (incoming->peer().node == node)
      incoming->resume_reading();
  return true;
}

void hub::impl::on_frame(session& of, frame_kind kind, std::string_view payload) {
  if (of.as() == session::role::accepts)
    listener_.on_frame(of.peer().node, kind, payload);
}

void hub::impl::on_closed(session& of, const std::string& why) {
  const auto keep = of.shared_from_this();
  if (probes_.erase(keep) != 0)
    return;
  if (of.as() == session::role::accepts) {
    accepted_.erase(keep);
    log::debug("link_ended", {{"node", std::to_string(of.peer().node)}, {"reason", why}});
    return;
  }
  if (of.removed())
    listener_.on_removed();
  auto at = peers_.find(of.expected());
  if (at == peers_.end() || at->second.out != keep)
    return;
  at->second.out.reset();
  if (of.ready())
    say_down(of.expected(), why);
  redial(of.expected(), why);
}

void hub::impl::on_join(session& of, const join_request& asked) {
  auto reply = [weak = of.weak_from_this(), through = door_](join_answer answer) {
    const std::lock_guard guard{through->mutex};
    if (!through->context)
      return;
    asio::post(*through->context, [weak, said = std::move(answer)] {
      if (auto to = weak.lock()) {
        to->send(lane::urgent, static_cast<frame_kind>(word::join_answer), model::encode(said));
        to->close_after_sending("a newcomer was answered");
      }
    });
  };
  listener_.on_join(asked, reply);
}

// -- dialling ----------------------------------------------------------------------

void hub::impl::change_peers(const std::vector<member_address>& wanted) {
  if (closing_)
    return;
  auto named = [&](node_no node) {
    return std::find_if(wanted.begin(), wanted.end(), [&](auto& x) { return x.node == node; });
  };
  for (auto at = peers_.begin(); at != peers_.end();) {
    auto found = named(at->first);
    if (found != wanted.end()
        && (found->address == at->second.address || found->address == at->second.listed)) {
      at->second.listed = found->address;
      ++at;
      continue;
    }
    const auto node = at->first;
    const auto out = std::move(at->second.out);
    at = peers_.erase(at);
    if (out)
      out->close("not a member any more", true);
    if (out && out->ready())
      say_down(node, "its address is another one, or it is no member any more");
    const std::lock_guard guard{mutex_};
    shown_.erase(node);
  }
  for (auto& x : wanted) {
    if (x.node == options_.self.node || peers_.contains(x.node))
      continue;
    auto& made = peers_.emplace(x.node, context_).first->second;
    made.address = x.address;
    made.listed = x.address;
    made.next_pause = options_.redial_min;
    {
      const std::lock_guard guard{mutex_};
      shown_[x.node].state.node = x.node;
      shown_[x.node].state.address = x.address;
    }
    dial(x.node);
  }
  std::vector<std::shared_ptr<session>> strangers;
  for (auto& x : accepted_)
    if (x->ready() && !peers_.contains(x->peer().node))
      strangers.push_back(x);
  for (auto& x : strangers)
    x->close("no member any more");
}

void hub::impl::refuse_older(std::uint64_t protocol) {
  if (closing_ || options_.self.protocol_min >= protocol)
    return;
  options_.self.protocol_min = protocol;
  // Who is still greeting would go by the earlier rule.
  auto is_older = [&](const session& x) { return !x.ready() || x.protocol() < protocol; };
  std::vector<std::shared_ptr<session>> older;
  for (auto& x : accepted_)
    if (is_older(*x))
      older.push_back(x);
  for (auto& [node, x] : peers_)
    if (x.out && is_older(*x.out))
      older.push_back(x.out);
  for (auto& x : older)
    x->close(x->ready() ? "it speaks an older protocol than the cluster; upgrade it"
                        : "the cluster speaks a newer protocol from now on; again");
}

void hub::impl::dial(node_no to) {
  auto& x = peers_.at(to);
  const auto generation = ++x.generation;
  auto [host, port] = split_address(x.address);
  x.resolving = true;
  x.resolver.async_resolve(
    host, port, [this, to, generation](error_code why, tcp::resolver::results_type found) {
      auto* here = find(to, generation);
      if (!here)
        return;
      here->resolving = false;
      if (why)
        return redial(to, "its address is unknown: " + why.message());
      connect(to, generation, found);
    });
}

/// Each direction has its own connection. A request that is read before the other direction is up
/// would lose its response, and its sender would wait for the whole timeout.
void hub::impl::dial_back(session& incoming) {
  const auto node = incoming.peer().node;
  auto& x = peers_.at(node);
  if (x.out && x.out->ready())
    return;
  incoming.pause_reading();
  x.next_pause = options_.redial_min;
  // Probes of seeds also arrive here, and must not keep interrupting a slow lookup.
  if (!x.out && !x.resolving)
    dial(node);
}

void hub::impl::connect(node_no to, std::uint64_t generation,
                        const tcp::resolver::results_type& found) {
  auto& x = peers_.at(to);
  x.socket = tcp::socket{context_};
  // The system's own patience with a silent address is minutes.
  x.pause.expires_after(options_.handshake_max);
  x.pause.async_wait([this, to, generation](error_code stopped) {
    if (auto* late = stopped ? nullptr : find(to, generation); late && !late->out) {
      error_code ignored;
      late->socket.close(ignored);
    }
  });
  const auto turn = static_cast<std::ptrdiff_t>(x.attempts++ % found.size());
  auto place = std::next(found.begin(), turn)->endpoint();
  x.socket.async_connect(place, [this, to, generation](error_code why) {
    auto* here = find(to, generation);
    if (!here)
      return;
    here->pause.cancel();
    if (why == asio::error::operation_aborted)
      return redial(to, "it does not answer");
    if (why)
      return redial(to, "it cannot be reached: " + why.message());
    dialled(to);
  });
}

void hub::impl::dialled(node_no to) {
  auto& x = peers_.at(to);
  x.out = std::make_shared<session>(std::move(x.socket), tls_.get(), session::role::dials,
                                    options_.self, to, limits_, *this);
  const auto started = x.out;
  started->start();
}

void hub::impl::redial(node_no to, const std::string& why) {
  if (closing_)
    return;
  auto& x = peers_.at(to);
  {
    const std::lock_guard guard{mutex_};
    shown_[to].state.last_error = why;
  }
  const auto generation = ++x.generation;
  x.pause.expires_after(x.next_pause);
  x.next_pause = std::min(x.next_pause * 2, options_.redial_max);
  x.pause.async_wait([this, to, generation](error_code stopped) {
    if (!stopped && find(to, generation))
      dial(to);
  });
}

/// A peer has started again elsewhere: nobody could tell it who leads what, or hear of its new
/// address from the cluster, if it was not dialled there.
void hub::impl::follow(const member_address& moved) {
  auto& x = peers_.at(moved.node);
  if (moved.address.empty() || moved.address == x.address)
    return;
  log::info("peer-moved", {{"node", std::to_string(moved.node)}, {"address", moved.address}});
  x.address = moved.address;
  x.next_pause = options_.redial_min;
  {
    const std::lock_guard guard{mutex_};
    shown_[moved.node].state.address = moved.address;
  }
  if (const auto out = x.out)
    out->close("it has another address now");
  else
    redial(moved.node, "it has another address now");
}

// -- seeds -------------------------------------------------------------------------

void hub::impl::watch_seeds() {
  seed_pause_.expires_after(options_.redial_max);
  seed_pause_.async_wait([this](error_code stopped) {
    if (stopped || closing_)
      return;
    // Their handlers erase the sockets that did not connect in time.
    error_code ignored;
    for (auto& [place, socket] : seed_sockets_)
      socket.close(ignored);
    if (!std::ranges::all_of(peers(), &peer_state::up))
      for (const auto& address : options_.seeds)
        resolve_seed(address);
    watch_seeds();
  });
}

void hub::impl::resolve_seed(const std::string& address) {
  const auto [lookup, is_new] = seed_lookups_.try_emplace(address, context_);
  if (!is_new)
    return;
  const auto [host, port] = split_address(address);
  lookup->second.async_resolve(
    host, port, [this, address](error_code, const tcp::resolver::results_type& found) {
      seed_lookups_.erase(address);
      for (const auto& entry : found)
        probe(entry.endpoint());
    });
}

void hub::impl::probe(const tcp::endpoint& place) {
  if (closing_ || seed_sockets_.contains(place)
      || seed_sockets_.size() + probes_.size() >= probes_max)
    return;
  auto& socket = seed_sockets_.try_emplace(place, context_).first->second;
  socket.async_connect(place, [this, place](error_code why) {
    auto entry = seed_sockets_.extract(place);
    if (why || closing_ || !entry.mapped().is_open())
      return;
    const auto made = std::make_shared<session>(std::move(entry.mapped()), tls_.get(),
                                                session::role::dials, options_.self, node_no{0},
                                                limits_, *this);
    probes_.insert(made);
    made->start();
  });
}

/// The seed has learned this node's address from the same exchange.
void hub::impl::learn_from_seed(const hello& seed) {
  auto members = seed.peers;
  members.push_back({seed.node, seed.address});
  for (const auto& member : members)
    if (const auto known = peers_.find(member.node);
        known != peers_.end() && !(known->second.out && known->second.out->ready()))
      follow(member);
}

// -- closing -----------------------------------------------------------------------

void hub::impl::say_down(node_no to, const std::string& why) {
  {
    const std::lock_guard guard{mutex_};
    shown_[to].up.reset();
    shown_[to].down_since = std::chrono::steady_clock::now();
    shown_[to].state.last_error = why;
  }
  log::warning("link_down", {{"node", std::to_string(to)}, {"reason", why}});
  listener_.on_down(to);
}

void hub::impl::close_all() {
  closing_ = true;
  error_code ignored;
  acceptor_.close(ignored);
  accept_pause_.cancel();
  seed_pause_.cancel();
  for (auto& [address, lookup] : seed_lookups_)
    lookup.cancel();
  for (auto& [place, socket] : seed_sockets_)
    socket.close(ignored);
  for (const auto& x : std::exchange(probes_, {}))
    x->close("this node ends", true);
  {
    const std::lock_guard guard{mutex_};
    shown_.clear();
  }
  for (auto& [node, x] : peers_) {
    if (x.out)
      x.out->close("this node ends", true);
    x.socket.close(ignored);
  }
  // Their callbacks find nobody and end; a resolver that is gone gives up.
  peers_.clear();
  for (auto& x : accepted_)
    x->close("this node ends", true);
  accepted_.clear();
}

// -- hub ---------------------------------------------------------------------------

hub::hub(std::unique_ptr<impl> content) : impl_(std::move(content)) {}

hub::~hub() = default;

void hub_listener::on_join(const join_request&, const join_reply& answer) {
  join_answer no;
  no.refused = "nobody can join at this node";
  answer(no);
}

result<std::unique_ptr<hub>> hub::start(hub_options options, hub_listener& listener) {
  // Threads and contexts may fail to come to be; nothing of that leaves as an exception.
  try {
    auto content = std::make_unique<impl>(std::move(options), listener);
    if (auto ok = content->start(); !ok)
      return ok.error();
    return std::unique_ptr<hub>{new hub{std::move(content)}};
  } catch (const std::exception& why) {
    return error{ec::unavailable, std::string{"cannot start the links: "} + why.what()};
  }
}

std::uint16_t hub::port() const {
  return impl_->port();
}

void hub::set_peers(std::vector<member_address> peers, node_no next) {
  impl_->set_peers(std::move(peers), next);
}

void hub::raise_protocol(std::uint64_t least) {
  impl_->raise_protocol(least);
}

status hub::renew(const node_identity& fresh) {
  return impl_->renew(fresh);
}

bool hub::send(node_no to, lane on, frame_kind kind, std::string_view payload) {
  return impl_->send(&session::send, to, on, kind, payload);
}

bool hub::send_deferred(node_no to, lane on, frame_kind kind, std::string_view payload) {
  return impl_->send(&session::send_deferred, to, on, kind, payload);
}

std::vector<peer_state> hub::peers() const {
  return impl_->peers();
}

} // namespace tutti::link
