#include "actors/transport/peer/address.hpp"
#include "runtime/base/text.hpp"

#include <caf/actor_system.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include "sdk/cpp/src/feed.hpp"

#include <algorithm>
#include <type_traits>

// This directory implements the C++ client. It calls the ordinary REST routes, but over the
// cluster's own TLS protocol.
//
// This file is the actor behind the C++ client's handle, and `connect`, which creates it. It turns
// each typed request into calls on the channel (commands.cpp and operations.cpp). It also owns the
// *feeds*: subscriptions and worker registrations, which keep delivering to an actor of the user.
// All state belongs to this actor; the link's thread and timers reach it only as `run_task`
// messages. Requests and feeds are limited, and a feed winds down when its receiver terminates.
namespace tutti::client {

/// The message that runs a function in the client's actor. The actor sends it to itself, and so
/// does the link's thread.
struct run_task {
  task what;
};

} // namespace tutti::client

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(tutti::client::run_task)

namespace tutti::client {

namespace {

using inner_handle = handle::extend<caf::reacts_to<run_task>>;

constexpr std::size_t feeds_max = 256;

/// Translates between messages and the channel with its feeds.
class client_actor : public inner_handle::base {
public:
  client_actor(caf::actor_config& config, options with, service_credentials own)
    : inner_handle::base(config),
      channel_(std::move(with), std::move(own), [self = address()](task what) {
        if (const auto alive = caf::actor_cast<inner_handle>(self))
          caf::anon_send(alive, run_task{std::move(what)});
      }) {}

  behavior_type make_behavior() override {
    set_error_handler([this](caf::error& why) { channel_.log(describe(why)); });
    set_down_handler([this](caf::down_msg& x) { on_down(x); });
    channel_.open();
    return {[](const run_task& x) { x.what(); },
            [this](const push& x) { return command<pushed>(x); },
            [this](const start& x) { return command<started>(x); },
            [this](const restart& x) { return command<started>(x); },
            [this](const stop& x) { return command<accepted>(x); },
            [this](const send_signal& x) { return command<signal_sent>(x); },
            [this](const read_run& x) { return command<run_info>(x); },
            [this](const read_step& x) { return command<step_info>(x); },
            [this](const ask_why& x) { return command<reasons>(x); },
            [this](const subscribe& x) { return add_feed<subscribed>(x); },
            [this](const register_worker& x) { return add_feed<registered>(x); },
            [this](const report_job& x) { return on_report(x); },
            [this](const cancel& x) { return on_cancel(x); },
            [this](const dry_run& x) { return command<plan>(x); },
            [this](const api_call& x) { return command<api_response>(x); },
            [this](const list_page& x) { return command<page<values>>(x); },
            [this](const list_runs& x) { return command<page<run_info>>(x); },
            [this](const start_backfill& x) { return command<backfill_started>(x); },
            [this](const read_backfill& x) { return command<backfill_info>(x); },
            [this](const list_approvals& x) { return command<page<approval>>(x); },
            [this](const answer_approval& x) { return command<accepted>(x); },
            [this](const read_log& x) { return command<chunk>(x); },
            [this](const list_files& x) { return command<page<file_info>>(x); },
            [this](const read_file& x) { return command<chunk>(x); },
            [this](const read_state& x) { return command<state_entry>(x); },
            [this](const write_state& x) { return command<state_entry>(x); }};
  }

  void on_exit() override {
    // Iterate over a copy, because a feed that ends removes itself from `feeds_`.
    for (const auto& x : std::map{feeds_})
      x.second.supply->abort(make_error(errc::unavailable, "the client has ended"));
    channel_.close();
  }

private:
  template <class T>
  using promise = caf::typed_response_promise<T>;

  struct feed_entry {
    std::shared_ptr<feed> supply;
    caf::typed_actor<caf::reacts_to<ended>> receiver;
    /// Keeps this actor alive while the feed runs, even if the user drops the handle.
    caf::strong_actor_ptr client;
    /// The `cancel` requests that are answered when the feed has ended.
    std::vector<promise<accepted>> cancellations{};
  };

  /// A callback that fulfills the promise with its result.
  template <class T>
  static reply_to<T> keeping(promise<T> made) {
    return [made = std::move(made)](const caf::expected<T>& got) mutable {
      if (got)
        made.deliver(T{*got});
      else
        made.deliver(got.error());
    };
  }

  template <class T, class Message>
  promise<T> command(const Message& x) {
    auto made = make_response_promise<T>();
    if (const auto why = channel_.check_room())
      return made.deliver(why);
    perform(channel_, x, keeping(made));
    return made;
  }

  template <class T, class Message>
  promise<T> add_feed(const Message& x) {
    auto made = make_response_promise<T>();
    if (!x.to)
      return made.deliver(make_error(errc::bad_request, "the member 'to' names no actor"));
    if constexpr (std::is_same_v<Message, register_worker>) {
      if (const auto why = check_given("step_type", x.step_type))
        return made.deliver(why);
    }
    if (feeds_.size() >= feeds_max)
      return made.deliver(
        make_error(errc::overloaded, "a client has at most 256 subscriptions and workers"));
    const auto id = ++last_feed_;
    auto port = port_to(x.to.address(), x);
    port.on_end = std::bind_front(&client_actor::remove_feed, this, id);
    feeds_[id] = {open_feed(channel_, id, x, std::move(port), keeping(made)), x.to, ctrl()};
    monitor(x.to);
    return made;
  }

  // A *port* is the set of callbacks through which a feed reaches the user's actor. It holds an
  // address, not a handle: a feed that has ended must not keep its receiver alive.
  subscriber_port port_to(const caf::actor_addr& to, const subscribe&) {
    return {[this, to](run_changes batch, const std::function<void(const caf::error&)>& then) {
              request(caf::actor_cast<subscriber>(to), caf::infinite, std::move(batch))
                .then([then] { then({}); }, [then](caf::error& why) { then(why); });
            },
            {}};
  }

  worker_port port_to(const caf::actor_addr& to, const register_worker&) {
    return {[this, to](job what, const reply_to<job_result>& then) {
              request(caf::actor_cast<worker>(to), caf::infinite, std::move(what))
                .then([then](const job_result& x) { then(x); },
                      [then](caf::error& why) { then(why); });
            },
            [to](stop_job what) { caf::anon_send(caf::actor_cast<worker>(to), std::move(what)); },
            {}};
  }

  void remove_feed(std::uint64_t id, const caf::error& why) {
    auto gone = std::move(feeds_.extract(id).mapped());
    // `demonitor` ends all monitors of the receiver, so call it only for the receiver's last feed.
    const auto receiver = gone.receiver.address();
    if (std::none_of(feeds_.begin(), feeds_.end(),
                     [&](const auto& x) { return x.second.receiver.address() == receiver; }))
      demonitor(receiver);
    if (why)
      caf::anon_send(gone.receiver, ended{id, why});
    for (auto& x : gone.cancellations)
      x.deliver(accepted{});
  }

  void on_down(const caf::down_msg& what) {
    for (const auto& x : std::map{feeds_})
      if (x.second.receiver.address() == what.source)
        x.second.supply->on_receiver_gone(what.reason);
  }

  promise<accepted> on_report(const report_job& what) {
    // A report that was sent without `request` only has its errors logged. CAF would deliver such
    // an error to the worker's default handler, which ends the worker.
    const auto is_request = current_message_id().is_request();
    auto made = make_response_promise<accepted>();
    const auto then = is_request ? keeping(made) : reply_to<accepted>{[this](const auto& got) {
      if (!got)
        channel_.log("a report was dropped: " + describe(got.error()));
    }};
    for (const auto& x : feeds_)
      if (x.second.supply->report(what, then))
        return made;
    then(make_error(errc::conflict, "job " + what.id.name + " has ended or is lost"));
    return made;
  }

  promise<accepted> on_cancel(const cancel& what) {
    auto made = make_response_promise<accepted>();
    const auto at = feeds_.find(what.id);
    if (at == feeds_.end())
      return made.deliver(accepted{});
    at->second.cancellations.push_back(made);
    const auto supply = at->second.supply;
    supply->wind_down();
    return made;
  }

  channel channel_;
  std::map<std::uint64_t, feed_entry> feeds_;
  std::uint64_t last_feed_ = 0;
};

/// Empty if the options can be used.
std::string violation_of(const options& x) {
  for (const auto& node : x.nodes)
    if (const auto port = link::split_address(node).second;
        port.empty() || port.find_first_not_of("0123456789") != std::string::npos
        || node.find('/') != std::string::npos)
      return "the node '" + node + "' is not HOST:PORT";
  if (x.nodes.empty() || x.credential_file.empty())
    return "the options need 'nodes' and 'credential_file'";
  if (x.requests_max < 1 || x.requests_max > 3000)
    return "requests_max must be 1 to 3000";
  if (x.edition != 2)
    return "there are no editions; remove the option 'edition', and see UPGRADING.md for what "
           "differs from edition 1";
  if (x.patience.count() < 1 || x.patience > std::chrono::hours{24})
    return "patience must be 1 ms to 24 hours";
  return {};
}

} // namespace

caf::expected<handle> connect(caf::actor_system& system, options with) {
  for (auto& node : with.nodes)
    node = std::string{trimmed(node)};
  if (const auto violation = violation_of(with); !violation.empty())
    return make_error(errc::bad_request, violation);
  try {
    auto own = obtain_credentials(with);
    if (!own)
      return own.error();
    if (const auto ok = link::service_hub::check(own->identity); !ok)
      return make_error(errc::bad_request, with.credential_file + ": " + ok.error().message);
    return handle{system.spawn<client_actor>(std::move(with), std::move(*own))};
  } catch (const std::exception& why) {
    return make_error(errc::internal, std::string{"cannot start the client: "} + why.what());
  }
}

} // namespace tutti::client
