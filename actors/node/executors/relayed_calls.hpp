#pragma once

#include "actors/api/services/service_port.hpp"
#include "actors/executors/pool/api_calls.hpp"
#include "actors/http/mailbox.hpp"

#include <map>
#include <memory>

namespace tutti::actors {

struct relayed_api {
  /// Identifies callers as for any HTTP client: the link of an executor grants nothing.
  http::handler serve{};
  std::size_t body_max = 0;
  /// Of all executors of the member.
  std::shared_ptr<http::counters> counters = std::make_shared<http::counters>();
};

/// The member's side of `api_relay`, for one executor. Used on the thread of the port. It cancels
/// the open requests when it ends.
class relayed_calls {
public:
  relayed_calls(port_link port, relayed_api api) : port_(std::move(port)), api_(std::move(api)) {}

  relayed_calls(const relayed_calls&) = delete;
  relayed_calls& operator=(const relayed_calls&) = delete;
  ~relayed_calls();

  void on_call(api_call call);

private:
  class exchange;

  status check_capacity(const api_call& call) const;
  void start(api_call call);

  port_link port_;
  relayed_api api_;
  std::map<std::uint64_t, std::shared_ptr<exchange>> open_;
};

} // namespace tutti::actors
