#include "actors/shard/entity/gateway.hpp"

#include "actors/shard/messages/fatal_exception.hpp"
#include "runtime/base/error_reasons.hpp"
#include "runtime/engine/messages/protocol.hpp"
#include "runtime/engine/rules/protocol/message_protocol.hpp"

#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

namespace tutti::actors {

namespace {

constexpr auto leader_retry_pause = std::chrono::milliseconds{20};

/// A replica that has stepped down for a full disk sends only the message, without a reason.
constexpr std::string_view disk_full_prefix = "disk full";

// A number of a client: the node (16 bits), the life of its process (24 bits), and a count. A
// letter may outlive the process whose client it is for: its answer must not reach a client of the
// next one.
constexpr unsigned node_shift = 48;
constexpr unsigned life_shift = 24;
constexpr std::uint64_t life_mask = 0xFF'FFFF;

/// What a client can do who does not learn what became of this request.
const char* advice_for(const engine::message& what) {
  if (what.is<engine::start_run>() || what.is<engine::restart_instance>())
    return "Repeat the request with the same request id";
  return repeatable(what) ? "The request may be repeated"
                          : "Check whether it took effect before you repeat the request";
}

class gateway : public wire::gateway_actor::base {
public:
  using super = wire::gateway_actor::base;

  gateway(caf::actor_config& cfg, gateway_deps deps) : super(cfg), deps_(std::move(deps)) {
    last_ = deps_.node << node_shift | (deps_.life & life_mask) << life_shift;
  }

  behavior_type make_behavior() override {
    exit_on_exception(*this, "gateway");
    set_error_handler([](caf::error&) {
      // An error answer to a plain send is no reason to end.
    });
    return {
      [this](wire::ask& x) { on_ask(x); },
      [this](const wire::reply& x) { on_reply(x); },
      [this](const wire::node_silent& x) { on_silent(x); },
      [this](const wire::overdue&) { on_overdue(); },
      [this](const wire::again&) { on_again(); },
    };
  }

  const char* name() const override { return "gateway"; }

  void on_exit() override {
    while (!waiting_.empty())
      finish(waiting_.begin(), error{ec::unavailable, "this node is shutting down"});
    deps_ = {};
  }

private:
  using done_function = std::function<void(result<engine::answer>)>;

  /// Each class has its own limit, so that none can crowd out another.
  enum class request_class : std::uint8_t {
    other,
    end_wait,
    worker_report
  };

  static request_class class_of(const engine::message& x) {
    if (x.is<engine::await_end>())
      return request_class::end_wait;
    return x.is<engine::worker_report>() ? request_class::worker_report : request_class::other;
  }

  std::size_t limit_of(request_class kind) const {
    constexpr std::size_t worker_reports_max = 100'000;
    if (kind == request_class::worker_report)
      return worker_reports_max;
    return kind == request_class::end_wait ? deps_.end_waits_max : deps_.waiting_max;
  }

  std::size_t& count_of(request_class kind) { return counts_.at(static_cast<std::size_t>(kind)); }

  struct waiting {
    std::multimap<engine::time_ms, std::uint64_t>::iterator late;
    std::int64_t patience_ms = 0;
    done_function done;
    std::function<void(const wire::reply&)> done_reply;
    /// What was asked, if it can be asked again; else null.
    engine::entity_id to;
    engine::message_ptr what;
    engine::time_ms retry_until = 0;
    cluster::node_no node = 0; ///< who was asked; 0 = the keeper here
    bool repeated = false;     ///< an earlier try may have been carried out
    const char* advice = "";
    request_class kind = request_class::other;
    std::shared_ptr<const error> refusal{}; ///< of the last try
  };

  /// Deadlines must not move when somebody sets the wall clock.
  engine::time_ms steady_ms() const {
    const auto since = home_system().clock().now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::milliseconds>(since).count();
  }

  void on_ask(wire::ask& x) {
    auto here_only = static_cast<bool>(x.done_reply);
    const auto kind = class_of(*x.what);
    const auto under_way = count_of(kind);
    if (under_way >= limit_of(kind)) {
      error full{ec::overloaded, "this node has " + std::to_string(under_way)
                                   + " requests in progress, which is the limit; try again later"};
      if (here_only)
        x.done_reply({0, nullptr, std::make_shared<const error>(std::move(full)), true});
      else
        x.done(std::move(full));
      return;
    }
    // Whoever asked from another node has looked.
    if (!here_only && (deps_.peers || deps_.protocol)
        && engine::protocol_of(*x.what)
             > (deps_.peers ? deps_.peers->protocol() : deps_.protocol())) {
      x.done(engine::not_all_know());
      return;
    }
    auto number = ++last_;
    auto now = steady_ms();
    auto patience = x.patience_ms > 0 ? x.patience_ms : deps_.patience_ms;
    auto late = late_.emplace(now + patience, number);
    waiting one{late, patience, std::move(x.done), std::move(x.done_reply), {}, nullptr, 0, 0};
    one.advice = advice_for(*x.what);
    if (deps_.peers && !here_only) {
      one.to = x.to;
      one.what = x.what;
      one.retry_until = now + std::min(patience, deps_.leader_patience_ms);
    }
    one.kind = kind;
    ++count_of(kind);
    auto& kept = waiting_.emplace(number, std::move(one)).first->second;
    if (kept.what)
      dispatch(number, kept);
    else
      ask_keeper(std::move(x.to), std::move(x.what), number);
    plan();
  }

  void ask_keeper(engine::entity_id to, engine::message_ptr what, std::uint64_t number) {
    auto keeper = deps_.peer(engine::shard_of(to, deps_.shards));
    send(keeper, wire::request{std::move(to), std::move(what), number});
  }

  /// To the keeper here, or to the node that leads the shard.
  void dispatch(std::uint64_t number, waiting& one) {
    one.node = deps_.peers->remote_leader(engine::shard_of(one.to, deps_.shards));
    if (one.node == 0)
      ask_keeper(one.to, one.what, number);
    else if (!deps_.peers->send_request(one.node, {one.to, one.what, number}, one.patience_ms))
      hold(number);
  }

  /// Nobody did anything with it: it is asked again a little later, under a new number, so that a
  /// late answer to the old one is nobody's.
  void hold(std::uint64_t number) {
    held_.push_back(number);
    if (again_planned_)
      return;
    again_planned_ = true;
    delayed_send(this, leader_retry_pause, wire::again{});
  }

  void on_again() {
    again_planned_ = false;
    auto todo = std::exchange(held_, {});
    for (auto number : todo) {
      auto node = waiting_.extract(number);
      if (node.empty())
        continue;
      node.key() = ++last_;
      node.mapped().late->second = last_;
      auto kept = waiting_.insert(std::move(node)).position;
      if (steady_ms() < kept->second.retry_until)
        dispatch(last_, kept->second);
      else
        finish(kept, no_leader(kept->second));
    }
  }

  error no_leader(const waiting& one) const {
    if (one.refusal
        && (one.refusal->reason == error_reason::disk_full
            || one.refusal->message.starts_with(disk_full_prefix)))
      return *one.refusal;
    return {ec::unavailable, "shard " + std::to_string(engine::shard_of(one.to, deps_.shards))
                               + " has no leader that node " + std::to_string(deps_.node)
                               + " can reach; try again, or use another node"};
  }

  bool try_again(const waiting& one, const error& why, bool not_taken) const {
    return one.what && steady_ms() < one.retry_until
           && (not_taken || (why.code == ec::unavailable && repeatable(*one.what)));
  }

  void on_reply(const wire::reply& x) {
    if (auto node = x.client >> node_shift; node != deps_.node) {
      if (deps_.peers)
        deps_.peers->send_response(node, x);
      return;
    }
    auto i = waiting_.find(x.client);
    if (i == waiting_.end())
      return; // It gave up, or asked again.
    if (i->second.done_reply) {
      auto tell = std::move(i->second.done_reply);
      late_.erase(i->second.late);
      --count_of(i->second.kind);
      waiting_.erase(i);
      note_members(x);
      tell(x);
    } else if (x.bad && try_again(i->second, *x.bad, x.not_taken)) {
      i->second.repeated = i->second.repeated || !x.not_taken;
      i->second.refusal = x.bad;
      hold(x.client);
    } else if (x.bad) {
      finish(i, *x.bad);
    } else if (x.good) {
      note_members(x);
      finish(i, i->second.repeated ? as_first_told(*x.good) : *x.good);
    } else {
      finish(i, error{ec::internal, "a reply without content"});
    }
  }

  /// The client asked once, so what an earlier try began is no duplicate to him.
  static engine::answer as_first_told(engine::answer what) {
    auto* run = std::get_if<engine::started>(&what);
    if (run && run->status == engine::start_status::duplicated && run->known_instance_id != 0) {
      run->status = engine::start_status::created;
      run->instance_id = run->known_instance_id;
      run->run_id = run->known_run_id;
    }
    return what;
  }

  void note_members(const wire::reply& x) {
    if (!x.good || !deps_.peers)
      return;
    if (auto* members = std::get_if<engine::cluster_changed>(x.good.get()))
      deps_.peers->on_members_response(*members);
  }

  void on_silent(const wire::node_silent& x) {
    std::vector<std::uint64_t> lost;
    for (auto& [number, one] : waiting_)
      if (one.node == x.node)
        lost.push_back(number);
    for (auto number : lost) {
      auto i = waiting_.find(number);
      const error why{ec::unavailable,
                      "node " + std::to_string(x.node)
                        + " stopped responding; the request may have taken effect. "
                        + i->second.advice};
      i->second.node = 0;
      if (try_again(i->second, why, false)) {
        i->second.repeated = true;
        hold(number);
      } else
        finish(i, why);
    }
  }

  void on_overdue() {
    planned_ = false;
    auto now = steady_ms();
    while (!late_.empty() && late_.begin()->first <= now) {
      auto i = waiting_.find(late_.begin()->second);
      finish(i,
             error{ec::timeout, "no response within " + std::to_string(i->second.patience_ms / 1000)
                                  + " s; the request may still take effect. " + i->second.advice});
    }
    plan();
  }

  /// Looks at the earliest deadline, at most ten times a second.
  void plan() {
    if (planned_ || late_.empty())
      return;
    planned_ = true;
    auto pause = std::max<std::int64_t>(100, late_.begin()->first - steady_ms());
    delayed_send(this, std::chrono::milliseconds{std::min<std::int64_t>(pause, 1000)},
                 wire::overdue{});
  }

  void finish(std::unordered_map<std::uint64_t, waiting>::iterator i,
              result<engine::answer>&& what) {
    const auto node = waiting_.extract(i);
    const auto& one = node.mapped();
    late_.erase(one.late);
    --count_of(one.kind);
    if (!one.done_reply)
      one.done(std::move(what));
    else if (!what)
      one.done_reply({0, nullptr, std::make_shared<const error>(what.error()), false});
  }

  gateway_deps deps_;
  std::unordered_map<std::uint64_t, waiting> waiting_;
  std::multimap<engine::time_ms, std::uint64_t> late_;
  std::array<std::size_t, 3> counts_{}; ///< of `waiting_`, by `request_class`
  std::uint64_t last_ = 0;
  bool planned_ = false;
  std::vector<std::uint64_t> held_;
  bool again_planned_ = false;
};

} // namespace

wire::gateway_actor spawn_gateway(caf::actor_system& system, gateway_deps deps) {
  return system.spawn<gateway>(std::move(deps));
}

} // namespace tutti::actors
