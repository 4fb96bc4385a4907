#pragma once

#include "actors/transport/peer/service_hub.hpp"

#include "sdk/cpp/src/credentials.hpp"

#include <map>

namespace tutti::client {

using milliseconds = std::chrono::milliseconds;
using task = std::function<void()>;

/// The body of a good answer.
using call_result = caf::expected<std::string>;

/// Calls to a cluster over a link to one of its nodes. Repeats them, at other nodes too, until they
/// have a response or the timeout `options::patience` ends. Renews the certificate. Belongs to the
/// client's actor, in which all its callbacks run.
class channel {
public:
  using on_result = std::function<void(const call_result&)>;
  using on_response = std::function<void(caf::expected<api_response>)>;

  /// `to_actor` makes the actor run a task; it is called from any thread.
  channel(options with, service_credentials own, std::function<void(task)> to_actor);

  void open();

  /// Fails all calls and starts no more.
  void close();

  /// `errc::overloaded` if the user has too much under way.
  caf::error check_room() const;

  /// Sends an idempotent request, and returns the number of the call. `wait` extends the timeout by
  /// the time for which a long poll may wait. `then` is called once, never before this returns.
  std::uint64_t call(link::service_request what, on_result then, milliseconds wait = {});

  /// Like `call`. Unless it is idempotent, the request fails once its outcome is unknown.
  std::uint64_t send(link::service_request what, bool is_idempotent, on_response then,
                     milliseconds wait);

  /// Ends a call that waits. An answer that is on its way still arrives.
  void cut_short(std::uint64_t number);

  /// Changes with each new link, whose node may know nothing of this client.
  std::uint64_t link_count() const { return link_count_; }

  void after(milliseconds pause, task what);

  void log(const std::string& line) const;

private:
  using clock = std::chrono::steady_clock;

  struct open_call {
    link::service_word kind = link::service_word::request;
    std::string payload;
    bool is_idempotent = true;
    on_response then;
    clock::time_point deadline;
    /// The link on which the call was sent; 0 if it still has to be sent.
    link::link_no sent_on = 0;
    milliseconds pause{10};
    caf::error refusal{}; ///< the latest one
  };

  std::uint64_t begin(link::service_word kind, link::service_request what, bool is_idempotent,
                      on_response then, milliseconds wait);
  /// Sends a call unless it was sent on the current link already. Connects first if necessary.
  void transmit(std::uint64_t number);
  void finish(std::uint64_t number, caf::expected<api_response> with);
  /// Fails the calls that were sent on the lost link and are not idempotent.
  void fail_unrepeatable(link::link_no lost);
  void fail_all(const caf::error& why);
  void on_answer(link::link_no from, const std::string& payload);
  void watch_deadlines();
  void dial();
  void on_up(link::link_no which);
  void on_down(link::link_no which, const std::string& why);
  void renew_if_due();

  options options_;
  service_credentials own_;
  std::function<void(task)> to_actor_;
  std::map<std::uint64_t, open_call> calls_;
  std::uint64_t last_call_ = 0;
  std::size_t bytes_ = 0;
  bool watching_ = false;
  bool closed_ = false;

  enum class link_state : std::uint8_t {
    idle,
    connecting,
    up
  };
  link_state state_ = link_state::idle;
  link::link_no link_ = 0;
  std::uint64_t link_count_ = 0;
  std::size_t node_ = 0;
  clock::time_point up_since_;
  milliseconds redial_pause_{0};
  std::string link_trouble_;
  link::service_hub hub_;
};

} // namespace tutti::client
